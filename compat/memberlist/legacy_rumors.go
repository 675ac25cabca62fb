package memberlist

import (
	"cmp"
	"math"
	"slices"
)

// legacyRumors are the claims that are still being spread, one for each member at most.
type legacyRumors struct {
	list   []*legacyRumor
	byName map[string]*legacyRumor
}

type legacyRumor struct {
	name    string
	message []byte
	sent    int
}

func (r *legacyRumors) add(name string, message []byte) {
	if old := r.byName[name]; old != nil {
		old.message, old.sent = message, 0
		return
	}
	if r.byName == nil {
		r.byName = make(map[string]*legacyRumor)
	}
	r.byName[name] = &legacyRumor{name: name, message: message}
	r.list = append(r.list, r.byName[name])
}

// legacyTransmits returns how often a message is sent in a cluster of some size.
func legacyTransmits(mult, members int) int {
	return mult * int(math.Ceil(math.Log10(float64(members+1))))
}

// Rumors returns encoded claims for one packet, and the room that they leave. Those that were sent
// least often come first.
func (m *legacyMachine) Rumors(room int) (messages [][]byte, left int) {
	r, most := &m.rumors, legacyTransmits(m.Settings.RetransmitMult, len(m.members))
	slices.SortStableFunc(r.list, func(a, b *legacyRumor) int { return cmp.Compare(a.sent, b.sent) })
	r.list = slices.DeleteFunc(r.list, func(each *legacyRumor) bool {
		if len(each.message)+legacyPartOverhead > room {
			return false
		}
		room -= len(each.message) + legacyPartOverhead
		messages = append(messages, each.message)
		if each.sent++; each.sent < most {
			return false
		}
		delete(r.byName, each.name)
		return true
	})
	return messages, room
}

// Queued returns the number of claims that are still being spread.
func (m *legacyMachine) Queued() int { return len(m.rumors.list) }

// Spreading reports whether the latest claim of this node about itself is still being spread to a
// live member.
func (m *legacyMachine) Spreading() bool {
	return m.rumors.byName[m.self] != nil && slices.ContainsFunc(m.order, func(name string) bool { return m.members[name].State.Live() })
}
