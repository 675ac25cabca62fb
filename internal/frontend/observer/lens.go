package observer

import (
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/view"
)

// Lens converts what a machine of the core knows and reports to the types of package view. It
// belongs to the driver of the machine.
type Lens struct {
	ID      member.NodeID // of the machine's node
	Machine *core.Machine
	// Wall converts a time of the machine to the wall clock of its host.
	Wall func(member.Time) time.Time
	// Guard says which members are held; nil means none.
	Guard *Guard
}

// At returns member i of the machine; 0 is its own node.
func (l Lens) At(i int) view.Member {
	v := l.Machine.Member(i)
	return l.show(&v)
}

// Lookup returns a member by its ID.
func (l Lens) Lookup(id member.NodeID) (view.Member, bool) {
	v, known := l.Machine.Lookup(id)
	if !known {
		return view.Member{}, false
	}
	return l.show(&v), true
}

func (l Lens) show(v *core.View) view.Member {
	isGuarded := l.Guard != nil && v.Claim.State == member.Dead && v.Standing == member.Silent
	return view.Member{
		ID: v.ID, Name: string(v.Name), State: v.Claim.State, Standing: v.Standing,
		Epoch: uint64(v.Claim.Epoch), Incarnation: uint64(v.Claim.Incarnation),
		Addr: v.Addr, Addrs: v.Addrs(), Since: l.Wall(v.Since),
		Accuser: v.By, NameConflict: v.Rival, Zone: l.Machine.Zone(v.ID), Self: v.ID == l.ID,
		Unreachable: v.Unreachable, Abandoned: v.Abandoned, Flapping: v.Flapping, Degraded: l.Machine.Degraded(v),
		Confirmed: v.Confirmed, Crashed: v.Crashed, MetaOverdue: l.Machine.MetaOverdue(v.ID),
		Lapsed: v.Claim.State == member.Left && v.Record.Claim().State != member.Left && v.By.IsZero(),
		Held:   isGuarded && l.Guard.Holds(v.ID), LastResort: isGuarded && l.Guard.counted[v.ID],
	}
}

// Event converts an event that the machine has just reported, at the given wall-clock time. It
// returns false if applications do not see events of this kind, or the event is damped.
func (l Lens) Event(at time.Time, e *core.Event) (view.Event, bool) {
	if e.Damped {
		return view.Event{}, false
	}
	return l.UndampedEvent(at, e)
}

// UndampedEvent is [Lens.Event], but converts the events about flapping members, too.
func (l Lens) UndampedEvent(at time.Time, e *core.Event) (view.Event, bool) {
	kind, shown := eventKinds[e.Kind]
	isMeta := kind == view.MetaSet || kind == view.MetaDeleted
	isHidden := isMeta && wire.IsHiddenKey(e.Key)
	if !shown || isHidden {
		return view.Event{}, false
	}
	if kind == view.MetaOverdue && e.Done {
		kind = view.MetaCurrent
	}
	out := view.Event{
		Kind: kind, Time: at, Key: e.Key, Value: e.Value, Hops: int(e.Hops),
		By: e.By, Reason: reasonOf(kind, e), Count: e.Count, Elapsed: e.Elapsed, Damped: e.Damped,
	}
	id := e.ID
	if id.IsZero() {
		id = l.ID
	}
	var known bool
	if out.Member, known = l.Lookup(id); !known { // forgotten: the event has all that is left
		out.Member = view.Member{
			ID: e.ID, Name: string(e.Name), State: e.Claim.State, Standing: member.Ended,
			Epoch: uint64(e.Claim.Epoch), Incarnation: uint64(e.Claim.Incarnation),
		}
	}
	if kind == view.IdentityOutdated && e.Addr != out.Member.Addr {
		out.Addr = e.Addr
	}
	return out, true
}

// Message converts an event MessageReceived to a message, and an event MessageMissed to a
// marker.
func (l Lens) Message(at time.Time, e *core.Event) view.Message {
	m := view.Message{OriginID: e.ID, OriginName: l.name(e.ID), Epoch: uint64(e.Epoch), Time: at}
	if e.Kind == effect.MessageMissed {
		m.Missed = e.Count
		return m
	}
	m.Topic, m.Payload, m.Ordered, m.Seq, m.Hops = e.Key, e.Value, e.Ordered, e.Seq, int(e.Hops)
	m.Direct = e.Direct
	return m
}

// Question converts an event QueryReceived.
func (l Lens) Question(at time.Time, e *core.Event) view.Question {
	return view.Question{
		Topic: e.Key, Payload: e.Value, AskerID: e.ID, AskerName: l.name(e.ID),
		Epoch: uint64(e.Epoch), Seq: e.Seq, Deadline: at.Add(e.Elapsed),
	}
}

// Answer converts an event QueryAnswered. elapsed is the time since the query.
func (l Lens) Answer(elapsed time.Duration, e *core.Event) view.Answer {
	return view.Answer{ID: e.ID, Name: l.name(e.ID), Payload: e.Value, Elapsed: elapsed}
}

// name returns the name of a member, empty if it is not known.
func (l Lens) name(id member.NodeID) string { return string(l.Machine.NameOf(id)) }

// eventKinds are the kinds of the core that applications see.
var eventKinds = map[effect.Kind]view.EventKind{
	effect.MemberJoined: view.Joined, effect.MemberUpdated: view.Updated, effect.MemberSuspected: view.Suspected, effect.MemberUnreachable: view.Unreachable,
	effect.MemberRefuted: view.Recovered, effect.MemberSettled: view.Recovered, effect.MemberDied: view.Died, effect.MemberLeft: view.Left,
	effect.MemberForgotten: view.Forgotten, effect.NameConflict: view.NameConflict, effect.NameResolved: view.NameResolved,
	effect.MetaSet: view.MetaSet, effect.MetaDeleted: view.MetaDeleted, effect.SelfRefuted: view.SelfRefuted,
	effect.SelfOutdated: view.IdentityOutdated, effect.Paused: view.Paused, effect.HealthChanged: view.HealthChanged,
	effect.MemberDegraded: view.Degraded, effect.MemberMended: view.Mended, effect.MemberCrashed: view.Crashed,
	effect.SuspicionConfirmed: view.Confirmed, effect.MetaOverdue: view.MetaOverdue, effect.MemberReplaced: view.Replaced,
}

// reasonOf returns the reason of an event for people, one of a fixed set.
func reasonOf(kind view.EventKind, e *effect.Event) string {
	switch {
	case kind == view.Died:
		return "not reached"
	case kind == view.Left && e.By == e.ID:
		return "goodbye"
	case kind == view.Left:
		return "retired"
	}
	return e.Reason
}
