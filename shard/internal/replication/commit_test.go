package replication

import (
	"testing"

	"github.com/hearsay-gossip/hearsay/shard/internal/message"
	"github.com/hearsay-gossip/hearsay/shard/internal/place"
	"github.com/hearsay-gossip/hearsay/shard/internal/replica"
)

func TestAChangeIsReplicatedWhenAFollowerThatCountsHasIt(t *testing.T) {
	for name, c := range map[string]struct {
		change func(ahead, behind *Progress)
		want   Index
	}{
		"both count":                      {func(_, _ *Progress) {}, 4},
		"one is still joining":            {func(ahead, _ *Progress) { ahead.status.Phase = place.Copying }, 3},
		"one has not accepted":            {func(ahead, _ *Progress) { ahead.state = probing }, 3},
		"neither has accepted":            {func(ahead, behind *Progress) { ahead.state, behind.state = probing, queued }, none},
		"both are still joining":          {func(ahead, behind *Progress) { ahead.status.Phase, behind.status.Phase = place.Copying, place.Copying }, 5},
		"one is in another zone":          {func(_, behind *Progress) { behind.status.Zone = "b" }, 3},
		"that one has not accepted yet":   {func(_, behind *Progress) { behind.status.Zone, behind.state = "b", probing }, none},
		"that one is fetching a snapshot": {func(_, behind *Progress) { behind.status.Zone, behind.state = "b", fetching }, 4},
	} {
		p := primaryOfThree(t)
		c.change(p.followers[0], p.followers[1])
		p.replicated, p.committed, p.readable = none, none, none
		p.advance()
		if got := p.replicated; got != c.want {
			t.Errorf("%s: the changes up to %d are replicated, want %d", name, got, c.want)
		}
	}
}

func TestAChangeIsDurableWhenTwoDisksHaveItOrAllThatCan(t *testing.T) {
	for name, c := range map[string]struct {
		disks  []Index // of the primary and its followers
		change func(*Primary)
		want   Index
		isBad  bool // too few disks work
	}{
		"no disk":     {want: 5},
		"one disk":    {disks: []Index{3}, want: 3},
		"two disks":   {disks: []Index{3, 2}, want: 2},
		"three disks": {disks: []Index{1, 4, 3}, want: 3},

		"one of a joining member": {[]Index{3, 4, 1}, func(p *Primary) { p.followers[0].status.Phase = place.Copying }, 1, false},
		"a sound pair":            {[]Index{3, 2}, func(p *Primary) { p.shard.view.isPair = true }, 2, false},
		"a pair with a slow one":  {[]Index{3, 2}, func(p *Primary) { p.shard.view.isPair, p.followers[0].status.Health = true, place.Slow }, 3, false},
		"a pair with a bad one":   {[]Index{3, 2}, func(p *Primary) { p.shard.view.isPair, p.followers[0].status.Health = true, place.Failed }, 3, false},
		"a bad one in no pair":    {[]Index{3, 2}, func(p *Primary) { p.followers[0].status.Health = place.Failed }, 2, true},

		"a stopping member alone":            {[]Index{3}, func(p *Primary) { p.shard.view.hasSuccessor = true }, none, true},
		"a disk that names no other":         {[]Index{3, 3, 3}, func(p *Primary) { p.shard.view.mayRestartAlone = &place.Status{Health: place.Slow} }, none, false},
		"the followers' names are not saved": {[]Index{1, 3, 3}, func(p *Primary) { p.followersTicket = 1 }, none, false},
		"nor can they be":                    {[]Index{1, 3, 3}, func(p *Primary) { p.followersTicket, p.shard.view.Self.Health = 1, place.Slow }, 3, false},
	} {
		p := primaryOfThree(t)
		if c.disks != nil {
			p.giveDisks(c.disks[0], c.disks[1:]...)
		}
		if c.change != nil {
			c.change(p)
		}
		d := p.countDisks()
		p.noteFailedDisks(d, p.quorum(d))
		if got := p.durableIndex(d, p.quorum(d)); got != c.want || p.lacksDisks != c.isBad || p.hasDisks != (c.disks != nil) {
			t.Errorf("%s: the changes up to %d are durable, want %d; the bad disks are %q", name, got, c.want, p.failedDisks)
		}
	}
}

func TestOnlyACurrentFollowerWithoutDisksIsAnsweredBeforeItsWriteIsCommitted(t *testing.T) {
	for name, change := range map[string]func(*Primary, *message.Request){
		"":                        func(*Primary, *message.Request) {},
		"it follows nothing":      func(_ *Primary, q *message.Request) { q.Follower = 0 },
		"it is no follower":       func(_ *Primary, q *message.Request) { q.Follower = 9 },
		"it has another term":     func(_ *Primary, q *message.Request) { q.Promised.N-- },
		"it needs a snapshot":     func(p *Primary, _ *message.Request) { p.followers[0].state = fetching },
		"another zone has a copy": func(p *Primary, _ *message.Request) { p.followers[1].status.Zone = "b" },
		"there are disks":         func(p *Primary, _ *message.Request) { p.hasDisks = true },
	} {
		p := primaryOfThree(t)
		q := &message.Request{Follower: 2, Promised: p.shard.promised}
		change(p, q)
		var got []message.Response
		p.respond(Call{Request: q, Reply: func(r message.Response) { got = append(got, r) }}, message.Response{}, 5, true)
		conditional := message.Response{Awaits: true, Dot: replica.Dot{Writer: p.shard.writer.Writer, N: 5}}
		switch {
		case name == "" && (len(got) != 1 || got[0] != conditional):
			t.Errorf("the follower gets %+v, want %+v", got, conditional)
		case name != "" && (len(got) > 0 || len(p.waiters) != 1):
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
		"a committed write":              {waiter{at: 2, isWrite: true}, false, message.OK},
		"a replicated write":             {waiter{at: 4, isWrite: true}, false, message.NoDisk},
		"one at a stopping member":       {waiter{at: 4, isWrite: true}, true, message.Interrupted},
		"a read of it":                   {waiter{at: 4}, false, message.OK},
		"a write that is not replicated": {waiter{at: 5, isWrite: true}, false, waits},
		"a read of that":                 {waiter{at: 5}, false, waits},
	} {
		p, got := primaryOfThree(t), waits
		p.giveDisks(4, 2)
		p.shard.view.hasSuccessor = c.isStopping
		c.reply = func(r message.Response) { got = r.Status }
		p.waiters = []waiter{c.waiter}
		p.advance()
		if c.at > 2 && got != waits {
			t.Errorf("%s: while the disks work, the status is %d", name, got)
		}
		p.followers[0].status.Health = place.Failed
		p.advance()
		if got != c.want {
			t.Errorf("%s: the status is %d, want %d", name, got, c.want)
		}
	}
}

func TestAShardIsPlacedWhenItsEarlierChangesAreEverywhereAndCommitted(t *testing.T) {
	for _, c := range []struct {
		mark, saved Index
		want        bool
	}{{3, 3, true}, {3, 2, false}, {4, 4, false}} {
		p := primaryOfThree(t)
		p.giveDisks(c.saved, c.saved)
		p.isPlaced, p.reconfigured = false, c.mark
		p.advance()
		if p.isPlaced != c.want {
			t.Errorf("with the mark %d and disks at %d, the shard is placed: %t", c.mark, c.saved, p.isPlaced)
		}
	}
}

func TestAPrimarySavesEachChangeOnceAFollowerHasIt(t *testing.T) {
	p := primaryOfThree(t)
	files := new(countingLog)
	p.shard.log, p.followers[0].match = files, p.last()
	const changes = 2 * unsavedKept
	before := p.last()
	for range changes {
		p.Propose(replica.ItemOf("k", ""))
	}
	p.followers[0].NextPart(backlogMax)
	for n := range Index(changes + 1) {
		p.followers[0].handleVerdict(message.Accepted, before+n)
		if got := files.Ticket(); got != uint64(n) {
			t.Errorf("the follower has %d changes, and the disk has been given %d", n, got)
		}
	}
	p.shard.setNote(true, []uint64{2, 3})
	p.awaitNote()
	if p.followersTicket != changes+1 {
		t.Errorf("the primary waits for the ticket %d, and its note has %d", p.followersTicket, files.Ticket())
	}
}

func TestAReadOfADeletedKeyWaitsUntilTheDeletionIsCommitted(t *testing.T) {
	p := primaryOfThree(t)
	p.advance()
	p.Propose(replica.ItemOf("k", ""))
	p.followers[0].NextPart(backlogMax)
	deletion := p.last()
	for _, c := range []struct{ match, awaited Index }{{deletion - 1, deletion}, {deletion, 0}} {
		p.followers[0].handleVerdict(message.Accepted, c.match)
		if got := p.lastChangeOf("k", ""); got != c.awaited {
			t.Errorf("with a follower at %d, a read waits for change %d, want %d", c.match, got, c.awaited)
		}
	}
}

func TestAShortStandInFollowsOnlyIfACommitNeedsIt(t *testing.T) {
	for name, c := range map[string]struct {
		health    place.Health // of the regular follower
		zone      string       // of the stand-in
		followers int
	}{
		"two disks work":    {place.Working, "", 1},
		"a disk has failed": {place.Failed, "", 2},
		"it adds a zone":    {place.Working, "b", 2},
	} {
		p := primaryOfThree(t)
		p.giveDisks(5)
		regular := place.Status{Run: 4, Disk: 4, Phase: place.Serving, Health: c.health}
		short := place.Status{Run: 5, Disk: 5, Phase: place.Serving, Zone: c.zone, Short: true}
		v := p.shard.view
		v.Homes[0] = []place.Home{{Run: 1}, {Run: 4}, {Run: 5, StandsIn: true}}
		v.Statuses = map[uint64]place.Status{4: regular, 5: short}
		v.Peers = map[uint64]Peer{4: &silentPeer{status: regular}, 5: &silentPeer{status: short}}
		p.reconfigure()
		if len(p.followers) != c.followers {
			t.Errorf("%s: there are %d followers, want %d", name, len(p.followers), c.followers)
		}
	}
}

// A primary drops a full stand-in without telling it, so that would wait for its own copy in vain.
func TestOnlyARegularFollowerWaitsForItsOwnCopy(t *testing.T) {
	for _, standsIn := range []bool{false, true} {
		p := primaryOfThree(t)
		p.followers[0].standsIn = standsIn
		if p.isCommittedByCaller(&message.Request{Follower: 2, Promised: p.shard.promised}) == standsIn {
			t.Errorf("the caller stands in: %t, and counts: %[1]t", standsIn)
		}
	}
}

func TestASweepWaitsUntilItsLastDeletionsAreConfirmed(t *testing.T) {
	for name, c := range map[string]struct {
		readable, behind Index
		state            state
		awaitsAll, want  bool
	}{
		"all have them":                {4, 4, current, true, true},
		"they are not readable":        {3, 4, current, false, false},
		"a follower lacks them":        {4, 3, current, true, false},
		"that one is not awaited":      {4, 3, current, false, true},
		"that one is fetching instead": {4, 3, fetching, true, true},
	} {
		p := primaryOfThree(t)
		p.shard.copy.Set(replica.NewItem("k", replica.Version{Expires: 1}, nil))
		p.swept, p.readable = 4, c.readable
		p.followers[1].match, p.followers[1].state = c.behind, c.state
		if got := p.Sweep(1, 1, c.awaitsAll); got != c.want || (p.shard.copy.Len() == 0) != c.want {
			t.Errorf("%s: Sweep returns %t, and leaves %d keys", name, got, p.shard.copy.Len())
		}
	}
}

// hastyDisk syncs its first ticket just before it gets a subscription, and so never reports that.
type hastyDisk struct{ synced uint64 }

func (d *hastyDisk) Synced() uint64  { return d.synced }
func (d *hastyDisk) Notify(*Durable) { d.synced = 1 }

func TestASyncJustBeforeTheSubscriptionCounts(t *testing.T) {
	d := newDurable(memberWithKey(t))
	d.expect(new(hastyDisk), 1, 5)
	if d.synced != 5 {
		t.Errorf("the disk has the changes up to %d", d.synced)
	}
}
