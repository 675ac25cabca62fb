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

func TestALeavingMemberRemembersWhoHasServedAloneMeanwhile(t *testing.T) {
	var l Ledger
	v := viewOf(2)
	v.Self.Phase = place.Leaving
	v.Peers = map[uint64]Peer{2: &silentPeer{}, 3: &silentPeer{}}
	for _, phase := range []place.Phase{place.Serving, place.Leaving} {
		v.Statuses = map[uint64]place.Status{
			2: {Run: 2, ID: member.NodeID{2}, Disk: 2, Phase: phase},
			3: {Run: 3, ID: member.NodeID{3}, Disk: 3, Phase: place.Leaving},
		}
		l.NoteView(v, bareEnv{}.NameOf, time.Time{})
	}
	l.NoteStop(v)
	if got := l.Holders(); !got.Find(2).Alone || got.Find(3).Alone {
		t.Errorf("the holders are %+v", got)
	}
}
