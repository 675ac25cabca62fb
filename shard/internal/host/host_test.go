package host

import (
	"testing"

	"github.com/hearsay-gossip/hearsay/shard/internal/message"
	"github.com/hearsay-gossip/hearsay/shard/internal/place"
	"github.com/hearsay-gossip/hearsay/shard/internal/replica"
	"github.com/hearsay-gossip/hearsay/shard/internal/roster"
)

func viewOf(owner uint64) *view {
	return &view{View: &roster.View{Layout: &place.Layout{Homes: [][]place.Home{{{Run: owner}}}}}}
}

// claimant returns the only shard of a member, and the round in which one peer has granted the member's claim. The member has no copy.
func claimant(t *testing.T) (*shard, *round) {
	h := &Host{run: 1, ctx: t.Context(), cfg: Config{MaxBytes: 1 << 20}}
	s := &shard{host: h, copy: replica.New(), view: viewOf(h.run)}
	h.shards = []*shard{s}
	r := h.beginRound(s.view)
	r.peers, r.answers = []*peer{{}}, []message.Promises{{Shards: []message.Promise{{Granted: true}}}}
	return s, r
}

func (r *round) serves(s *shard) bool { return r.notePromises(s, 0) && r.takeOver(s, 0) == taken }

func TestAClaimantServesOnlyWhileItsClaimStands(t *testing.T) {
	for name, change := range map[string]func(s *shard, answer *message.Promise){
		"the peer has refused":     func(_ *shard, answer *message.Promise) { answer.Granted = false },
		"the peer has more":        func(_ *shard, answer *message.Promise) { answer.Seen = replica.Vector{7: 1} },
		"a later claim has come":   func(s *shard, _ *message.Promise) { s.promised.N++ },
		"another member owns it":   func(s *shard, _ *message.Promise) { s.view.Homes[0][0].Run = 2 },
		"the members have changed": func(s *shard, _ *message.Promise) { s.view = viewOf(1) },
	} {
		s, r := claimant(t)
		if change(s, &r.answers[0].Shards[0]); r.serves(s) {
			t.Errorf("the member serves the shard although %s", name)
		}
	}
	if s, r := claimant(t); !r.serves(s) || !s.complete || s.host.lost.Load() != 0 {
		t.Errorf("a granted claim on a new shard gives %d losses, and is complete: %t", s.host.lost.Load(), s.complete)
	}
}

func TestARefusedClaimantNextOutranksTheTermOfAFasterClock(t *testing.T) {
	s, r := claimant(t)
	ahead := message.Term{N: 2 * message.Now(), Run: 2}
	r.answers[0].Shards[0] = message.Promise{Term: ahead}
	r.notePromises(s, 0)
	if next := s.host.beginRound(s.view).claims[0].Term; !ahead.Before(next) {
		t.Errorf("the next term is %v, want one after %v", next, ahead)
	}
}

func TestAClaimantCountsALossOfWhichItHasHeard(t *testing.T) {
	s, r := claimant(t)
	if r.formerKeys = true; !r.serves(s) || s.host.lost.Load() != 1 {
		t.Errorf("%d losses, want 1", s.host.lost.Load())
	}
}

// Continuing such a writer would leave a gap, and the vector would then claim changes that the copy has never had.
func TestAClaimantDoesNotContinueAWriterWhoseChangesItLacks(t *testing.T) {
	s, r := claimant(t)
	r.answers[0].Shards[0].Writer = replica.Dot{Writer: 7, N: 3}
	if !r.serves(s) || s.pen.Writer == 7 {
		t.Errorf("the pen is %v, want a new writer", s.pen)
	}
}

func TestAnOwnerLetsNobodyDiscardACopyThatHasMore(t *testing.T) {
	for name, c := range map[string]struct {
		held message.Holding
		want message.Advice
	}{
		"nothing new":     {message.Holding{}, message.Discard},
		"another change":  {message.Holding{Seen: replica.Vector{7: 1}}, message.AskAgain},
		"a complete copy": {message.Holding{Complete: true}, message.AskAgain},
	} {
		s, r := claimant(t)
		s.view.Missing = 1
		r.serves(s)
		if got := s.lead.advise(place.Status{Run: 2}, c.held); got != c.want || (s.lead == nil) != (c.want == message.AskAgain) {
			t.Errorf("%s: the advice is %d, want %d; the owner serves: %t", name, got, c.want, s.lead != nil)
		}
	}
}

func TestAFollowerAppliesOnlyTheNextChangeOfItsOwner(t *testing.T) {
	for name, c := range map[string]struct {
		following bool
		n         uint64
		want      message.Verdict
	}{
		"the next change":              {true, 1, message.Accepted},
		"a change after a gap":         {true, 2, message.Differs},
		"a change before any snapshot": {false, 1, message.Differs},
	} {
		s, _ := claimant(t)
		s.following = c.following
		change := replica.Change{Dedup: replica.Dedup{Dot: replica.Dot{Writer: 7, N: c.n}}, Item: replica.ItemOf("k", "")}
		got := s.applyPart(message.Part{Term: s.promised, Changes: []replica.Change{change}})
		if got != c.want || s.copy.Seen.Has(change.Dot) != (c.want == message.Accepted) {
			t.Errorf("%s: the verdict is %d, and the copy has seen %v", name, got, s.copy.Seen)
		}
	}
}

func TestASnapshotIsGivenOnlyInThePromisedTerm(t *testing.T) {
	s, r := claimant(t)
	q := message.Fetch{Claim: r.claims[0]}
	if _, err := s.host.Export(q); err != nil {
		t.Error(err)
	}
	s.promise(message.Term{N: s.promised.N + 1})
	if _, err := s.host.Export(q); err == nil {
		t.Error("a claimant of an earlier term gets a snapshot")
	}
}

func TestAnAnswerWaitsUntilTheCallersCopyHasItsChange(t *testing.T) {
	for _, want := range []message.Status{message.OK, message.Interrupted} {
		s, _ := claimant(t)
		s.following, s.view.peers = true, map[uint64]*peer{s.promised.Run: {}}
		var got []message.Status
		d := replica.Dot{Writer: 7, N: 1}
		s.host.Await(0, s.promised, message.Response{Dot: d}, func(r message.Response) { got = append(got, r.Status) })
		if len(got) > 0 {
			t.Fatal("the call returns while only the owner has its write")
		}
		if want == message.OK {
			s.applyPart(message.Part{Term: s.promised, Changes: []replica.Change{{Dedup: replica.Dedup{Dot: d}, Item: replica.ItemOf("k", "")}}})
		} else { // the owner has crashed
			s.promise(message.Term{N: s.promised.N + 1})
		}
		if len(got) != 1 || got[0] != want {
			t.Errorf("the caller gets %v, want %d", got, want)
		}
	}
}
