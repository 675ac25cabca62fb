package replication

import (
	"slices"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/shard/internal/holders"
	"github.com/hearsay-gossip/hearsay/shard/internal/place"
)

// The other rules of the ledger are tested in package host.

func TestALedgerBeginsWithAllHoldersAbsentAndDamagedFilesGivenUp(t *testing.T) {
	var l Ledger
	l.Restore(holders.List{{Disk: 2}}, holders.Holder{Disk: 1}, time.Time{})
	want := holders.List{{Disk: 2, Unseen: true}, {Disk: 1, Unseen: true, GivenUp: true}}
	if got := l.Absent(); !slices.Equal(got, want) {
		t.Errorf("the absent holders are %+v, want %+v", got, want)
	}
	if removed := l.MarkAbsentBehind(viewOf(1)); !slices.Equal(removed, want[1:]) || l.GiveUp(want[1]) {
		t.Errorf("the map goes on without %+v, and the holders are then %+v", removed, l.Holders())
	}
}

func TestAnyHolderMayWriteAloneIfOnlyAMemberWithoutADiskGoesOn(t *testing.T) {
	var l Ledger
	l.Adopt(holders.List{{Disk: 3, ID: member.NodeID{3}}}, 1, time.Time{})
	v := viewOf(2)
	v.Self.Phase = place.Draining
	v.Statuses, v.Peers = map[uint64]place.Status{2: {Run: 2, Phase: place.Serving}}, map[uint64]Peer{2: &silentPeer{}}
	l.NoteView(v, bareEnv{}.NameOf, time.Time{})
	mayGetMore := l.NoteStop(v)
	if got := l.Holders(); !slices.Equal(mayGetMore, []uint64{3}) || len(got) != 1 || !got[0].Alone {
		t.Errorf("the holders are %+v, of which %v may get more", got, mayGetMore)
	}
}

// notePeers shows a ledger a view with some other members. Each has its disk's number as its run and its ID.
func (l *Ledger) notePeers(own place.Phase, peers ...place.Status) *View {
	v := viewOf(2)
	v.Self.Phase, v.Statuses, v.Peers = own, map[uint64]place.Status{}, map[uint64]Peer{}
	for _, status := range peers {
		status.Run, status.ID = status.Disk, member.NodeID{byte(status.Disk)}
		v.Statuses[status.Run], v.Peers[status.Run] = status, &silentPeer{}
	}
	l.NoteView(v, bareEnv{}.NameOf, time.Time{})
	return v
}

func TestALeavingMemberRemembersWhoHasServedAloneMeanwhile(t *testing.T) {
	for _, health := range []place.Health{place.Working, place.Slow} {
		var l Ledger
		leaving := place.Status{Disk: 3, Phase: place.Leaving}
		l.notePeers(place.Leaving, place.Status{Disk: 2, Phase: place.Serving, Health: health}, leaving)
		l.NoteStop(l.notePeers(place.Leaving, place.Status{Disk: 2, Phase: place.Leaving}, leaving))
		if got := l.Holders(); !got.Find(2).Alone || got.Find(3).Alone {
			t.Errorf("with a disk of the health %d, the holders are %+v", health, got)
		}
	}
}

func TestAJoiningMemberMarksTheOnlyOneThatServes(t *testing.T) {
	two, three := place.Status{Disk: 2, Phase: place.Serving}, place.Status{Disk: 3, Phase: place.Serving}
	for _, peers := range [][]place.Status{{two}, {two, three}} {
		var l Ledger
		l.Restore(holders.List{{Disk: 2, ID: member.NodeID{2}}, {Disk: 3, ID: member.NodeID{3}}}, holders.Holder{}, time.Time{})
		v := l.notePeers(place.Copying, peers...)
		if got := l.Holders(); got.Find(2).Alone {
			t.Errorf("while the others may only be waiting, the holders are %+v", got)
		}
		l.NoteOffer(v)
		if got := l.Holders(); got.Find(2).Alone != (len(peers) == 1) || got.Find(3).Alone {
			t.Errorf("beside %d members that serve, the holders are %+v", len(peers), got)
		}
	}
}

func TestTheLastOtherHolderIsMarkedAsSoonAsTheRestHaveGone(t *testing.T) {
	var l Ledger
	two, three := place.Status{Disk: 2, Phase: place.Serving}, place.Status{Disk: 3, Phase: place.Serving}
	l.Restore(holders.List{{Disk: 2, ID: member.NodeID{2}}, {Disk: 3, ID: member.NodeID{3}}}, holders.Holder{}, time.Time{})
	for _, peers := range [][]place.Status{{two}, {}, {two, three}} { // as after a stop of all
		l.notePeers(place.Serving, peers...)
		if got := l.Holders(); got.Find(2).Alone || got.Find(3).Alone {
			t.Fatalf("beside %d members that are back, the holders are %+v", len(peers), got)
		}
	}
	l.notePeers(place.Serving, three)
	if got := l.Holders(); got.Find(2).Alone || !got.Find(3).Alone {
		t.Errorf("the holders are %+v", got)
	}
}

// The member that knows more may stop before the next claim.
func TestALedgerAdoptsTheMarksOfAHolderWhoseFactItHasRead(t *testing.T) {
	var l Ledger
	l.notePeers(place.Greeting, place.Status{Disk: 2, Phase: place.Copying})
	before := *l.Holders().Find(2)
	fact, heard := holders.Holder{Disk: 3, Behind: true, Unseen: true}, holders.Holder{Disk: 3, Alone: true, Unseen: true}
	for _, absent := range []holders.List{{fact}, {heard, {Disk: 1}, {Disk: 2, Behind: true, Epoch: 1}}, {fact}, {{Disk: 3, Unseen: true, GivenUp: true}}} {
		l.Adopt(absent, 1, time.Time{})
	}
	if got, want := l.Holders(), (holders.List{before, heard}); !slices.Equal(got, want) {
		t.Errorf("the holders are %+v, want %+v", got, want)
	}
}
