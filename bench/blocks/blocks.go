// Package blocks measures large broadcasts on limited links. Each node is a process in a network
// namespace of its own, whose link has a bandwidth in both directions.
package blocks

import (
	"bufio"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"strconv"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/lab/harness"
	"github.com/hearsay-gossip/hearsay/internal/lab/netlab"
)

// settings are the flags.
type settings struct {
	size, messages int
	timeout        time.Duration
	tcp            string
}

// Workload sends one message at a time, each from another node. A case is a bandwidth in Mbit/s.
func Workload() harness.Workload {
	var s settings
	return harness.Workload{
		Name: "blocks", About: "large broadcasts on limited links: time to all nodes, and copies",
		Systems: []string{"hearsay", "gossipsub"}, Cases: []string{"10", "50"}, Nodes: []int{16}, Runs: 3,
		Flags: func(flags *flag.FlagSet) {
			flags.IntVar(&s.size, "size", 4<<20, "`bytes` of a payload")
			flags.IntVar(&s.messages, "broadcasts", 3, "messages of each run")
			flags.StringVar(&s.tcp, "tcp", "cubic", "TCP's congestion control `algorithm`")
			flags.DurationVar(&s.timeout, "timeout", 3*time.Minute, "for a message to reach all nodes, and the links to fall silent")
		},
		Measure: func(ctx context.Context, j harness.Job, f *harness.Figures) error {
			if s.size < 1 || s.messages < 1 || j.Nodes < 2 {
				return errors.New("want at least one message of one byte, and two nodes")
			}
			if index, err := strconv.Atoi(os.Getenv(nodeVariable)); err == nil {
				return serve(ctx, j, index, s.size)
			}
			return s.measure(ctx, j, f)
		},
	}
}

// cluster is the nodes of a lab.
type cluster struct {
	lab   *netlab.Lab
	hosts int
	input []io.Writer
	said  chan string // the lines of all nodes
}

func (s settings) measure(ctx context.Context, j harness.Job, f *harness.Figures) (err error) {
	mbit, err := strconv.Atoi(j.Case)
	if err != nil {
		return err
	}
	lab, err := netlab.New(netlab.Quiet{}, j.Nodes)
	if err != nil {
		return err
	}
	ctx, stop := context.WithCancel(ctx)
	defer func() {
		stop()
		err = errors.Join(err, lab.Close())
	}()
	c := &cluster{lab: lab, hosts: j.Nodes, said: make(chan string)}
	for i := range j.Nodes {
		if err := errors.Join(lab.Limit(i, mbit), lab.Host(i).SetCongestionControl(s.tcp), c.start(ctx, i)); err != nil {
			return err
		}
	}
	if err := s.within(ctx, func(ctx context.Context) error { return c.await(ctx, saysReady, j.Nodes) }); err != nil {
		return err
	}
	limit := 8 * float64(s.size) / 1e6 / float64(mbit)
	var times, copies, all []float64
	for i := range s.messages {
		var took time.Duration
		var sent []uint64
		origin := (i + 1) % j.Nodes
		if err := s.within(ctx, func(ctx context.Context) (err error) {
			took, sent, err = c.broadcast(ctx, origin)
			return err
		}); errors.Is(err, context.DeadlineExceeded) {
			f.Never("to all nodes", "s")
			return nil
		} else if err != nil {
			return fmt.Errorf("message %d: %w", i+1, err)
		}
		times, copies = append(times, took.Seconds()), append(copies, harness.Per(sent[origin], s.size))
		all = append(all, harness.Per(sum(sent), s.size*(j.Nodes-1)))
	}
	at := func(values []float64, p float64) float64 { return harness.Quantile(values, len(values), p, 0) }
	f.Add("to all nodes", "s", at(times, 0.5))
	f.Add("times the time of one copy", "", at(times, 0.5)/limit)
	f.Add("the same, slowest", "", at(times, 1)/limit)
	f.Add("copies from the sender", "", at(copies, 0.5))
	f.Add("copies a node", "", at(all, 0.5))
	return nil
}

func (s settings) within(ctx context.Context, do func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, s.timeout)
	defer cancel()
	return do(ctx)
}

// start runs this program again as a node, until ctx ends.
func (c *cluster) start(ctx context.Context, index int) error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	cmd := c.lab.Host(index).Command(ctx, self, os.Args[1:]...)
	cmd.Env, cmd.Stderr = append(os.Environ(), nodeVariable+"="+strconv.Itoa(index)), os.Stderr
	in, inErr := cmd.StdinPipe()
	out, outErr := cmd.StdoutPipe()
	if err := errors.Join(inErr, outErr, cmd.Start()); err != nil {
		return err
	}
	c.input = append(c.input, in)
	tell := func(line string) {
		select {
		case c.said <- line:
		case <-ctx.Done():
		}
	}
	go func() {
		for lines := bufio.NewScanner(out); lines.Scan(); {
			tell(lines.Text())
		}
		tell(fmt.Sprintf("node %d has ended: %v", index, cmd.Wait()))
	}()
	return nil
}

// await waits until so many nodes have said a line.
func (c *cluster) await(ctx context.Context, line string, nodes int) error {
	for i := range nodes {
		select {
		case said := <-c.said:
			if said != line {
				return errors.New(said)
			}
		case <-ctx.Done():
			return fmt.Errorf("%d of %d nodes said %q: %w", i, nodes, line, ctx.Err())
		}
	}
	return nil
}

// broadcast returns the time until all have a message, and what each host has sent until the last copy has ended.
func (c *cluster) broadcast(ctx context.Context, origin int) (took time.Duration, sent []uint64, err error) {
	before, err := c.awaitSilence(ctx)
	if err != nil {
		return 0, nil, err
	}
	began := time.Now()
	if _, err := io.WriteString(c.input[origin], "\n"); err != nil {
		return 0, nil, err
	}
	if err := c.await(ctx, saysGot, c.hosts-1); err != nil {
		return 0, nil, err
	}
	took = time.Since(began)
	sent, err = c.awaitSilence(ctx)
	for i := range sent {
		sent[i] -= before[i]
	}
	return took, sent, err
}

// The links are silent if hosts send less than silentBytes each in silentFor.
const (
	silentFor   = 2 * time.Second
	silentBytes = 10_000
)

// awaitSilence returns the bytes that each host has sent, once the links are silent.
func (c *cluster) awaitSilence(ctx context.Context) ([]uint64, error) {
	for last := uint64(0); ; {
		sent := make([]uint64, c.hosts)
		for i := range sent {
			var err error
			if sent[i], err = c.lab.Host(i).Sent(); err != nil {
				return nil, err
			}
		}
		if last > 0 && harness.Per(sum(sent)-last, c.hosts) < silentBytes {
			return sent, nil
		}
		last = sum(sent)
		if err := harness.Sleep(ctx, silentFor); err != nil {
			return nil, err
		}
	}
}

func sum(values []uint64) (all uint64) {
	for _, v := range values {
		all += v
	}
	return all
}
