package timeline

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client/api"
)

// A recursive deletion reaches the members as single writes, and only the agent that took the request knows which belong
// to it. The others rely on how a node deletes a folder: in the order of its keys, and without a pause.

const (
	// pauseMax is the longest pause between two writes of one deletion, by the clock of their writer. From longDeletion
	// keys on it is longPauseMax, because a node does other work between its batches.
	pauseMax, longPauseMax = 100 * time.Millisecond, 2 * time.Second
	longDeletion           = 64
	// openMax is how many deletions can be told apart while their writes alternate.
	openMax = 16
)

// deletion is the write that has deleted a value. Its JSON form is stored.
type deletion struct {
	Time     time.Time `json:"time"`
	Member   string    `json:"member,omitempty"`
	Write    string    `json:"write"`
	Accessor string    `json:"accessor,omitempty"`
	place
}

// place identifies a key among those of a deletion. Its JSON form is stored.
type place struct {
	// Group is the same for the keys that were deleted together, and Number counts their kept values from 1.
	Group  string `json:"group"`
	Number int    `json:"number"`
}

func (d *deletion) change(key string) api.KVChange {
	return api.KVChange{Key: key, Time: d.Time, Kind: hearsay.ChangeDeleted.String(), Writer: d.Member, Accessor: d.Accessor}
}

// group is the keys that one request has deleted so far.
type group struct {
	id         string
	request    uint64       // see [signature]
	last       hearsay.Fact // its latest tombstone
	keys, kept int
}

func (g *group) isContinuedBy(f *hearsay.Fact, request uint64) bool {
	if request != 0 || g.request != 0 {
		return request == g.request
	}
	isSameRun := f.Dot.Origin == g.last.Dot.Origin && f.Dot.Epoch == g.last.Dot.Epoch
	isInOrder := f.Dot.Seq > g.last.Dot.Seq && f.Key > g.last.Key
	pause := f.Time.Sub(g.last.Time)
	isPrompt := pause <= pauseMax || (g.keys >= longDeletion && pause <= longPauseMax)
	return isSameRun && isInOrder && isPrompt
}

// deletions has the groups that may still grow, the one that grew last at the end. Only the follower uses it.
type deletions []*group

// note takes the tombstone of a key, also of one whose values are not kept, and returns its group.
func (s *deletions) note(f *hearsay.Fact, request uint64) *group {
	var g *group
	for i, open := range slices.Backward(*s) {
		if open.isContinuedBy(f, request) {
			g, *s = open, slices.Delete(*s, i, i+1)
			break
		}
	}
	if g == nil {
		g, *s = &group{id: writeID(f.Dot), request: request}, slices.Delete(*s, 0, max(len(*s)-openMax+1, 0))
	}
	*s = append(*s, g)
	g.last = *f
	g.keys++
	return g
}

// The errors of [Timeline.Deleted].
var (
	errNoneKept   = errors.New("this agent keeps no old values of these keys, because no prefix of its setting kv-history matches")
	errNoDeletion = errors.New("this agent knows no such deletion; hearsay kv history --recurse shows what it knows")
)

// Deleted is the keys that some deletions have removed.
type Deleted struct {
	api.KVUndeletion
	// Writes restore the keys that have no problem.
	Writes []hearsay.FactWrite
	// IsPartial is set if the agent keeps the old values of only a part of the folder.
	IsPartial bool
}

// Deleted returns the keys of a folder that were deleted in a time. If since and until are both zero, it returns those of the
// last deletion, even if that was undone, so that a repeated undo never goes further back. now is the time by which values expire.
func (t *Timeline) Deleted(ctx context.Context, f *Folder, since, until, now time.Time) (Deleted, error) {
	found := Deleted{IsPartial: !t.values.keeps(f.Prefix)}
	if found.IsPartial && !slices.ContainsFunc(t.values.prefixes, func(kept string) bool { return strings.HasPrefix(kept, f.Prefix) }) {
		return found, errNoneKept
	}
	t.catchUp(ctx)
	all := t.allVersions()
	inFolder := slices.DeleteFunc(slices.Clone(all), func(v *version) bool { return !f.has(string(v.Key)) })
	isSelected := selection(inFolder, since, until)
	last, selected, groups := make(map[string]*version), make(map[string]bool), make(map[string]bool)
	var times []time.Time
	for _, v := range inFolder {
		last[string(v.Key)] = v
		if isSelected(v) {
			selected[string(v.Key)], groups[v.Deleted.Group] = true, true
			times = append(times, v.Deleted.Time)
		}
	}
	if len(selected) == 0 {
		return found, errNoDeletion
	}
	found.Lost = countLost(all, groups)
	plan := sha256.New()
	for _, key := range slices.Sorted(maps.Keys(last)) {
		v := last[key]
		_, hasValue := f.Facts.Get(key)
		switch {
		case isSelected(v) && !hasValue:
			if found.add(v, now) {
				plan.Write(binary.BigEndian.AppendUint64(nil, v.Serial))
			}
		case v.Deleted != nil && !hasValue:
			found.Others++
		case selected[key], groups[v.Follows.Group]:
			found.Rewritten++
		}
	}
	if found.IsPartial {
		if since.IsZero() && until.IsZero() {
			since = slices.MinFunc(times, time.Time.Compare).Add(-longPauseMax)
			until = slices.MaxFunc(times, time.Time.Compare).Add(longPauseMax)
		}
		found.Keys = append(found.Keys, t.deletedUnkept(ctx, f, since, until)...)
		slices.SortFunc(found.Keys, func(a, b api.KVDeletedKey) int { return strings.Compare(a.Key, b.Key) })
	}
	if len(found.Writes) > 0 {
		found.Plan = hex.EncodeToString(plan.Sum(nil)[:12])
	}
	return found, nil
}

// deletedUnkept returns the keys of a folder that were deleted in a time, and whose values are not kept. Only the entries
// know of them, so a prefix with an asterisk stands for the keys of a summary.
func (t *Timeline) deletedUnkept(ctx context.Context, f *Folder, since, until time.Time) []api.KVDeletedKey {
	found := t.Read(ctx, Query{Since: since, Until: until, Limit: folderChangesMax, Keep: func(e *Entry) bool {
		return f.covers(e) && !t.values.keeps(e.Key)
	}})
	keys := make(map[string]api.KVDeletedKey)
	for i := range found.Entries {
		e := &found.Entries[i]
		key := api.KVDeletedKey{Key: e.Key, Time: e.Time, Writer: e.Member, Problem: "no prefix of the setting kv-history matches"}
		_, hasValue := f.Facts.Get(e.Key)
		switch {
		case e.Kind == api.KindKeysChanged:
			key.Key = max(e.Key, f.Prefix) + "*" // one of them begins with the other
			key.Problem = "the timeline has only counted these changes, and the setting kv-history does not cover all such keys"
		case e.Kind != keyDeleted || hasValue:
			continue
		}
		keys[key.Key] = key
	}
	return slices.Collect(maps.Values(keys))
}

// add lists a deleted value, and reports whether it can be restored.
func (d *Deleted) add(v *version, now time.Time) bool {
	key := api.KVDeletedKey{Key: string(v.Key), Time: v.Deleted.Time, Writer: v.Deleted.Member}
	again, err := v.writeAgain("", now)
	if err != nil {
		key.Problem = err.Error()
	} else {
		d.Writes = append(d.Writes, again)
	}
	d.Keys = append(d.Keys, key)
	return err == nil
}

// selection returns a function that reports whether a version was deleted in a time, or else by the last deletion of these versions.
func selection(versions []*version, since, until time.Time) func(*version) bool {
	if !since.IsZero() || !until.IsZero() {
		return func(v *version) bool {
			return v.Deleted != nil && !v.Deleted.Time.Before(since) && (until.IsZero() || !v.Deleted.Time.After(until))
		}
	}
	var last *deletion
	for _, v := range versions {
		if v.Deleted != nil && (last == nil || !v.Deleted.Time.Before(last.Time)) {
			last = v.Deleted
		}
	}
	return func(v *version) bool { return v.Deleted != nil && v.Deleted.Group == last.Group }
}

// countLost returns how many values of some groups are no longer among the versions, other than those of keys that were
// written again. The oldest are dropped first, so the highest number tells how many there were.
func countLost(versions []*version, groups map[string]bool) (lost int) {
	sizes, known := make(map[string]int), make(map[place]bool)
	for _, v := range versions {
		for _, p := range []place{v.Follows, v.lastDeletion()} {
			if groups[p.Group] {
				sizes[p.Group], known[p] = max(sizes[p.Group], p.Number), true
			}
		}
	}
	for _, size := range sizes {
		lost += size
	}
	return lost - len(known)
}
