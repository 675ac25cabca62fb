package core

import (
	"errors"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/catchup"
	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

const tooOld = "node1 runs a release before 0.12, which is too old: upgrade all members to 0.12 first"

// oldRecord returns the record that a node of release 0.11 signs in an epoch.
func (p person) oldRecord(epoch member.Epoch) *wire.Record {
	r := p.record(member.Claim{Epoch: epoch, State: member.Alive})
	r.Protocol = wire.ProtocolOldest - 1
	r.Signature = p.keys.Sign(r.AppendSigned([]byte(effect.DomainRecord + string(noCluster[:]))))
	return r
}

func (p person) verdict(epoch member.Epoch, s member.State) *wire.Accuse {
	return &wire.Accuse{Subject: p.id, Claim: member.Claim{Epoch: epoch, State: s}, Accuser: newPerson(2).id}
}

// upgraded is a machine, node0, that knows the member node2, and meets node1, whose release is too old.
type upgraded struct {
	*Machine
	t         *testing.T
	old, peer person
	now       Time
	events    []Event
	sent      []wire.Type // in the last step
}

func newUpgraded(t *testing.T) *upgraded {
	u := &upgraded{Machine: newMachine(t, 0), t: t, old: newPerson(1), peer: newPerson(2)}
	u.hear(u.peer, u.peer.record(alive))
	u.events = nil
	return u
}

func (u *upgraded) hear(from person, messages ...wire.Message) {
	u.now = u.now.Add(time.Millisecond)
	out := u.Step(u.now, &Receive{From: from.peer(Stream), Payload: payload(messages...)})
	u.events, u.sent = append(u.events, out.Events...), nil
	out.Join()
	for i := range out.Packets {
		for rest := out.Packets[i].Payload; len(rest) > 0; {
			var typ wire.Type
			typ, _, rest, _ = wire.Next(rest)
			u.sent = append(u.sent, typ)
		}
	}
}

// hearListed lets the peer say in an exchange what it knows of the old node.
func (u *upgraded) hearListed(c member.Claim) {
	entries := wire.StartEntries(1, nil)
	entries.Cover(0)
	entries.SetStamps(wire.AppendStamp(nil, &wire.Stamp{ID: u.old.id, Claim: c}))
	u.hear(u.peer, &entries)
}

func (u *upgraded) reported(kind Kind) []Event {
	return slices.DeleteFunc(slices.Clone(u.events), func(e Event) bool { return e.Kind != kind })
}

// wantListed checks the claim about the old node; zero stands for none.
func (u *upgraded) wantListed(want member.Claim) {
	u.t.Helper()
	if v, _ := u.Lookup(u.old.id); v.Claim != want {
		u.t.Fatalf("the old node is listed as %v, want %v", v.Claim, want)
	}
}

// wantRoot checks that the root is that of a member which has a claim about the old node.
func (u *upgraded) wantRoot(c member.Claim) {
	u.t.Helper()
	want := wire.HashClaim(u.cfg.ID, alive) ^ wire.HashClaim(u.peer.id, alive) ^ wire.HashClaim(u.old.id, c)
	if uint64(u.sync.Root()) != want {
		u.t.Errorf("the root is not that of a member which lists the old node as %v", c)
	}
}

func (u *upgraded) refusals() (count uint64) {
	u.Drops(func(reason string, n uint64) {
		if reason == "old_release" {
			count = n
		}
	})
	return count
}

func TestAJoinOfAnOldReleaseIsRefusedWithTheWay(t *testing.T) {
	u := newUpgraded(t)
	for range 3 {
		u.hear(u.old, u.old.oldRecord(1), &wire.Join{Seq: 1})
		if !slices.Contains(u.sent, wire.TypeRejection) || !slices.Contains(u.sent, wire.TypeJoinAck) || slices.Contains(u.sent, wire.TypeRecord) {
			t.Errorf("the answer is %v", u.sent)
		}
	}
	u.wantListed(member.Claim{})
	if len(u.events) != 1 || u.events[0].Kind != effect.MemberObsolete || !strings.HasPrefix(u.events[0].Reason, tooOld) || u.refusals() == 0 {
		t.Errorf("%d drops, events %v", u.refusals(), u.events)
	}
}

func TestAJoinAtAnOldReleaseFailsWithTheWayAndTakesNothing(t *testing.T) {
	seed, dead := newPerson(1), newPerson(2)
	for _, end := range []wire.Message{
		&wire.JoinAck{Seq: newMachine(t, 0).joiner.LastSeq() + 1, Status: wire.JoinAccepted},
		&wire.Flow{Subject: wire.FlowMembers, Stage: wire.FlowSent, Batch: 1, Left: 1},
	} {
		u := &upgraded{Machine: newMachine(t, 0), t: t}
		u.Step(0, &Seeds{Addrs: []netip.AddrPort{seed.addr}})
		u.Step(0, &Join{Addrs: []netip.AddrPort{seed.addr}})
		u.hear(seed, seed.oldRecord(1), dead.verdict(1, member.Dead), dead.record(alive), end)
		refusals := u.reported(effect.JoinRefused)
		if len(refusals) != 1 || !strings.HasPrefix(refusals[0].Reason, tooOld) || u.Len() != 1 || !u.Census().Unanswered {
			t.Errorf("after %s: %d members, events %v", end.Describe(), u.Len(), u.events)
		}
	}
}

func TestGoneMembersOfAnOldReleaseAreListed(t *testing.T) {
	for _, state := range []member.State{member.Dead, member.Left} {
		u := newUpgraded(t)
		for _, epoch := range []member.Epoch{1, 2} { // in between it has run beside the peer
			u.hear(u.peer, u.old.verdict(epoch, state), u.old.oldRecord(epoch))
			u.wantListed(member.Claim{Epoch: epoch, State: state})
			u.wantRoot(member.Claim{Epoch: epoch, State: state})
		}
		if u.refusals() != 0 || len(u.reported(effect.MemberJoined)) != 0 {
			t.Errorf("%d drops, events %v", u.refusals(), u.events)
		}
	}
}

// Members of the release in between list the node. Their roots must not differ from that of this node for ever.
func TestAnOldReleaseThatOthersListIsNoDifference(t *testing.T) {
	u := newUpgraded(t)
	u.hear(u.peer, u.old.oldRecord(1))
	u.hearListed(alive)
	u.wantListed(member.Claim{})
	u.wantRoot(alive)
	if slices.Contains(u.sent, wire.TypeWant) {
		t.Error("the refused record is asked for again")
	}

	dead := member.Claim{Epoch: 1, State: member.Dead}
	u.hearListed(dead)
	if !slices.Contains(u.sent, wire.TypeWant) {
		t.Error("the record of the dead node is not asked for")
	}
	u.hear(u.peer, u.old.verdict(1, member.Dead), u.old.oldRecord(1))
	u.wantListed(dead)
	u.wantRoot(dead)

	back := member.Claim{Epoch: 2, State: member.Alive}
	u.hear(u.peer, u.old.oldRecord(2))
	u.hearListed(back)
	u.wantListed(dead) // so it still holds back the cleanup of deletions
	u.wantRoot(back)
}

func TestAMemberThatIsDowngradedTooFarIsListedAsDead(t *testing.T) {
	u := newUpgraded(t)
	u.hear(u.old, u.old.record(alive))
	u.hear(u.old, u.old.oldRecord(2), &wire.Join{Seq: 1})
	u.wantListed(member.Claim{Epoch: 1, State: member.Dead})
	if !slices.Contains(u.sent, wire.TypeJoinAck) || len(u.reported(effect.MemberObsolete)) != 1 {
		t.Errorf("the answer is %v, events %v", u.sent, u.events)
	}
}

func TestARefusedNodeIsAdmittedAtOnceAfterItsUpgrade(t *testing.T) {
	u := newUpgraded(t)
	u.hear(u.old, u.old.oldRecord(1))
	u.hearListed(alive)
	// Without the ack it would accuse this node. Without the want, this node might not hear of an upgrade.
	u.hear(u.old, &wire.Ping{Seq: 1})
	if !slices.Equal(u.sent, []wire.Type{wire.TypeAck, wire.TypeWant}) {
		t.Errorf("the answer to a ping is %v", u.sent)
	}
	again := member.Claim{Epoch: 2, State: member.Alive}
	u.hear(u.old, u.old.record(again), &wire.Join{Seq: 1})
	if slices.Contains(u.sent, wire.TypeRejection) || !slices.Contains(u.sent, wire.TypeRecord) {
		t.Errorf("the answer to its join is %v", u.sent)
	}
	u.hear(u.peer, u.old.oldRecord(1)) // a late rumor
	u.wantListed(again)
	u.wantRoot(again)
}

func TestAnOldReleaseIsNamedWhileItIsHeardOf(t *testing.T) {
	u := newUpgraded(t)
	u.hear(u.old, u.old.oldRecord(1))
	u.now = u.now.Add(50 * time.Second)
	u.hear(u.old, &wire.Ping{Seq: 1})
	if got := u.Obsolete(u.now.Add(299 * time.Second)); !strings.HasPrefix(got, tooOld) {
		t.Errorf("soon after its ping: %q", got)
	}
	if got := u.Obsolete(u.now.Add(5 * time.Minute)); got != "" {
		t.Errorf("five minutes after its ping: %q", got)
	}
	u.hear(u.old, u.old.record(member.Claim{Epoch: 2, State: member.Alive}))
	if got := u.Obsolete(u.now); got != "" {
		t.Errorf("after its upgrade: %q", got)
	}
}

func TestAnOldRecordWithAWrongSignatureRefusesNobody(t *testing.T) {
	u := newUpgraded(t)
	u.hear(u.old, u.old.record(alive))
	damaged := u.old.oldRecord(2)
	damaged.Signature[0]++
	u.hear(u.peer, damaged)
	u.wantListed(alive)
	if u.refusals() != 0 {
		t.Errorf("%d drops", u.refusals())
	}
}

func TestANodeThatFindsOnlyOldReleasesShowsNothing(t *testing.T) {
	u := &upgraded{Machine: newMachine(t, 0), t: t, old: newPerson(1)}
	u.Step(0, &Seeds{Addrs: []netip.AddrPort{u.old.addr}})
	u.Step(0, &CatchUp{Saved: catchup.Saved{State: catchup.Loaded}, Peers: catchup.PeersKnown})
	for range 3 {
		u.hear(u.old, u.old.oldRecord(1))
		if err := u.Loading().Err; err != (catchup.Error{Cause: catchup.ErrOldCluster}) { //nolint:errorlint // it must also show nothing, and advise no bootstrap
			t.Fatalf("after %v: %#v", time.Duration(u.now), err)
		}
		u.now = u.now.Add(catchup.Patience)
		u.Step(u.now, Tick{})
	}
	u.Step(u.now.Add(5*time.Minute), Tick{})
	if err := u.Loading().Err; !errors.Is(err, catchup.ErrNoSeed) {
		t.Errorf("when the old node has been silent for five minutes: %v", err)
	}
}
