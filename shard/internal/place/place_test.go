package place

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"slices"
	"testing"

	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/ring"
)

// layoutOf returns the layout of members in some zones, each of which is a letter, and a plain ring of them.
func layoutOf(zones string) (*Layout, *ring.Ring) {
	statuses := map[uint64]Status{}
	var members []ring.Member
	for i, zone := range zones {
		sum := sha256.Sum256(fmt.Append(nil, zones, i))
		c := Status{ID: member.NodeID(sum[:member.NodeIDSize]), Run: uint64(i + 1), Zone: string(zone), Phase: Serving, Protocol: Protocol}
		statuses[c.Run], members = c, append(members, ring.Member{ID: c.ID, State: member.Alive, Zone: c.Zone})
	}
	old, _ := ring.New(ring.Options{Replicas: 3}, members)
	return New(256, 3).With(Members{Statuses: statuses}), old
}

func TestNoMemberHoldsMoreThanTwiceTheMeanShare(t *testing.T) {
	for zones, isEven := range map[string]bool{"aaaaa": true, "abcabc": true, "aabbc": true, "ababababc": false, "aaaaaabc": false, "aaaaaaaaaaaaaaaaaaab": false} {
		l, old := layoutOf(zones)
		held := map[uint64]int{}
		for shard, homes := range l.Homes {
			want := old.Replicas(binary.BigEndian.AppendUint16(nil, uint16(shard)))
			for i, h := range homes {
				if held[h.Run]++; (i == 0 || isEven) && l.Statuses[h.Run].ID != want[i].ID {
					t.Fatalf("%s: home %d of shard %d is not that of the ring", zones, i, shard)
				}
			}
			if len(homes) != 3 || (zones == "aaaaaabc" && l.InOneZone(shard)) {
				t.Fatalf("%s: shard %d is at %v", zones, shard, homes)
			}
		}
		for run, n := range held {
			if n*len(zones) > 2*3*256 {
				t.Errorf("%s: member %d holds %d shards", zones, run, n)
			}
		}
	}
}

func TestNobodyStandsInWhileSeveralDisksAreSlow(t *testing.T) {
	for _, c := range []struct {
		first, second Health
		standsIn      bool
	}{{Slow, Working, false}, {Slow, Failed, true}, {Failed, Failed, true}, {Slow, Slow, false}} {
		l, _ := layoutOf("aaaaaa")
		for run, status := range l.Statuses {
			status.Disk, status.Health = run, map[uint64]Health{1: c.first, 2: c.second}[run]
			l.Statuses[run] = status
		}
		got := slices.ContainsFunc(l.With(l.Members).Homes, func(homes []Home) bool { return len(homes) > 3 })
		if got != c.standsIn {
			t.Errorf("%+v: got %t", c, got)
		}
	}
}

// Otherwise writes would fail although two disks can take them.
func TestASlowDiskStandsInForAFailedOneIfNoOtherCan(t *testing.T) {
	three, _ := layoutOf("aaa")
	for run, status := range three.Statuses {
		status.Disk, status.Health = run, map[uint64]Health{1: Slow, 2: Failed}[run]
		three.Statuses[run] = status
	}
	for shard, homes := range New(256, 2).With(three.Members).Homes {
		if usable := slices.DeleteFunc(slices.Clone(homes), func(h Home) bool { return h.Run == 2 }); len(usable) != 2 {
			t.Fatalf("shard %d is at %v", shard, homes)
		}
	}
}

// An owner tells a stand-in to keep its copy only if their sums are equal. Otherwise the stand-in would not ask again.
func TestTheSumDependsOnTheHealthOfDisks(t *testing.T) {
	l, _ := layoutOf("aaa")
	first := l.Statuses[1]
	first.Health = Slow
	l.Statuses[1] = first
	if l.With(l.Members).Sum == l.Sum {
		t.Error("a slow disk leaves the sum as it was")
	}
}
