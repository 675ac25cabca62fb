package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"maps"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client"
	"github.com/hearsay-gossip/hearsay/client/api"
)

// Pauses between attempts to reach an agent again. They grow: most agents are back within a second
// or so.
const (
	returnMin = 100 * time.Millisecond
	returnMax = time.Second
)

// follow returns the events of a stream. If the agent restarts, it opens the stream again, and says
// so on standard error. The first attempt to open it must succeed. An interrupt ends the events
// without an error: the user has seen enough.
func follow[T any](t *terminal, open func(context.Context) iter.Seq2[T, error]) iter.Seq2[T, error] {
	return func(yield func(T, error) bool) {
		again, away, pause := false, false, returnMin
		for {
			for e, err := range open(t.ctx) {
				if t.ctx.Err() != nil {
					return
				}
				if err != nil {
					neverReached := !again && errors.Is(err, client.ErrUnavailable)
					if neverReached || !passing(err) {
						yield(e, err)
						return
					}
					break
				}
				if away {
					away, pause = false, returnMin
					fmt.Fprintln(t.stderr, "hearsay: the agent is back")
				}
				if !yield(e, nil) {
					return
				}
			}
			again = true
			if !away {
				away = true
				fmt.Fprintln(t.stderr, "hearsay: the agent ended the stream; waiting until it is back")
			}
			if !t.sleep(pause) {
				return
			}
			pause = min(2*pause, returnMax)
		}
	}
}

// passing reports whether an error is temporary: it may go away when the agent is back.
func passing(err error) bool {
	if refused, ok := errors.AsType[*client.Error](err); ok {
		return refused.Status == http.StatusServiceUnavailable
	}
	var broken *net.OpError
	return errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, client.ErrUnavailable) || errors.As(err, &broken)
}

// told remembers which messages were printed, since an agent that is back repeats the last ones.
type told struct {
	ids  map[string]bool
	last []string // oldest first

	opened time.Time // when the agent opened the first stream, by its clock
	latest time.Time // of the last message, or of the beginning of the last stream
	again  bool      // the present stream is a later one
	fresh  bool      // it has had no resync yet
}

// resync notes the time of a resync, with which each stream begins. It is before the first one only
// if the clock of the agent was set back.
func (o *told) resync(at time.Time) {
	if o.opened.IsZero() || at.Before(o.opened) {
		o.opened = at
	}
	if o.fresh {
		o.latest, o.fresh = at, false
	}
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
	if m.Time.After(o.latest) {
		o.latest = m.Time
	}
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
