package timeline

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client/api"
)

const (
	// changesMax bounds the changes in the history of a key. The limiter admits about as many in a week.
	changesMax = 2000
	// folderChangesMax bounds those of a folder: about 3 MB.
	folderChangesMax = 20_000
)

// history puts together the changes that entries, old values and present values tell of. A write has no entry if it is
// part of a summary, or older than the timeline.
type history struct {
	api.KVHistory
	byWrite map[write]int // the index of each change
}

type write struct{ key, id string }

// historyOf begins with the entries of a result, which keep their indexes.
func historyOf(key string, found *Result) *history {
	h := &history{
		Key: key, Since: found.Since, CompleteSince: found.CompleteSince, More: found.More, Changes: []api.KVChange{},
		byWrite: make(map[write]int),
	}
	for i := range found.Entries {
		e := &found.Entries[i]
		c := api.KVChange{
			Time: e.Time, Kind: strings.TrimPrefix(e.Kind, api.KindKey), Changes: e.Changes, First: e.First, Writer: e.Member, Accessor: e.Accessor,
		}
		if e.Kind == api.KindKeysChanged {
			c.Prefix = e.Key
		} else {
			c.Key = e.Key
		}
		h.byWrite[write{e.Key, e.Write}] = len(h.Changes)
		h.Changes = append(h.Changes, c)
	}
	return h
}

// add returns the change of a write, and adds it if it is new. The pointer is valid until the next call.
func (h *history) add(id string, c api.KVChange) *api.KVChange {
	w := write{c.Key, id}
	if _, has := h.byWrite[w]; !has {
		h.byWrite[w] = len(h.Changes)
		h.Changes = append(h.Changes, c)
	}
	return &h.Changes[h.byWrite[w]]
}

// addVersion adds the write of a value and its deletion, and returns the write.
func (h *history) addVersion(v *version) *api.KVChange {
	h.add(v.Write, v.change())
	if v.Deleted != nil {
		h.add(v.Deleted.Write, v.Deleted.change(string(v.Key)))
	}
	return h.add(v.Write, api.KVChange{Key: string(v.Key)})
}

func (h *history) sort() {
	slices.SortStableFunc(h.Changes, func(a, b api.KVChange) int { return a.Time.Compare(b.Time) })
}

// History returns the changes of a key, with all values that are kept, and the problems of a [Result]. The caller removes
// what its client may not read. present is the key's fact, or nil.
func (t *Timeline) History(ctx context.Context, key string, present *hearsay.Fact) (api.KVHistory, []string) {
	found := t.Read(ctx, Query{Limit: changesMax, Keep: func(e *Entry) bool {
		if e.Kind == api.KindKeysChanged {
			return strings.HasPrefix(key, e.Key)
		}
		return isAboutOneKey(&e.TimelineEntry) && e.Key == key
	}})
	h := historyOf(key, &found)
	h.KeepsValues = t.values.keeps(key)
	add := func(v *version) *api.KVChange {
		c := h.addVersion(v)
		if h.KeepsValues {
			c.Value, c.Flags = &v.Value, v.Flags
		}
		return c
	}
	versions := t.versions(key)
	for _, v := range versions {
		add(v)
	}
	if present != nil {
		add(t.versionOf(present, t.node.Self().ID)).Current = true
	}
	// Of several writes of one value, only the last has a version.
	for i := len(found.Entries) - 1; i >= 0; i-- {
		repeated := found.Entries[i].Repeats
		if earlier, has := h.byWrite[write{key, repeated}]; has && repeated != "" {
			h.Changes[earlier].Value, h.Changes[earlier].Flags = h.Changes[i].Value, h.Changes[i].Flags
		}
	}
	if h.KeepsValues && len(versions) < versionsMax {
		h.dropExplainedSummaries()
	}
	h.sort()
	return h.KVHistory, found.Problems
}

// dropExplainedSummaries removes the summaries of folders in whose time an exact change lies.
func (h *history) dropExplainedSummaries() {
	all := slices.Clone(h.Changes)
	h.Changes = slices.DeleteFunc(h.Changes, func(summary api.KVChange) bool {
		return summary.Kind == api.KindKeysChanged && slices.ContainsFunc(all, func(c api.KVChange) bool {
			return c.Kind != api.KindKeysChanged && !c.Time.Before(summary.First) && !c.Time.After(summary.Time)
		})
	})
}

// Folder is the keys that begin with a prefix, as one client may see them.
type Folder struct {
	Prefix string
	// Facts has the present values.
	Facts hearsay.FactSnapshot
	// Shows reports whether the client may see a key, and ShowsAll whether it may see all that begin with a prefix.
	Shows, ShowsAll func(string) bool
}

func (f *Folder) has(key string) bool { return strings.HasPrefix(key, f.Prefix) && f.Shows(key) }

// covers reports whether an entry is about a key of the folder, or is a summary that may include one.
func (f *Folder) covers(e *Entry) bool {
	if e.Kind == api.KindKeysChanged {
		overlaps := strings.HasPrefix(f.Prefix, e.Key) || strings.HasPrefix(e.Key, f.Prefix)
		return overlaps && f.ShowsAll(e.Key)
	}
	return isAboutOneKey(&e.TimelineEntry) && f.has(e.Key)
}

// FolderHistory is [Timeline.History] for the latest changes of all keys in a folder. It has no values.
func (t *Timeline) FolderHistory(ctx context.Context, f *Folder) (api.KVHistory, []string) {
	found := t.Read(ctx, Query{Limit: folderChangesMax, Keep: f.covers})
	h := historyOf(f.Prefix, &found)
	h.KeepsValues = t.values.keeps(f.Prefix)
	for _, v := range t.allVersions() {
		if f.has(string(v.Key)) {
			h.addVersion(v)
		}
	}
	self := t.node.Self().ID
	for _, fact := range f.latest(folderChangesMax + 1) { // with one more, More is set
		fact.Value = ""
		h.addVersion(t.versionOf(&fact, self)).Current = true
	}
	h.sort()
	if extra := len(h.Changes) - folderChangesMax; extra > 0 {
		h.Changes, h.More = h.Changes[extra:], true
	}
	return h.KVHistory, found.Problems
}

// latest returns the present values that were written last, and needs memory for only twice as many.
func (f *Folder) latest(count int) (facts []hearsay.Fact) {
	trim := func() {
		slices.SortStableFunc(facts, func(a, b hearsay.Fact) int { return a.Time.Compare(b.Time) })
		facts = slices.Delete(facts, 0, max(len(facts)-count, 0))
	}
	for fact := range f.Facts.Below(f.Prefix) {
		if f.Shows(fact.Key) {
			facts = append(facts, fact)
		}
		if len(facts) == 2*count {
			trim()
		}
	}
	trim()
	return facts
}

// allVersions returns the old values of all keys, in the order in which they ended.
func (t *Timeline) allVersions() []*version {
	t.mu.Lock()
	all := t.values.all()
	t.mu.Unlock()
	slices.SortFunc(all, func(a, b *version) int { return cmp.Compare(a.Serial, b.Serial) })
	return all
}

// change returns the write of a version, without its value.
func (v *version) change() api.KVChange {
	return api.KVChange{Key: string(v.Key), Time: v.Time, Kind: hearsay.ChangeSet.String(), Writer: v.Member, Accessor: v.Accessor}
}

func (t *Timeline) versions(key string) []*version {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Clone(t.values.byKey[key])
}

// The errors of [Timeline.Previous].
var (
	errNotKept = errors.New("this agent keeps no old values of the key, because no prefix of its setting kv-history matches")
	errNoValue = errors.New("this agent knows no earlier value of the key")
	errMissed  = errors.New("this agent may have missed a value of the key; try the agent that took the last write, or choose a value from hearsay kv history")
	errLeased  = errors.New("the previous value had a lease, which only its writer can hold; hearsay kv history shows it")
	errExpired = errors.New("the TTL of the previous value has passed; hearsay kv history shows it")
)

// Previous returns the value that a key had before its present fact, which is nil if it has none, with the terms for
// writing it again. now is the time by which values expire. An error says why there is no such value.
func (t *Timeline) Previous(ctx context.Context, key string, present *hearsay.Fact, now time.Time) (api.KVChange, hearsay.FactWrite, error) {
	t.catchUp(ctx)
	list := t.versions(key)
	if !t.values.keeps(key) {
		return api.KVChange{}, hearsay.FactWrite{}, errNotKept
	}
	if len(list) == 0 {
		return api.KVChange{}, hearsay.FactWrite{}, errNoValue
	}
	v, next := list[len(list)-1], ""
	if present != nil {
		next = digestOf(present.Value)
	}
	again, err := v.writeAgain(next, now)
	return v.change(), again, err
}

// writeAgain returns the write that brings a version back, if that is the value before the one with the digest next.
func (v *version) writeAgain(next string, now time.Time) (hearsay.FactWrite, error) {
	switch {
	case v.Next != next:
		return hearsay.FactWrite{}, errMissed
	case v.Leased:
		return hearsay.FactWrite{}, errLeased
	case !v.Expires.IsZero() && v.Expires.Sub(now) < time.Millisecond:
		return hearsay.FactWrite{}, errExpired
	}
	again := hearsay.FactWrite{Key: string(v.Key), Value: string(v.Value), Terms: hearsay.Terms{Flags: v.Flags}}
	if !v.Expires.IsZero() {
		again.Terms.TTL = v.Expires.Sub(now)
	}
	return again, nil
}
