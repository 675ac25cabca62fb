package core

import (
	"fmt"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/core/metadata"
	"github.com/hearsay-gossip/hearsay/internal/core/parts/writes"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// countingKeys counts verifications.
type countingKeys struct {
	hashKeys
	count *int
}

func (k countingKeys) Verify(id member.NodeID, public *[wire.PublicKeySize]byte, message []byte, s *[wire.SignatureSize]byte) bool {
	*k.count++
	return k.hashKeys.Verify(id, public, message, s)
}

// mesh is some machines on a lossless network without delay.
type mesh struct {
	t        *testing.T
	now      Time
	machines []*Machine
	verified []*int
	// edit, if set, may change a message on its way, or drop it by returning nil.
	edit func(from, to int, t wire.Type, message []byte) []byte
}

// add starts a machine that has written some keys twice.
func (n *mesh) add(keys int) int {
	i := len(n.machines)
	cfg, count := newPerson(i).config(uint64(i)), new(int)
	cfg.Keys = countingKeys{newPerson(i).keys, count}
	m, err := New(n.now, cfg)
	if err != nil {
		n.t.Fatal(err)
	}
	n.machines, n.verified = append(n.machines, m), append(n.verified, count)
	for k := range 2 * keys {
		n.step(i, &Put{Key: fmt.Sprint("k", k%keys), Value: fmt.Append(nil, k)})
	}
	return i
}

func (n *mesh) join(i int, contacts ...int) {
	var addrs []netip.AddrPort
	for _, c := range contacts {
		addrs = append(addrs, newPerson(c).addr)
	}
	n.step(i, &Join{Addrs: addrs})
}

// step gives a machine some inputs, and then delivers all packets that follow, in order.
func (n *mesh) step(i int, inputs ...Input) {
	type delivery struct {
		to int
		in Input
	}
	var queue []delivery
	for _, in := range inputs {
		queue = append(queue, delivery{i, in})
	}
	for ; len(queue) > 0; queue = queue[1:] {
		from := queue[0].to
		out := n.machines[from].Step(n.now, queue[0].in)
		checkInvariants(n.t, n.machines[from], out)
		for _, p := range out.Packets {
			to := slices.IndexFunc(n.machines, func(m *Machine) bool { return m.cfg.Addrs[0] == p.Addr })
			if b := n.edited(from, to, p.Payload); len(b) > 0 && to >= 0 {
				queue = append(queue, delivery{to, &Receive{From: newPerson(from).peer(p.Lane), Payload: b}})
			}
		}
	}
}

func (n *mesh) edited(from, to int, payload []byte) (b []byte) {
	for len(payload) > 0 {
		t, _, rest, _ := wire.Next(payload)
		message := payload[:len(payload)-len(rest)]
		if n.edit != nil {
			message = n.edit(from, to, t, message)
		}
		b, payload = append(b, message...), rest
	}
	return b
}

func (n *mesh) run(d time.Duration) {
	for end := n.now.Add(d); n.now < end; n.now = n.now.Add(10 * time.Millisecond) {
		for i, m := range n.machines {
			if m.Deadline() <= n.now {
				n.step(i, Tick{})
			}
		}
	}
}

// A node that restarts asks five contacts, and each answers with all that it knows.
func TestAJoinVerifiesTwoSignaturesOfEachMember(t *testing.T) {
	const members = 6
	n := &mesh{t: t}
	n.add(30)
	for range members - 1 {
		n.join(n.add(30), 0)
	}
	n.run(2 * time.Second)
	n.step(3, &Put{Key: "k1", Value: []byte("changed")})
	n.step(4, &Delete{Key: "k2"})
	n.run(time.Second)
	late := n.add(0)
	n.join(late, 1, 2, 3, 4, 5)
	n.run(5 * time.Second)
	if got := *n.verified[late]; got != 2*members || n.machines[late].Root() != n.machines[0].Root() {
		t.Errorf("%d verifications for %d members", got, members)
	}
}

// recalledKeys verifies only what is not in known.
type recalledKeys struct {
	effect.Keys
	known map[string]bool
}

func (k recalledKeys) Verify(id member.NodeID, public *[wire.PublicKeySize]byte, message []byte, s *[wire.SignatureSize]byte) bool {
	return k.known[string(message)+string(s[:])] || k.Keys.Verify(id, public, message, s)
}

func TestAJoinVerifiesNothingButWhatEachSignedLists(t *testing.T) {
	n := &mesh{t: t}
	n.add(30)
	n.join(n.add(30), 0)
	n.join(n.add(0), 0)
	n.step(2, &Put{Key: "only", Value: []byte("one")})
	former := n.add(0)
	n.join(former, 0)
	n.step(1, &Put{Key: "k1", Value: []byte("changed")})
	n.run(2 * time.Second)

	count := new(int)
	keys, cfg := recalledKeys{countingKeys{newPerson(former).keys, count}, make(map[string]bool)}, newPerson(former).config(1)
	n.machines[former].EachSigned(func(signed []byte) { keys.known[string(signed)] = true })
	cfg.Keys, cfg.Epoch = keys, 2
	restarted, err := New(n.now, cfg)
	if err != nil {
		t.Fatal(err)
	}
	n.machines[former] = restarted
	n.join(former, 0)
	if *count != 0 || restarted.Root() != n.machines[0].Root() {
		t.Errorf("%d verifications", *count)
	}
}

func TestEntriesThatAContactLeavesOutArriveFromOthers(t *testing.T) {
	const owner, contact = 0, 1
	n := &mesh{t: t}
	n.add(30)
	n.join(n.add(0), owner)
	n.run(5 * time.Second)
	n.edit = func(from, _ int, t wire.Type, message []byte) []byte {
		var s wire.State
		if _, body, _, _ := wire.Next(message); from != contact || t != wire.TypeState || s.Decode(body) != nil {
			return message
		}
		s.Next(new(wire.Entry))
		return wire.Append(nil, &s.Delta)
	}
	late := n.add(0)
	n.join(late, contact)
	if _, has := n.machines[late].Meta(newPerson(owner).id, "k0"); has {
		t.Fatal("nothing was left out")
	}
	n.run(2 * time.Second)
	if value, _ := n.machines[late].Meta(newPerson(owner).id, "k0"); string(value) != "30" {
		t.Errorf("k0 is %q", value)
	}
}

func TestAMemberIsAskedForTheEntriesOfADeadOwner(t *testing.T) {
	m, old, owner, g := newMachine(t, 0), newPerson(1), newPerson(2), metadata.FirstGeneration(1)
	death := &wire.Accuse{Subject: owner.id, Claim: member.Claim{Epoch: 1, State: member.Dead}, Accuser: owner.id, Age: time.Hour}
	shown, delta := owner.entry(g, 2, "shown", "2"), &wire.Delta{Owner: owner.id, Generation: g, To: 2, Latest: 2}
	delta.SetEntries(shown.Append(nil))
	m.Step(1, &Receive{From: old.peer(Stream), Payload: payload(old.recordOf(wire.ProtocolOldest, alive), death, owner.record(alive), delta)})
	if !slices.ContainsFunc(m.Step(2, Tick{}).Packets, func(p Packet) bool {
		_, wants := find(p.Payload, wire.TypeWant)
		return wants && p.To == old.id
	}) {
		t.Error("it was not asked")
	}
}

func TestWritesThatShareABroadcastShareASignature(t *testing.T) {
	const count = 200
	n := &mesh{t: t}
	n.add(0)
	n.join(n.add(0), 0)
	n.run(time.Second)
	states := 0
	n.edit = func(_, _ int, t wire.Type, message []byte) []byte {
		var r wire.Relay
		var c wire.Content
		if _, body, _, _ := wire.Next(message); t == wire.TypeRelay && r.Decode(body) == nil && c.Decode(r.Body) == nil {
			for rest := c.Payload; len(rest) > 0; {
				t, _, rest, _ = wire.Next(rest)
				if t == wire.TypeState {
					states++
				}
			}
		}
		return message
	}
	for i := range count {
		n.step(0, &Put{Key: fmt.Sprint(i), Value: []byte("v")})
	}
	n.run(100 * time.Millisecond)
	const single = writes.PublishBurst // the first writes of a burst go one by one
	if m := n.machines[1]; states > single+2 || m.MetaCount(newPerson(0).id) != count || m.metadata.Unsigned(newPerson(0).id) {
		t.Errorf("%d signatures; %d keys have arrived", states, m.MetaCount(newPerson(0).id))
	}
}

// No member has the signature, and the first ones that are asked are of no help.
func TestEntriesOfADeadOwnerThatAContactLeavesOutArriveFromOthers(t *testing.T) {
	n := &mesh{t: t}
	const honest, late = 0, 1
	n.add(0)
	n.join(n.add(0), honest)
	owner, g := newPerson(100), metadata.FirstGeneration(1)
	death := &wire.Accuse{Subject: owner.id, Claim: member.Claim{Epoch: 1, State: member.Dead}, Accuser: owner.id, Age: time.Hour}
	hidden, shown := owner.entry(g, 1, "hidden", "1"), owner.entry(g, 2, "shown", "2")
	for i, entries := range [][]byte{honest: shown.Append(hidden.Append(nil)), late: shown.Append(nil)} {
		delta := &wire.Delta{Owner: owner.id, Generation: g, To: 2, Latest: 2}
		delta.SetEntries(entries)
		n.tell(i, death, owner.record(alive), delta)
	}
	asks := 0
	n.edit = func(from, _ int, t wire.Type, message []byte) []byte {
		if from != late || t != wire.TypeWant {
			return message
		}
		asks++
		if asks <= 5 {
			return nil
		}
		return message
	}
	n.run(2 * time.Minute)
	if _, has := n.machines[late].Meta(owner.id, "hidden"); !has || asks > 9 {
		t.Errorf("after %d requests, the entry has arrived: %v", asks, has)
	}
}

func TestWritesThatAreMadeTogetherCostOneVerification(t *testing.T) {
	for name, last := range map[string]Input{"set": &Put{Key: "c"}, "deleted": &Delete{Key: "k0"}, "refused": &Delete{Key: "unknown"}} {
		n := &mesh{t: t}
		n.add(5)
		n.join(n.add(0), 0)
		n.run(2 * time.Second)
		before := *n.verified[1]
		n.step(0, &Put{Key: "a", More: true})
		n.step(0, &Put{Key: "k1", More: true})
		n.step(0, last)
		n.step(0, Flush{})
		if got, equal := *n.verified[1]-before, n.machines[0].Root() == n.machines[1].Root(); got != 1 || !equal {
			t.Errorf("last key %s: %d verifications; same state: %t", name, got, equal)
		}
	}
}
