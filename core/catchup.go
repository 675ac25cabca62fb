package core

import (
	"net/netip"
	"time"

	"github.com/hearsay-gossip/hearsay/core/catchup"
	"github.com/hearsay-gossip/hearsay/core/effect"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/wire"
)

// CatchUp makes the node get its cluster's data, and decide when it has it; see package catchup. A driver gives it at the
// start, after [Former] and the first [Seeds]. A machine that gets none counts as loaded, and publishes nothing about that.
type CatchUp struct {
	Saved catchup.Saved
	// UnnamedPeers is set if the node has had members whose names it does not know. It then waits for a loaded one.
	UnnamedPeers bool
	// Quiet makes the node publish nothing of its state while it simply joins, has neither metadata nor shared facts, and gets
	// no [Speak]. Each member would check a signature for it, which takes longer than the rest of a join. Others take it for
	// loaded, so it answers no fetch until it is.
	Quiet bool
}

// LackedKey says whether another node of the cluster uses a ring key that this node lacks.
type LackedKey struct{ Lacked bool }

// Bootstrap makes a node that is not loaded go on with the data that it has. The step sets Busy, and changes
// nothing, if the node is getting the data from a member.
type Bootstrap struct{ Busy bool }

func (*CatchUp) input()   {}
func (*LackedKey) input() {}
func (*Bootstrap) input() {}

// catchingUp connects package catchup with the members, their metadata and the fetch.
type catchingUp struct {
	search  catchup.Search
	machine *catchup.Machine // nil without [CatchUp]
	status  catchup.Status

	unnamedPeers, lacksKey, quiet bool
	silent                        []netip.AddrPort // see [Machine.SilentSeeds]

	known   int  // members in the table at the last look; those that died long ago are added without an event
	due     Time // of the next look
	allowed Time // from when a look fits the rate
}

const (
	// A look reads all members. So that looks take a small share of the time, there is one in lookEvery and lookShare
	// for each member, which is some twenty times what it takes. Up to lookBurst come at once, which is enough for a small sync.
	lookEvery = 20 * time.Millisecond
	lookShare = 25 * time.Microsecond
	lookBurst = 32
)

// Loading returns whether the node has its cluster's data.
func (m *Machine) Loading() catchup.Status { return m.catchUp.status }

// SilentSeeds returns the seeds for which the node and its members wait before they found a cluster. A driver
// should join at them, also if it has joined elsewhere. The slice is replaced, never changed.
func (m *Machine) SilentSeeds() []netip.AddrPort { return m.catchUp.silent }

// MetSeed reports whether a seed or a former peer has answered, or is a member.
func (m *Machine) MetSeed() bool { return m.catchUp.search.Found(m.evidence.Known()).Met }

func (c *catchingUp) begin(now Time, id member.NodeID, in *CatchUp) {
	c.machine, c.unnamedPeers = catchup.New(now, id, in.Saved), in.UnnamedPeers
	c.quiet, c.due, c.allowed = in.Quiet, now, now.Add(-lookBurst*lookEvery)
}

// hurry makes a node that is not loaded look in this step, since the search may have another result.
func (c *catchingUp) hurry(now Time) {
	if c.status.Err != nil {
		c.due = min(c.due, now)
	}
}

func (m *Machine) bootstrap(now Time, in *Bootstrap) {
	c := m.catchUp
	err, unloaded := c.status.Err.(catchup.Error) //nolint:errorlint // it is never wrapped
	if !unloaded {
		return
	}
	if err.Cause == catchup.ErrLoading { //nolint:errorlint // nor is this
		in.Busy = true
		return
	}
	c.machine.Bootstrap(m.sight(now))
	c.search.End()
	c.due, c.allowed = now, min(c.allowed, now)
	m.ledger.OnMembers(now)
}

// keepCatchingUp looks whether the node is loaded, if this step may have changed that.
func (m *Machine) keepCatchingUp(now Time) {
	c := m.catchUp
	if c.machine == nil {
		return
	}
	m.speakOfData(now)
	if c.machine.IsEmpty() && m.swim.Live() == 1 && m.SharedRoots().Context != 0 {
		c.due = min(c.due, now)
	}
	waits := c.status.Err != nil || c.due != member.Never
	changed := now >= c.due || waits && (m.fetch.MayAdvance() || m.swim.Len() != c.known)
	for i := range m.out.Events {
		e := &m.out.Events[i]
		if e.Kind == effect.JoinDone {
			c.search.OnAnswer(e.Addr)
		}
		matters := e.Kind == effect.JoinDone || e.Claim.State.Valid() || e.Kind == effect.MetaSet || e.Kind == effect.MetaDeleted
		changed = changed || waits && matters || m.showsSource(e)
	}
	switch {
	case !changed:
	case m.swim.IsGone(m.cfg.ID):
		c.due = member.Never
	case now < c.allowed:
		c.due = c.allowed
	default:
		pause := lookEvery + time.Duration(m.swim.Len())*lookShare
		c.allowed = max(c.allowed, now.Add(-lookBurst*pause)).Add(pause)
		m.look(now)
	}
}

// showsSource reports whether an event is about a member from which the node would sync.
func (m *Machine) showsSource(e *Event) bool {
	if e.ID == m.cfg.ID || !e.Claim.State.Valid() && !catchup.OwnsKey(e.Key) {
		return false
	}
	_, state, known := m.swim.Reach(e.ID)
	return known && !state.Gone() && m.catchUp.machine.IsSource(m.published(e.ID))
}

// look makes one step of the machine, and carries out its decision.
func (m *Machine) look(now Time) {
	c, s := m.catchUp, m.sight(now)
	d := c.machine.Step(now, s)
	c.status, c.due, c.silent = d.Status, c.machine.Deadline(now), nil
	c.known = m.swim.Len()
	if d.Mark == catchup.MarkSearching && d.Saved.State == catchup.Searching && len(s.Members) > 0 {
		c.silent = c.search.Silent()
	}
	if c.quiet = c.quiet && !concernsOthers(&d, s); !c.quiet {
		m.publishDecision(now, &d, s.Mark)
	}
	if !d.Fetch.IsZero() {
		m.fetch.Want(d.Fetch)
	}
}

// publishDecision tells the members of a decision. mark is what they were told last.
func (m *Machine) publishDecision(now Time, d *catchup.Decision, mark catchup.Mark) {
	// Reserved keys have room of their own, and a key that is deleted here exists.
	if d.Publish != nil {
		_ = m.metadata.Put(now, catchup.SavedKey, d.Publish)
	}
	switch {
	case d.Mark == mark:
	case d.Mark == catchup.Unmarked:
		_ = m.metadata.Delete(now, catchup.Key)
	default:
		_ = m.metadata.Put(now, catchup.Key, []byte(d.Mark))
	}
}

func (m *Machine) sight(now Time) *catchup.Sight {
	c := m.catchUp
	s := &catchup.Sight{
		Found: c.search.Found(m.evidence.Known()), Refused: c.lacksKey, Mark: m.published(m.cfg.ID).Mark,
		Fetch: m.Fetched(now), HasFacts: m.SharedRoots().Context != 0, Wall: m.Wall(now), Members: make([]catchup.Member, 0, m.swim.Live()),
	}
	s.Found.Missing = s.Found.Missing || c.unnamedPeers
	var far []catchup.Member
	zone := m.Zone(m.cfg.ID)
	for i := 1; i < m.swim.Len(); i++ {
		switch id := m.swim.IDOf(i); {
		case m.swim.IsGone(id):
		case zone == "" || m.Zone(id) == zone:
			s.Members = append(s.Members, m.published(id))
		default:
			far = append(far, m.published(id))
		}
	}
	s.Members = append(s.Members, far...)
	return s
}

// broadcastMetadata is [writes.Broadcaster.AddMetadata], but leaves out what package catchup writes before the node has
// had any contact. That comes with its record, and as a broadcast it would hold up the next one, which must follow it.
func (m *Machine) broadcastMetadata(now Time, f *wire.MetaWrite) bool {
	isUnknown := m.swim.Len() == 1 && m.joiner.Deadline() == member.Never
	return isUnknown && catchup.OwnsKey(string(f.Entry.Key)) || m.writes.AddMetadata(now, f)
}

// published returns what a member says of its data.
func (m *Machine) published(id member.NodeID) catchup.Member {
	mark, _ := m.metadata.Lookup(id, catchup.Key)
	value, _ := m.metadata.Lookup(id, catchup.SavedKey)
	saved, brings := catchup.ParsePublished(value)
	_, version := m.metadata.Stamp(id)
	return catchup.Member{
		ID: id, Mark: catchup.Mark(mark), Saved: saved, Brings: brings, Empty: catchup.SaysEmpty(value),
		Unread: version == 0 || m.metaSync.Pending(id),
	}
}

// retireFormer stops waiting for a member of an earlier epoch, and reports whether it was one.
func (m *Machine) retireFormer(now Time, name member.Name) bool {
	if !m.catchUp.search.Retire(name) {
		return false
	}
	m.catchUp.hurry(now)
	m.ledger.OnMembers(now)
	return true
}
