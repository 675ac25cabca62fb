package shard

import "testing"

// claimant returns a member that has claimed its only shard from one peer, and the round in which that peer has granted the claim.
// The member has no copy.
func claimant() (*host, round) {
	const run = 1
	h := &host{run: run, shards: []*shard{{replica: newReplica()}}, layout: &layout{homes: [][]uint64{{run}}}}
	r := h.beginRound()
	r.peers, r.answers = []*peer{{run: 2}}, []promises{{Shards: []promise{{Granted: true}}, answered: true}}
	return h, r
}

func TestAClaimantServesOnlyWhileItsClaimStands(t *testing.T) {
	for name, change := range map[string]func(h *host, answer *promise){
		"the peer has refused":     func(_ *host, answer *promise) { answer.Granted = false },
		"the peer has more":        func(_ *host, answer *promise) { answer.Seen = vector{7: 1} },
		"a later claim has come":   func(h *host, _ *promise) { h.shards[0].promised.N++ },
		"another member owns it":   func(h *host, _ *promise) { h.layout.homes[0][0] = 2 },
		"the members have changed": func(h *host, _ *promise) { h.layout = &layout{homes: h.layout.homes} },
	} {
		h, r := claimant()
		change(h, &r.answers[0].Shards[0])
		if h.notePromises(r, 0) && h.takeOver(r, 0) {
			t.Errorf("the member serves the shard although %s", name)
		}
	}
	if h, r := claimant(); !h.notePromises(r, 0) || !h.takeOver(r, 0) || !h.shards[0].complete || h.lost != 0 {
		t.Errorf("a granted claim on a new shard gives %+v, and %d losses", h.shards[0], h.lost)
	}
}

func TestARefusedClaimantNextOutranksTheTermOfAFasterClock(t *testing.T) {
	h, r := claimant()
	ahead := term{N: 2 * nowMicros(), Run: 2}
	r.answers[0].Shards[0] = promise{Term: ahead}
	h.notePromises(r, 0)
	if next := h.beginRound().claims[0].Term; !ahead.before(next) {
		t.Errorf("the next term is %v, want one after %v", next, ahead)
	}
}

func TestAClaimantLearnsOfALossFromItsPeers(t *testing.T) {
	h, r := claimant()
	r.answers[0].Bereaved = true
	if !h.notePromises(r, 0) || !h.takeOver(r, 0) || h.lost != 1 {
		t.Errorf("%d losses, want 1", h.lost)
	}
}

// Continuing such a writer would leave a gap, and the vector would then claim changes that the copy has never had.
func TestAClaimantDoesNotContinueAWriterWhoseChangesItLacks(t *testing.T) {
	h, r := claimant()
	r.answers[0].Shards[0].Pen = dot{Writer: 7, N: 3}
	if !h.notePromises(r, 0) || !h.takeOver(r, 0) || h.shards[0].pen.Writer == 7 {
		t.Errorf("the pen is %v, want a new writer", h.shards[0].pen)
	}
}

func TestAnOwnerLetsNobodyDiscardACopyThatHasMore(t *testing.T) {
	for name, c := range map[string]struct {
		held holding
		want advice
	}{
		"nothing new":     {holding{}, discard},
		"another change":  {holding{Seen: vector{7: 1}}, askAgain},
		"a complete copy": {holding{Complete: true}, askAgain},
	} {
		h, r := claimant()
		h.changed, h.layout.missing = make(chan struct{}), 1
		h.takeOver(r, 0)
		s := h.shards[0]
		if got := h.advise(s, 2, c.held); got != c.want || (s.lead == nil) != (c.want == askAgain) {
			t.Errorf("%s: the advice is %d, want %d; the owner serves: %t", name, got, c.want, s.lead != nil)
		}
	}
}
