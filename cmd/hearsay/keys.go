package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay/client"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/command/cmdline"
	"github.com/hearsay-gossip/hearsay/rotation"
)

type keysCmd struct {
	List    keysListCmd    `cmd:"" help:"List the IDs of the keys that the agent has."`
	Rotate  keysRotateCmd  `cmd:"" help:"Replace the key: install a new one, use it, and remove the old one."`
	Install keysInstallCmd `cmd:"" help:"Distribute a new key to all members, without using it for encryption yet."`
	Use     keysUseCmd     `cmd:"" help:"Make all members encrypt with the given key."`
	Remove  keysRemoveCmd  `cmd:"" help:"Remove a key from all members."`
	Status  keysStatusCmd  `cmd:"" help:"Show which keys each member has, and the next step of the rotation."`
	Export  keysExportCmd  `cmd:"" help:"Print the ring.key that the agent of this host uses."`
	Readmit keysReadmitCmd `cmd:"" help:"Allow an expelled node back into the cluster, and give it the current key."`
}

// Help is shown below the line of the command.
func (keysCmd) Help() string {
	return "To replace the gossip encryption key, run hearsay keys rotate. " +
		"It performs three steps, which you can also run separately: 'install' distributes a new key, 'use' switches to the new key, and 'remove' deletes the old key. " +
		"The last two steps take the ID of the key. Each step is safe to repeat, on any agent. To lock a member out, use hearsay expel."
}

// keysForm holds the flags that these commands share: which ring to change, and how to print.
type keysForm struct {
	connection
	Dir  string `placeholder:"DIR" help:"Read or change the ring.key in this directory instead of contacting an agent, for example to update a Kubernetes secret."`
	JSON bool   `name:"json" help:"Print JSON."`

	partial bool // further steps follow, so absent members are listed later
}

type keysListCmd struct{ keysForm }

func (c *keysListCmd) Run(t *terminal) error {
	var keys []api.RingKey
	var err error
	if c.Dir != "" {
		keys, err = ringIn(c.Dir).list()
	} else {
		keys, err = ask(t, &c.connection, func(ctx context.Context, cl *client.Client) ([]api.RingKey, error) { return cl.RingKeys(ctx) })
	}
	if err != nil {
		return err
	}
	rows := [][]string{{"ID", "STATE", "IN USE SINCE"}}
	for _, k := range keys {
		since := "-"
		if k.Since != nil {
			since = k.Since.Local().Format(time.DateTime)
		}
		rows = append(rows, []string{k.ID, k.State, since})
	}
	return t.show(c.JSON, keys, rows)
}

type keysInstallCmd struct {
	keysForm
	Without []string `placeholder:"MEMBER" help:"Distribute the key to all members except these."`
	To      string   `placeholder:"MEMBER" help:"Send the current key to this member only. Use this for a member that was skipped in a rotation, or was offline for more than 30 days."`
	ID      string   `arg:"" optional:"" help:"ID of the key to distribute (default: the key that is installed but not yet in use, or a new key if there is no such key)."`
}

func (c *keysInstallCmd) Run(t *terminal) error {
	if c.Dir != "" {
		return c.changed(t, func() (string, error) { return ringIn(c.Dir).install(c.ID) })
	}
	step, err := ask(t, &c.connection, func(ctx context.Context, cl *client.Client) (api.RingStep, error) {
		if c.To != "" {
			return cl.Readmit(ctx, c.To)
		}
		return cl.InstallRingKey(ctx, api.RingRequest{ID: c.ID, Without: list(c.Without)})
	})
	without := list(c.Without)
	if err == nil {
		if s, known := c.status(t); known {
			without = append(without, leftOut(&s)...)
		}
	}
	next := "next: " + keysCommand(c.target(), without, "use", step.ID)
	if c.To != "" {
		next = ""
	}
	return c.report(t, &step, err, "installed on", keysCommand(c.target(), without, "install", step.ID), next)
}

type keysUseCmd struct {
	keysForm
	Without []string `placeholder:"MEMBER" help:"Continue even if these members do not have the key. They are locked out until they receive it."`
	ID      string   `arg:"" help:"ID of the key."`
}

func (c *keysUseCmd) Run(t *terminal) error {
	if c.Dir != "" {
		return c.changed(t, func() (string, error) { return c.ID, ringIn(c.Dir).use(c.ID) })
	}
	step, err := ask(t, &c.connection, func(ctx context.Context, cl *client.Client) (api.RingStep, error) {
		return cl.UseRingKey(ctx, api.RingRequest{ID: c.ID, Without: list(c.Without)})
	})
	next := ""
	if err == nil {
		if s, known := c.status(t); known {
			next = nextKeyStep(c.target(), &s)
		}
	}
	return c.report(t, &step, err, "used by", "", next)
}

type keysRemoveCmd struct {
	keysForm
	Without []string `placeholder:"MEMBER" help:"Continue even if these members still need the key. This locks them out."`
	ID      string   `arg:"" help:"ID of the key."`
}

func (c *keysRemoveCmd) Run(t *terminal) error {
	if c.Dir != "" {
		return c.changed(t, func() (string, error) { return c.ID, ringIn(c.Dir).remove(c.ID) })
	}
	step, err := ask(t, &c.connection, func(ctx context.Context, cl *client.Client) (api.RingStep, error) {
		return cl.RemoveRingKey(ctx, api.RingRequest{ID: c.ID, Without: list(c.Without)})
	})
	return c.report(t, &step, err, "removed from", "", "")
}

// status returns the status for advice after a step that has succeeded, or false if the agent does not
// answer.
func (c *keysForm) status(t *terminal) (api.RingStatus, bool) {
	s, err := ask(t, &c.connection, func(ctx context.Context, cl *client.Client) (api.RingStatus, error) { return cl.RingStatus(ctx) })
	return s, err == nil
}

// changed changes a file, and prints the key and the next step.
func (c *keysForm) changed(t *terminal, change func() (id string, err error)) error {
	id, err := change()
	if err != nil {
		return err
	}
	if c.JSON {
		return printJSON(t.stdout, map[string]string{"id": id})
	}
	_, err = fmt.Fprintf(t.stdout, "key %s\n%s\n", escape(id), ringIn(c.Dir).next(id))
	return err
}

// report prints which members have taken a step. again is the command that repeats it for the
// missing ones; if it is empty, they take the step by themselves.
func (c *keysForm) report(t *terminal, step *api.RingStep, err error, done, again, next string) error {
	switch {
	case client.ReasonOf(err) == api.ReasonBlocked:
		return fmt.Errorf("%w\nnothing was changed: wait for these members, run hearsay force-leave at this agent for those that will not come back, or name them in --without", err)
	case client.ReasonOf(err) == api.ReasonExpelled:
		return fmt.Errorf("%w\nif the node can be trusted again, run hearsay keys readmit", err)
	case client.ReasonOf(err) == api.ReasonExpelling:
		return fmt.Errorf("%w\nrepeat hearsay expel; %s shows for whom", err, c.target().Command("keys", "status"))
	case errors.Is(err, errLate):
		return fmt.Errorf("%w; the agent may still finish the step: see %s", err, c.target().Command("keys", "status"))
	case err != nil:
		return err
	case c.JSON:
		return errors.Join(printJSON(t.stdout, step), unfinished(step))
	}
	fmt.Fprintf(t.stdout, "key %s %s %s\n", step.ID, done, counted(len(step.Confirmed), "member"))
	if len(step.Missing) > 0 {
		fmt.Fprintln(t.stdout, "not confirmed by:")
		rows := [][]string{}
		for _, m := range step.Missing {
			rows = append(rows, missingRow(m))
		}
		if err := table(t.stdout, rows); err != nil {
			return err
		}
		next = "these members take the step by themselves when they are back"
		if again != "" {
			next = "next: " + again
		}
	}
	if !c.partial {
		if err := c.printAbsent(t); err != nil {
			return err
		}
	}
	if next != "" {
		fmt.Fprintln(t.stdout, next)
	}
	return unfinished(step)
}

func (c *keysForm) printAbsent(t *terminal) error {
	if s, known := c.status(t); known {
		return printAbsent(t.stdout, &s)
	}
	return nil
}

// unfinished returns an error if a live member has not taken a step, unless it is left out on purpose.
func unfinished(step *api.RingStep) error {
	for _, m := range step.Missing {
		if m.State == "alive" && m.Reason != rotation.ReasonLeftOut {
			return fmt.Errorf("%s is alive, and has not confirmed the step", escape(m.Member))
		}
	}
	return nil
}

// missingRow returns the row of a member that has not taken a step.
func missingRow(m api.RingMissing) []string {
	return []string{"  " + m.Member, m.State, rotation.Explain(m.Reason)}
}

type keysStatusCmd struct {
	connection
	JSON bool `name:"json" help:"Print JSON."`
}

func (c *keysStatusCmd) Run(t *terminal) error {
	status, err := ask(t, &c.connection, func(ctx context.Context, cl *client.Client) (api.RingStatus, error) { return cl.RingStatus(ctx) })
	if err != nil {
		return err
	}
	if c.JSON {
		return printJSON(t.stdout, status)
	}
	rows := [][]string{{"MEMBER", "STATE", "ENCRYPTS WITH", "ALSO DECRYPTS", "PROBLEM"}}
	for _, m := range status.Members {
		row := []string{m.Member, m.State, "unknown", "-", cmp.Or(m.Problem, "-")}
		if len(m.Keys) > 0 {
			row[2], row[3] = m.Keys[0], cmp.Or(strings.Join(m.Keys[1:], " "), "-")
		}
		if m.LeftOut && m.Problem == "" {
			row[4] = "left out"
		}
		rows = append(rows, row)
	}
	if err := errors.Join(table(t.stdout, rows), printNodes(t.stdout, "expelled:", status.Expelled), printAbsent(t.stdout, &status)); err != nil {
		return err
	}
	_, err = fmt.Fprintln(t.stdout, escape(nextKeyStep(c.target(), &status)))
	return err
}

// nextKeyStep says how a rotation goes on. No command that it names gives a key to a member that
// was left out.
func nextKeyStep(at cmdline.Agent, s *api.RingStatus) string {
	without := leftOut(s)
	switch used := primaries(s.Members); {
	case len(s.Members) > 0 && slices.Contains(nodeIDs(s.Expelled), s.Members[0].ID):
		return "this node is expelled: if it can be trusted again, run hearsay keys readmit " + s.Members[0].ID + " on a member"
	case s.Lacks != "":
		return fmt.Sprintf("this node lacks key %s, which its cluster uses: on a member, run hearsay keys install --to %s; or stop this node, delete any ring.key in its data directory, copy ring.key from there, and start it again", s.Lacks, s.Members[0].Member)
	case s.Expelling:
		return "an expulsion is not finished; next: " + at.Command(append([]string{"expel"}, nodeIDs(s.Expelled)...)...)
	case len(used) > 1:
		return fmt.Sprintf("members encrypt with different keys, %s: to make all use the newer one, run %s", strings.Join(used, " and "), keysCommand(at, without, "use", "ID"))
	}
	for _, k := range s.Keys {
		switch k.State {
		case "installed":
			return afterInstall(at, s, k.ID, without)
		case "retiring":
			return "next: " + keysCommand(at, without, "remove", k.ID)
		}
	}
	return "no rotation is in progress"
}

// afterInstall says how to go on with a key that is installed. A live member that lacks it may have
// joined with a leaked key, or was left out at an agent that does not remember that.
func afterInstall(at cmdline.Agent, s *api.RingStatus, id string, without []string) string {
	var live []string
	lacked := false
	for _, m := range s.Members {
		if !m.LeftOut && !slices.Contains(m.Keys, id) {
			if lacked = true; m.State != "dead" {
				live = append(live, m.Member)
			}
		}
	}
	install, use := keysCommand(at, without, "install", id), keysCommand(at, without, "use", id)
	switch {
	case len(live) > 0:
		return fmt.Sprintf("key %s is missing on %s: if you do not know one, run hearsay expel; if you trust all, run %s, then %s", id, strings.Join(live, ", "), install, use)
	case lacked:
		return fmt.Sprintf("next: %s, since not all members have it, then %s", install, use)
	}
	return "next: " + use
}

// leftOut returns the names of the members that were left out; the ID where another has the name, too.
func leftOut(s *api.RingStatus) (names []string) {
	for _, m := range s.Members {
		switch {
		case !m.LeftOut:
		case slices.ContainsFunc(s.Members, func(o api.RingMember) bool { return !o.LeftOut && o.Member == m.Member }):
			names = append(names, m.ID)
		default:
			names = append(names, m.Member)
		}
	}
	return names
}

// keysCommand returns the command for a step that leaves some members out.
func keysCommand(at cmdline.Agent, without []string, step ...string) string {
	words := append([]string{"keys"}, step...)
	if len(without) > 0 {
		words = append(words, "--without", strings.Join(slices.Compact(slices.Sorted(slices.Values(without))), ","))
	}
	return at.Command(words...)
}

// primaries returns the keys with which live members seal, except those that were left out.
func primaries(members []api.RingMember) []string {
	var used []string
	for _, m := range members {
		if m.State != "dead" && !m.LeftOut && len(m.Keys) > 0 && !slices.Contains(used, m.Keys[0]) {
			used = append(used, m.Keys[0])
		}
	}
	return used
}
