package overload

import (
	"bufio"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/hearsay-gossip/hearsay/bench/system"
	"github.com/hearsay-gossip/hearsay/internal/lab/harness"
	"github.com/hearsay-gossip/hearsay/internal/lab/netlab"
)

const (
	// nodeVariable makes a process the node of memberlist with that index.
	nodeVariable = "BENCH_NODE"
	// What such a node prints: the number of each message that it gets, and its counts.
	saysGot, saysCounts = "got ", "live %d deaths %d"
)

// embedder is this program again, with memberlist in it. Pipes stand in for the calls of an application.
type embedder struct {
	input      io.Writer
	live, dead atomic.Int64
}

func startMemberlist(ctx context.Context, c *cluster, index int) (node, error) {
	self, selfErr := os.Executable()
	cmd := c.lab.Host(index).Command(ctx, self, os.Args[1:]...)
	cmd.Env = append(os.Environ(), nodeVariable+"="+strconv.Itoa(index))
	input, err := cmd.StdinPipe()
	if err := errors.Join(selfErr, err); err != nil {
		return nil, err
	}
	e := &embedder{input: input}
	return e, c.launch(cmd, func(line string) {
		var live, dead int64
		if number, ok := strings.CutPrefix(line, saysGot); ok {
			payload, _ := hex.DecodeString(number) // the ledger ignores a short one
			c.ledger.deliver(index, payload, time.Now())
		} else if _, err := fmt.Sscanf(line, saysCounts, &live, &dead); err == nil {
			e.live.Store(live)
			e.dead.Store(dead)
		}
	})
}

func (e *embedder) ready(_ context.Context, members int) bool { return e.live.Load() == int64(members) }

func (e *embedder) deaths(context.Context) (int, error) { return int(e.dead.Load()), nil }

func (e *embedder) publish(_ context.Context, payload []byte) error {
	_, err := e.input.Write(payload)
	return err
}

// serveMemberlist is the other end of an [embedder]. It broadcasts the payloads in its input.
func serveMemberlist(ctx context.Context, index, size int) error {
	m, err := system.JoinMemberlist(ctx, index, netlab.Addr(index), netlab.Addr(0), func(_ int, payload []byte) {
		if len(payload) == size {
			fmt.Println(saysGot + hex.EncodeToString(payload[:system.IDSize]))
		}
	})
	if err != nil {
		return err
	}
	go func() {
		for harness.Sleep(ctx, pollEvery) == nil {
			fmt.Printf(saysCounts+"\n", m.Live(), m.Deaths())
		}
	}()
	input, payload := bufio.NewReader(os.Stdin), make([]byte, size)
	for {
		if _, err := io.ReadFull(input, payload); err != nil {
			return err
		}
		if err := m.Publish(payload); err != nil {
			return err
		}
	}
}
