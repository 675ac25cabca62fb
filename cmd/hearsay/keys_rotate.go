package main

import (
	"bufio"
	"context"
	"fmt"
	"strings"

	"github.com/hearsay-gossip/hearsay/client"
	"github.com/hearsay-gossip/hearsay/client/api"
)

type keysRotateCmd struct {
	connection
	Without []string `placeholder:"MEMBER" help:"Skip these members. They are locked out until they receive the key."`
	Yes     bool     `help:"Do not ask for confirmation that your machine images and secret stores contain the new key."`
}

// Help is shown below the line of the command.
func (keysRotateCmd) Help() string {
	return "Before switching to the new key, the command asks you to confirm that your provisioning system has the new ring.key. " +
		"It does not wait for dead or stopped members, which receive the key when they return. " +
		"If a rotation is interrupted, run the command again to resume it."
}

func (c *keysRotateCmd) Run(t *terminal) error {
	retiring, err := c.keysIn(t, "retiring")
	if len(retiring) > 0 {
		fmt.Fprintln(t.stdout, "finishing an earlier rotation, whose key is in use already; repeat the command for another key")
	} else if err == nil {
		if err = c.installAndUse(t); err == nil {
			retiring, err = c.keysIn(t, "retiring")
		}
	}
	if err != nil {
		return err
	}
	for _, id := range retiring {
		if _, err := c.step(t, (*client.Client).RemoveRingKey, id, "removed from"); err != nil {
			return err
		}
	}
	return c.form().printAbsent(t)
}

func (c *keysRotateCmd) installAndUse(t *terminal) error {
	id, err := c.step(t, (*client.Client).InstallRingKey, "", "installed on")
	if err != nil {
		return err
	}
	if !c.Yes {
		if !confirmed(t, "Copy ring.key from the data directory of an agent (its secret directory if it has none) into the images and secrets of new hosts. Type yes when that is done: ") {
			return fmt.Errorf("the new key is installed, and not in use yet: run %s again when new hosts get it", c.again())
		}
		if _, err := c.step(t, (*client.Client).InstallRingKey, id, "installed on"); err != nil { // members may have returned meanwhile
			return err
		}
	}
	_, err = c.step(t, (*client.Client).UseRingKey, id, "used by")
	return err
}

// step takes one step, and returns its key.
func (c *keysRotateCmd) step(t *terminal, take func(*client.Client, context.Context, api.RingRequest) (api.RingStep, error), id, done string) (string, error) {
	step, err := ask(t, &c.connection, func(ctx context.Context, cl *client.Client) (api.RingStep, error) {
		return take(cl, ctx, api.RingRequest{ID: id, Without: list(c.Without), SkipDead: true})
	})
	again := ""
	if id == "" {
		again = c.again()
	}
	return step.ID, c.form().report(t, &step, err, done, again, "")
}

// again returns the command that continues this rotation.
func (c *keysRotateCmd) again() string {
	return keysCommand(c.fixedTarget(), list(c.Without), "rotate")
}

func (c *keysRotateCmd) form() *keysForm { return &keysForm{connection: c.connection, partial: true} }

// keysIn returns the IDs of the agent's keys that have a state.
func (c *keysRotateCmd) keysIn(t *terminal, state string) (ids []string, err error) {
	keys, err := ask(t, &c.connection, func(ctx context.Context, cl *client.Client) ([]api.RingKey, error) { return cl.RingKeys(ctx) })
	for _, k := range keys {
		if k.State == state {
			ids = append(ids, k.ID)
		}
	}
	return ids, err
}

// confirmed asks a question, and reports whether the answer is yes. An interrupt is a no.
func confirmed(t *terminal, question string) bool {
	fmt.Fprint(t.stderr, question)
	answer := make(chan string, 1)
	go func() {
		line, _ := bufio.NewReader(t.stdin).ReadString('\n') // the end of the input is a no, too
		answer <- strings.TrimSpace(line)
	}()
	select {
	case line := <-answer:
		if line == "" {
			fmt.Fprintln(t.stderr)
		}
		return line == "yes"
	case <-t.ctx.Done():
		return false
	}
}
