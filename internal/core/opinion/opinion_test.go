package opinion

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// parish is a few members whose packets arrive at once. All know each other, and the
// first four are the witnesses of every member.
type parish struct {
	t       *testing.T
	now     member.Time
	members []*parishioner
	log     []string // events, probes and marks, as "member: what"
}

// parishioner is a member with the detector that it sees.
type parishioner struct {
	*Machine
	parish *parish
	out    effect.Out
	unwell bool
	gone   bool
}

func idOf(i int) member.NodeID { return member.NodeID{byte(i + 1)} }

func newParish(t *testing.T, n int) *parish {
	p := &parish{t: t, now: 1}
	for i := range n {
		m := &parishioner{parish: p}
		m.Machine = New(idOf(i), m, &m.out)
		p.members = append(p.members, m)
	}
	return p
}

func (m *parishioner) Live(id member.NodeID) bool {
	i := int(id[0]) - 1
	return i >= 0 && i < len(m.parish.members) && !m.parish.members[i].gone
}
func (m *parishioner) Well() bool { return !m.unwell }

func (m *parishioner) Witnesses(dst []effect.Contact, _ member.NodeID) []effect.Contact {
	for i := range min(4, len(m.parish.members)) {
		dst = append(dst, effect.Contact{ID: idOf(i)})
	}
	return dst
}

func (m *parishioner) note(what string, id member.NodeID) {
	m.parish.log = append(m.parish.log, fmt.Sprintf("%d: %s %d", m.id[0]-1, what, id[0]-1))
}
func (m *parishioner) ProbeSoon(_ member.Time, id member.NodeID) { m.note("probes", id) }

// report makes the application of a member report an outcome, and delivers all resulting
// messages.
func (p *parish) report(by, about int, outcome wire.Outcome) {
	m := p.members[by]
	m.Report(p.now, idOf(about), outcome, "put")
	p.deliver(m)
}

func (p *parish) deliver(from *parishioner) {
	type parcel struct {
		to      member.NodeID
		payload []byte
	}
	var parcels []parcel
	for i := range from.out.Sends {
		s := &from.out.Sends[i]
		parcels = append(parcels, parcel{s.To, slices.Clone(from.out.Payload(s))})
	}
	for i := range from.out.Events {
		switch e := &from.out.Events[i]; e.Kind {
		case effect.MemberDefended:
			from.note("is alone against", e.ID)
		case effect.MemberDegraded:
			from.note("degrades", e.ID)
		case effect.MemberMended:
			from.note("recovers", e.ID)
		}
	}
	from.out.Reset()
	for _, c := range parcels {
		to := p.members[c.to[0]-1]
		for rest := c.payload; len(rest) > 0; {
			_, body, after, err := wire.Next(rest)
			if err != nil {
				p.t.Fatal(err)
			}
			rest = after
			var o wire.Opinion
			if err := o.Decode(body); err != nil {
				p.t.Fatal(err)
			}
			to.Receive(p.now, effect.Peer{ID: from.id}, &o)
		}
		p.deliver(to)
	}
}

// pass lets time pass, a second at a time.
func (p *parish) pass(seconds int) {
	for range seconds {
		p.now = p.now.Add(time.Second)
		for _, m := range p.members {
			if m.Deadline() <= p.now {
				m.Tick(p.now)
				p.deliver(m)
			}
		}
	}
}

// expect fails unless exactly these things have happened since the last call, in any
// order.
func (p *parish) expect(want ...string) {
	p.t.Helper()
	slices.Sort(p.log)
	slices.Sort(want)
	if !slices.Equal(p.log, want) {
		p.t.Errorf("after %v: %s; want %s", time.Duration(p.now), strings.Join(p.log, ", "), strings.Join(want, ", "))
	}
	p.log = nil
}

// Three applications doubt member 7. They and its witnesses mark it, and unmark it when the
// reports end.
func TestThreeApplicationsDegradeAMember(t *testing.T) {
	p := newParish(t, 8)
	p.report(4, 7, wire.OutcomeFailing)
	p.expect("4: probes 7")
	p.report(5, 7, wire.OutcomeSlow) // sent only on request
	p.expect()
	p.report(5, 7, wire.OutcomeFailing)
	p.expect("5: probes 7")
	p.report(6, 7, wire.OutcomeFailing)
	p.expect("6: probes 7", "6: degrades 7", "0: degrades 7", "1: degrades 7", "2: degrades 7", "3: degrades 7")
	p.pass(5)
	p.report(4, 7, wire.OutcomeFailing) // 4 now learns that others agree
	p.expect("4: probes 7", "4: degrades 7")
	p.pass(6) // the reports of 5 and 6 have expired
	p.expect("0: recovers 7", "1: recovers 7", "2: recovers 7", "3: recovers 7", "6: recovers 7")
	p.pass(4) // forwarded reports age from the time they arrived
	p.expect("4: recovers 7")
	p.pass(10)
	p.expect()
	for i, m := range p.members {
		if len(m.subjects)+len(m.index) != 0 || m.Deadline() != member.Never {
			t.Errorf("member %d still keeps opinions or a deadline", i)
		}
	}
}

func TestTwoSuccessesEndADoubt(t *testing.T) {
	p := newParish(t, 8)
	for by := 4; by < 7; by++ {
		p.report(by, 7, wire.OutcomeFailing)
	}
	p.log = nil
	p.pass(2)
	for by := 4; by < 6; by++ {
		p.report(by, 7, wire.OutcomeOK)
		p.expect()
		p.report(by, 7, wire.OutcomeOK)
		if by == 4 {
			p.expect()
		}
	}
	if witness := p.members[0].index[idOf(7)]; witness.doubters() != 1 {
		t.Errorf("the witness counts %d doubters, want 1", witness.doubters())
	}
	p.expect("0: recovers 7", "1: recovers 7", "2: recovers 7", "3: recovers 7")
}

// A node that alone doubts a member is told that the fault is probably on its own side.
func TestOneAgainstManyIsAlone(t *testing.T) {
	p := newParish(t, 8)
	for by := range 4 {
		p.report(by, 7, wire.OutcomeOK)
	}
	p.report(5, 7, wire.OutcomeFailing)
	p.pass(2)
	p.expect("5: probes 7", "5: is alone against 7")
	for range 20 { // it keeps reporting, and sends nothing for a minute
		p.report(5, 7, wire.OutcomeFailing)
		p.pass(1)
	}
	p.expect("5: probes 7")
}

func TestTheUnwellAskNobody(t *testing.T) {
	p := newParish(t, 8)
	p.members[5].unwell = true
	p.report(5, 7, wire.OutcomeFailing)
	p.expect()
	if p.members[0].index[idOf(7)] != nil {
		t.Error("an unhealthy node sent its opinion to a witness")
	}
}

// A lying member counts only once. Opinions that it forwards without being asked are
// ignored, and so are opinions about unknown or gone members.
func TestNobodySpeaksForOthers(t *testing.T) {
	p := newParish(t, 8)
	m, liar := p.members[0], effect.Peer{ID: idOf(3)}
	for by := range 8 {
		m.Receive(p.now, liar, &wire.Opinion{Subject: idOf(7), By: idOf(by), Outcome: wire.OutcomeFailing})
	}
	p.expect()
	if n := m.index[idOf(7)].doubters(); n != 1 {
		t.Errorf("one sender counts as %d doubters, want 1", n)
	}
	for i := range 2000 {
		m.Receive(p.now, liar, &wire.Opinion{Subject: member.NodeID{99, byte(i), byte(i >> 8)}, By: liar.ID, Outcome: wire.OutcomeFailing})
	}
	p.members[7].gone = true
	m.Forget(idOf(7))
	p.report(0, 7, wire.OutcomeFailing)
	if len(m.subjects) != 0 {
		t.Errorf("opinions are kept about %d unknown or gone members", len(m.subjects))
	}
}
