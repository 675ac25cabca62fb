package replication

import (
	"slices"
	"testing"

	"github.com/hearsay-gossip/hearsay/shard/internal/holders"
	"github.com/hearsay-gossip/hearsay/shard/internal/message"
	"github.com/hearsay-gossip/hearsay/shard/internal/place"
)

// survivor returns the claim of a member with a live copy on the disk 1. It has lost its primary 2 and the follower 3, and has no peers.
func survivor(t *testing.T) *attempt {
	a := claimant(t)
	a.view.Self.Disk, a.answers, a.round.Peers = 1, nil, nil
	a.own.Holders = holders.List{{Disk: 2}, {Disk: 3}}
	a.complete, a.note.Complete, a.log = true, true, new(countingLog)
	a.recent = message.Recent{Holders: []uint64{1, 2, 3}, Primaries: []uint64{2}}
	return a
}

// doubtFormerHomes puts a survivor into the state in which its copy has already been served without the holders 2 and 3.
func (a *attempt) doubtFormerHomes() {
	a.doubt, a.recent = message.Recent{Holders: []uint64{2, 3}, Primaries: []uint64{2}}, message.Recent{}
	a.NoteHolders(2, 3)
}

func TestASurvivorWaitsOnlyForHoldersThatMayHaveCommittedWithoutIt(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*attempt)
		want   Verdict
	}{
		"two have stopped":             {func(*attempt) {}, Waiting},
		"one has stopped":              {func(a *attempt) { a.own.Holders = a.own.Holders[:1] }, Whole},
		"the only home has stopped":    {func(a *attempt) { a.recent.Holders = []uint64{2} }, Waiting},
		"the only home is not absent":  {func(a *attempt) { a.recent.Holders = []uint64{1} }, Whole},
		"their primary is still there": {func(a *attempt) { a.view.Statuses = map[uint64]place.Status{2: {Run: 2}} }, Whole},
		"both are given up":            {func(a *attempt) { a.own.Holders[0].GivenUp, a.own.Holders[1].GivenUp = true, true }, Partial},
		"they are in two zones":        {func(a *attempt) { a.own.Holders[0].Zone = "b" }, Waiting},
		"it is no home in its zone":    {func(a *attempt) { a.view.Self.Zone, a.recent.Holders = "b", []uint64{2, 3} }, Waiting},
		"it has been served in doubt":  {(*attempt).doubtFormerHomes, Waiting},
	} {
		a := survivor(t)
		c.change(a)
		if got := a.finish(); got != c.want {
			t.Errorf("%s: the verdict is %d, want %d", name, got, c.want)
		}
	}
}

// A member that is leaving keeps its live copy, but gets no more changes.
func TestAFormerHomeWaitsForAPrimaryThatHasGoneOnWithoutIt(t *testing.T) {
	for name, c := range map[string]struct {
		zone    string // of the survivor
		layouts [][]uint64
		want    Verdict
	}{
		"it has stayed a home":               {"", [][]uint64{{1, 2}, {2, 1}}, Whole},
		"the primary has been alone":         {"", [][]uint64{{1, 2}, {2}}, Waiting},
		"a member has joined that primary":   {"", [][]uint64{{1, 2}, {2}, {2, 4}}, Waiting},
		"that primary has had a follower":    {"", [][]uint64{{2, 1}, {2, 4}}, Whole},
		"it has stayed a home in its zone":   {"b", [][]uint64{{2, 3, 1}}, Whole},
		"another zone has gone on by itself": {"b", [][]uint64{{2, 3, 1}, {2, 3}}, Waiting},
	} {
		a := survivor(t)
		last := a.view
		last.Self.Zone, a.recent, a.copies = c.zone, message.Recent{}, 2
		for _, homes := range c.layouts {
			a.view = viewOf(1)
			a.view.Homes[0] = nil
			for _, run := range homes {
				a.view.addHome(place.Status{Run: run, Disk: run, Phase: place.Serving}, false)
			}
			a.noteHomes()
		}
		a.view = last
		if got := a.finish(); got != c.want {
			t.Errorf("%s: the verdict is %d, want %d", name, got, c.want)
		}
	}
}

func TestAJoiningMemberWaitsForItsPrimaryUnlessAnotherFollowerWasSureToCount(t *testing.T) {
	for name, c := range map[string]struct {
		other    place.Status
		standsIn bool
		want     Verdict
	}{
		"a follower serves":      {place.Status{Disk: 4, Phase: place.Serving, Full: true}, false, Whole},
		"a stand-in has room":    {place.Status{Disk: 4, Phase: place.Serving}, true, Whole},
		"a stand-in is full":     {place.Status{Disk: 4, Phase: place.Serving, Full: true}, true, Waiting},
		"a stand-in is short":    {place.Status{Disk: 4, Phase: place.Serving, Short: true}, true, Waiting},
		"a follower is draining": {place.Status{Disk: 4, Phase: place.Draining}, false, Waiting},
		"a follower has no disk": {place.Status{Phase: place.Serving}, false, Waiting},
	} {
		a := survivor(t)
		last := a.view
		a.view, a.recent, a.copies = viewOf(2), message.Recent{}, 2
		a.view.Self.Phase, a.view.Homes[0], c.other.Run = place.Copying, nil, 4
		a.view.addHome(place.Status{Run: 2, Disk: 2}, false)
		a.view.addHome(c.other, c.standsIn)
		a.view.addHome(place.Status{Run: 1, Disk: 1}, false)
		a.noteHomes()
		a.view = last
		if got := a.finish(); got != c.want {
			t.Errorf("%s: the verdict is %d, want %d", name, got, c.want)
		}
	}
}

// The primary goes on without a follower until it has heard that the follower has joined.
func TestAMemberThatHasJustJoinedWaitsForItsPrimary(t *testing.T) {
	for isPlaced, want := range map[bool]Verdict{false: Waiting, true: Whole} {
		a := survivor(t)
		last := a.view
		a.view, a.recent = viewOf(2), message.Recent{}
		a.view.Homes[0] = nil
		a.view.addHome(place.Status{Run: 2, Disk: 2}, false)
		a.view.addHome(place.Status{Run: 1, Disk: 1}, false)
		for _, phase := range []place.Phase{place.Copying, place.Serving} {
			a.view.Self.Phase = phase
			a.noteHomes()
		}
		if isPlaced {
			a.HandleAdvice(place.Status{Run: 2}, a.Report(), message.Keep)
		}
		a.view = last
		if got := a.finish(); got != want {
			t.Errorf("if the shard has been placed since (%t), the verdict is %d, want %d", isPlaced, got, want)
		}
	}
}

// A primary looks for absent members again only at the next change of the layout, which may never come.
func TestAClaimThatMissesMembersFailsIfTheLayoutHasChangedMeanwhile(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*attempt)
		want   Verdict
	}{
		"it misses nobody":           {func(a *attempt) { a.recent = message.Recent{} }, Whole},
		"they have stopped":          {func(*attempt) {}, Failed},
		"they are silent":            {func(a *attempt) { a.env = silence{bareEnv{t}} }, Failed},
		"they are silent in a cache": {func(a *attempt) { a.view.IsCache, a.view.Absent = true, []place.Status{{Run: 2}} }, Failed},
	} {
		a := survivor(t)
		c.change(a)
		a.SetView(viewOf(1))
		if got := a.finish(); got != c.want {
			t.Errorf("%s: the verdict is %d, want %d", name, got, c.want)
		}
	}
}

func TestADoubtEndsWhenTheSilentHoldersAreBack(t *testing.T) {
	a := survivor(t)
	a.doubtFormerHomes()
	a.own.Holders = nil
	if got := a.finish(); got != Whole || a.IsDoubted() {
		t.Errorf("the verdict is %d, and the doubt %+v", got, a.doubt)
	}
}

// The next claim would otherwise serve the shard without them.
func TestASurvivorThatWaitsRemembersTheStoppedHolders(t *testing.T) {
	a := survivor(t)
	if got := a.finish(); got != Waiting || !slices.Equal(a.recent.Holders, []uint64{1, 2, 3}) {
		t.Errorf("the verdict is %d, and it remembers %+v", got, a.recent)
	}
}

func TestAFollowerIsOfferedTheDoubtOfItsPrimary(t *testing.T) {
	a := survivor(t)
	a.env = silence{bareEnv{t}}
	peer := a.view.addHome(place.Status{Run: 4, Disk: 4}, false)
	a.finish()
	if _, got := a.Offer(peer); !slices.Equal(got.Doubt.Holders, []uint64{2, 3}) || !slices.Equal(got.Doubt.Primaries, []uint64{2}) {
		t.Errorf("the offer is %+v", got)
	}
}

// It would otherwise go on reporting keys as missing that their disks will bring back.
func TestAPrimaryInDoubtStepsDownOnceTheSilentHoldersHaveStopped(t *testing.T) {
	a := survivor(t)
	a.env = silence{bareEnv{t}}
	a.finish()
	a.primary.Tick()
	if a.primary == nil {
		t.Fatal("it steps down while they are silent")
	}
	a.env = bareEnv{t}
	a.primary.Tick()
	if a.primary != nil {
		t.Error("it goes on serving")
	}
}

func TestAMemberRemembersAllHomesUntilTheShardIsPlaced(t *testing.T) {
	for advice, want := range map[message.Advice][]uint64{
		message.Keep:                       {2},
		message.AskAgain:                   {3, 2},
		message.Keep | message.Unavailable: {3, 2},
	} {
		s := memberWithKey(t)
		for _, run := range []uint64{3, 2} {
			v := viewOf(run)
			v.Statuses = map[uint64]place.Status{run: {Run: run, Disk: run}}
			s.SetView(v)
		}
		s.HandleAdvice(place.Status{Run: 2}, s.Report(), advice)
		if !slices.Equal(s.recent.Holders, want) {
			t.Errorf("after the advice %d, it remembers %v, want %v", advice, s.recent.Holders, want)
		}
	}
}
