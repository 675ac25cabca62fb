package replication

import (
	"slices"
	"testing"

	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/shard/internal/holders"
	"github.com/hearsay-gossip/hearsay/shard/internal/message"
	"github.com/hearsay-gossip/hearsay/shard/internal/place"
	"github.com/hearsay-gossip/hearsay/shard/internal/replica"
)

func TestAClaimantServesOnlyWhileItsClaimStands(t *testing.T) {
	for name, change := range map[string]func(*attempt){
		"the peer has refused":     func(a *attempt) { a.promise().Granted = false },
		"the peer has failed":      func(a *attempt) { a.answers[0] = message.Promises{} },
		"the peer has more":        func(a *attempt) { a.promise().Seen = replica.Vector{7: 1} },
		"a later claim has come":   func(a *attempt) { a.Promise(message.Term{N: a.promised.N + 1}) },
		"another member owns it":   func(a *attempt) { a.view.Homes[0][0].Run = 2 },
		"the members have changed": func(a *attempt) { a.SetView(viewOf(1)) },
	} {
		a := claimant(t)
		change(a)
		if verdict := a.finish(); a.primary != nil {
			t.Errorf("the member serves the shard with the verdict %d although %s", verdict, name)
		}
	}
	if a := claimant(t); a.finish() != Whole || !a.complete {
		t.Errorf("after a granted claim on a new shard, the primary is %+v", a.primary)
	}
}

func TestAMemberClaimsOnlyItsOwnShard(t *testing.T) {
	s := memberWithKey(t)
	r := NewRound(s.view)
	s.Campaign(r, 11)
	if len(r.Request()) > 0 {
		t.Errorf("a follower claims %v", r.Request())
	}
	a := claimant(t)
	if got := a.round.Request(); !slices.Equal(got, []message.Claim{{Term: a.promised}}) {
		t.Errorf("the owner claims %v in the term %v", got, a.promised)
	}
}

// The copy may have got changes of the later primary, which the join lacks.
func TestAJoinIsDroppedIfALaterClaimHasCome(t *testing.T) {
	a, joined := claimant(t), replica.New()
	put(joined, "outdated")
	a.Promise(message.Term{N: a.promised.N + 1})
	put(a.copy, "acknowledged")
	a.round.Claims[0].HandleJoin(joined)
	if a.copy.Get("acknowledged") == "" {
		t.Errorf("the copy has %q", slices.Collect(a.copy.Items))
	}
}

func TestAPromiseSaysWhoMayHaveMoreThanALiveCopy(t *testing.T) {
	s := memberWithKey(t)
	s.recent.Holders, s.doubt.Holders, s.note.Next = []uint64{3}, []uint64{4}, []uint64{4}
	p, _ := s.HandleClaim(place.Status{Run: 2}, message.Term{N: 11, Run: 2})
	if !slices.Equal(p.Recent.Holders, []uint64{3}) || !slices.Equal(p.Doubt.Holders, []uint64{4}) {
		t.Errorf("the claim gets %+v", p)
	}
}

func TestOneRefusalEndsAClaim(t *testing.T) {
	a := claimant(t)
	a.answers = slices.Insert(a.answers, 0, message.Promises{Shards: []message.Promise{{}}})
	if a.finish() != Failed {
		t.Error("the member serves the shard")
	}
}

func TestARefusedClaimantNextOutranksTheTermOfAFasterClock(t *testing.T) {
	a, ahead := claimant(t), message.Term{N: 1000, Run: 2}
	*a.promise() = message.Promise{Term: ahead}
	a.finish()
	next := NewRound(a.view)
	a.Campaign(next, 11)
	if term := next.Claims[0].Term; !ahead.Before(term) {
		t.Errorf("the next term is %v, want one after %v", term, ahead)
	}
}

// violations is a member that counts the invariants that do not hold.
type violations struct {
	bareEnv
	count int
}

func (v *violations) Violated(string) { v.count++ }

func TestOverlappingClaimsOfOneMemberAreABug(t *testing.T) {
	a, env := claimant(t), new(violations)
	a.env = env
	a.Campaign(NewRound(a.view), 11)
	if env.count != 1 {
		t.Errorf("%d invariants are violated, want 1", env.count)
	}
}

func TestABrokenShardAcknowledgesAndSavesNothing(t *testing.T) {
	p := primaryOfThree(t)
	p.giveDisks(5, 5, 5)
	log := p.shard.log
	p.shard.env = new(violations)
	p.shard.assert(false, "all is well")
	var got message.Response
	p.RespondForKey(Call{Request: new(message.Request), Reply: func(r message.Response) { got = r }}, message.Response{}, "")
	p.Propose(replica.ItemOf("k", ""))
	p.shard.StepDown()
	if got.Status != message.Interrupted || log.Ticket() != 0 {
		t.Errorf("a read gets %+v, and the disk %d entries", got, log.Ticket())
	}
}

func TestAClaimantCountsALossOfWhichItHasHeard(t *testing.T) {
	for _, knower := range []string{"itself", "its peer"} {
		a := claimant(t)
		a.own.MayHaveHadKeys, a.answers[0].MayHaveHadKeys = knower == "itself", knower == "its peer"
		if got := a.finish(); got != Partial {
			t.Errorf("%s knows of former keys, and the verdict is %d", knower, got)
		}
	}
}

// Continuing such a writer would leave a gap, and the vector would then claim changes that the copy has never had.
func TestAClaimantDoesNotContinueAWriterWhoseChangesItLacks(t *testing.T) {
	a := claimant(t)
	a.promise().Writer = replica.Dot{Writer: 7, N: 3}
	if a.finish() != Whole || a.writer.Writer == 7 {
		t.Errorf("the writer is %v, want a new one", a.writer)
	}
}

func TestAClaimantWithoutALiveCopyServesOnlyIfNobodyCanHaveMore(t *testing.T) {
	for name, c := range map[string]struct {
		isSaved bool // the peer has a copy on its disk, which names the holder 3
		absent  holders.List
		change  func(*attempt)
		want    Verdict
	}{
		"nobody is absent":                {want: Whole},
		"a holder has just gone":          {absent: holders.List{{Disk: 3}}, want: Waiting},
		"a holder of an earlier run":      {absent: holders.List{{Disk: 3, Unseen: true}}, want: Waiting},
		"one that was behind then":        {absent: holders.List{{Disk: 3, Unseen: true, Behind: true}}, want: Waiting},
		"one that may have returned":      {absent: holders.List{{Disk: 3, Unseen: true, Behind: true, Alone: true}}, want: Waiting},
		"a holder is given up":            {absent: holders.List{{Disk: 3, GivenUp: true}}, want: Partial},
		"a member is suspected":           {change: func(a *attempt) { a.view.Missing = 1 }, want: Waiting},
		"a node may lack members":         {change: func(a *attempt) { a.isUnsure = true }, want: Waiting},
		"its own copy is live after all":  {absent: holders.List{{Disk: 3}}, change: func(a *attempt) { a.complete = true }, want: Whole},
		"a saved copy, and one absent":    {isSaved: true, absent: holders.List{{Disk: 3}}, want: Whole},
		"a saved copy, and two absent":    {isSaved: true, absent: holders.List{{Disk: 3}, {Disk: 4}}, want: Waiting},
		"a saved copy, and both given up": {isSaved: true, absent: holders.List{{Disk: 3, GivenUp: true}, {Disk: 4, GivenUp: true}}, want: Partial},
		"a saved copy, and a stranger":    {isSaved: true, change: func(a *attempt) { a.view.Absent = []place.Status{{Run: 5}} }, want: Waiting},
		"a saved copy for another owner":  {isSaved: true, change: func(a *attempt) { a.view.Self.Phase = place.Serving }, want: Waiting},
	} {
		a := claimant(t)
		a.own.Holders, a.answers[0].Disk = c.absent, 2
		if c.isSaved {
			*a.promise() = message.Promise{Granted: true, Saved: true, Next: []uint64{3}}
		}
		if c.change != nil {
			c.change(a)
		}
		if got := a.finish(); got != c.want {
			t.Errorf("%s: the verdict is %d, want %d", name, got, c.want)
		}
	}
}

func TestASurvivorInAnotherZoneServesUnlessItHasNeededASnapshot(t *testing.T) {
	for needsSnapshot, want := range map[bool]Verdict{false: Whole, true: Waiting} {
		a := survivor(t)
		a.view.Self.Zone, a.recent.NeedsSnapshot = "b", needsSnapshot
		if got := a.finish(); got != want {
			t.Errorf("it has needed a snapshot: %t, and the verdict is %d", needsSnapshot, got)
		}
	}
}

// silence is a member whose absent peers may be running beyond a partition.
type silence struct{ bareEnv }

func (silence) FateOf(member.NodeID) Fate { return Silent }

func TestASurvivorThatServesBesideSilentHoldersSavesItsDoubt(t *testing.T) {
	a := survivor(t)
	a.env = silence{bareEnv{t}}
	if got := a.finish(); got != Doubtful || !a.IsDoubted() || !slices.Equal(a.note.Next, []uint64{2, 3}) {
		t.Fatalf("the verdict is %d, the doubt %+v, and the note %+v", got, a.doubt, a.note)
	}
	backup := new(caller).call(message.Scan)
	backup.Flags = message.Undoubted
	if a.primary.Admit(backup) == Admitted {
		t.Error("the shard is listed for a backup")
	}
}

func TestAFullClaimantLeavesAShardOnlyWithAMemberThatKeepsIt(t *testing.T) {
	for _, c := range []struct {
		isFull, hasCopy, keeps bool
		want                   Verdict
	}{{true, false, true, Waiting}, {false, false, true, Whole}, {true, true, true, Whole}, {true, false, false, Whole}} {
		a := claimant(t)
		a.promise().Complete, a.complete, a.isFull = true, c.hasCopy, c.isFull
		a.round.Peers[0].Status().Keeps = c.keeps
		if got := a.finish(); got != c.want {
			t.Errorf("%+v: the verdict is %d", c, got)
		}
	}
}

func TestADamagedCopyBringsBackOnlyValuesThatNoOtherHasSeen(t *testing.T) {
	a := claimant(t)
	a.salvage, a.own.MayHaveHadKeys = replica.New(), true
	put(a.salvage, "deleted since")
	put(a.salvage, "only here")
	a.copy.Seen[7] = 1
	if a.finish() != Partial || a.copy.Get("deleted since") != "" || a.copy.Get("only here") == "" {
		t.Errorf("the copy has %q", slices.Collect(a.copy.Items))
	}
}

func TestADamagedCopyReplacesOnlyValuesThatItHasSeen(t *testing.T) {
	a := claimant(t)
	a.salvage, a.own.MayHaveHadKeys = replica.New(), true
	put(a.copy, "outdated")
	put(a.salvage, "outdated")
	put(a.salvage, "outdated")
	put(a.salvage, "concurrent")
	d := replica.Dot{Writer: 8, N: 1}
	a.copy.Apply(replica.Change{Dedup: replica.Dedup{Dot: d}, Item: replica.NewItem("concurrent", replica.Version{Dot: d, Written: 5}, []byte("later"))})
	if a.finish() != Partial {
		t.Fatal("no loss is counted")
	}
	for key, want := range map[string][]string{"outdated": {"v"}, "concurrent": {"v", "later"}} {
		var values []string
		for v := range a.copy.Get(key).All {
			values = append(values, v.Value)
		}
		if !slices.Equal(values, want) {
			t.Errorf("the key %q has the values %q, want %q", key, values, want)
		}
	}
}

func TestACacheIsEmptiedIfTwoPrimariesHaveChangedIt(t *testing.T) {
	for name, c := range map[string]struct {
		theirs replica.Vector
		want   Verdict
		keys   int
	}{
		"the peer is behind":    {replica.Vector{7: 1}, Whole, 2},
		"the peer is ahead":     {replica.Vector{7: 3}, MustCollect, 2},
		"the peer has branched": {replica.Vector{7: 1, 8: 1}, Whole, 0},
	} {
		a := claimant(t)
		a.view.IsCache, a.promise().Seen = true, c.theirs
		put(a.copy, "one")
		put(a.copy, "other")
		if got := a.finish(); got != c.want || a.copy.Len() != c.keys {
			t.Errorf("%s: the verdict is %d, and the copy has %d keys", name, got, a.copy.Len())
		}
	}
}

func TestAMemberGrantsOnlyALaterClaimOfTheRightPrimary(t *testing.T) {
	s := memberWithKey(t)
	promised, right, wrong := s.promised, place.Status{Run: 2}, place.Status{Run: 3}
	if p, _ := s.HandleClaim(right, message.Term{N: promised.N - 1, Run: 2}); p.Granted || p.Term != promised {
		t.Errorf("an earlier claim gets %+v", p)
	}
	if p, _ := s.HandleClaim(wrong, message.Term{N: promised.N + 1, Run: 3}); p.Granted || s.promised != promised {
		t.Errorf("the claim of another member gets %+v", p)
	}
	later := message.Term{N: promised.N + 1, Run: 2}
	p, mustSync := s.HandleClaim(right, later)
	if !p.Granted || !p.Complete || p.Seen[7] != 1 || p.Writer.N != 1 || s.promised != later || !mustSync {
		t.Errorf("the claim gets %+v, after a sync: %t", p, mustSync)
	}
	if p, _ := s.HandleClaim(right, later); p.Writer.N != 0 {
		t.Error("the member has passed the same writer on twice")
	}
	if !slices.Equal(s.note.Next, []uint64{2}) {
		t.Errorf("the copy names %v as the holders that may have more", s.note.Next)
	}
}

func TestASnapshotIsGivenOnlyInThePromisedTerm(t *testing.T) {
	s := memberWithKey(t)
	term := s.promised
	if s.Export(term) == nil {
		t.Error("the claimant gets no snapshot")
	}
	s.Promise(message.Term{N: term.N + 1})
	if s.Export(term) != nil {
		t.Error("a claimant of an earlier term gets a snapshot")
	}
}
