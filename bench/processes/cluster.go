package processes

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"time"

	"github.com/hearsay-gossip/hearsay/bench/node"
	"github.com/hearsay-gossip/hearsay/internal/command/benchcluster"
	"github.com/hearsay-gossip/hearsay/internal/lab/launch"
)

// process is a program of package node.
type process struct {
	*launch.Process
	commands *json.Encoder
	replies  *json.Decoder
}

// startProcess returns a program that waits for commands. It is killed when ctx ends, which ends any call.
func startProcess(ctx context.Context, program string) (*process, error) {
	cmd := exec.CommandContext(ctx, program)
	cmd.Stderr = os.Stderr
	in, inErr := cmd.StdinPipe()
	out, outErr := cmd.StdoutPipe()
	if err := errors.Join(inErr, outErr); err != nil {
		return nil, err
	}
	started, err := launch.Start(cmd)
	if err != nil {
		return nil, err
	}
	p := &process{started, json.NewEncoder(in), json.NewDecoder(out)}
	_, err = p.call(node.Command{})
	return p, err
}

func (p *process) call(c node.Command) (r node.Reply, err error) {
	if err = p.commands.Encode(c); err == nil {
		err = p.replies.Decode(&r)
	}
	if err != nil {
		return r, fmt.Errorf("ask process %d: %w", p.Pid(), err)
	}
	return r, nil
}

// cluster has a process for each node, with the seeds first.
type cluster []*process

// form starts the seeds and then all other nodes, and waits until all have joined.
func (c cluster) form(system string, size int, dir string) error {
	start := func(i int) error {
		cfg := node.Config{System: system, Index: i, Nodes: len(c), Size: size, Dir: filepath.Join(dir, strconv.Itoa(i))}
		_, err := c[i].call(node.Command{Start: &cfg})
		return err
	}
	seeds := min(node.Seeds, len(c))
	if err := benchcluster.Together(seeds, start); err != nil {
		return err
	}
	if err := benchcluster.Together(len(c)-seeds, func(i int) error { return start(seeds + i) }); err != nil {
		return err
	}
	_, err := c.ask(node.Command{Form: true})
	return err
}

// ask gives a command to all nodes at once.
func (c cluster) ask(command node.Command) ([]node.Reply, error) {
	replies := make([]node.Reply, len(c))
	return replies, benchcluster.Together(len(c), func(i int) (err error) {
		replies[i], err = c[i].call(command)
		return err
	})
}

// during returns how long a function takes, and the CPU time of all nodes meanwhile.
func (c cluster) during(do func() error) (took, cpu time.Duration, err error) {
	before, began := c.cpu(), time.Now()
	err = do()
	return time.Since(began), c.cpu() - before, err
}

func (c cluster) cpu() (sum time.Duration) {
	for _, p := range c {
		sum += p.CPU()
	}
	return sum
}

func (c cluster) kill() {
	for _, p := range c {
		p.Kill()
	}
}
