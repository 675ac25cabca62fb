package replication

import (
	"slices"
	"testing"

	"github.com/hearsay-gossip/hearsay/shard/internal/message"
	"github.com/hearsay-gossip/hearsay/shard/internal/place"
	"github.com/hearsay-gossip/hearsay/shard/internal/replica"
)

// partWith returns the part that has only a change of the writer 7.
func (s *Shard) partWith(n uint64) message.Part {
	change := replica.Change{Dedup: replica.Dedup{Dot: replica.Dot{Writer: 7, N: n}}, Item: replica.ItemOf("k", "")}
	return message.Part{Term: s.promised, Changes: []replica.Change{change}}
}

func TestAFollowerAppliesOnlyTheNextChangeOfItsPrimary(t *testing.T) {
	for name, c := range map[string]struct {
		following bool
		n         uint64
		want      message.Verdict
	}{
		"the next change":              {true, 2, message.Accepted},
		"a change after a gap":         {true, 3, message.Differs},
		"a change before any snapshot": {false, 2, message.Differs},
	} {
		s := memberWithKey(t)
		s.following = c.following
		got := s.HandlePart(s.partWith(c.n))
		if got != c.want || (s.copy.Seen[7] == c.n) != (c.want == message.Accepted) {
			t.Errorf("%s: the verdict is %d, and the copy has seen %v", name, got, s.copy.Seen)
		}
	}
}

func TestAFollowerAppliesNoChangeOfAnotherTerm(t *testing.T) {
	for n, want := range map[uint64]message.Verdict{9: message.Refused, 11: message.Differs} {
		s := memberWithKey(t)
		s.following = true
		part := s.partWith(2)
		part.Term.N = n
		if got := s.HandlePart(part); got != want || s.copy.Seen[7] != 1 {
			t.Errorf("for the term %d, the verdict is %d, and the copy has seen %v", n, got, s.copy.Seen)
		}
	}
}

func TestAFollowerNamesTheOtherHomesIfItsPrimaryCannot(t *testing.T) {
	for health, want := range map[place.Health][]uint64{place.Working: nil, place.Failed: {2, 3}} {
		s, v := memberWithKey(t), viewOf(2)
		s.following = true
		v.Homes[0], v.Peers = []place.Home{{Run: 2}, {Run: 1}, {Run: 3}}, s.view.Peers
		v.Statuses = map[uint64]place.Status{2: {Run: 2, Disk: 2, Health: health}, 3: {Run: 3, Disk: 3}}
		s.SetView(v)
		if !slices.Equal(s.note.Next, want) {
			t.Errorf("if the primary's disk has the health %d, the note names %v", health, s.note.Next)
		}
	}
}

func TestAResponseDoesNotWaitForAPrimaryThatIsOutOfReach(t *testing.T) {
	s, got := memberWithKey(t), new(caller)
	s.following, s.view.Peers = true, nil
	s.Await(s.promised, message.Response{Dot: replica.Dot{Writer: 7, N: 2}}, got.reply)
	if !got.has(message.Interrupted) {
		t.Errorf("the caller gets %+v", *got)
	}
}

// Deletions do not wait for it, so it may have missed one.
func TestTheHeirOfTheOnlyCopyOfACacheDropsItWhenItsPrimaryIsLost(t *testing.T) {
	s := memberWithKey(t)
	s.following, s.copies, s.view.IsCache = true, 1, true
	s.SetView(viewOf(1))
	if !s.IsEmpty() {
		t.Errorf("the copy has %q", slices.Collect(s.copy.Items))
	}
}

// A primary of release 0.12 offers an incomplete shard, too.
func TestACompleteCopyDoesNotFollowAnIncompleteOne(t *testing.T) {
	s := memberWithKey(t)
	if got := s.HandleOffer(place.Status{Run: 2}, message.Offer{Term: s.promised, Seen: s.copy.Seen}, nil); got != message.Refused || !s.complete {
		t.Errorf("the verdict is %d, and the copy is complete: %t", got, s.complete)
	}
}

func TestASavedCopyStaysCompleteOnDiskWhileItFollowsAnIncompleteOne(t *testing.T) {
	s := memberWithKey(t)
	s.complete = false
	if got := s.HandleOffer(place.Status{Run: 2}, message.Offer{Term: s.promised, Seen: s.copy.Seen}, nil); got != message.Accepted || !s.IsSaved() {
		t.Errorf("the verdict is %d, and the note %+v", got, s.note)
	}
}

// While it needs a snapshot, writes do not wait for it, even if it is the only home in another zone.
func TestAFollowerRemembersWhatItMayLackUntilItHasCaughtUp(t *testing.T) {
	s, primary := memberWithKey(t), place.Status{Run: 2}
	s.recent.Holders = []uint64{3, 4}
	snapshot := s.copy.Clone()
	put(snapshot, "later")
	offer := message.Offer{Term: s.promised, Seen: snapshot.Seen, Complete: true}
	if s.HandleOffer(primary, offer, nil) != message.Differs || !s.recent.NeedsSnapshot || len(s.recent.Holders) != 2 {
		t.Errorf("before the snapshot, it remembers %+v", s.recent)
	}
	if s.HandleOffer(primary, offer, snapshot) != message.Accepted || s.recent.NeedsSnapshot || len(s.recent.Holders) > 0 {
		t.Errorf("after the snapshot, it remembers %+v", s.recent)
	}
}

func TestAResponseWaitsUntilTheCallersCopyHasItsChange(t *testing.T) {
	for name, c := range map[string]struct {
		then func(*Shard)
		want message.Status
	}{
		"the change arrives":      {func(s *Shard) { s.HandlePart(s.partWith(2)) }, message.OK},
		"the primary has crashed": {func(s *Shard) { s.Promise(message.Term{N: s.promised.N + 1}) }, message.Interrupted},
		// The primary has dismissed the follower after its response, and before it has sent the change.
		"the copy is released": {func(s *Shard) { s.HandleAdvice(place.Status{Run: 2}, s.Report(), message.Discard) }, message.Interrupted},
	} {
		s := memberWithKey(t)
		s.following = true
		var got []message.Status
		s.Await(s.promised, message.Response{Dot: replica.Dot{Writer: 7, N: 2}}, func(r message.Response) { got = append(got, r.Status) })
		if len(got) > 0 {
			t.Fatal("the call returns while only the primary has its write")
		}
		c.then(s)
		if !slices.Equal(got, []message.Status{c.want}) {
			t.Errorf("if %s, the caller gets %v, want %d", name, got, c.want)
		}
	}
}

func TestAPrimaryLetsNobodyDiscardACopyThatHasMore(t *testing.T) {
	for name, c := range map[string]struct {
		held message.Holding
		want message.Advice
	}{
		"nothing new":    {message.Holding{Complete: true}, message.Discard},
		"another change": {message.Holding{Seen: replica.Vector{7: 1}}, message.AskAgain},
	} {
		a := claimant(t)
		a.view.Peers = map[uint64]Peer{2: &silentPeer{}}
		a.finish()
		got := a.HandleReport(place.Status{Run: 2}, a.view.Sum, c.held)
		if got != c.want || (a.primary == nil) != (c.want == message.AskAgain) {
			t.Errorf("%s: the advice is %d, want %d; the primary serves: %t", name, got, c.want, a.primary != nil)
		}
	}
}

// The primary's followers have the changes up to 3, of which those up to 2 are committed.
func TestAPrimaryReleasesACopyOnlyWhenItIsNotNeeded(t *testing.T) {
	onDisk := place.Status{Run: 4, Disk: 4}
	for name, c := range map[string]struct {
		from   place.Status
		at     uint64
		change func(*Primary, *message.Report)
		want   message.Advice
	}{
		"a committed copy":              {onDisk, 2, nil, message.Discard},
		"one of the two disks":          {onDisk, 3, nil, message.AskAgain},
		"that copy in memory":           {place.Status{Run: 4}, 3, nil, message.Discard},
		"that copy stays on its disk":   {place.Status{Run: 4, Disk: 4, Keeps: true}, 3, nil, message.Discard},
		"a follower lacks a change":     {place.Status{Run: 4}, 4, nil, message.AskAgain},
		"the copy of a follower":        {place.Status{Run: 2}, 2, nil, message.Keep},
		"the member is suspected":       {place.Status{Run: 5}, 2, nil, message.AskAgain},
		"too few disks work":            {onDisk, 3, func(p *Primary, _ *message.Report) { p.lacksDisks = true }, message.Keep},
		"two present disks have it":     {onDisk, 2, func(p *Primary, _ *message.Report) { p.giveDisks(2, 2, none) }, message.Discard},
		"its own disk has committed it": {onDisk, 2, func(p *Primary, _ *message.Report) { p.giveDisks(2, 1, none) }, message.AskAgain},
		"the shard is moving":           {onDisk, 2, func(p *Primary, _ *message.Report) { p.isPlaced = false }, message.AskAgain},
		"the primary waits for others":  {onDisk, 9, func(p *Primary, _ *message.Report) { p.isWaiting = true }, message.Keep | message.Unavailable},
		"the primary has stepped down":  {onDisk, 2, func(p *Primary, _ *message.Report) { p.shard.StepDown() }, message.AskAgain},
		"the member has another layout": {onDisk, 2, func(_ *Primary, r *message.Report) { r.Layout++ }, message.AskAgain},
		"the member has a later term":   {onDisk, 2, func(_ *Primary, r *message.Report) { r.Holdings[0].Term.N = 1000 }, message.AskAgain},
	} {
		p := primaryOfThree(t)
		s := p.shard
		p.committed, s.view.Peers = 2, map[uint64]Peer{2: &silentPeer{}, 4: &silentPeer{}}
		report := message.Report{Holdings: []message.Holding{{Seen: replica.Vector{s.writer.Writer: c.at}}}}
		if c.change != nil {
			c.change(p, &report)
		}
		if got := s.HandleReport(c.from, report.Layout, report.Holdings[0]); got != c.want {
			t.Errorf("%s: the advice is %d, want %d", name, got, c.want)
		}
	}
}

func TestAMemberDiscardsOnlyTheCopyThatItHasReported(t *testing.T) {
	for name, c := range map[string]struct {
		advice               message.Advice
		meanwhile            func(*Shard)
		isReleased, isErased bool
	}{
		"it is released":            {message.Discard, func(*Shard) {}, true, true},
		"by an incomplete primary":  {message.Discard | message.Unavailable, func(*Shard) {}, true, true},
		"it has got a change since": {message.Discard, func(s *Shard) { s.HandlePart(s.partWith(2)) }, false, false},
		"the layout has changed":    {message.Discard, func(s *Shard) { s.SetView(s.view) }, false, false},
		"it stops with its files":   {message.Discard, func(s *Shard) { s.view.Self.Keeps = true }, true, false},
		"it is to keep the copy":    {message.Keep, func(*Shard) {}, false, false},
	} {
		s := memberWithKey(t)
		s.following = true
		report := s.Report()
		c.meanwhile(s)
		s.HandleAdvice(place.Status{Run: 2}, report, c.advice)
		if s.IsReleased() != c.isReleased || s.IsEmpty() != c.isErased || s.following == c.isReleased {
			t.Errorf("%s: released: %t, erased: %t, following: %t", name, s.IsReleased(), s.IsEmpty(), s.following)
		}
	}
}

func TestAJoiningFollowerDoesNotTrustItsCopyWhenItsPrimaryIsLost(t *testing.T) {
	for name, c := range map[string]struct {
		phase               place.Phase
		disk                uint64 // of the primary
		isCache             bool
		isComplete, isEmpty bool
	}{
		"it serves":                     {place.Serving, 2, false, true, false},
		"the primary may return":        {place.Copying, 2, false, false, false},
		"the primary has had no disk":   {place.Copying, 0, false, true, false},
		"it may have missed a deletion": {place.Copying, 0, true, false, true},
	} {
		s := memberWithKey(t)
		s.following, s.view.Self.Phase, s.view.IsCache = true, c.phase, c.isCache
		s.view.Statuses = map[uint64]place.Status{2: {Run: 2, Disk: c.disk}}
		s.SetView(viewOf(3))
		if s.complete != c.isComplete || s.IsEmpty() != c.isEmpty {
			t.Errorf("%s: the copy is complete: %t, and empty: %t", name, s.complete, s.IsEmpty())
		}
	}
}
