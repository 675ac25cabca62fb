package core

import (
	"fmt"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/core/parts/join"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// kinds lists the events of a step that are about joins.
func kinds(out *Output) (all []string) {
	for _, e := range out.Events {
		switch e.Kind {
		case effect.JoinDone, effect.JoinFailed, effect.JoinRefused:
			all = append(all, fmt.Sprint(e.Kind, " ", e.Addr.Addr()))
		}
	}
	return all
}

func TestEachJoinHasOneEnd(t *testing.T) {
	m := newMachine(t, 0)
	var addrs []netip.AddrPort
	for n := 1; n <= 4; n++ {
		addrs = append(addrs, newPerson(n).addr)
	}
	out := m.Step(1, &Join{Addrs: addrs})
	if len(out.Packets) < 4 {
		t.Fatalf("%d packets", len(out.Packets))
	}
	first := m.joiner.LastSeq() - 3
	answer := func(n int, seq wire.Seq, status wire.JoinStatus) []string {
		b := payload(newPerson(n).record(alive), &wire.JoinAck{Seq: seq, Status: status})
		return kinds(m.Step(2, &Receive{From: newPerson(n).peer(Stream), Payload: b}))
	}
	for _, tt := range []struct{ got, want []string }{
		{answer(1, first, wire.JoinAccepted), []string{"join-done 10.0.0.1"}},
		{answer(1, first, wire.JoinAccepted), nil}, // a duplicate
		{answer(2, first+1, wire.JoinFull), []string{"join-refused 10.0.0.2"}},
		{answer(2, first+9, wire.JoinAccepted), nil}, // never asked
		{kinds(m.Step(3, &Unreachable{Addr: addrs[2]})), []string{"join-failed 10.0.0.3"}},
		{kinds(m.Step(3, &Unreachable{Addr: addrs[2]})), nil},
	} {
		if !slices.Equal(tt.got, tt.want) {
			t.Errorf("%v, want %v", tt.got, tt.want)
		}
	}
	var ended []string
	now := Time(3)
	for now < Time(1).Add(join.Timeout) {
		if len(ended) != 0 {
			t.Fatalf("%v after %v", ended, now.Sub(1))
		}
		now = max(now, min(m.Deadline(), Time(1).Add(join.Timeout)))
		ended = kinds(m.Step(now, Tick{}))
	}
	if !slices.Equal(ended, []string{"join-failed 10.0.0.4"}) || now.Sub(1) != 10*time.Second {
		t.Errorf("%v after %v", ended, now.Sub(1))
	}
}

func TestJoinSucceedsAfterAPartition(t *testing.T) {
	for name, judges := range map[string][]int{"joiner is dead": {0}, "contact is dead": {1}, "both are dead": {0, 1}} {
		t.Run(name, func(t *testing.T) { joinAfterVerdicts(t, judges) })
	}
}

// awaitVerdict runs a machine alone until it lists a member as dead, and returns that time.
func awaitVerdict(t *testing.T, judge *Machine, now Time, silent person) Time {
	t.Helper()
	for ; !judge.swim.Ignores(silent.id); judge.Step(now, Tick{}) {
		if now = max(now, judge.Deadline()); now > Time(time.Hour) {
			t.Fatalf("no verdict on %v", silent.addr)
		}
	}
	return now
}

func TestAJoinIsRepeatedIfItsReferralCameFromAMemberListedAsDead(t *testing.T) {
	m, contact, other := newPair(t).machines[1], newPerson(0), newPerson(2)
	now := awaitVerdict(t, m, 0, contact)
	m.Step(now, &Join{Addrs: []netip.AddrPort{contact.addr}})
	if got := joinedAt(referTo(m, now, contact, other)); got != nil {
		t.Fatalf("a dead member has referred the join to %v", got)
	}
	refutation := payload(contact.record(member.Claim{Epoch: alive.Epoch, Incarnation: 1, State: member.Alive}))
	if got := joinedAt(m.Step(now, &Receive{From: contact.peer(Stream), Payload: refutation})); !slices.Equal(got, []netip.AddrPort{contact.addr}) {
		t.Errorf("asked %v after the refutation", got)
	}
}

// joinAfterVerdicts lets machine 1 join machine 0, once each of the judges lists the other one as dead.
func joinAfterVerdicts(t *testing.T, judges []int) {
	t.Helper()
	p := newPair(t)
	for _, at := range judges {
		p.now = awaitVerdict(t, p.machines[at], p.now, newPerson(1-at))
	}
	type hop struct {
		to int
		in Input
	}
	var ended []string
	for hops := []hop{{1, &Join{Addrs: []netip.AddrPort{newPerson(0).addr}}}}; len(hops) > 0; hops = hops[1:] {
		at := hops[0].to
		out := p.machines[at].Step(p.now, hops[0].in)
		ended = append(ended, kinds(out)...)
		for _, packet := range out.Packets {
			if packet.Addr == newPerson(1-at).addr {
				hops = append(hops, hop{1 - at, &Receive{From: newPerson(at).peer(packet.Lane), Payload: slices.Clone(packet.Payload)}})
			}
		}
	}
	if want := []string{"join-done " + newPerson(0).addr.Addr().String()}; !slices.Equal(ended, want) {
		t.Errorf("%v, want %v", ended, want)
	}
}

func TestAFullTableRefusesAJoiner(t *testing.T) {
	cfg := newPerson(0).config(1)
	cfg.MembersMax = 2
	m, err := New(0, cfg)
	if err != nil {
		t.Fatal(err)
	}
	for i, want := range []wire.JoinStatus{wire.JoinAccepted, wire.JoinFull} {
		n := i + 1
		out := m.Step(1, &Receive{From: newPerson(n).peer(Stream), Payload: payload(newPerson(n).record(alive), &wire.Join{Seq: 5})})
		if got := joinStatus(t, out, newPerson(n)); got != want {
			t.Errorf("joiner %d: status %d, want %d", n, got, want)
		}
	}
}

func joinStatus(t *testing.T, out *Output, joiner person) wire.JoinStatus {
	t.Helper()
	for _, p := range out.Packets {
		if p.To != joiner.id {
			continue
		}
		for rest := p.Payload; len(rest) > 0; {
			typ, body, after, err := wire.Next(rest)
			if err != nil {
				t.Fatal(err)
			}
			rest = after
			var ack wire.JoinAck
			if typ == wire.TypeJoinAck && ack.Decode(body) == nil && ack.Seq == 5 {
				return ack.Status
			}
		}
	}
	t.Fatal("no answer to the join")
	return 0
}

// A full view is sent in several frames, so that other work can be done in between. Each of them
// fits into a frame of a stream. The frames come in batches, each when the one before it has arrived.
func TestALargeViewGoesInFrames(t *testing.T) {
	m := newMachine(t, 0)
	big := make([]byte, wire.ValueMax)
	for i := range 20 {
		m.Step(1, &Put{Key: fmt.Sprint(i), Value: big})
	}
	for n := 1; n <= 600; n++ {
		m.Step(1, &Receive{From: newPerson(1).peer(Stream), Payload: payload(newPerson(n).record(alive))})
	}
	out := m.Step(1, &Receive{From: newPerson(1).peer(Stream), Payload: payload(&wire.Join{Seq: 5})})
	total, batches := 0, 0
	for {
		checkInvariants(t, m, out)
		for _, p := range out.Packets {
			if total += len(p.Payload); len(p.Payload) > wire.FrameTarget+wire.ValueMax+1024 {
				t.Errorf("a frame of %d bytes", len(p.Payload))
			}
		}
		var sent wire.Flow
		for _, p := range out.Packets {
			if typ, body, _, _ := wire.Next(p.Payload); typ == wire.TypeFlow && sent.Decode(body) != nil {
				t.Fatal("a malformed message")
			}
		}
		if batches++; sent.Left == 0 {
			break
		}
		taken := &wire.Flow{Stage: wire.FlowTaken, Batch: sent.Batch}
		out = m.Step(1, &Receive{From: newPerson(1).peer(Stream), Payload: payload(taken)})
	}
	if least := 20*wire.ValueMax + 600*130; total < least || total > least*11/10 || batches != 2 {
		t.Errorf("%d bytes in %d batches", total, batches)
	}
	if got := joinStatus(t, out, newPerson(1)); got != wire.JoinAccepted {
		t.Errorf("status %d", got)
	}
}

// joinedAt returns where a step has sent joins.
func joinedAt(out *Output) (addrs []netip.AddrPort) {
	for _, p := range out.Packets {
		if _, joins := find(p.Payload, wire.TypeJoin); joins {
			addrs = append(addrs, p.Addr)
		}
	}
	return addrs
}

func TestAJoinerGoesBackToItsContactIfAReferralFails(t *testing.T) {
	contact, other := newPerson(1), newPerson(2)
	for name, fail := range map[string]func(*Machine) *Output{
		"unreachable": func(m *Machine) *Output { return m.Step(3, &Unreachable{Addr: other.addr}) },
		"silent":      func(m *Machine) *Output { return m.Step(Time(3).Add(join.ReferralTimeout), Tick{}) },
		"still joining": func(m *Machine) *Output {
			return m.Step(3, &Receive{From: other.peer(Stream), Payload: payload(other.record(alive), &wire.JoinAck{Seq: m.joiner.LastSeq(), Status: wire.JoinAccepted})})
		},
		"rejected": func(m *Machine) *Output {
			view := payload(other.record(alive), contact.record(alive), &wire.JoinAck{Seq: m.joiner.LastSeq(), Status: wire.JoinAccepted})
			return m.Step(3, &Receive{From: other.peer(Stream), Payload: view})
		},
		"obsolete": func(m *Machine) *Output {
			return m.Step(3, &Receive{From: other.peer(Stream), Payload: payload(other.recordOf(3, alive), &wire.Flow{Batch: 1})})
		},
		"full": func(m *Machine) *Output {
			return m.Step(3, &Receive{From: other.peer(Stream), Payload: payload(&wire.JoinAck{Seq: m.joiner.LastSeq(), Status: wire.JoinFull})})
		},
	} {
		m := newMachine(t, 0)
		if name == "rejected" {
			m = newMachineAdmitting(t, 0, func(id member.NodeID) bool { return id != other.id })
		}
		want := func(out *Output, to person) {
			t.Helper()
			if got := joinedAt(out); !slices.Equal(got, []netip.AddrPort{to.addr}) || kinds(out) != nil {
				t.Errorf("%s: asked %v, want %v; events %v", name, got, to.addr, kinds(out))
			}
		}
		want(m.Step(1, &Join{Addrs: []netip.AddrPort{contact.addr}}), contact)
		referral := &Receive{From: contact.peer(Stream), Payload: payload(&wire.Referral{Seq: m.joiner.LastSeq(), Addr: other.addr})}
		want(m.Step(2, referral), other)
		referred := m.joiner.LastSeq()
		want(fail(m), contact)
		later := Time(2).Add(join.Timeout / 2)
		if late := m.Step(later, &Receive{From: other.peer(Stream), Payload: payload(&wire.JoinAck{Seq: referred, Status: wire.JoinFull})}); kinds(late) != nil {
			t.Errorf("%s: a late refusal of the other member has ended the join", name)
		}
		ack := payload(contact.record(alive), &wire.JoinAck{Seq: m.joiner.LastSeq(), Status: wire.JoinAccepted})
		if got := kinds(m.Step(later, &Receive{From: contact.peer(Stream), Payload: ack})); !slices.Equal(got, []string{"join-done 10.0.0.1"}) {
			t.Errorf("%s: %v", name, got)
		}
	}
}

// refers reports whether a step has sent a referral.
func refers(out *Output) bool {
	return slices.ContainsFunc(out.Packets, func(p Packet) bool {
		_, found := find(p.Payload, wire.TypeReferral)
		return found
	})
}

func TestABusyContactRefersNoJoinThatInsists(t *testing.T) {
	m := newMachine(t, 0)
	referred := func(n int) bool {
		p := newPerson(n)
		return refers(m.Step(1, &Receive{From: p.peer(Stream), Payload: payload(p.record(alive), &wire.Join{Seq: 5})}))
	}
	for n := 1; n <= join.RushMin; n++ {
		if referred(n) {
			t.Fatalf("joiner %d was referred", n)
		}
	}
	if !referred(100) {
		t.Error("a further joiner was not referred")
	}
	join := newMachine(t, 102).Step(1, &Join{Addrs: []netip.AddrPort{newPerson(0).addr}, Insist: true}).Packets[0]
	if refers(m.Step(1, &Receive{From: newPerson(102).peer(Stream), Payload: join.Payload})) {
		t.Error("a join that insists was referred")
	}
}

// referTo answers the last join of a machine with a referral.
func referTo(m *Machine, now Time, by, to person) *Output {
	return m.Step(now, &Receive{From: by.peer(Stream), Payload: payload(&wire.Referral{Seq: m.joiner.LastSeq(), Addr: to.addr})})
}

// accept answers a join of a machine with a view of the sender and one more member.
func accept(m *Machine, now Time, seq wire.Seq, from, other person) *Output {
	view := payload(from.record(alive), other.record(alive), &wire.JoinAck{Seq: seq, Status: wire.JoinAccepted})
	return m.Step(now, &Receive{From: from.peer(Stream), Payload: view})
}

func TestASlowContactHasItsWholeTimeAfterASilentReferral(t *testing.T) {
	const slow = join.Timeout - time.Second
	m, contact, silent := newMachine(t, 0), newPerson(1), newPerson(2)
	m.Step(1, &Join{Addrs: []netip.AddrPort{contact.addr}})
	referTo(m, Time(1).Add(slow), contact, silent)
	back := m.joiner.Deadline()
	m.Step(back, Tick{})
	if ended := kinds(m.Step(back.Add(slow), Tick{})); ended != nil {
		t.Fatal(ended)
	}
	if got := kinds(accept(m, back.Add(slow), m.joiner.LastSeq(), contact, silent)); !slices.Equal(got, []string{"join-done 10.0.0.1"}) {
		t.Error(got)
	}
}

func TestAReferralAlsoGetsTheTimeThatTheContactTook(t *testing.T) {
	for took, want := range map[time.Duration]time.Duration{
		0:               join.ReferralTimeout,
		2 * time.Second: join.ReferralTimeout + 2*time.Second,
		9 * time.Second: join.Timeout,
	} {
		m, contact, referred := newMachine(t, 0), newPerson(1), Time(1).Add(took)
		m.Step(1, &Join{Addrs: []netip.AddrPort{contact.addr}})
		referTo(m, referred, contact, newPerson(2))
		if got := m.joiner.Deadline().Sub(referred); got != want {
			t.Errorf("the contact took %v, and the other member gets %v, want %v", took, got, want)
		}
	}
}

// told returns to how many members a step has sent a stage of flow control.
func told(out *Output, stage wire.FlowStage) int {
	members := make(map[member.NodeID]bool)
	for _, p := range out.Packets {
		var f wire.Flow
		if body, found := find(p.Payload, wire.TypeFlow); found && f.Decode(body) == nil && f.Stage == stage {
			members[p.To] = true
		}
	}
	return len(members)
}

// joinBy gives a machine the join of a person.
func joinBy(m *Machine, now Time, p person) *Output {
	return m.Step(now, &Receive{From: p.peer(Stream), Payload: payload(p.record(alive), &wire.Join{Seq: 5})})
}

func TestNewcomersAreHeldBeforeAnybodyIsReferredToThem(t *testing.T) {
	m := newMachine(t, 0)
	for n := 1; n < join.RushMin; n++ {
		joinBy(m, 1, newPerson(n))
	}
	if held := told(joinBy(m, 1, newPerson(join.RushMin)), wire.FlowHold); held != join.RushMin {
		t.Errorf("%d newcomers are held", held)
	}
}

func TestAMemberDoesNotEndTheRushBecauseItsContactIsLate(t *testing.T) {
	m, contact := newMachine(t, 0), newPerson(1)
	hold := func(now Time, batch uint64) {
		m.Step(now, &Receive{From: contact.peer(Stream), Payload: payload(&wire.Flow{Stage: wire.FlowHold, Batch: batch})})
	}
	releases := func(from, until Time) (count int) {
		for now := from; now < until; now = now.Add(join.RoundMin) {
			count += told(m.Step(now, Tick{}), wire.FlowSent)
		}
		return count
	}
	m.Step(1, &Join{Addrs: []netip.AddrPort{contact.addr}})
	accept(m, 1, m.joiner.LastSeq(), contact, newPerson(2))
	hold(1, 1)
	joinBy(m, 1, newPerson(3))
	late := Time(4 * join.RushPause)
	if releases(1, late) != 0 {
		t.Fatal("the newcomer was released while the contact was silent")
	}
	hold(late, 2)
	if releases(late, late.Add(join.RushPause)) != 1 {
		t.Error("the newcomer was not released after a round that brought nobody")
	}
}

func TestReferralsInACircleLeadBackToTheContact(t *testing.T) {
	m, contact, other := newMachine(t, 0), newPerson(1), newPerson(2)
	m.Step(1, &Join{Addrs: []netip.AddrPort{contact.addr}})
	for range join.ReferralsMax {
		referTo(m, 2, other, other)
	}
	if got := joinedAt(referTo(m, 2, other, other)); !slices.Equal(got, []netip.AddrPort{contact.addr}) {
		t.Errorf("asked %v", got)
	}
	if got := joinedAt(referTo(m, 2, contact, other)); got != nil {
		t.Errorf("a join that insists has followed a referral to %v", got)
	}
}

func TestAJoinThatInsistsReplacesOneThatWasReferred(t *testing.T) {
	m, contact, other := newMachine(t, 0), newPerson(1), newPerson(2)
	m.Step(1, &Join{Addrs: []netip.AddrPort{contact.addr}})
	referTo(m, 2, contact, other)
	referred := m.joiner.LastSeq()
	m.Step(3, &Join{Addrs: []netip.AddrPort{contact.addr}, Insist: true})
	if got := kinds(accept(m, 4, referred, other, contact)); got != nil {
		t.Errorf("the other member has ended the join: %v", got)
	}
	if got := kinds(accept(m, 5, m.joiner.LastSeq(), contact, other)); !slices.Equal(got, []string{"join-done 10.0.0.1"}) {
		t.Error(got)
	}
}

func TestAJoinerSpreadsNoRumorOfTheMemberToWhichItWasReferred(t *testing.T) {
	m, contact, other := newMachine(t, 0), newPerson(1), newPerson(2)
	m.Step(1, &Join{Addrs: []netip.AddrPort{contact.addr}})
	referTo(m, 2, contact, other)
	accept(m, 3, m.joiner.LastSeq(), other, contact)
	if m.Hot() != 0 {
		t.Errorf("%d rumors", m.Hot())
	}
}

// addLarge adds a machine whose view takes several batches.
func (n *mesh) addLarge() int {
	i := n.add(0)
	for k := range 20 {
		n.step(i, &Put{Key: fmt.Sprint(k), Value: make([]byte, wire.ValueMax)})
	}
	return i
}

func TestAViewThatStallsDoesNotHoldUpAnother(t *testing.T) {
	n := &mesh{t: t}
	hung, well := n.addLarge(), n.addLarge()
	late := n.add(0)
	n.edit = func(from, to int, t wire.Type, message []byte) []byte {
		if from == late && to == hung && t == wire.TypeFlow { // so it sends reminders, and no second batch
			return nil
		}
		return message
	}
	n.join(late, hung, well)
	n.run(join.LeadMax + 1500*time.Millisecond)
	if open := n.machines[late].joiner.Contacts(); len(open) != 1 || open[0] != newPerson(hung).addr {
		t.Errorf("open joins: %v", open)
	}
}

func TestEachJoinThatReachesOneMemberIsAnswered(t *testing.T) {
	n := &mesh{t: t}
	contact, late := n.addLarge(), n.add(0)
	n.join(late, contact, contact)
	if open := n.machines[late].joiner.Contacts(); len(open) != 0 {
		t.Errorf("open joins: %v", open)
	}
}

func TestAMemberWithAPartOfItsViewRefersToItsContact(t *testing.T) {
	m, contact, joiner := newMachine(t, 0), newPerson(1), newPerson(2)
	m.Step(1, &Join{Addrs: []netip.AddrPort{contact.addr}})
	m.Step(2, &Receive{From: contact.peer(Stream), Payload: payload(&wire.Flow{Stage: wire.FlowComing, Batch: 1, Left: 9}, contact.record(alive))})
	out := m.Step(3, &Receive{From: joiner.peer(Stream), Payload: payload(joiner.record(alive), &wire.Join{Seq: 5})})
	var r wire.Referral
	if body, _ := find(out.Packets[0].Payload, wire.TypeReferral); r.Decode(body) != nil || r.Addr != contact.addr {
		t.Errorf("the answer is no referral to the contact: %v", r)
	}
}

func TestAMemberThatIsHeldAnswersOnlyWithAWholeView(t *testing.T) {
	m, contact, silent := newMachine(t, 0), newPerson(1), newPerson(2)
	referred := func(n int) bool {
		p := newPerson(n)
		return refers(m.Step(3, &Receive{From: p.peer(Stream), Payload: payload(p.record(alive), &wire.Join{Seq: 5})}))
	}
	hold := &Receive{From: contact.peer(Stream), Payload: payload(&wire.Flow{Stage: wire.FlowHold, Batch: 2})}
	m.Step(1, &Join{Addrs: []netip.AddrPort{silent.addr, contact.addr}})
	m.Step(2, &Receive{From: contact.peer(Stream), Payload: payload(contact.record(alive), &wire.Flow{Stage: wire.FlowSent, Batch: 1, Left: 9})})
	m.Step(2, hold)
	if !referred(3) {
		t.Error("it has answered after the first batch")
	}
	accept(m, 3, m.joiner.LastSeq(), contact, newPerson(5))
	m.Step(3, hold)
	if referred(4) {
		t.Error("it has not answered, though one view is whole")
	}
}
