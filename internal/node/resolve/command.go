package resolve

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/base/argv"
	"github.com/hearsay-gossip/hearsay/internal/base/plaintext"
	"github.com/hearsay-gossip/hearsay/internal/base/reaper"
)

const (
	execPrefix = "exec:"
	// commandTimeout bounds a command. The tools of clouds need seconds to start.
	commandTimeout = 30 * time.Second
	// outputMax bounds what a command may print: some 40,000 addresses.
	outputMax = 1 << 20
)

// ErrNotLocal is the error of a command that does not come from the settings of the node.
var ErrNotLocal = errors.New("a command runs only if it is among the seeds with which the node was started")

// ErrEmptyList is the [ErrNoAddress] of a command that has printed nothing.
var ErrEmptyList = fmt.Errorf("%w", ErrNoAddress)

// errProvider is the error for the syntax of Consul's cloud auto-join.
var errProvider = errors.New(`there is no cloud auto-join; let the cloud's own tool print the addresses, as in ` +
	`--join "exec:aws ec2 describe-instances --filters Name=tag:role,Values=hearsay --query 'Reservations[].Instances[].PrivateIpAddress' --output text"`)

// commandOf returns the command of a seed; false if it is none. "exec:7946" is a host and its port.
func commandOf(text string) (string, bool) {
	command, ok := strings.CutPrefix(text, execPrefix)
	_, err := Port(command)
	return strings.TrimSpace(command), ok && err != nil
}

// commandSeed returns the seed of a command. Errors name only its program, since arguments and
// variables may be secret.
func commandSeed(command string, port uint16) (Seed, error) {
	s := Seed{text: execPrefix, command: command, port: port}
	if command == "" {
		return s, fmt.Errorf("seed %q: want a command", s.text)
	}
	for word := range strings.FieldsSeq(command) {
		if !strings.Contains(word, "=") {
			s.text += word
			break
		}
	}
	return s, nil
}

// Local returns the seed as one of the node's own settings. Only then its command may run: other
// seeds may come from requests.
func (s Seed) Local() Seed {
	s.local = true
	return s
}

// Paused returns the seed with addresses that take the place of running its command. Other seeds stay
// as they are.
func (s Seed) Paused(addrs []netip.AddrPort) Seed {
	s.paused, s.last = s.command != "", addrs
	return s
}

// run returns the addresses that the command prints, as "host:port" or "host" between white space or
// commas. If some names cannot be resolved, it returns the addresses of the others with the error.
func (s Seed) run(ctx context.Context, r Resolver) (all []netip.AddrPort, err error) {
	switch {
	case !s.local:
		return nil, ErrNotLocal
	case s.paused:
		return s.last, nil
	}
	text, err := output(ctx, s.command)
	if err != nil {
		return nil, err
	}
	words := plaintext.List(text)
	if len(words) == 0 {
		return nil, ErrEmptyList
	}
	for _, word := range words {
		printed, invalid := ParseSeed(word, s.port)
		if invalid != nil || printed.command != "" {
			return nil, fmt.Errorf("it printed %w, which is no address", quotedOutput(fmt.Sprintf("%.80q", word)))
		}
		addrs, failed := printed.resolve(ctx, r)
		all = append(all, addrs...)
		if failed != nil && (err == nil || errors.Is(err, ErrNoAddress)) {
			err = failed
		}
	}
	return all, err
}

// process returns the process for a command: a shell, or the program itself on a system that has none, such as the image.
func process(ctx context.Context, command string) (*exec.Cmd, error) {
	if _, err := os.Stat("/bin/sh"); err == nil || runtime.GOOS == "windows" {
		return reaper.Shell(ctx, command), nil
	}
	return withoutShell(ctx, command)
}

// withoutShell takes what a shell calls a simple command: variables, a program and its arguments. Nothing is expanded.
func withoutShell(ctx context.Context, command string) (*exec.Cmd, error) {
	words, err := argv.Split(strings.ReplaceAll(command, "\\\n", ""))
	if err != nil {
		return nil, fmt.Errorf("there is no /bin/sh: %w", err)
	}
	program := slices.IndexFunc(words, func(word string) bool { return !strings.Contains(word, "=") })
	if program < 0 {
		return nil, errors.New("no program is given")
	}
	cmd := exec.CommandContext(ctx, words[program], words[program+1:]...)
	cmd.Env = append(os.Environ(), words[:program]...)
	return cmd, nil
}

// output runs a command, and returns what it prints.
func output(ctx context.Context, command string) (string, error) {
	cmd, err := process(ctx, command)
	if err != nil {
		return "", err
	}
	stdout, stderr := &capped{room: outputMax, strict: true}, &capped{room: 300}
	cmd.Stdout, cmd.Stderr = stdout, stderr
	cmd.WaitDelay = time.Second // a child may keep the output open
	reaper.InGroup(cmd, syscall.SIGKILL)
	switch err := reaper.Run(cmd); {
	case stdout.over:
		return "", errOutput
	case err == nil, errors.Is(err, exec.ErrWaitDelay):
		return stdout.text.String(), nil
	case ctx.Err() != nil:
		return "", fmt.Errorf("it did not end within %v: %w", commandTimeout, ctx.Err())
	default:
		return "", fmt.Errorf("%w: %w", err, quotedOutput(fmt.Sprintf("%q", bytes.TrimSpace(stderr.text.Bytes()))))
	}
}

// quotedOutput is the part of an error that a command has printed.
type quotedOutput string

// Error implements error.
func (q quotedOutput) Error() string { return string(q) }

// WithoutOutput returns errors of seeds without what their commands have printed, for readers that may
// not see the log.
func WithoutOutput(errs []error) []error {
	out := slices.Clone(errs)
	for i, err := range errs {
		var printed quotedOutput
		if errors.As(err, &printed) {
			out[i] = errors.New(strings.ReplaceAll(err.Error(), string(printed), "(see the log)"))
		}
	}
	return out
}

var errOutput = fmt.Errorf("it printed more than %d bytes", outputMax)

// capped keeps the beginning of what is written. If it is strict, the rest is an error, which closes
// the pipe.
type capped struct {
	text         bytes.Buffer
	room         int
	strict, over bool
}

// Write implements io.Writer.
func (c *capped) Write(b []byte) (int, error) {
	kept := min(len(b), c.room-c.text.Len())
	c.text.Write(b[:kept])
	if c.over = c.over || kept < len(b); c.over && c.strict {
		return kept, errOutput
	}
	return len(b), nil
}
