// Package journal records what happens in a cluster, so that every reader of an agent's dashboard sees the same events.
//
// What happens to members is rare and matters most, so it is always recorded. Following keys, metadata, services and
// messages costs time for each change, so the journal does that only while it is in use (changes.go, services.go).
// Each subject has its own bound, so that a flood of writes cannot push out the death of a member.
package journal

import (
	"cmp"
	"context"
	"iter"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode/utf8"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/catalog"
	"github.com/hearsay-gossip/hearsay/internal/agent/recent"
	"github.com/hearsay-gossip/hearsay/member"
)

const (
	// entriesMax bounds the entries of one subject. A member that fails causes about three.
	entriesMax = 200
	// valueMax is how many bytes of a value are kept, about two lines of a page.
	valueMax = 200
	// idleMax is for how long changes are followed after the last use. It outlasts an operator's visit to other tabs.
	idleMax = time.Hour
)

// Sources are the parts of an agent that a journal reads.
type Sources struct {
	Node       *hearsay.Node
	Catalog    *catalog.Catalog
	Messages   *recent.Log
	MessageMax int // the largest payload
}

type subject int

const (
	members subject = iota
	metadata
	keys
	services
	messages
	subjects
)

// Journal is safe for concurrent use.
type Journal struct {
	from  Sources
	since time.Time
	used  chan struct{}

	mu           sync.Mutex
	entries      [subjects][]entry // the oldest first
	lastID       uint64
	changesSince time.Time
	discarded    bool
}

type entry struct {
	api.Happening
	identity string // of a write or a message, which its source may list again
}

// Keep returns a journal, and a function that fills it until ctx ends.
func Keep(ctx context.Context, from Sources) (j *Journal, run func()) {
	j = &Journal{from: from, since: time.Now().UTC().Round(0), used: make(chan struct{}, 1)}
	events := from.Node.SelectedEvents(ctx, func(e *hearsay.Event) bool { return !isMetadata(e) })
	return j, func() {
		var all sync.WaitGroup
		defer all.Wait()
		all.Go(func() { j.recordEvents(members, events) })
		for {
			select {
			case <-j.used:
				j.followChanges(ctx)
			case <-ctx.Done():
				return
			}
		}
	}
}

// Use makes the journal follow all changes for a while.
func (j *Journal) Use() {
	select {
	case j.used <- struct{}{}:
	default:
	}
}

// Read returns all entries. It counts as a use.
func (j *Journal) Read() api.Journal {
	j.Use()
	j.mu.Lock()
	defer j.mu.Unlock()
	out := api.Journal{Since: j.since, ChangesSince: j.changesSince, Discarded: j.discarded, Entries: []api.Happening{}}
	for _, entries := range j.entries {
		for i := range entries {
			out.Entries = append(out.Entries, entries[i].Happening)
		}
	}
	slices.SortFunc(out.Entries, func(a, b api.Happening) int { return cmp.Or(b.Time.Compare(a.Time), cmp.Compare(b.ID, a.ID)) })
	return out
}

// add records an entry in the order of time, unless one with its identity is there.
func (j *Journal) add(s subject, identity string, h api.Happening) {
	h.Time = h.Time.UTC().Round(0)
	j.mu.Lock()
	defer j.mu.Unlock()
	list := j.entries[s]
	at := len(list)
	for at > 0 && !list[at-1].Time.Before(h.Time) {
		if identity != "" && list[at-1].identity == identity {
			return
		}
		at--
	}
	for at < len(list) && list[at].Time.Equal(h.Time) {
		at++
	}
	j.lastID++
	h.ID = j.lastID
	list = slices.Insert(list, at, entry{h, identity})
	if len(list) > entriesMax {
		list, j.discarded = slices.Delete(list, 0, 1), true
	}
	j.entries[s] = list
}

func isMetadata(e *hearsay.Event) bool {
	return e.Kind == hearsay.MetaSet || e.Kind == hearsay.MetaDeleted
}

func (j *Journal) recordEvents(s subject, events iter.Seq[hearsay.Event]) {
	for e := range events {
		h := api.Happening{
			Kind: e.Kind.String(), Time: e.Time, Member: e.Member.Name, By: j.nameOf(e.By), Key: e.Key, Reason: e.Reason, Count: e.Count,
		}
		if e.Kind == hearsay.MetaSet {
			h.Value = beginning(e.Value)
		}
		if h.Time.IsZero() { // a report of lost events
			h.Time = time.Now()
		}
		j.add(s, "", h)
	}
}

// nameOf returns the name of a member, or the beginning of its ID if it is no longer known.
func (j *Journal) nameOf(id member.NodeID) string {
	if id.IsZero() {
		return ""
	}
	m, _ := j.from.Node.LookupID(id)
	return cmp.Or(m.Name, id.Short())
}

// beginning returns a copy of a value, shortened with an ellipsis if it is long.
func beginning[T ~string | ~[]byte](value T) *api.Bytes {
	if len(value) <= valueMax {
		return new(api.Bytes(strings.Clone(string(value))))
	}
	end := valueMax
	for end > valueMax-utf8.UTFMax && !utf8.RuneStart(value[end]) {
		end--
	}
	return new(api.Bytes(string(value[:end]) + "…"))
}
