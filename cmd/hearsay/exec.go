package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"syscall"
	"time"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/base/reaper"
)

// killDelay is how long a command may take to end once its time is over.
const killDelay = time.Second

// execute runs a command of the user's shell for a question and returns what it prints. Data of
// peers reaches the command only as input and environment, never as part of its text.
func execute(ctx context.Context, t *terminal, command string, q *api.Question) ([]byte, error) {
	cmd := reaper.Shell(ctx, command)
	reaper.InGroup(cmd, syscall.SIGKILL)
	cmd.WaitDelay = killDelay
	cmd.Stdin = bytes.NewReader(asLine(q.Payload))
	cmd.Stderr = t.stderr
	cmd.Env = append(os.Environ(), "HEARSAY_QUERY_NAME="+q.Topic, "HEARSAY_QUERY_ASKER="+q.AskerName, "SERF_EVENT=query", "SERF_QUERY_NAME="+q.Topic)
	var out bytes.Buffer
	cmd.Stdout = &out
	if err := reaper.Run(cmd); err != nil && !errors.Is(err, exec.ErrWaitDelay) { // a child may still hold the output
		return nil, fmt.Errorf("command: %w", err)
	}
	return out.Bytes(), nil
}

// untilHangup returns a terminal whose context also ends at SIGHUP, unless that is ignored. A command in a process
// group of its own does not get the signal, and would outlive this program and its time limit.
func untilHangup(t *terminal) (*terminal, context.CancelFunc) {
	if signal.Ignored(syscall.SIGHUP) {
		return t, func() {}
	}
	ctx, stop := signal.NotifyContext(t.ctx, syscall.SIGHUP)
	return t.with(ctx), stop
}
