package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/hearsay-gossip/hearsay/client"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/base/reaper"
)

const (
	// handlerGrace is how long a command may take to end once it was told to.
	handlerGrace = 10 * time.Second
	// handlerSlow is how long a command may run before the first warning that it is slow.
	handlerSlow = 10 * time.Second
)

// handler runs a command for events, one after another in their order. Data of peers reaches the
// command only as input and environment, never as part of its text.
type handler struct {
	t       *terminal
	command []string
	limit   time.Duration // 0: none
	env     []string
	behind  func() string // how many events wait, such as "3 events"
}

// newHandler returns a handler, and an error if its program does not exist.
func newHandler(t *terminal, command string, limit time.Duration) (*handler, error) {
	words, err := splitWords(command)
	if err != nil {
		return nil, err
	}
	if _, err := exec.LookPath(words[0]); err != nil {
		return nil, err
	}
	return &handler{t: t, command: words, limit: limit}, nil
}

// introduce asks the agent for the variables that describe it.
func (h *handler) introduce(ctx context.Context, cl *client.Client) error {
	info, err := cl.Info(ctx)
	if err != nil {
		return err
	}
	meta, err := cl.Meta(ctx)
	if err != nil {
		return err
	}
	h.env = []string{"SERF_SELF_NAME=" + info.Self.Name}
	for _, f := range meta {
		if f.Key == "role" {
			h.env = append(h.env, "SERF_SELF_ROLE="+string(f.Value))
		}
		h.env = append(h.env, "SERF_TAG_"+variable(f.Key)+"="+string(f.Value))
	}
	h.env = slices.DeleteFunc(h.env, func(v string) bool { return strings.ContainsRune(v, 0) })
	return nil
}

// variable turns a key into the name of an environment variable.
func variable(key string) string {
	return strings.Map(func(r rune) rune {
		if r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' {
			return r
		}
		return '_'
	}, strings.ToUpper(key))
}

// run runs the command once, and waits for it.
func (h *handler) run(ctx context.Context, env []string, input []byte) error {
	if h.limit > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, h.limit)
		defer cancel()
	}
	command := reaper.Command(ctx, h.command...)
	if runtime.GOOS != "windows" { // which has no signal that asks a process to end, so it is killed
		command.Cancel = func() error { return command.Process.Signal(syscall.SIGTERM) }
	}
	if h.limit > 0 { // otherwise it stays in the group that may use the terminal
		reaper.InGroup(command, syscall.SIGTERM)
	}
	command.WaitDelay = handlerGrace
	command.Stdin, command.Stdout, command.Stderr = bytes.NewReader(input), h.t.stdout, h.t.stderr
	command.Env = slices.Concat(os.Environ(), h.env, env)
	done := make(chan struct{})
	go h.complain(done)
	err := reaper.Run(command)
	close(done)
	const sh = "/bin/sh"
	if errors.Is(err, syscall.ENOEXEC) && h.command[0] != sh { // a script without #!, which Serf's shell would run
		h.command = slices.Concat([]string{sh, command.Path}, h.command[1:])
		return h.run(ctx, env, input)
	}
	if errors.Is(ctx.Err(), context.DeadlineExceeded) {
		told, _ := ctx.Deadline()
		reaper.KillGroup(command, told.Add(handlerGrace))
		return fmt.Errorf("stopped after %v", h.limit)
	}
	if errors.Is(err, exec.ErrWaitDelay) { // it has succeeded, and a child still holds its input or output
		return nil
	}
	return err
}

// complain warns that a command is slow, at growing intervals, until the command ends.
func (h *handler) complain(done <-chan struct{}) {
	for after := handlerSlow; ; after *= 2 {
		select {
		case <-done:
			return
		case <-time.After(after):
			h.t.warnf("%s still runs; %s wait for it", h.command[0], h.behind())
		}
	}
}

// describe returns the environment variables and the input for an event. Both are the same as for
// Serf's handlers, with further variables.
func describe(e *api.Event, members lives) (env []string, input []byte) {
	kind := serfKind(e)
	env = []string{"HEARSAY_EVENT=" + kind, "SERF_EVENT=" + kind, "HEARSAY_EVENT_TIME=" + e.Time.UTC().Format(time.RFC3339Nano)}
	if m := e.Message; m != nil {
		env = append(env, "HEARSAY_EVENT_NAME="+m.Topic, "SERF_USER_EVENT="+m.Topic, "HEARSAY_EVENT_ID="+m.ID, "HEARSAY_EVENT_ORIGIN="+m.OriginName)
		if m.Payload != nil {
			input = asLine(*m.Payload)
		}
		return env, input
	}
	env = append(env, "HEARSAY_EVENT_NAME="+e.Member.Name, "HEARSAY_EVENT_ID="+e.Member.ID)
	return env, members.line(e.Member)
}

// asLine ends a payload with a newline, as Serf does. Without one, the read of a shell fails.
func asLine(payload []byte) []byte {
	if len(payload) == 0 || bytes.HasSuffix(payload, []byte("\n")) {
		return payload
	}
	return append(slices.Clip(payload), '\n')
}
