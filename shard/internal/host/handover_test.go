package host

import (
	"slices"
	"testing"

	"github.com/hearsay-gossip/hearsay/shard/internal/holders"
	"github.com/hearsay-gossip/hearsay/shard/internal/message"
	"github.com/hearsay-gossip/hearsay/shard/internal/place"
	"github.com/hearsay-gossip/hearsay/shard/internal/replica"
	"github.com/hearsay-gossip/hearsay/shard/internal/roster"
)

// put makes the next change of the writer 7.
func put(r *replica.Replica, key string) {
	d := replica.Dot{Writer: 7, N: r.Seen[7] + 1}
	r.Apply(replica.Change{Dedup: replica.Dedup{Dot: d}, Item: replica.NewItem(key, replica.Version{Dot: d}, []byte("v"))})
}

// verdictOf returns what a claimant that has taken a shard over has made of it.
func verdictOf(s *shard) verdict {
	switch {
	case s.lead.isWaiting:
		return waiting
	case !s.complete:
		return incomplete
	case s.host.lost.Load() > 0:
		return partial
	}
	return whole
}

func TestAClaimantWithoutALiveCopyServesOnlyIfNobodyCanHaveMore(t *testing.T) {
	for name, c := range map[string]struct {
		isSaved bool // the peer has a copy on its disk, which names the holder 3
		absent  holders.List
		change  func(*round)
		want    verdict
	}{
		"nobody is absent":                {want: whole},
		"a holder has just gone":          {absent: holders.List{{Disk: 3}}, want: incomplete},
		"a holder of an earlier run":      {absent: holders.List{{Disk: 3, Unseen: true}}, want: waiting},
		"one that was behind then":        {absent: holders.List{{Disk: 3, Unseen: true, Behind: true}}, want: incomplete},
		"one that may have returned":      {absent: holders.List{{Disk: 3, Unseen: true, Behind: true, Alone: true}}, want: waiting},
		"a holder is given up":            {absent: holders.List{{Disk: 3, GivenUp: true}}, want: partial},
		"a member is suspected":           {change: func(r *round) { r.view.Missing = 1 }, want: incomplete},
		"a node may lack members":         {change: func(r *round) { r.unsure = true }, want: incomplete},
		"its own copy is live after all":  {absent: holders.List{{Disk: 3}}, change: func(r *round) { r.host.shards[0].complete = true }, want: whole},
		"a saved copy, and one absent":    {isSaved: true, absent: holders.List{{Disk: 3}}, want: whole},
		"a saved copy, and two absent":    {isSaved: true, absent: holders.List{{Disk: 3}, {Disk: 4}}, want: waiting},
		"a saved copy, and both given up": {isSaved: true, absent: holders.List{{Disk: 3, GivenUp: true}, {Disk: 4, GivenUp: true}}, want: partial},
		"a saved copy, and a stranger":    {isSaved: true, change: func(r *round) { r.view.Absent = []place.Status{{Run: 5}} }, want: waiting},
		"a saved copy for another owner":  {isSaved: true, change: func(r *round) { r.view.Self.Phase = place.Serving }, want: waiting},
	} {
		s, r := claimant(t)
		r.absent, r.answers[0].Disk = c.absent, 2
		if c.isSaved {
			r.answers[0].Shards[0] = message.Promise{Granted: true, Saved: true, Next: []uint64{3}}
		}
		if c.change != nil {
			c.change(r)
		}
		if !r.serves(s) {
			t.Fatalf("%s: the claim has failed", name)
		}
		if got := verdictOf(s); got != c.want {
			t.Errorf("%s: the verdict is %d, want %d", name, got, c.want)
		}
	}
}

func TestOneRefusalEndsAClaim(t *testing.T) {
	s, r := claimant(t)
	r.answers = slices.Insert(r.answers, 0, message.Promises{Shards: []message.Promise{{}}})
	if r.serves(s) {
		t.Error("the member serves the shard")
	}
}

func TestAFullClaimantLeavesAShardOnlyWithAMemberThatKeepsIt(t *testing.T) {
	for _, c := range []struct {
		isFull, hasCopy, keeps bool
		want                   verdict
	}{{true, false, true, waiting}, {false, false, true, whole}, {true, true, true, whole}, {true, false, false, whole}} {
		s, r := claimant(t)
		r.answers[0].Shards[0].Complete, s.complete = true, c.hasCopy
		r.peers[0].status.Store(&place.Status{Keeps: c.keeps})
		if c.isFull {
			s.host.cfg.MaxBytes = 0
		}
		if !r.serves(s) || verdictOf(s) != c.want {
			t.Errorf("%+v: the shard has the lead %+v", c, s.lead)
		}
	}
}

func TestADamagedCopyBringsBackOnlyValuesThatNoOtherHasSeen(t *testing.T) {
	s, r := claimant(t)
	s.salvage, r.formerKeys = replica.New(), true
	put(s.salvage, "deleted since")
	put(s.salvage, "only here")
	s.copy.Seen[7] = 1
	if !r.serves(s) || s.copy.Get("deleted since") != "" || s.copy.Get("only here") == "" {
		t.Errorf("the copy has %q", slices.Collect(s.copy.Items))
	}
}

// grantor returns the only shard of a serving member with a key, which the run 2 should own.
func grantor(t *testing.T) *shard {
	s, _ := claimant(t)
	h := s.host
	h.ledger, h.doubts = newLedger(h), newDoubts(h)
	s.view = viewOf(2)
	s.view.Self.Phase, s.view.peers = place.Serving, map[uint64]*peer{2: {}}
	s.view.peers[2].status.Store(&place.Status{Run: 2})
	h.view.Store(s.view)
	put(s.copy, "k")
	s.complete, s.note.Complete, s.pen = true, true, replica.Dot{Writer: 7, N: 1}
	return s
}

func (s *shard) claimedBy(t *testing.T, run uint64, term message.Term) message.Promise {
	t.Helper()
	answer, err := s.host.onClaims(t.Context(), place.Status{Run: run}, []message.Claim{{Term: term}})
	if err != nil {
		t.Fatal(err)
	}
	return answer.Shards[0]
}

func TestAMemberGrantsOnlyALaterClaimOfTheRightOwner(t *testing.T) {
	s := grantor(t)
	promised := s.promised
	if p := s.claimedBy(t, 2, message.Term{N: promised.N - 1, Run: 2}); p.Granted || p.Term != promised {
		t.Errorf("an earlier claim gets %+v", p)
	}
	if p := s.claimedBy(t, 3, message.Term{N: promised.N + 1, Run: 3}); p.Granted || s.promised != promised {
		t.Errorf("the claim of another member gets %+v", p)
	}
	later := message.Term{N: promised.N + 1, Run: 2}
	if p := s.claimedBy(t, 2, later); !p.Granted || !p.Complete || p.Seen[7] != 1 || p.Writer.N != 1 || s.promised != later {
		t.Errorf("the claim gets %+v", p)
	}
	if p := s.claimedBy(t, 2, later); p.Writer.N != 0 {
		t.Error("the member has passed the same writer on twice")
	}
	if !slices.Equal(s.note.Next, []uint64{2}) {
		t.Errorf("the copy names %v as the holders that may have more", s.note.Next)
	}
}

func TestAShardThatDoesNotExistIsRefused(t *testing.T) {
	h, none := grantor(t).host, message.Claim{Shard: 1}
	_, errClaim := h.onClaims(t.Context(), place.Status{}, []message.Claim{none})
	_, errCopy := h.onCopy(t.Context(), place.Status{}, message.Offer{Claim: none})
	_, errReport := h.onReport(t.Context(), place.Status{}, message.Report{Holdings: []message.Holding{{Claim: none}}})
	_, errExport := h.Export(message.Fetch{Claim: none})
	if errs := []error{errClaim, errCopy, errReport, errExport}; slices.Contains(errs, nil) {
		t.Errorf("the errors are %v", errs)
	}
}

// The owner's followers have the changes up to 3, of which those up to 2 are secure.
func TestAnOwnerReleasesACopyOnlyWhenItIsNotNeeded(t *testing.T) {
	onDisk := place.Status{Run: 4, Disk: 4}
	for name, c := range map[string]struct {
		from   place.Status
		at     uint64
		change func(*lead, *message.Report)
		want   message.Advice
	}{
		"a secure copy":                 {onDisk, 2, nil, message.Discard},
		"one of the two disks":          {onDisk, 3, nil, message.AskAgain},
		"that copy in memory":           {place.Status{Run: 4}, 3, nil, message.Discard},
		"that copy stays on its disk":   {place.Status{Run: 4, Disk: 4, Keeps: true}, 3, nil, message.Discard},
		"a follower lacks a change":     {place.Status{Run: 4}, 4, nil, message.AskAgain},
		"the copy of a follower":        {place.Status{Run: 2}, 2, nil, message.Keep},
		"the member is suspected":       {place.Status{Run: 5}, 2, nil, message.AskAgain},
		"too few disks work":            {onDisk, 3, func(l *lead, _ *message.Report) { l.badDisks = "n1" }, message.Keep},
		"the shard is moving":           {onDisk, 2, func(l *lead, _ *message.Report) { l.isPlaced = false }, message.AskAgain},
		"the owner waits for others":    {onDisk, 9, func(l *lead, _ *message.Report) { l.isWaiting = true }, message.Keep},
		"the owner has resigned":        {onDisk, 2, func(l *lead, _ *message.Report) { l.resign() }, message.AskAgain},
		"the member has another layout": {onDisk, 2, func(_ *lead, r *message.Report) { r.Layout++ }, message.AskAgain},
		"the member has a later term":   {onDisk, 2, func(l *lead, r *message.Report) { r.Holdings[0].Term.N = l.promised.N + 1 }, message.AskAgain},

		"the owner's copy is incomplete": {
			place.Status{Run: 4, Protocol: place.Protocol}, 2, func(l *lead, _ *message.Report) { l.complete = false }, message.Discard | message.Unavailable,
		},
	} {
		l := leadOfThree(t)
		l.secure, l.view.peers = 2, map[uint64]*peer{2: {}, 4: {}}
		report := message.Report{Holdings: []message.Holding{{Seen: replica.Vector{l.pen.Writer: c.at}}}}
		if c.change != nil {
			c.change(l, &report)
		}
		if got, err := l.host.onReport(t.Context(), c.from, report); err != nil || got[0] != c.want {
			t.Errorf("%s: the advice is %v with the error %v, want %d", name, got, err, c.want)
		}
	}
}

func TestAMemberDiscardsOnlyTheCopyThatItHasReported(t *testing.T) {
	for name, c := range map[string]struct {
		advice               message.Advice
		reported             uint64
		keeps                bool
		isReleased, isErased bool
	}{
		"it is released":            {message.Discard, 1, false, true, true},
		"by an incomplete owner":    {message.Discard | message.Unavailable, 1, false, true, true},
		"it has got a change since": {message.Discard, 0, false, false, false},
		"it stops with its files":   {message.Discard, 1, true, true, false},
		"it is to keep the copy":    {message.Keep, 1, false, false, false},
	} {
		s := grantor(t)
		s.view.Self.Keeps, s.following = c.keeps, true
		s.heed(c.advice, message.Holding{Seen: replica.Vector{7: c.reported}}, s.view.peers[2])
		if s.isReleased() != c.isReleased || s.isEmpty() != c.isErased || s.following == c.isReleased {
			t.Errorf("%s: released: %t, erased: %t, following: %t", name, s.isReleased(), s.isEmpty(), s.following)
		}
	}
}

// The owner has dismissed the follower after its answer, and before it has sent the change.
func TestACallerAsksAgainIfItsCopyIsReleasedBeforeItsChangeArrives(t *testing.T) {
	s := grantor(t)
	s.promised.Run, s.following = 2, true
	var got []message.Status
	s.host.Await(0, s.promised, message.Response{Dot: replica.Dot{Writer: 7, N: 2}}, func(r message.Response) { got = append(got, r.Status) })
	s.heed(message.Discard, message.Holding{Seen: replica.Vector{7: 1}}, s.view.peers[2])
	if !slices.Equal(got, []message.Status{message.Interrupted}) {
		t.Errorf("the caller gets %v", got)
	}
}

func TestAnHeirStaysAndHasADiskIfTheMemberHasOne(t *testing.T) {
	for heir, want := range map[*place.Status]bool{
		{Phase: place.Serving, Disk: 2}: true, {Phase: place.Serving}: false, {Phase: place.Draining, Disk: 2}: false,
	} {
		s := grantor(t)
		s.host.disk, s.view.Peers, s.view.Statuses = &disk{id: 1}, map[uint64]*roster.Peer{2: nil}, map[uint64]place.Status{2: *heir}
		if s.host.HasHeir() != want {
			t.Errorf("%+v is an heir: %t", *heir, !want)
		}
	}
}
