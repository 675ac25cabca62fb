package replication

import (
	"maps"
	"testing"

	"github.com/hearsay-gossip/hearsay/shard/internal/message"
	"github.com/hearsay-gossip/hearsay/shard/internal/place"
)

func TestACacheIsEmptiedIfAPrimaryAndAFollowerHaveVanishedForGood(t *testing.T) {
	homes := func(runs ...uint64) message.Recent { return message.Recent{Holders: runs, Primaries: runs[:1]} }
	zoned := func(third, fourth string, needsSnapshot bool) message.Recent {
		recent := homes(3, 4, 1)
		recent.Zones, recent.NeedsSnapshot = map[uint64]string{3: third, 4: fourth}, needsSnapshot
		return recent
	}
	const kept, doubted, emptied = "kept", "doubted", "emptied"
	for name, c := range map[string]struct {
		own, doubt message.Recent // of the run 1
		theirs     message.Recent // of the run 2, which has no copy if this is empty
		silent     uint64
		want       string
	}{
		"only the primary is gone":       {own: homes(3, 1, 2), want: kept},
		"only followers are gone":        {own: homes(2, 3, 4, 1), want: kept},
		"both have crashed":              {own: homes(3, 4, 1), want: emptied},
		"one of them may return":         {own: homes(3, 4, 1), silent: 4, want: doubted},
		"only another member may return": {own: homes(3, 4, 1), silent: 5, want: emptied},
		"two copies have lost them":      {own: homes(3, 4, 1), theirs: homes(3, 4, 2), want: emptied},
		"the peer has caught up":         {own: homes(3, 4, 1), theirs: homes(4, 2, 1), want: kept},
		"this member has caught up":      {own: homes(4, 2, 1), theirs: homes(3, 4, 2), want: kept},
		"both were in another zone":      {own: zoned("a", "a", false), want: kept},
		"they were in two zones":         {own: zoned("a", "b", false), want: emptied},
		"writes have not waited for it":  {own: zoned("a", "a", true), want: emptied},
		"those of a doubt remain silent": {own: homes(1), doubt: homes(3, 4), silent: 3, want: doubted},
		"those of a doubt have ended":    {own: homes(1), doubt: homes(3, 4), want: emptied},
		"their successor has come back":  {own: homes(1), doubt: homes(3, 4), theirs: homes(2), want: kept},
		"one member of a doubt is back":  {own: homes(1), doubt: homes(3, 2), want: kept},
	} {
		a := claimant(t)
		put(a.copy, "k")
		before := maps.Clone(a.copy.Seen)
		a.complete, a.note.Complete, a.recent = true, true, c.own
		a.doubt, a.note.Next = c.doubt, c.doubt.Holders
		a.view.IsCache, a.view.Statuses, a.view.Absent = true, map[uint64]place.Status{1: {}, 2: {}}, []place.Status{{Run: c.silent}}
		a.promise().Complete, a.promise().Recent = len(c.theirs.Holders) > 0, c.theirs
		verdict, got := a.finish(), kept
		if a.IsDoubted() {
			got = doubted
		} else if a.copy.Len() == 0 {
			got = emptied
		}
		if verdict != Whole || got != c.want {
			t.Errorf("%s: the verdict is %d, and the copy is %s", name, verdict, got)
		}
		if got == emptied && before.Includes(a.copy.Seen) {
			t.Errorf("%s: a follower would take its old copy for the empty one", name)
		}
	}
}

func TestACacheRemembersTheZonesOfItsFormerHomes(t *testing.T) {
	s := New(0, 3, bareEnv{t})
	var sent map[uint64]string
	for _, home := range []place.Status{{Run: 2, Zone: "a"}, {Run: 3, Zone: "b"}} {
		v := viewOf(1)
		v.IsCache, v.Homes[0] = true, nil
		v.addHome(home, false)
		sent = s.recent.Zones
		s.SetView(v)
	}
	if want := map[uint64]string{2: "a", 3: "b"}; !maps.Equal(s.recent.Zones, want) || len(sent) != 1 {
		t.Errorf("the zones are %v, and an earlier message has %v", s.recent.Zones, sent)
	}
}
