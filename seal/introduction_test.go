package seal

import (
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

// introductionOf returns what the record of a box's node says.
func introductionOf(b *Box) Introduction {
	return Introduction{
		PublicKey: [32]byte(b.identity.Public()), Epoch: member.Epoch(b.epoch.Load()), Anchor: b.Anchor(),
	}
}

// introduced is a time at which members that were introduced at 0 need no claims.
const introduced = member.Time(introductionTime)

// introduce makes two boxes know each other's record from time 0 on.
func introduce(a, b *Box) {
	a.Introduce(0, introductionOf(b))
	b.Introduce(0, introductionOf(a))
}

// forbidVerifying empties a box's budget for signatures.
func forbidVerifying(b *Box, now member.Time) { b.in.verifies.full = now.Add(time.Second) }

func TestMembersNeedNoClaimOnTheFirstSession(t *testing.T) {
	a, b := testBox(t, 1, 7), testBox(t, 2, 1)
	introduce(a, b)
	forbidVerifying(b, introduced)
	packet := sealTo(t, a, introduced, b, "seventeen letters")
	if want := headerSize + 1 + 17 + tagSize; len(packet) != want {
		t.Errorf("first packet to a member takes %d bytes, want %d", len(packet), want)
	}
	if peer := mustOpen(t, b, introduced, packet, "seventeen letters"); peer != (Peer{ID: a.identity.ID(), Epoch: 7}) {
		t.Errorf("opened from %v", peer)
	}
	mustRefuse(t, b, introduced, packet, Replay)
}

func TestClaimsRideWhileTheOthersLearnOfANode(t *testing.T) {
	a, b := testBox(t, 1, 7), testBox(t, 2, 1)
	a.Introduce(0, introductionOf(b)) // b does not know a yet
	mustOpen(t, b, 0, sealTo(t, a, 0, b, "hello"), "hello")
	if !carriesClaim(t, a, introduced-1, b) || carriesClaim(t, a, introduced, b) {
		t.Error("claims are not sent for exactly introductionTime")
	}
}

func TestClaimsRideWhereTheRecordIsNotEnough(t *testing.T) {
	for name, change := range map[string]func(a, b *Box, i *Introduction){
		"a later session":    func(a, b *Box, _ *Introduction) { sealTo(t, a, 0, b, "words"); a.Renew() },
		"a copy before both": func(a, _ *Box, _ *Introduction) { a.Renew() },
		"a later epoch":      func(a, b *Box, _ *Introduction) { sealTo(t, a, 0, b, "words"); a.Advance(8) },
	} {
		a, b := testBox(t, 1, 7), testBox(t, 2, 1)
		i := introductionOf(b)
		change(a, b, &i)
		a.Introduce(0, i)
		b.Introduce(0, introductionOf(a))
		if !carriesClaim(t, a, introduced, b) {
			t.Errorf("%s: no claim", name)
		}
		mustOpen(t, b, introduced, sealTo(t, a, introduced, b, "hello"), "hello")
	}
}

// b has not learnt of a in time. It asks for the claim, as if they had not been introduced.
func TestMemberThatMissedTheIntroductionAsks(t *testing.T) {
	a, b := testBox(t, 1, 7), testBox(t, 2, 1)
	a.Introduce(0, introductionOf(b))
	packet := sealTo(t, a, introduced, b, "lost")
	mustRefuse(t, b, introduced, packet, SessionUnproven)
	request, ok := b.ClaimWanted(nil, introduced, packet)
	if !ok || len(request) > len(packet) {
		t.Fatalf("ClaimWanted = %d bytes, %t; the packet had %d", len(request), ok, len(packet))
	}
	mustOpen(t, a, introduced, request, "")
	for range 2 {
		mustOpen(t, b, introduced, sealTo(t, a, introduced, b, "with the claim"), "with the claim")
	}
	mustOpen(t, a, introduced, sealTo(t, b, introduced, a, "seen"), "seen")
	if carriesClaim(t, a, introduced, b) {
		t.Error("the claim is still sent after the acknowledgement")
	}
}

// A member can neither claim another node's first session nor pass off its own as another's.
func TestFirstSessionBelongsToOneNode(t *testing.T) {
	owner, thief, b := testBox(t, 1, 7), testBox(t, 3, 7), testBox(t, 2, 1)
	i := introductionOf(thief)
	i.Anchor = owner.Anchor() // it signs the owner's anchor as its own
	b.Introduce(0, i)
	mustRefuse(t, b, 0, sealToClaimless(t, owner, b), SessionUnproven)
	b.Introduce(0, introductionOf(owner))
	if peer := mustOpen(t, b, 0, sealToClaimless(t, owner, b), "claimless"); peer.ID != owner.identity.ID() {
		t.Errorf("the owner's session is taken for that of %v", peer)
	}

	// Another session of number 0, with a claim that only the owner could sign.
	random := owner.out.random
	copied := testBox(t, 1, 7, func(c *Config) { c.Rand = dice(99) })
	mustRefuse(t, b, 0, sealTo(t, copied, 0, b, "of another anchor"), Replay)
	owner.out.random = random
	mustOpen(t, b, 0, sealToClaimless(t, owner, b), "claimless")
}

// sealToClaimless seals as if the receiver knew the session.
func sealToClaimless(tb testing.TB, from, to *Box) []byte {
	tb.Helper()
	if err := from.refresh(0); err != nil {
		tb.Fatal(err)
	}
	packet, at := from.begin(nil, kindPeer, 20)
	packet = append(prelude{}.append(packet, len("claimless")), "claimless"...)
	return from.finish(packet, at, to.identity.ID())
}

func TestIntroductionsDoNotFall(t *testing.T) {
	old, a, b := testBox(t, 1, 6), testBox(t, 1, 7), testBox(t, 2, 1)
	b.Introduce(0, introductionOf(a))
	b.Introduce(0, introductionOf(old))
	mustRefuse(t, b, 0, sealTo(t, old, 0, b, "former life"), Outdated)
	mustOpen(t, b, 0, sealToClaimless(t, a, b), "claimless")

	// The node's next epoch is known from its record before it has sent a packet.
	next := testBox(t, 1, 8)
	late := sealTo(t, a, 0, b, "from a dead process")
	b.Introduce(0, introductionOf(next))
	mustRefuse(t, b, introduced, late, Outdated)
	mustOpen(t, b, introduced, sealToClaimless(t, next, b), "claimless")
}

// Packets of a session that is known, but has not been used, cost a derivation each.
func TestForgeriesOfAnUnusedSessionAreLimited(t *testing.T) {
	a, b := testBox(t, 1, 7), testBox(t, 2, 1)
	b.Introduce(0, introductionOf(a))
	forged := sealToClaimless(t, a, b)
	forged[len(forged)-1] ^= 1
	for range sourceRate {
		mustRefuse(t, b, 0, forged, AuthFail)
	}
	mustRefuse(t, b, 0, forged, SessionLimited)
}

// An attacker that sees the packets of a member that is seldom heard can forge any number of them.
// That costs a bounded share of the processor, and does not affect busy members.
func TestForgeriesOfASeldomUsedSessionAreLimited(t *testing.T) {
	busy, seldom, b := testBox(t, 1, 7), testBox(t, 3, 7), testBox(t, 2, 1)
	for range 3 {
		mustOpen(t, b, 0, sealTo(t, busy, 0, b, "busy"), "busy")
	}
	packet := sealTo(t, seldom, 0, b, "first")
	mustOpen(t, b, 0, packet, "first")
	packet[len(packet)-1] ^= 1
	now := member.Time(time.Minute)
	for range derivationRate {
		mustRefuse(t, b, now, packet, AuthFail)
	}
	mustRefuse(t, b, now, packet, SessionLimited)
	mustOpen(t, b, now, sealTo(t, busy, now, b, "still heard"), "still heard")
	later := now.Add(time.Second / derivationRate)
	mustOpen(t, b, later, sealTo(t, seldom, later, b, "heard again"), "heard again")
}

func TestMemberIsDismissed(t *testing.T) {
	a, silent, b := testBox(t, 1, 7), testBox(t, 3, 7), testBox(t, 2, 1)
	b.Introduce(0, introductionOf(a))
	b.Introduce(0, introductionOf(silent))
	packet := sealToClaimless(t, a, b)
	mustOpen(t, b, 0, packet, "claimless")
	b.Forget(a.identity.ID())
	b.Forget(silent.identity.ID())
	b.Forget(testIdentity(9).ID()) // never known
	mustRefuse(t, b, 0, packet, Replay)
	if n, s := b.peers.count, sessionsOf(b); n != 1 || s != 1 || b.peers.members != 0 {
		t.Errorf("%d peers with %d sessions are remembered, %d as members", n, s, b.peers.members)
	}
	b.Introduce(0, introductionOf(a)) // a is back, in the same epoch
	mustOpen(t, b, 0, sealToClaimless(t, a, b), "claimless")
	mustRefuse(t, b, 0, packet, Replay)
}

func TestInsecureBoxHasNoAnchor(t *testing.T) {
	if testBox(t, 1, 1, insecurely).Anchor() != [AnchorSize]byte{} {
		t.Error("an insecure box has an anchor")
	}
}
