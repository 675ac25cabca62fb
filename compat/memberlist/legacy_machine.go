package memberlist

import (
	"math/rand/v2"
	"net/netip"
	"slices"
	"time"
)

// legacySettings are those of memberlist's Config, with the same meaning. They may change between calls.
type legacySettings struct {
	ProbeInterval, ProbeTimeout              time.Duration
	GossipToTheDeadTime, DeadNodeReclaimTime time.Duration
	IndirectChecks, RetransmitMult           int
	SuspicionMult, SuspicionMaxTimeoutMult   int
	AwarenessMaxMultiplier                   int
}

// legacyMachine is one member of a cluster. It is not safe for concurrent use.
type legacyMachine struct {
	Settings legacySettings
	// Released, if set, reports whether the name of a claim is free for its address, although this machine
	// has not found the former holder dead, or only lately.
	Released func(now time.Time, claim *legacyMember) bool
	// Aliases are the addresses at which this node listens, if it has several; see [legacyMachine.isPredecessor].
	Aliases []netip.AddrPort

	random  *rand.Rand
	self    string
	members map[string]*legacyMember // with this node
	order   []string                 // the others, in the order of probes
	next    int                      // index in order of the next one to probe

	// refuted is the highest incarnation of a claim that this node has answered. It is below the node's own.
	refuted uint32
	// nameTaken is set while, for all this node knows, the cluster that it has joined lists another address under its name.
	nameTaken bool
	move      *legacyMove // nil unless this node is announcing a new address

	suspicions []*legacySuspicion
	rumors     legacyRumors

	seq       uint32       // of the latest ping
	probe     *legacyProbe // nil between probes
	nextProbe time.Time
	relays    []legacyRelay
	rests     bool // it begins no probe
	health    int  // Lifeguard's local health multiplier; 0 is healthy

	packets []legacyPacket
	events  []legacyEvent
}

// legacyPacket is a message to send. The caller fills the room that is left with [legacyMachine.Rumors].
type legacyPacket struct {
	To      netip.AddrPort
	Name    string // of the node at To, if it is known
	Message legacyMessage
	// Own is set for an ack in the name of this node, to which the program may add a payload.
	Own bool
	// Extra is an encoded message that goes with it, if any.
	Extra []byte
}

// legacyEventKind says what has happened.
type legacyEventKind int

// The kinds of events.
const (
	// legacyChanged: a new claim about Member was accepted.
	legacyChanged legacyEventKind = iota
	// legacyConflict: Other claims the name of Member at another address.
	legacyConflict
	// legacyRefuted: this node has refuted a claim about itself.
	legacyRefuted
	// legacyProbed: a probe of Member has ended after Elapsed. Direct says whether Member has answered the
	// first ping, with Payload.
	legacyProbed
	// legacyWantStreamPing: the caller should send a ping with Seq to Member on a stream, and pass the ack
	// to [legacyMachine.Receive]. Elapsed is the time left for that.
	legacyWantStreamPing
	// legacyAnswered: an ack with Seq has come that belongs to no probe; see [legacyMachine.Ping].
	legacyAnswered
	// legacyUnconfirmed: Member was declared dead with fewer confirmations than expected.
	legacyUnconfirmed
)

// legacyEvent is something that the caller has to know.
type legacyEvent struct {
	Kind          legacyEventKind
	Member, Other *legacyMember
	Seq           uint32
	Elapsed       time.Duration
	Direct        bool
	Payload       []byte
}

// legacyNew returns a machine that is alone. It reads Name, Addr, Meta, Versions and Incarnation of self.
func legacyNew(now time.Time, self legacyMember, settings legacySettings, random *rand.Rand) *legacyMachine {
	m := &legacyMachine{Settings: settings, random: random, self: self.Name, members: make(map[string]*legacyMember), seq: random.Uint32()}
	self.Incarnation, self.State, self.Since = max(self.Incarnation, 1), legacyAlive, now
	m.store(&self, "")
	m.nextProbe = now.Add(time.Duration(random.Int64N(max(int64(settings.ProbeInterval), 1))))
	return m
}

// Drain returns the packets and events since its last call.
func (m *legacyMachine) Drain() ([]legacyPacket, []legacyEvent) {
	packets, events := m.packets, m.events
	m.packets, m.events = nil, nil
	return packets, events
}

func (m *legacyMachine) emit(e legacyEvent) { m.events = append(m.events, e) }

// Receive takes a message from a packet. It ignores those for the program.
func (m *legacyMachine) Receive(now time.Time, from netip.AddrPort, msg *legacyMessage) {
	switch msg.Type {
	case legacyTypePing:
		m.onPing(from, msg)
	case legacyTypeIndirectPing:
		m.onIndirectPing(now, from, msg)
	case legacyTypeAck:
		m.onAck(now, msg)
	case legacyTypeNack:
		m.onNack(msg)
	case legacyTypeAlive:
		m.onAlive(now, msg.Member)
	case legacyTypeSuspect:
		m.onSuspect(now, msg.Member, msg.From)
	case legacyTypeDead:
		m.onDead(now, msg.Member, msg.From)
	default:
	}
}

// Merge takes the members of a push/pull. A death in that list only starts a suspicion.
func (m *legacyMachine) Merge(now time.Time, members []legacyMember) {
	if len(m.order) == 0 {
		m.nameTaken = slices.ContainsFunc(members, m.isNamesake)
	}
	for _, claim := range members {
		switch claim.State {
		case legacyAlive:
			m.onAlive(now, claim)
		case legacyLeft:
			m.onDead(now, claim, claim.Name)
		case legacySuspect, legacyDead:
			m.onSuspect(now, claim, m.self)
			if claim.State == legacySuspect && m.isPredecessor(&claim) {
				m.succeed(now, claim)
			}
		}
	}
}

// isNamesake reports whether a claim is that of a running node with this one's name and another address.
func (m *legacyMachine) isNamesake(claim legacyMember) bool {
	elsewhere := unmapped(claim.Addr) != unmapped(m.Self().Addr) && !m.isPredecessor(&claim)
	return claim.Name == m.self && claim.State == legacyAlive && elsewhere
}

// Tick does what is due. It may be called at any time.
func (m *legacyMachine) Tick(now time.Time) {
	m.tickSuspicions(now)
	m.tickRelays(now)
	m.tickProbe(now)
	m.tickMove(now)
}

// Deadline returns when Tick has to be called next, an hour from now at the latest.
func (m *legacyMachine) Deadline(now time.Time) time.Time {
	due := []time.Time{now.Add(time.Hour)}
	if m.probe != nil {
		due = append(due, m.probe.due)
	} else if m.Settings.ProbeInterval > 0 {
		due = append(due, m.nextProbe)
	}
	if m.move != nil {
		due = append(due, m.move.due)
	}
	for _, s := range m.suspicions {
		due = append(due, s.deadline())
	}
	for _, r := range m.relays {
		due = append(due, r.deadline)
	}
	return slices.MinFunc(due, time.Time.Compare)
}

// Rest stops or resumes probes. The machine still answers those of others.
func (m *legacyMachine) Rest(rests bool) { m.rests = rests }

// Self returns this node.
func (m *legacyMachine) Self() *legacyMember { return m.members[m.self] }

// Lookup returns the member of a name in any state, or nil.
func (m *legacyMachine) Lookup(name string) *legacyMember { return m.members[name] }

// Health returns the local health score; 0 is healthy.
func (m *legacyMachine) Health() int { return m.health }

// Members returns all members for a push/pull, this node first.
func (m *legacyMachine) Members() []legacyMember {
	all := append(make([]legacyMember, 0, len(m.members)), *m.Self())
	for _, name := range m.order {
		all = append(all, *m.members[name])
	}
	return all
}

// Audience returns the members to gossip to: the live ones, and those that died a short time ago,
// so that they can refute it.
func (m *legacyMachine) Audience(now time.Time) []*legacyMember {
	return m.others(func(o *legacyMember) bool { return o.State != legacyLeft && !m.expired(now, o) })
}

func (m *legacyMachine) others(wanted func(*legacyMember) bool) (list []*legacyMember) {
	for _, name := range m.order {
		if o := m.members[name]; wanted(o) {
			list = append(list, o)
		}
	}
	return list
}

func (m *legacyMachine) expired(now time.Time, o *legacyMember) bool {
	return !o.State.Live() && now.Sub(o.Since) > m.Settings.GossipToTheDeadTime
}

// newRound forgets the members that have been gone for long, and shuffles the others.
func (m *legacyMachine) newRound(now time.Time) {
	m.order = slices.DeleteFunc(m.order, func(name string) bool {
		gone := m.expired(now, m.members[name])
		if gone {
			delete(m.members, name)
		}
		return gone
	})
	m.random.Shuffle(len(m.order), func(i, j int) { m.order[i], m.order[j] = m.order[j], m.order[i] })
	m.next = 0
}
