package replication

import (
	"slices"
	"testing"

	"github.com/hearsay-gossip/hearsay/shard/internal/holders"
	"github.com/hearsay-gossip/hearsay/shard/internal/message"
	"github.com/hearsay-gossip/hearsay/shard/internal/place"
	"github.com/hearsay-gossip/hearsay/shard/internal/replica"
)

// replacingLog remembers the note with which the copy was last replaced.
type replacingLog struct {
	countingLog
	note *holders.Note
}

func (l *replacingLog) Replace(_ int, _, _ *replica.Replica, n holders.Note) uint64 {
	l.note = &n
	return l.add()
}

// damaged returns the shard of a member that has read one key from damaged files, which had the number 9.
func damaged(t *testing.T, log Log) *Shard {
	s, saved := New(0, 3, bareEnv{t}), replica.New()
	put(saved, "k")
	s.Load(log, saved, holders.Note{Complete: true, Damaged: true}, 9)
	s.SetView(viewOf(2))
	return s
}

func TestADamagedCopyIsKeptOnDiskButNotOfferedToAClaimant(t *testing.T) {
	s := damaged(t, new(countingLog))
	p, _ := s.HandleClaim(place.Status{Run: 2}, message.Term{N: 10, Run: 2})
	if p.Saved || len(p.Seen) > 0 || !slices.Equal(p.Next, []uint64{9}) {
		t.Errorf("the claim gets %+v", p)
	}
	if saved, note := s.ToSave(); saved.Get("k") == "" || !note.Damaged || s.IsEmpty() {
		t.Errorf("a compaction saves %q with the note %+v; the shard is empty: %t", slices.Collect(saved.Items), note, s.IsEmpty())
	}
}

// The disk would otherwise apply the primary's changes to the damaged copy.
func TestAFollowerReplacesItsDamagedCopyOnDisk(t *testing.T) {
	for _, snapshot := range []*replica.Replica{nil, replica.New()} {
		log := new(replacingLog)
		s := damaged(t, log)
		got := s.HandleOffer(place.Status{Run: 2}, message.Offer{Term: message.Term{N: 10, Run: 2}, Complete: true}, snapshot)
		if got != message.Accepted || log.note == nil || log.note.Damaged {
			t.Errorf("with a snapshot: %t, the verdict is %d, and the new copy has the note %+v", snapshot != nil, got, log.note)
		}
	}
}

func TestAPrimaryReplacesItsDamagedCopyOnDisk(t *testing.T) {
	a, log := claimant(t), new(replacingLog)
	a.Load(log, replica.New(), holders.Note{Damaged: true}, 0)
	a.finish()
	if log.note == nil || log.note.Damaged {
		t.Errorf("the new copy has the note %+v", log.note)
	}
}

func TestAPrimaryStepsDownWhenItPromisesALaterTerm(t *testing.T) {
	s := lonePrimary(t).shard
	s.Promise(message.Term{N: s.promised.N + 1, Run: 2})
	if s.Primary() != nil {
		t.Error("it goes on serving")
	}
}

func TestAFreedCopyIsNotServed(t *testing.T) {
	s := lonePrimary(t).shard
	s.Free()
	if s.IsInUse() || s.IsComplete() {
		t.Errorf("it is in use: %t, and complete: %t", s.IsInUse(), s.IsComplete())
	}
}

// The driver reads its own copy only if that is in use and not unavailable.
func TestAShardSaysWhetherItsCopyMayBeRead(t *testing.T) {
	advised := func(following, complete bool, advice message.Advice) *Shard {
		s := memberWithKey(t)
		s.following, s.complete, s.advice = following, complete, advice
		return s
	}
	waiting := claimant(t)
	waiting.isUnsure = true
	waiting.finish()
	for name, c := range map[string]struct {
		*Shard
		isInUse, isUnavailable, isSettled bool
	}{
		"a primary":                        {lonePrimary(t).shard, true, false, true},
		"a primary that waits":             {waiting.Shard, true, true, false},
		"a follower":                       {advised(true, true, message.Keep), true, false, true},
		"one that has yet to report":       {advised(true, true, message.AskAgain), true, false, false},
		"one with an incomplete copy":      {advised(true, false, message.Keep), true, true, false},
		"a member that is no home":         {advised(false, false, message.Discard), false, false, true},
		"one that knows its primary waits": {advised(false, false, message.Keep|message.Unavailable), false, true, true},
	} {
		if c.IsInUse() != c.isInUse || c.IsUnavailable() != c.isUnavailable || c.IsSettled() != c.isSettled {
			t.Errorf("%s: in use: %t, unavailable: %t, settled: %t", name, c.IsInUse(), c.IsUnavailable(), c.IsSettled())
		}
	}
}
