package replication

import (
	"slices"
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
	p.giveHomes()
	slow := p.followers[1]
	for range 2 * backlogSlack / message.ValueMax {
		p.Propose(p.NewItem("k", make([]byte, message.ValueMax), 0, 0))
		p.replicate()
	}
	if next, _ := p.shard.Offer(slow.peer); next == nil {
		t.Errorf("it gets no offer, and has the state %d", slow.state)
	}
}

// A stand-in only adds a copy, but without a regular follower the shard has too few.
func TestOnlyAStandInIsLeftOutForLackOfRoom(t *testing.T) {
	for _, c := range []struct {
		standsIn, isFull, isShort bool
		followers                 int
	}{{true, false, false, 3}, {true, true, false, 2}, {true, false, true, 2}, {false, true, false, 3}, {false, false, true, 3}} {
		p := primaryOfThree(t)
		p.giveDisks(5, 5, 5)
		p.giveHomes()
		p.shard.view.addHome(place.Status{Run: 4, Disk: 4, Phase: place.Serving, Full: c.isFull, Short: c.isShort}, c.standsIn)
		p.reconfigure()
		if len(p.followers) != c.followers {
			t.Errorf("%+v: there are %d followers", c, len(p.followers))
		}
	}
}

func TestWritesAreRefusedUntilTheOnlyStandInHasRoom(t *testing.T) {
	p := lonePrimary(t)
	p.shard.copies = 2
	standIn := p.shard.view.addHome(place.Status{Run: 2, Phase: place.Serving, Full: true}, true)
	p.reconfigure()
	for _, isFull := range []bool{true, false} {
		standIn.Status().Full = isFull
		p.Tick()
		if got := p.Admit(new(caller).call(message.Put)); (got == Admitted) == isFull {
			t.Errorf("the stand-in is full: %t, and the admission is %d", isFull, got)
		}
	}
}

// A later primary may build on them.
func TestAPrimaryThatStepsDownSavesTheChangesThatNoFollowerHas(t *testing.T) {
	p := primaryOfThree(t)
	p.giveDisks(5)
	p.Propose(p.NewItem("k", nil, 0, 0))
	p.shard.StepDown()
	if got := p.shard.log.Ticket(); got != 1 {
		t.Errorf("the disk has been given %d changes", got)
	}
}

func TestAPrimaryCommitsNothingUntilItsDiskNamesItsFollowers(t *testing.T) {
	p := primaryOfThree(t)
	p.giveDisks(5, 5, 5)
	p.giveHomes()
	p.reconfigure()
	if !slices.Equal(p.shard.note.Next, []uint64{2, 3}) || p.committed > 0 {
		t.Errorf("the note names %v, and the changes up to %d are committed", p.shard.note.Next, p.committed)
	}
}

// After a stop of all, the successor does not wait for this member, so this member must wait for the successor.
func TestAPrimaryThatStopsBesideASuccessorKeepsItsFollowersInItsNote(t *testing.T) {
	for hasSuccessor, want := range map[bool][]uint64{false: nil, true: {2, 3}} {
		p := primaryOfThree(t)
		p.giveDisks(5, 4, 3)
		p.shard.NoteHolders(2, 3)
		p.shard.view.hasSuccessor = hasSuccessor
		p.reconfigure() // the layout has no followers
		if got := p.shard.note.Next; !slices.Equal(got, want) {
			t.Errorf("with a successor (%t), the note lists %v, want %v", hasSuccessor, got, want)
		}
	}
}
