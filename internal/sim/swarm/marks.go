package swarm

import (
	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/core/metadata"
	"github.com/hearsay-gossip/hearsay/internal/wire"
)

// Mark is a situation that some runs must reach. A swarm in which it never occurs tests less than
// it seems to.
type Mark uint8

// The marks. Their number cannot change, since it is the size of [Marks].
const (
	markRevived Mark = iota
	markSkipped
	markRepaired
	markRelayed
	markOutdated
	markNameConflict
	markNameResolved
	markPaused
	markForgotten
	markUnhealthy
	markJoinFailed
	markJoinRefused
	markGoodbye
	markRetired
	markRejoined
	markUnsaved
	markGeneration
	markDeleted
	markUnproven
	markNotMember
	markCapped
	markVoid
	markDamaged
	markPulled
	markPulledLarge
	markHeld
	markPassedOn
	markMissed
	markLazy
	markRefused
	markAnswered
	markEnd
)

var markNames = [markEnd]string{
	markRevived: "refuted after being declared dead", markSkipped: "an incarnation skipped",
	markRepaired: "anti-entropy repaired metadata", markRelayed: "a relay used",
	markOutdated: "rollback detected", markNameConflict: "name conflict", markNameResolved: "name conflict resolved",
	markPaused: "pause noticed", markForgotten: "member forgotten", markUnhealthy: "local health at its worst",
	markJoinFailed: "join failed", markJoinRefused: "join refused", markGoodbye: "goodbye confirmed",
	markRetired: "member retired", markRejoined: "back in a later epoch", markUnsaved: "crash with a hung disk",
	markGeneration: "tombstones collected", markDeleted: "metadata deleted", markUnproven: "accusation without a signed record",
	markNotMember: "sender listed as gone", markCapped: "member table full", markVoid: "metadata of an earlier epoch",
	markDamaged: "malformed payload", markPulled: "anti-entropy repaired a message",
	markPulledLarge: "chunked message completed after loss", markHeld: "ordered message held",
	markPassedOn: "span delegated again", markMissed: "message given up and reported", markLazy: "eager turned lazy",
	markRefused: "publisher held back", markAnswered: "query answered",
}

// String says what happened.
func (m Mark) String() string { return markNames[m] }

// Marks counts, for each mark, how often it was reached.
type Marks [markEnd]uint64

// Add adds the counts of another run.
func (m *Marks) Add(other *Marks) {
	for i := range m {
		m[i] += other[i]
	}
}

// Missing returns the marks that were never reached.
func (m *Marks) Missing() []Mark {
	var missing []Mark
	for i, count := range m {
		if count == 0 {
			missing = append(missing, Mark(i))
		}
	}
	return missing
}

// marker counts the marks that a run reaches.
type marker struct {
	*play
	roster *roster

	marks Marks
	dead  map[[2]int]bool // [node, member]: lists it as dead
}

// count adds to the times that a mark was reached.
func (mk *marker) count(m Mark, times uint64) { mk.marks[m] += times }

// stepped notes what a step shows.
func (mk *marker) stepped(slot int, out *core.Output) {
	for i := range out.Events {
		mk.event(slot, &out.Events[i])
	}
	for i := range out.Packets {
		p := &out.Packets[i]
		if len(p.Payload) > 0 && wire.Type(p.Payload[0]) == wire.TypePingReq {
			mk.marks[markRelayed]++
		}
	}
}

// eventMarks are the marks that every event of a kind reaches.
var eventMarks = map[effect.Kind]Mark{
	effect.SelfOutdated: markOutdated, effect.NameConflict: markNameConflict, effect.NameResolved: markNameResolved,
	effect.Paused: markPaused, effect.MemberForgotten: markForgotten, effect.JoinFailed: markJoinFailed,
	effect.JoinRefused: markJoinRefused, effect.LeaveAcked: markGoodbye, effect.MessageMissed: markMissed,
}

func (mk *marker) event(slot int, e *core.Event) {
	count := func(m Mark, when bool) {
		if when {
			mk.marks[m]++
		}
	}
	mark, marked := eventMarks[e.Kind]
	count(mark, marked)
	own := e.ID == mk.c.ID(slot)
	switch e.Kind {
	case effect.MemberRefuted:
		pair := [2]int{slot, mk.roster.indexOf(e.ID)}
		count(markRevived, mk.dead[pair])
		delete(mk.dead, pair)
		count(markSkipped, e.Claim.Incarnation > 1)
	case effect.MemberJoined:
		count(markRejoined, e.Claim.Epoch > 1)
	case effect.MemberDied:
		mk.dead[[2]int{slot, mk.roster.indexOf(e.ID)}] = true
	case effect.HealthChanged:
		count(markUnhealthy, e.Count > 0 && e.Count == mk.s.config().timing.HealthMax)
	case effect.MemberLeft:
		count(markRetired, e.By != e.ID)
	case effect.MetaSet:
		count(markRepaired, !own && e.Hops == 0)
	case effect.MetaDeleted:
		count(markDeleted, !own)
		g, _ := mk.c.Machine(slot).MetaVersion(e.ID)
		count(markGeneration, own && g > metadata.FirstGeneration(mk.c.Machine(slot).Member(0).Claim.Epoch))
	}
}

// drops records the reasons for which nodes dropped packets. The counts of nodes that were
// killed are lost.
func (mk *marker) drops() {
	marks := map[string]Mark{
		"unproven": markUnproven, "not_member": markNotMember, "limit_members": markCapped, "void_generation": markVoid,
	}
	for slot := range mk.c.Len() {
		if m := mk.c.Machine(slot); m != nil {
			m.Drops(func(reason string, count uint64) {
				if mark, ok := marks[reason]; ok {
					mk.marks[mark] += count
				}
			})
		}
	}
}
