package host

import (
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/disk/snapshot/snapshottest"
	"github.com/hearsay-gossip/hearsay/shard/internal/link"
	"github.com/hearsay-gossip/hearsay/shard/internal/message"
	"github.com/hearsay-gossip/hearsay/shard/internal/place"
	"github.com/hearsay-gossip/hearsay/shard/internal/replica"
	"github.com/hearsay-gossip/hearsay/shard/internal/roster"
	"github.com/hearsay-gossip/hearsay/shard/internal/store"
)

// leadOfThree returns an owner with the run 1 that has made five changes, and has the followers 2 and 3. They are current, are in the
// owner's zone, and have the changes up to 4 and 3 in memory. Nobody has a disk.
func leadOfThree(t *testing.T) *lead {
	s, r := claimant(t)
	if !r.serves(s) {
		t.Fatal("the member does not serve the shard")
	}
	l := s.lead
	l.host.cfg.Copies = 3
	l.pen.N = 5
	l.copy.Seen[l.pen.Writer] = l.pen.N
	for i, acked := range []position{4, 3} {
		run := uint64(2 + i)
		f := newFollower(l, &peer{Peer: &roster.Peer{Peer: &link.Peer{Run: run}}})
		f.status, f.state, f.acked = place.Status{Run: run, Phase: place.Serving}, current, acked
		l.followers = append(l.followers, f)
	}
	return l
}

// giveDisks gives the owner and then its followers disks that have the changes up to some positions.
func (l *lead) giveDisks(own position, others ...position) {
	l.host.disk, l.view.Self.Disk, l.own.saved = &disk{id: 1}, 1, own
	for i, saved := range others {
		f := l.followers[i]
		f.status.Disk, f.disk.saved = f.status.Run, saved
	}
}

func TestAChangeIsCopiedWhenAFollowerThatCountsHasIt(t *testing.T) {
	for name, c := range map[string]struct {
		change func(ahead, behind *follower)
		want   position
	}{
		"both count":                      {func(_, _ *follower) {}, 4},
		"one is still joining":            {func(ahead, _ *follower) { ahead.status.Phase = place.Copying }, 3},
		"one has not accepted":            {func(ahead, _ *follower) { ahead.state = appointed }, 3},
		"neither has accepted":            {func(ahead, behind *follower) { ahead.state, behind.state = appointed, queued }, nowhere},
		"both are still joining":          {func(ahead, behind *follower) { ahead.status.Phase, behind.status.Phase = place.Copying, place.Copying }, 5},
		"one is in another zone":          {func(_, behind *follower) { behind.status.Zone = "b" }, 3},
		"that one has not accepted yet":   {func(_, behind *follower) { behind.status.Zone, behind.state = "b", appointed }, nowhere},
		"that one is fetching a snapshot": {func(_, behind *follower) { behind.status.Zone, behind.state = "b", fetching }, 4},
	} {
		l := leadOfThree(t)
		c.change(l.followers[0], l.followers[1])
		if got := l.copiedUpTo(); got != c.want {
			t.Errorf("%s: the changes up to %d are copied, want %d", name, got, c.want)
		}
	}
}

func TestAChangeIsSavedWhenTwoDisksHaveItOrAllThatCan(t *testing.T) {
	for name, c := range map[string]struct {
		disks  []position // of the owner and its followers
		change func(*lead)
		want   position
		isBad  bool // too few disks work
	}{
		"no disk":     {want: 5},
		"one disk":    {disks: []position{3}, want: 3},
		"two disks":   {disks: []position{3, 2}, want: 2},
		"three disks": {disks: []position{1, 4, 3}, want: 3},

		"one of a joining member": {[]position{3, 4, 1}, func(l *lead) { l.followers[0].status.Phase = place.Copying }, 1, false},
		"a sound pair":            {[]position{3, 2}, func(l *lead) { l.view.isPair = true }, 2, false},
		"a pair with a slow one":  {[]position{3, 2}, func(l *lead) { l.view.isPair, l.followers[0].status.Health = true, place.Slow }, 3, false},
		"a pair with a bad one":   {[]position{3, 2}, func(l *lead) { l.view.isPair, l.followers[0].status.Health = true, place.Failed }, 3, false},
		"a bad one in no pair":    {[]position{3, 2}, func(l *lead) { l.followers[0].status.Health = place.Failed }, 2, true},

		"a stopping member alone":            {[]position{3}, func(l *lead) { l.view.hasSuccessor = true }, nowhere, true},
		"a disk that names no other":         {[]position{3, 3, 3}, func(l *lead) { l.view.namesNoPeer = &place.Status{Health: place.Slow} }, nowhere, false},
		"the followers' names are not saved": {[]position{1, 3, 3}, func(l *lead) { l.noted = 1 }, nowhere, false},
		"nor can they be":                    {[]position{1, 3, 3}, func(l *lead) { l.noted, l.view.Self.Health = 1, place.Slow }, 3, false},
	} {
		l := leadOfThree(t)
		if c.disks != nil {
			l.giveDisks(c.disks[0], c.disks[1:]...)
		}
		if c.change != nil {
			c.change(l)
		}
		if got := l.savedUpTo(); got != c.want || (l.badDisks != "") != c.isBad || l.hasDisks != (c.disks != nil) {
			t.Errorf("%s: the changes up to %d are saved, want %d; the bad disks are %q", name, got, c.want, l.badDisks)
		}
	}
}

func TestOnlyACurrentFollowerWithoutDisksIsAnsweredBeforeItsWriteIsSecure(t *testing.T) {
	for name, change := range map[string]func(*lead, *message.Request){
		"":                        func(*lead, *message.Request) {},
		"it follows nothing":      func(_ *lead, q *message.Request) { q.Follower = 0 },
		"it is no follower":       func(_ *lead, q *message.Request) { q.Follower = 9 },
		"it has another term":     func(_ *lead, q *message.Request) { q.Promised.N-- },
		"it needs a snapshot":     func(l *lead, _ *message.Request) { l.followers[0].state = fetching },
		"another zone has a copy": func(l *lead, _ *message.Request) { l.followers[1].status.Zone = "b" },
		"there are disks":         func(l *lead, _ *message.Request) { l.hasDisks = true },
	} {
		l := leadOfThree(t)
		q := &message.Request{Follower: 2, Promised: l.promised}
		change(l, q)
		var got []message.Response
		l.answer(parked{Request: q, reply: func(r message.Response) { got = append(got, r) }}, message.Response{}, 5, true)
		conditional := message.Response{Awaits: true, Dot: replica.Dot{Writer: l.pen.Writer, N: 5}}
		switch {
		case name == "" && (len(got) != 1 || got[0] != conditional):
			t.Errorf("the follower gets %+v, want %+v", got, conditional)
		case name != "" && (len(got) > 0 || len(l.waiters) != 1):
			t.Errorf("although %s, the caller gets %+v", name, got)
		}
	}
}

func TestWithTooFewDisksACopiedChangeIsReadButNotAcknowledged(t *testing.T) {
	const waits = message.Status(255)
	for name, c := range map[string]struct {
		waiter
		isStopping bool
		want       message.Status
	}{
		"a saved write":              {waiter{at: 2, isWrite: true}, false, message.OK},
		"a copied write":             {waiter{at: 4, isWrite: true}, false, message.NoDisk},
		"one at a stopping member":   {waiter{at: 4, isWrite: true}, true, message.Interrupted},
		"a read of it":               {waiter{at: 4}, false, message.OK},
		"a write that is not copied": {waiter{at: 5, isWrite: true}, false, waits},
		"a read of that":             {waiter{at: 5}, false, waits},
	} {
		l, got := leadOfThree(t), waits
		l.giveDisks(4, 2)
		l.view.hasSuccessor = c.isStopping
		c.reply = func(r message.Response) { got = r.Status }
		l.waiters = []waiter{c.waiter}
		l.advance()
		if c.at > 2 && got != waits {
			t.Errorf("%s: while the disks work, the status is %d", name, got)
		}
		l.followers[0].status.Health = place.Failed
		l.advance()
		if got != c.want {
			t.Errorf("%s: the status is %d, want %d", name, got, c.want)
		}
	}
}

func TestAShardIsPlacedWhenItsEarlierChangesAreEverywhereAndSecure(t *testing.T) {
	for _, c := range []struct {
		mark, saved position
		want        bool
	}{{3, 3, true}, {3, 2, false}, {4, 4, false}} {
		l := leadOfThree(t)
		l.giveDisks(c.saved, c.saved)
		l.isPlaced, l.mark = false, c.mark
		l.advance()
		if l.isPlaced != c.want {
			t.Errorf("with the mark %d and disks at %d, the shard is placed: %t", c.mark, c.saved, l.isPlaced)
		}
	}
}

// Each entry of a store takes one ticket.
func TestAnOwnerSavesEachChangeOnceAFollowerHasIt(t *testing.T) {
	files, _, err := store.Open(store.Config{FS: snapshottest.NewDisk(1), Shards: 1})
	if err != nil {
		t.Fatal(err)
	}
	l := leadOfThree(t)
	l.host.disk, l.copied, l.isAlone = &disk{Store: files}, nowhere, false
	const changes = 2 * sliceKept
	before := l.position()
	for range changes {
		l.commit(replica.Change{Item: replica.ItemOf("k", "")})
	}
	for n := range position(changes + 1) {
		l.followers[0].heed(message.Accepted, before+n)
		if got := files.Ticket(); got != uint64(n) {
			t.Errorf("the follower has %d changes, and the disk has been given %d", n, got)
		}
	}
	l.setNote(true, []uint64{2, 3})
	l.awaitNote()
	if l.noted != changes+1 {
		t.Errorf("the owner waits for the ticket %d, and its note has %d", l.noted, files.Ticket())
	}
}

func TestAReadOfADeletedKeyWaitsUntilTheDeletionIsSecure(t *testing.T) {
	l := leadOfThree(t)
	l.advance()
	l.remove("k", "")
	deletion := l.position()
	for _, c := range []struct{ acked, awaited position }{{deletion - 1, deletion}, {deletion, 0}} {
		l.followers[0].heed(message.Accepted, c.acked)
		if got := l.positionOf("k", ""); got != c.awaited {
			t.Errorf("with a follower at %d, a read waits for change %d, want %d", c.acked, got, c.awaited)
		}
	}
}

// An owner drops a full stand-in without telling it, so that would wait for its own copy in vain.
func TestOnlyARegularFollowerWaitsForItsOwnCopy(t *testing.T) {
	for _, standsIn := range []bool{false, true} {
		l := leadOfThree(t)
		l.followers[0].standsIn = standsIn
		if l.callerCounts(&message.Request{Follower: 2, Promised: l.promised}) == standsIn {
			t.Errorf("the caller stands in: %t, and counts: %[1]t", standsIn)
		}
	}
}
