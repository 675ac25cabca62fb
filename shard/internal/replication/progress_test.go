package replication

import (
	"testing"

	"github.com/hearsay-gossip/hearsay/shard/internal/message"
	"github.com/hearsay-gossip/hearsay/shard/internal/place"
	"github.com/hearsay-gossip/hearsay/shard/internal/replica"
)

func TestAFollowerIsCurrentOnlyIfItsBacklogContinuesItsSnapshot(t *testing.T) {
	for at, want := range map[uint64]state{4: dismissed, 5: current, 6: current, 7: dismissed} {
		p := primaryOfThree(t)
		p.giveHomes()
		f := p.followers[1]
		f.state = fetching
		p.Propose(replica.ItemOf("k", "")) // the change 6
		f.HandleSnapshotReply(message.Copied{Verdict: message.Accepted, Seen: replica.Vector{p.shard.writer.Writer: at}})
		if f.state != want {
			t.Errorf("after a snapshot at %d, the state is %d, want %d", at, f.state, want)
		}
	}
}

func TestAPrimaryStepsDownWhenAFollowerRefusesIt(t *testing.T) {
	for name, refuse := range map[string]func(*Progress){
		"an offer":   func(f *Progress) { f.HandleOfferReply(message.Refused) },
		"a snapshot": func(f *Progress) { f.HandleSnapshotReply(message.Copied{Verdict: message.Refused}) },
		"a part":     func(f *Progress) { f.HandleAck(message.Refused, 5, 0) },
	} {
		p := primaryOfThree(t)
		refuse(p.followers[0])
		if p.shard.Primary() != nil {
			t.Errorf("it goes on after the refusal of %s", name)
		}
	}
}

// The answer to a part that has failed has the ticket 0, which every disk has synced.
func TestAFollowersDiskHasOnlyThePartsThatItHasAccepted(t *testing.T) {
	for verdict, want := range map[message.Verdict]Index{message.Accepted: 5, message.Differs: 3} {
		p := primaryOfThree(t)
		p.giveDisks(5, 3, 3)
		p.giveHomes()
		f := p.followers[0]
		f.HandleAck(verdict, 5, 0)
		if f.disk.synced != want {
			t.Errorf("after the verdict %d, the disk has the changes up to %d, want %d", verdict, f.disk.synced, want)
		}
	}
}

func TestAWriteStopsWaitingForAnotherZoneThatNeedsASnapshot(t *testing.T) {
	p, got := primaryOfThree(t), new(caller)
	far := p.followers[1]
	far.status.Zone, far.state = "b", probing
	p.Put(got.call(message.Put), p.NewItem("k", nil, 0, 0), "", 0)
	p.replicate()
	if len(*got) > 0 {
		t.Fatal("the call returns while only one zone has its write")
	}
	far.HandleOfferReply(message.Differs)
	if !got.has(message.OK) {
		t.Errorf("the caller gets %+v", *got)
	}
}

func TestOnlyAStandInThatHasBecomeFullGetsNoSnapshot(t *testing.T) {
	for _, c := range []struct{ standsIn, isFull, want bool }{{true, true, false}, {true, false, true}, {false, true, true}} {
		p := primaryOfThree(t)
		p.giveHomes()
		peer := p.shard.view.addHome(place.Status{Run: 4, Phase: place.Serving}, c.standsIn)
		p.reconfigure()
		f, _ := p.shard.Offer(peer)
		f.HandleOfferReply(message.Differs)
		peer.Status().Full = c.isFull
		if _, isNeeded := f.BeginSnapshot(); isNeeded != c.want || (p.followerOf(4) != nil) != c.want {
			t.Errorf("%+v: it gets a snapshot: %t, and there are %d followers", c, isNeeded, len(p.followers))
		}
	}
}

func TestAFollowerIsSentEachChangeAfterItsSnapshotInPartsOfLimitedSize(t *testing.T) {
	p := primaryOfThree(t)
	f := p.followers[1]
	f.state = fetching
	for range 3 { // the changes 6 to 8
		p.Propose(replica.ItemOf("k", ""))
	}
	f.HandleSnapshotReply(message.Copied{Verdict: message.Accepted, Seen: replica.Vector{p.shard.writer.Writer: 6}})
	for _, n := range []uint64{7, 8} {
		isScheduled := f.isScheduled
		if part, _ := f.NextPart(1); !isScheduled || len(part.Changes) != 1 || part.Changes[0].N != n {
			t.Errorf("the part for the change %d is %+v, and was scheduled: %t", n, part, isScheduled)
		}
	}
}

// sleeper is a member that sends offers only after it has been woken.
type sleeper struct {
	bareEnv
	isWoken bool
}

func (s *sleeper) Changed() { s.isWoken = true }

func TestAFollowerWhosePartHasFailedGetsANewOffer(t *testing.T) {
	p, env := primaryOfThree(t), &sleeper{bareEnv: bareEnv{t}}
	p.giveHomes()
	p.shard.env = env
	f := p.followers[0]
	f.HandleAck(message.Differs, 5, 0)
	if next, _ := p.shard.Offer(f.peer); next == nil || !env.isWoken {
		t.Errorf("an offer is due: %t, and the member is woken: %t", next != nil, env.isWoken)
	}
}
