package replication

import (
	"testing"

	"github.com/hearsay-gossip/hearsay/shard/internal/message"
	"github.com/hearsay-gossip/hearsay/shard/internal/place"
)

func TestAPrimaryThatStepsDownInterruptsTheCallsThatWait(t *testing.T) {
	p, got := primaryOfThree(t), new(caller)
	p.Put(got.call(message.Put), p.NewItem("k", nil, 0, 0), "", 0)
	p.shard.StepDown()
	if !got.has(message.Interrupted) {
		t.Errorf("the caller gets %+v", *got)
	}
}

func TestAPrimaryFindsItsFullFollower(t *testing.T) {
	p := primaryOfThree(t)
	full := p.followers[1].peer
	full.Status().Full = true
	if p.FullFollower() != full {
		t.Errorf("it finds %v", p.FullFollower())
	}
}

func TestAShardLacksSpaceUnlessTwoDisksHaveRoomOrOneOfAPair(t *testing.T) {
	for _, c := range []struct {
		followers    []Index // that have disks with room
		isPair, want bool
	}{{[]Index{5, 5}, false, false}, {[]Index{5}, false, true}, {[]Index{5}, true, false}} {
		p := primaryOfThree(t)
		p.giveDisks(5, c.followers...)
		p.shard.view.isPair = c.isPair
		if short := p.WhoLacksSpace(true); (short != nil) != c.want {
			t.Errorf("%+v: space is lacking at %+v", c, short)
		}
	}
}

func TestAFollowerThatHasFallenFarBehindStartsAgain(t *testing.T) {
	p := primaryOfThree(t)
	v, slow := p.shard.view, p.followers[1]
	v.Statuses, v.Peers = map[uint64]place.Status{}, map[uint64]Peer{}
	for _, f := range p.followers {
		run := f.status.Run
		v.Homes[0], v.Statuses[run], v.Peers[run] = append(v.Homes[0], place.Home{Run: run}), f.status, f.peer
	}
	for range 2 * backlogSlack / message.ValueMax {
		p.Propose(p.NewItem("k", make([]byte, message.ValueMax), 0, 0))
		p.replicate()
	}
	if next, _ := p.shard.Offer(slow.peer); next == nil {
		t.Errorf("it gets no offer, and has the state %d", slow.state)
	}
}
