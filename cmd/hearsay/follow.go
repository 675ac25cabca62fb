package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/base/tlsfiles"
)

// Pauses between attempts to reach an agent again. They grow: most agents are back within a second
// or so.
const (
	returnMin = 100 * time.Millisecond
	returnMax = time.Second
)

// patience is how a command that runs until it is interrupted waits for its agent. It says on standard error
// why it waits, once for each reason, and when that is over. It is safe for concurrent use.
type patience struct {
	mu      sync.Mutex
	reached bool            // an agent has answered
	waiting int             // how many streams and reads have failed, and not yet succeeded again
	said    map[string]bool // the reasons and obstacles since none was waiting; "" stands for an agent that does not answer
}

// bears reports whether the command waits after an error. It does not wait for an agent that has never
// answered, since the address is more likely wrong. first is set unless the caller is waiting already.
func (p *patience) bears(t *terminal, err error, first bool) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	timedOut := errors.Is(err, errLate) || errors.Is(err, context.DeadlineExceeded)
	unanswered := timedOut || errors.Is(err, client.ErrUnavailable)
	obstacle := obstacleOf(err)
	retryable := timedOut || client.Retryable(err) || (p.reached && obstacle != "")
	if !retryable || (unanswered && !p.reached) {
		return false
	}
	if p.waiting == 0 {
		p.said = make(map[string]bool)
	}
	if first {
		p.waiting++
	}
	reason := cmp.Or(obstacle, string(client.ReasonOf(err)))
	switch {
	case p.said[reason]:
	case errors.Is(err, io.ErrUnexpectedEOF):
		fmt.Fprintln(t.stderr, "hearsay: the agent ended the stream; waiting until it is back")
	default:
		fmt.Fprintln(t.stderr, "hearsay: waiting for the agent: "+escape(err.Error()))
	}
	p.reached, p.said[reason] = true, true
	return true
}

// obstacleOf names what has kept a request from the agent: TLS, or a proxy that has answered in its place. On a way
// that has worked, somebody will mend that. It returns "" for other errors, and for a refusal of the credentials.
func obstacleOf(err error) string {
	if failed, is := errors.AsType[*tlsfiles.HandshakeError](err); is {
		return failed.Cause
	}
	refusal, is := errors.AsType[*client.Error](err)
	if !is || refusal.Reason != "" || refusal.Status == http.StatusUnauthorized || refusal.Status == http.StatusForbidden {
		return ""
	}
	return strconv.Itoa(refusal.Status)
}

// answered notes a success. waited is set if the caller was waiting.
func (p *patience) answered(t *terminal, waited bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.reached = true
	if !waited {
		return
	}
	p.waiting--
	if p.waiting == 0 {
		fmt.Fprintln(t.stderr, "hearsay: the agent is back")
	}
}

// follow returns the events of a stream, and opens it again after each error that p bears. An interrupt ends
// the events without an error: the user has seen enough.
func follow[T any](t *terminal, p *patience, open func(context.Context) iter.Seq2[T, error]) iter.Seq2[T, error] {
	return func(yield func(T, error) bool) {
		waiting, pause := false, returnMin
		for {
			for e, err := range open(t.ctx) {
				if t.ctx.Err() != nil {
					return
				}
				if err != nil && p.bears(t, err, !waiting) {
					waiting = true
					break
				}
				if err == nil {
					p.answered(t, waiting)
					waiting, pause = false, returnMin
				}
				if !yield(e, err) || err != nil {
					return
				}
			}
			if !t.sleep(pause) {
				return
			}
			pause = min(2*pause, returnMax)
		}
	}
}

// persist is [follow] for a read: it calls read until that succeeds, each time with a time limit. After an
// interrupt it returns nil, whether read has succeeded or not.
func persist(t *terminal, p *patience, limit time.Duration, read func(context.Context) error) error {
	for _, err := range follow(t, p, func(ctx context.Context) iter.Seq2[struct{}, error] {
		ctx, cancel := context.WithTimeout(ctx, limit)
		defer cancel()
		err := late(read(ctx), limit)
		return func(yield func(struct{}, error) bool) { yield(struct{}{}, err) }
	}) {
		return err
	}
	return nil
}

// told remembers which messages were printed, since an agent that is back repeats the last ones.
type told struct {
	ids  map[string]bool
	last []string // oldest first

	opened time.Time // when the agent opened the first stream, by its clock
	latest time.Time // of the last message, or report of a loss; at first, of the first resync
	again  bool      // the present stream is a later one
}

// resync notes the time of a resync, with which each stream begins. It is before the first one only
// if the clock of the agent was set back.
func (o *told) resync(at time.Time) {
	if o.opened.IsZero() || at.Before(o.opened) {
		o.opened = at
	}
	o.latest = cmp.Or(o.latest, at)
}

// toldMax is how many messages are remembered. An agent that is back repeats 256 at most.
const toldMax = 1024

// first reports whether a message is new, and remembers it. A message from before the watch began
// is not new: the agent repeats those, too, if only the connection was lost.
func (o *told) first(m *api.Message) bool {
	if m == nil || m.ID == "" {
		return true
	}
	if o.ids[m.ID] || o.again && m.Time.Before(o.opened) {
		return false
	}
	if o.ids == nil {
		o.ids = make(map[string]bool)
	}
	o.ids[m.ID] = true
	o.latest = m.Time
	if o.last = append(o.last, m.ID); len(o.last) > toldMax {
		delete(o.ids, o.last[0])
		o.last = o.last[1:]
	}
	return true
}

// held remembers which write of each key was printed. When an agent is back and sends all facts
// again, only those that have changed meanwhile are printed.
type held struct {
	dots         map[string]string // by [nameOf]: the dot of a value, or the content of a merged one
	fresh        map[string]bool   // keys that had a value since the last resync
	begun, whole bool              // whether a resync, and the end of the first full list, were printed
}

// news returns the part of a change that was not printed yet.
func (h *held) news(c api.Change) []api.Change {
	switch c.Kind {
	case api.ChangeResync:
		h.fresh = make(map[string]bool)
		if h.begun {
			return nil
		}
		h.begun, h.dots = true, make(map[string]string)
	case api.ChangeCurrent:
		all := h.gone(c.Revision)
		if !h.whole {
			h.whole = true
			all = append(all, c)
		}
		return all
	case hearsay.ChangeSet.String(), hearsay.ChangeMerged.String():
		name, now := nameOf(&c), c.Dot
		if c.Merged != nil {
			now = fmt.Sprintf("%v", *c.Merged)
		}
		before, known := h.dots[name]
		h.fresh[name], h.dots[name] = true, now
		if known && before == now && now != "" {
			return nil
		}
	default: // the key has no value any more
		delete(h.dots, c.Key)
	}
	return []api.Change{c}
}

// nameOf returns the name under which a change is remembered. A key can have a value and be a counter, too.
func nameOf(c *api.Change) string {
	if c.Kind == hearsay.ChangeMerged.String() {
		return c.Key + mergedMark
	}
	return c.Key
}

// mergedMark ends the names of counters, sets and registers. No key has this byte.
const mergedMark = "\x00"

// nothing is the entry in held.dots for a counter that is 0, or an empty set or register.
var nothing = fmt.Sprintf("%v", api.Merged{})

// whole returns what a counter, a set or a register holds, as one line.
func whole(m *api.Merged) string {
	var parts []string
	if m.Count != 0 {
		parts = append(parts, strconv.FormatInt(m.Count, 10))
	}
	if m.Size > 0 {
		elements := listed(m.Elements)
		if more := m.Size - len(m.Elements); more > 0 {
			elements = append(elements, fmt.Sprintf("and %d more", more))
		}
		parts = append(parts, "{"+strings.Join(elements, ", ")+"}")
	}
	if len(m.Values) > 0 {
		parts = append(parts, strings.Join(listed(m.Values), " or "))
	}
	return cmp.Or(strings.Join(parts, "; "), "-- 0 or empty")
}

func listed(values []api.Bytes) []string {
	texts := make([]string, len(values))
	for i := range values {
		texts[i] = shown(&values[i])
	}
	return texts
}

// gone returns a change for each name that was missing when all facts were sent again: a value is
// deleted, and a counter, a set or a register is empty.
func (h *held) gone(revision uint64) []api.Change {
	var all []api.Change
	for _, name := range slices.Sorted(maps.Keys(h.dots)) {
		if h.fresh[name] || h.dots[name] == nothing {
			continue
		}
		c := api.Change{Kind: hearsay.ChangeDeleted.String(), Key: name, Revision: revision}
		if key, merged := strings.CutSuffix(name, mergedMark); merged {
			c.Kind, c.Key, c.Merged = hearsay.ChangeMerged.String(), key, &api.Merged{}
		}
		all = append(all, c)
		delete(h.dots, name)
	}
	return all
}
