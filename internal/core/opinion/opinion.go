// Package opinion collects what applications see of members. A member that answers every probe may
// still fail every request: its disk hangs, it is out of file descriptors, or a firewall drops
// large packets. The applications that use it notice that, and their nodes tell each other
// (Panorama, Huang et al., OSDI 2018).
//
// A member does not become suspect for this reason. When it fails requests of one application, that
// node probes it at once, and asks its witnesses what their applications see. When the applications
// of three nodes report failures, the member is degraded. If only the application of this node sees
// failures, and three others see none, this node is told so, since the fault is probably nearby.
package opinion

import (
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

const (
	// life is how long an opinion counts. An application that goes on using the member renews it.
	life = 10 * time.Second
	// askInterval is how often a node repeats its opinion while it doubts a member. It is half of
	// life, so that the opinion does not expire when one packet is lost.
	askInterval = life / 2
	// aloneInterval is the same for a node whose opinion the others do not share.
	aloneInterval = time.Minute
	// patience is how long answers may take.
	patience = time.Second

	// degradedAt is how many applications must doubt a member to make it degraded. Two may have a
	// common fault of their own, such as that of their rack.
	degradedAt = 3
	// recoveredBelow is the number of doubting applications below which the member is no longer
	// degraded. It is lower than degradedAt, so that a single lost packet changes nothing.
	recoveredBelow = 2

	// subjectsMax bounds the members about which opinions are kept. voicesMax bounds the opinions
	// about one member: twice the number of its witnesses.
	subjectsMax = 1024
	voicesMax   = 16
)

// Reason is the reason for a member that is degraded because applications doubt it.
const Reason = "application"

// Detector is the failure detector, as far as this package uses it.
type Detector interface {
	// Live reports whether a member is known and not gone.
	Live(id member.NodeID) bool
	// Well reports whether this node may judge others. It is false if they often fail to reach it.
	Well() bool
	// Witnesses appends the witnesses of a subject; see package swim.
	Witnesses(dst []effect.Contact, subject member.NodeID) []effect.Contact
	// ProbeSoon makes a member the target of the next probe.
	ProbeSoon(now member.Time, id member.NodeID)
}

// Machine has the opinions that this node knows. Not for concurrent use.
type Machine struct {
	id       member.NodeID
	detector Detector
	out      *effect.Out

	subjects []*subject // in order of arrival
	index    map[member.NodeID]*subject
	next     member.Time
	peers    []effect.Contact // reused
	message  wire.Opinion     // reused
}

// subject is a member about which there are opinions.
type subject struct {
	id       member.NodeID
	voices   []voice
	degraded bool
	alone    bool        // only the application of this node doubts the member
	quiet    member.Time // until then this node waits for answers, and sends no opinion
	again    member.Time // when this node repeats its opinion, if it still doubts the member
}

// voice is the opinion of one application.
type voice struct {
	by      member.NodeID
	outcome wire.Outcome
	context string
	at      member.Time
	// weight is 4 after a failure. After a success, the weight of this node's own opinion is
	// halved. That of another node becomes 0, since the other node reports a success only when its
	// doubt is over.
	weight uint8
	told   bool // relayed by another node; it is not relayed again, or it would never expire
}

const (
	weightFull = 4
	weightMin  = 2 // the least weight of a doubt, so that two successes in a row end it
)

// doubts reports whether the application doubts the member.
func (v *voice) doubts() bool { return v.weight >= weightMin }

// New returns a machine without opinions.
func New(id member.NodeID, detector Detector, out *effect.Out) *Machine {
	return &Machine{id: id, detector: detector, out: out, index: make(map[member.NodeID]*subject), next: member.Never}
}

// Deadline returns when Tick has something to do.
func (m *Machine) Deadline() member.Time { return m.next }

// Report handles what the application of this node has seen of a member.
func (m *Machine) Report(now member.Time, id member.NodeID, outcome wire.Outcome, context string) {
	if id == m.id || !m.detector.Live(id) {
		return
	}
	s := m.subject(now, id)
	if s == nil {
		return
	}
	doubted := s.doubtedBy(m.id)
	m.hear(now, s, m.id, outcome, context, false)
	switch doubts := s.doubtedBy(m.id); {
	case now < s.quiet:
	case outcome == wire.OutcomeFailing && (!doubted || now >= s.again) && m.detector.Well():
		m.detector.ProbeSoon(now, id)
		m.tell(now, s, true)
	case doubted && !doubts:
		m.tell(now, s, false)
	}
}

// tell sends this node's opinion to the witnesses of a member, and perhaps asks for theirs.
func (m *Machine) tell(now member.Time, s *subject, ask bool) {
	s.quiet, s.again = now.Add(patience), now.Add(askInterval)
	if s.alone {
		s.again = now.Add(aloneInterval)
	}
	m.peers = m.detector.Witnesses(m.peers[:0], s.id)
	for i := range m.peers {
		if to := &m.peers[i]; to.ID != m.id && to.ID != s.id {
			m.out.Open(to.ID, to.Addr, effect.Datagram)
			m.add(s, s.voiceOf(m.id), ask)
		}
	}
}

// add appends an opinion to the open send.
func (m *Machine) add(s *subject, v *voice, ask bool) {
	m.message = wire.Opinion{Subject: s.id, By: v.by, Outcome: v.outcome, Ask: ask, Context: []byte(v.context)}
	m.out.Add(&m.message)
}

// Receive handles an opinion that another member has sent: its own, or one that it passes on
// because this node has asked.
func (m *Machine) Receive(now member.Time, from effect.Peer, o *wire.Opinion) {
	if o.Subject == m.id || !m.detector.Live(o.Subject) || !m.detector.Live(from.ID) || o.By == m.id {
		return
	}
	s := m.subject(now, o.Subject)
	if s == nil {
		return
	}
	told := o.By != from.ID
	if v := s.voiceOf(o.By); told && (now > s.quiet || !m.detector.Live(o.By) || v != nil && !v.told) {
		return // this node has not asked, or the other application's own node has told it already
	}
	if o.Ask {
		m.answer(now, s, from)
	}
	if o.Outcome != 0 {
		m.hear(now, s, o.By, o.Outcome, string(o.Context), told)
	}
}

// answer sends all known opinions about a member to a node that asks for them.
func (m *Machine) answer(now member.Time, s *subject, to effect.Peer) {
	opened := false
	for i := range s.voices {
		v := &s.voices[i]
		if v.by == to.ID || v.told || now.Sub(v.at) >= life {
			continue
		}
		if !opened {
			m.out.Open(to.ID, to.Addr, to.Lane)
			opened = true
		}
		m.add(s, v, false)
	}
}

// hear stores an opinion.
func (m *Machine) hear(now member.Time, s *subject, by member.NodeID, outcome wire.Outcome, context string, told bool) {
	v := s.voiceOf(by)
	if v == nil {
		if len(s.voices) == voicesMax {
			return
		}
		s.voices = append(s.voices, voice{by: by})
		v = &s.voices[len(s.voices)-1]
	}
	doubted := v.doubts()
	v.outcome, v.context, v.told, v.at = outcome, context, told, now
	switch {
	case outcome != wire.OutcomeOK:
		v.weight = weightFull
	case by == m.id:
		v.weight /= 2
	default:
		v.weight = 0
	}
	if doubted != v.doubts() {
		m.out.Report(effect.Event{
			Kind: effect.MemberReported, ID: s.id, By: by, Key: context, Reason: outcome.String(),
			Count: s.doubters(), Total: degradedAt,
		})
	}
	m.judge(s)
}

// Degraded reports whether enough applications doubt a member.
func (m *Machine) Degraded(id member.NodeID) bool {
	s := m.index[id]
	return s != nil && s.degraded
}

// Doubts reports whether the application of a node doubts a member.
func (m *Machine) Doubts(by, id member.NodeID) bool {
	s := m.index[id]
	return s != nil && s.doubtedBy(by)
}

// judge decides whether a member is degraded, and reports when that changes.
func (m *Machine) judge(s *subject) {
	switch n := s.doubters(); {
	case n >= degradedAt && !s.degraded:
		s.degraded, s.alone = true, false
		m.out.Report(effect.Event{Kind: effect.MemberDegraded, ID: s.id, Reason: Reason, Count: n})
	case n < recoveredBelow && s.degraded:
		s.degraded = false
		m.out.Report(effect.Event{Kind: effect.MemberMended, ID: s.id, Reason: Reason})
	}
}

// Tick forgets opinions that are too old, and finds out whether only this node doubts a member.
func (m *Machine) Tick(now member.Time) {
	if now < m.next {
		return
	}
	m.next = now.Add(patience)
	m.subjects = slices.DeleteFunc(m.subjects, func(s *subject) bool {
		s.voices = slices.DeleteFunc(s.voices, func(v voice) bool { return now.Sub(v.at) >= life })
		m.judge(s)
		m.compare(s)
		if len(s.voices) == 0 {
			delete(m.index, s.id)
		}
		return len(s.voices) == 0
	})
	if len(m.subjects) == 0 {
		m.next = member.Never
	}
}

// compare finds out whether a member fails only the requests of this node's application, and serves
// others well. The fault is then probably near this node.
func (m *Machine) compare(s *subject) {
	served := len(s.voices) - s.doubters()
	alone := s.doubters() == 1 && s.doubtedBy(m.id) && served >= degradedAt
	if alone && !s.alone {
		m.out.Report(effect.Event{Kind: effect.MemberDefended, ID: s.id, Count: served})
	}
	s.alone = alone
}

// Forget drops the opinions about a member that is gone.
func (m *Machine) Forget(id member.NodeID) {
	if s := m.index[id]; s != nil {
		delete(m.index, id)
		m.subjects = slices.DeleteFunc(m.subjects, func(other *subject) bool { return other == s })
	}
}

// subject returns the opinions about a member. If there are none yet, it makes a place for them; it
// returns nil if there are too many members with opinions.
func (m *Machine) subject(now member.Time, id member.NodeID) *subject {
	if s := m.index[id]; s != nil {
		return s
	}
	if len(m.subjects) == subjectsMax {
		return nil
	}
	s := &subject{id: id}
	m.subjects, m.index[id] = append(m.subjects, s), s
	m.next = min(m.next, now.Add(patience))
	return s
}

func (s *subject) voiceOf(by member.NodeID) *voice {
	for i := range s.voices {
		if s.voices[i].by == by {
			return &s.voices[i]
		}
	}
	return nil
}

func (s *subject) doubtedBy(id member.NodeID) bool {
	v := s.voiceOf(id)
	return v != nil && v.doubts()
}

// doubters returns how many applications doubt the member.
func (s *subject) doubters() (n int) {
	for i := range s.voices {
		if s.voices[i].doubts() {
			n++
		}
	}
	return n
}
