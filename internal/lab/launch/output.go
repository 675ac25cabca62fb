package launch

import (
	"context"
	"fmt"
	"io"
	"regexp"
	"strings"
	"sync"
)

// Output keeps what a process prints. It can be read meanwhile.
type Output struct {
	mu    sync.Mutex
	text  strings.Builder
	grown chan struct{} // is closed by the next write; nil if nobody waits
}

// Write implements io.Writer.
func (o *Output) Write(b []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.grown != nil {
		close(o.grown)
		o.grown = nil
	}
	return o.text.Write(b)
}

// String returns all that was written so far.
func (o *Output) String() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.text.String()
}

// nextWrite returns a channel that the next write closes.
func (o *Output) nextWrite() <-chan struct{} {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.grown == nil {
		o.grown = make(chan struct{})
	}
	return o.grown
}

var firstLine = regexp.MustCompile(`^.*\n`)

// FirstLine waits for a whole line in Stdout, and returns it without its line break. It fails if the process
// or ctx ends first.
func (p *Process) FirstLine(ctx context.Context) (string, error) {
	line, err := p.awaitMatch(ctx, &p.Stdout, firstLine)
	return strings.TrimSuffix(line, "\n"), err
}

// Logged waits until Stderr matches a pattern. It fails if the process or ctx ends first.
func (p *Process) Logged(ctx context.Context, pattern *regexp.Regexp) error {
	_, err := p.awaitMatch(ctx, &p.Stderr, pattern)
	return err
}

func (p *Process) awaitMatch(ctx context.Context, o *Output, pattern *regexp.Regexp) (string, error) {
	for {
		grown, running := o.nextWrite(), p.Running() // before the text is read, so that no write is missed
		if match := pattern.FindStringSubmatch(o.String()); match != nil {
			return match[0], nil
		}
		if !running {
			return "", fmt.Errorf("%s has ended (%s) without printing %#q:\n%s", p.Cmd, p.Cmd.ProcessState, pattern, p.Tail())
		}
		select {
		case <-grown:
		case <-p.ended:
		case <-ctx.Done():
			return "", fmt.Errorf("%s has not printed %#q: %w\n%s", p.Cmd, pattern, ctx.Err(), p.Tail())
		}
	}
}

// Lines returns an output for a command that keeps nothing, and passes on each whole line without its line break.
func Lines(take func(line string)) io.Writer { return &lines{take: take} }

type lines struct {
	take  func(string)
	begun string // a line whose end has not come
}

func (l *lines) Write(b []byte) (int, error) {
	l.begun += string(b)
	for {
		line, rest, whole := strings.Cut(l.begun, "\n")
		if !whole {
			return len(b), nil
		}
		l.begun = rest
		l.take(line)
	}
}
