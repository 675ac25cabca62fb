package wire_test

import (
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// The values come from a second implementation of docs/internals/protocol.md: members of
// two versions must agree on them, or they would reconcile for ever.
var rootGoldens = []struct {
	what string
	got  uint64
	want uint64
}{
	{"claim a0…af alive 4660.5", wire.HashClaim(alice, aliceAlive.Claim), 0x2b164c476124c65d},
	{"claim b0…bf dead 4660.5", wire.HashClaim(bob, bobDead.Claim), 0xbdcbb1b27e539371},
	{"claim b0…bf left 4660.5", wire.HashClaim(bob, member.Claim{State: member.Left, Epoch: 4660, Incarnation: 5}), 0x153402bc7d3bc84b},
	{"metadata a0…af/300@7", wire.HashMetadata(alice, 300, 7), 0x657b10879f49de31},
	{"ref a0…af/4660", uint64(wire.RefOf(alice, 4660)), 0x13395fbd7f9ddfb4},
	{"known a0…af/4660 1–7 10", wire.HashRuns(wire.RefOf(alice, 4660), []wire.Run{{To: 7}, {After: 9, To: 10}}), 0xd44e8830f564799a},
	{"holds role a0…af/4660.7", wire.HashWrite("role", wire.RefOf(alice, 4660), 7), 0xb7a57178a6d8d666},
}

func TestRootGoldens(t *testing.T) {
	for _, g := range rootGoldens {
		if g.got != g.want {
			t.Errorf("%s: %016x, want %016x", g.what, g.got, g.want)
		}
	}
}

func TestSuspicionDoesNotChangeTheRoot(t *testing.T) {
	claim := aliceAlive.Claim
	claim.State = member.Suspect
	if got := wire.HashClaim(alice, claim); got != rootGoldens[0].want {
		t.Errorf("suspect hashes to %016x, alive to %016x", got, rootGoldens[0].want)
	}
}

func TestOwnerWithoutMetadataAddsNothingToTheRoot(t *testing.T) {
	if got := wire.HashMetadata(alice, 300, 0); got != 0 {
		t.Errorf("metadata at version 0 hashes to %016x, want 0", got)
	}
}

// All combinations of a few values next to each other hash apart: a field left
// out of the hash, or two that cancel each other, would collide here.
func TestEveryFieldReachesTheRoot(t *testing.T) {
	seen := map[uint64]string{}
	note := func(h uint64, what string) {
		if other, taken := seen[h]; taken {
			t.Errorf("%s and %s hash to %016x", what, other, h)
		}
		seen[h] = what
	}
	for i := range 4 {
		id := alice
		id[i*5] ^= 1
		for n := range uint64(4) {
			for v := range uint64(4) {
				for _, state := range []member.State{member.Alive, member.Dead, member.Left} {
					c := member.Claim{State: state, Epoch: member.Epoch(n), Incarnation: member.Incarnation(v)}
					note(wire.HashClaim(id, c), id.String()+" "+c.String())
				}
				f := wire.Stamp{ID: id, Generation: wire.Generation(n), Version: wire.Version(v + 1)}
				advert := wire.Advert{Owner: id, Generation: f.Generation, Version: f.Version}
				note(wire.HashMetadata(id, f.Generation, f.Version), id.String()+" "+advert.Describe())
			}
		}
	}
	if len(seen) != 4*4*4*4 {
		t.Errorf("%d hashes, want %d", len(seen), 4*4*4*4)
	}
}

func TestBucketIsTheLowBitsOfTheFirstTwoBytes(t *testing.T) {
	id := member.NodeID{0x2a, 0xb7, 0xff}
	for buckets, want := range map[int]int{1: 0, 2: 1, 16: 0x7, 256: 0xb7, 1 << 14: 0x2ab7} {
		if got := wire.Bucket(id, buckets); got != want {
			t.Errorf("Bucket of %d = %#x, want %#x", buckets, got, want)
		}
	}
}
