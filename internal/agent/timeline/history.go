package timeline

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client/api"
)

// changesMax bounds the changes in the history of a key. The limiter admits about as many in a week.
const changesMax = 2000

// History returns the changes of a key, with all values that are kept, and the problems of a [Result]. The caller removes
// what its client may not read. present is the key's fact, or nil.
func (t *Timeline) History(ctx context.Context, key string, present *hearsay.Fact) (api.KVHistory, []string) {
	found := t.Read(ctx, Query{Limit: changesMax, Keep: func(e *Entry) bool {
		if e.Kind == api.KindKeysChanged {
			return strings.HasPrefix(key, e.Key)
		}
		return isAboutOneKey(&e.TimelineEntry) && e.Key == key
	}})
	h := api.KVHistory{
		Key: key, Since: found.Since, CompleteSince: found.CompleteSince, KeepsValues: t.values.keeps(key), More: found.More,
		Changes: []api.KVChange{},
	}
	byWrite := make(map[string]int)
	for i := range found.Entries {
		e := &found.Entries[i]
		c := api.KVChange{
			Time: e.Time, Kind: strings.TrimPrefix(e.Kind, api.KindKey), Changes: e.Changes, First: e.First, Writer: e.Member, Accessor: e.Accessor,
		}
		if e.Kind == api.KindKeysChanged {
			c.Prefix = e.Key
		}
		byWrite[e.Write] = len(h.Changes)
		h.Changes = append(h.Changes, c)
	}
	// A write has no entry if it is part of a summary, or older than the timeline.
	add := func(v *version) *api.KVChange {
		if _, has := byWrite[v.Write]; !has {
			byWrite[v.Write] = len(h.Changes)
			h.Changes = append(h.Changes, v.change())
		}
		c := &h.Changes[byWrite[v.Write]]
		if h.KeepsValues {
			c.Value, c.Flags = &v.Value, v.Flags
		}
		return c
	}
	for _, v := range t.versions(key) {
		add(v)
	}
	if present != nil {
		add(t.versionOf(present, t.node.Self().ID)).Current = true
	}
	// Of several writes of one value, only the last has a version.
	for i := len(found.Entries) - 1; i >= 0; i-- {
		repeated := found.Entries[i].Repeats
		if earlier, has := byWrite[repeated]; has && repeated != "" {
			h.Changes[earlier].Value, h.Changes[earlier].Flags = h.Changes[i].Value, h.Changes[i].Flags
		}
	}
	slices.SortStableFunc(h.Changes, func(a, b api.KVChange) int { return a.Time.Compare(b.Time) })
	return h, found.Problems
}

// change returns the write of a version, without its value.
func (v *version) change() api.KVChange {
	return api.KVChange{Time: v.Time, Kind: hearsay.ChangeSet.String(), Writer: v.Member, Accessor: v.Accessor}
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
	var v *version
	var next string
	if len(list) > 0 {
		v = list[len(list)-1]
	}
	if present != nil {
		next = digestOf(present.Value)
	}
	var err error
	switch {
	case !t.values.keeps(key):
		err = errNotKept
	case v == nil:
		err = errNoValue
	case v.Next != next:
		err = errMissed
	case v.Leased:
		err = errLeased
	case !v.Expires.IsZero() && v.Expires.Sub(now) < time.Millisecond:
		err = errExpired
	}
	if err != nil {
		return api.KVChange{}, hearsay.FactWrite{}, err
	}
	write := hearsay.FactWrite{Key: key, Value: string(v.Value), Terms: hearsay.Terms{Flags: v.Flags}}
	if !v.Expires.IsZero() {
		write.Terms.TTL = v.Expires.Sub(now)
	}
	return v.change(), write, nil
}
