package timeline

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/door"
	"github.com/hearsay-gossip/hearsay/internal/frontend/kv"
)

func (r *rig) folder(prefix string) *Folder {
	all := func(string) bool { return true }
	return &Folder{Prefix: prefix, Facts: r.facts().Snapshot(), Shows: all, ShowsAll: all}
}

// fill writes some keys with a prefix, each with itself as its value, and returns them in their order.
func (r *rig) fill(prefix string, count int) (keys []string) {
	var writes []hearsay.FactWrite
	for i := range count {
		key := fmt.Sprintf("%s%04d", prefix, i)
		keys, writes = append(keys, key), append(writes, hearsay.FactWrite{Key: key, Value: key})
	}
	_, _, err := r.facts().PutAll(r.t.Context(), writes)
	check(r.t, err)
	synctest.Sleep(time.Second)
	return keys
}

func (r *rig) deleteBelow(facts hearsay.Facts, prefix string) {
	r.t.Helper()
	_, err := facts.DeleteBelow(r.t.Context(), prefix)
	check(r.t, err)
}

// expectDeleted checks which keys an undo of a folder would restore.
func (r *rig) expectDeleted(prefix string, since time.Time, want []string) Deleted {
	r.t.Helper()
	synctest.Sleep(time.Second)
	found, err := r.Deleted(r.t.Context(), r.folder(prefix), since, time.Time{}, time.Now())
	var got []string
	for _, w := range found.Writes {
		got = append(got, w.Value)
	}
	if err != nil || !slices.Equal(got, want) {
		r.t.Errorf("an undo of %q restores %d keys, want %d: %v", prefix, len(got), len(want), err)
	}
	return found
}

func TestEachKeyOfADeletedFolderIsInItsHistoryOnce(t *testing.T) {
	withRig(t, func(r *rig) {
		keys := r.fill("app/dir/", 200)
		r.put(r.facts(), "app/other", "1")
		r.deleteBelow(r.cluster.Node(1).Facts(""), "app/dir/")
		synctest.Sleep(time.Minute)
		r.put(r.facts(), keys[7], "again")
		r.restart()
		h, _ := r.FolderHistory(r.t.Context(), r.folder("app/dir/"))
		kinds := make(map[string]string)
		for _, c := range h.Changes {
			if c.Kind != api.KindKeysChanged {
				kinds[c.Key] += fmt.Sprint(c.Kind, ":", c.Current, " ")
			}
		}
		for i, key := range keys {
			want := "set:false deleted:false "
			if i == 7 {
				want += "set:true "
			}
			if kinds[key] != want || len(kinds) != len(keys) {
				t.Fatalf("%s has the changes %q, among %d keys", key, kinds[key], len(kinds))
			}
		}
		one, _ := r.History(r.t.Context(), keys[199], nil)
		if !slices.ContainsFunc(one.Changes, func(c api.KVChange) bool { return c.Kind == "deleted" && c.Writer == r.cluster.Node(1).Self().Name }) {
			t.Errorf("the last key has the changes %+v", one.Changes)
		}
	})
}

func TestASummarySaysIfItHasOnlyDeletions(t *testing.T) {
	withRig(t, func(r *rig) {
		r.fill("dir/", 200)
		synctest.Sleep(time.Minute)
		r.deleteBelow(r.facts(), "dir/")
		var got []bool
		for _, text := range texts(read(r.t, r.Timeline, Query{})) {
			if strings.Contains(text, "changes of keys") {
				got = append(got, strings.HasSuffix(text, ", all of them deletions"))
			}
		}
		if !slices.Equal(got, []bool{false, true}) {
			t.Errorf("the summaries have only deletions: %v", got)
		}
	})
}

func TestAnUndoOfAFolderSelectsOnlyItsLastDeletion(t *testing.T) {
	for _, size := range []int{3, 1000} {
		withRig(t, func(r *rig) {
			began, other := time.Now(), r.cluster.Node(1).Facts("")
			r.fill("all/", 10) // not kept, and deleted first
			keys := r.fill("app/", size)
			r.deleteBelow(other, keys[0])
			synctest.Sleep(2 * pauseMax)
			r.deleteBelow(other, "")
			synctest.Sleep(time.Second)
			r.restart()
			if found := r.expectDeleted("app/", time.Time{}, keys[1:]); found.Others != 1 || found.Lost != 0 || found.IsPartial {
				t.Errorf("%d others, %d lost, partial: %t", found.Others, found.Lost, found.IsPartial)
			}
			if found := r.expectDeleted("", began, keys); !found.IsPartial {
				t.Error("the keys that are not kept go unmentioned")
			}
			for _, key := range keys[1:3] {
				r.put(r.facts(), key, key)
			}
			if found := r.expectDeleted("app/", time.Time{}, keys[3:]); found.Rewritten != 2 {
				t.Errorf("%d keys were written again", found.Rewritten)
			}
			if _, err := r.Deleted(r.t.Context(), r.folder("all/"), began, time.Time{}, time.Now()); !errors.Is(err, errNoneKept) {
				t.Errorf("outside the prefixes: %v", err)
			}
		})
	}
}

func TestTheAgentThatTookTheRequestsTellsDeletionsOfOneMomentApart(t *testing.T) {
	withRig(t, func(r *rig) {
		keys := r.fill("app/", 5)
		for _, prefix := range []string{keys[0], "app/"} {
			r.deleteBelow(door.Inside.With(r.facts(), kv.Options{Author: r.Deleter("")}), prefix)
		}
		r.expectDeleted("app/", time.Time{}, keys[1:])
	})
}

func TestTheWritesOfALongDeletionMayPauseAndAlternateWithOthers(t *testing.T) {
	var open deletions
	at := time.Now()
	note := func(seq int, key string) *group {
		return open.note(&hearsay.Fact{Key: key, Time: at, Dot: hearsay.Dot{Seq: uint64(seq)}}, 0)
	}
	var long *group
	for i := range 3 * longDeletion {
		if i > 0 && i%longDeletion == 0 {
			note(2*i-1, "a")
			at = at.Add(longPauseMax)
		}
		long = note(2*i, fmt.Sprintf("b/%03d", i))
	}
	at = at.Add(2 * longPauseMax)
	if later := note(1000, "c"); long.keys != 3*longDeletion || later.keys != 1 {
		t.Errorf("the long deletion has %d keys, and a later one %d", long.keys, later.keys)
	}
}

func TestValuesThatFoundNoRoomAreCounted(t *testing.T) {
	withRig(t, func(r *rig) {
		keys := r.fill("app/", 10)
		r.deleteBelow(r.facts(), "app/")
		r.catchUp(r.t.Context())
		r.mu.Lock()
		r.values.dropOldest(keys[0])
		r.values.dropOldest(keys[1])
		r.mu.Unlock()
		if found := r.expectDeleted("app/", time.Time{}, keys[2:]); found.Lost != 2 {
			t.Errorf("%d values are lost", found.Lost)
		}
	})
}

func TestAKeyThatWasWrittenOftenSinceItsDeletionIsNotLost(t *testing.T) {
	withRig(t, func(r *rig) {
		keys := r.fill("app/", 3)
		r.deleteBelow(r.facts(), "app/")
		for i := range 3 * versionsMax {
			r.put(r.facts(), keys[0], fmt.Sprint(i))
			if i == versionsMax/2 {
				r.restart()
			}
		}
		r.restart()
		if found := r.expectDeleted("app/", time.Time{}, keys[1:]); found.Lost != 0 || found.Rewritten != 1 {
			t.Errorf("%d values are lost, and %d keys were written again", found.Lost, found.Rewritten)
		}
	})
}

func TestAnUndoNamesTheDeletedKeysWhoseValuesAreNotKept(t *testing.T) {
	for size, want := range map[int]string{0: "", 3: "zoo/0000 zoo/0002", 300: "zoo/*"} {
		withRig(t, func(r *rig) {
			r.fill("earlier/", 1)
			r.deleteBelow(r.facts(), "earlier/")
			keys := r.fill("app/", 2)
			r.fill("zoo/", size)
			time.Sleep(time.Minute)
			r.deleteBelow(r.facts(), "")
			r.put(r.facts(), "zoo/0001", "again")
			var got []string
			for _, k := range r.expectDeleted("", time.Time{}, keys).Keys {
				isAmongMany := size > 3 && strings.HasPrefix(k.Key, "zoo/0")
				if k.Problem != "" && !isAmongMany {
					got = append(got, k.Key)
				}
			}
			if strings.Join(got, " ") != want {
				t.Errorf("of %d keys, %q cannot be restored, want %q", size, got, want)
			}
		})
	}
}

func TestADeletionKeepsItsSummaryIfItIsUndoneAtOnce(t *testing.T) {
	withRig(t, func(r *rig) {
		keys := r.fill("app/dir/", 100)
		time.Sleep(time.Minute)
		r.deleteBelow(r.cluster.Node(1).Facts(""), "app/dir/")
		time.Sleep(2 * time.Second)
		r.fill("app/dir/", 100)
		time.Sleep(time.Hour)
		got := texts(read(r.t, r.Timeline, Query{}))
		isOfDeletion := func(text string) bool {
			return strings.Contains(text, " by "+r.cluster.Node(1).Self().Name) && strings.HasSuffix(text, allDeletions)
		}
		if !slices.ContainsFunc(got, isOfDeletion) {
			t.Errorf("the entries are %q", got)
		}
		h, _ := r.History(r.t.Context(), keys[50], r.present(keys[50]))
		if len(h.Changes) != 3 || slices.ContainsFunc(h.Changes, func(c api.KVChange) bool { return c.Kind == api.KindKeysChanged }) {
			t.Errorf("a key that was set, deleted and set has the changes %+v", h.Changes)
		}
	})
}
