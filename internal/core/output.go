package core

import (
	"net/netip"
	"slices"

	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/member"
)

// Types of package effect that drivers use.
type (
	// Event is one thing that happened.
	Event = effect.Event
	// Kind says what happened.
	Kind = effect.Kind
	// Lane is how a payload travels.
	Lane = effect.Lane
	// Peer is where a payload came from.
	Peer = effect.Peer
	// Keys signs and verifies.
	Keys = effect.Keys
)

// The lanes; see package effect.
const (
	Datagram = effect.Datagram
	Stream   = effect.Stream
)

// Packet is one payload to be sealed and sent.
type Packet struct {
	To      member.NodeID // zero: any node that answers at Addr
	Addr    netip.AddrPort
	Lane    Lane
	Payload []byte
	// Knock asks for a connection to Addr that is closed at once, without a handshake or a payload. If
	// it cannot be made, the driver answers with [Unreachable].
	Knock bool
	// Fresh asks for another connection to To than those in use, which may hang.
	Fresh bool
	// Small asks for packets of at most 1,280 bytes, if a connection has to be opened.
	Small bool
	// Tail is the rest of the payload, if a frame ends with a part of a large message. So that
	// part need not be copied. It never changes.
	Tail []byte
}

// Output is what a step asks for. It and all it points to are valid until the
// next step of the same machine. Packets and events are in order.
type Output struct {
	Packets []Packet
	Events  []Event
	// Save asks the driver to put the shared facts on the disk, as they are now or later, and then to step the
	// machine with [Saved]. No other save is asked for until then. It needs [Config.Disk].
	Save bool

	arena []byte // payloads of datagrams, one after the other
	ends  []int  // where the payload of each packet ends in the arena, or notInArena
	slack struct{ packets, arena effect.Slack }
}

func (o *Output) reset(now Time) {
	effect.Trim(&o.slack.packets, now, &o.Packets)
	effect.Trim(&o.slack.arena, now, &o.arena)
	o.Packets, o.Events, o.arena, o.ends = o.Packets[:0], nil, o.arena[:0], o.ends[:0]
}

// add adds a packet whose payload was just appended to the arena.
func (o *Output) add(s *effect.Send) {
	o.Packets = append(o.Packets, Packet{To: s.To, Addr: s.Addr, Lane: s.Lane, Fresh: s.Fresh, Small: s.Small})
	o.ends = append(o.ends, len(o.arena))
}

// notInArena is in Output.ends for a packet whose payload is not in the arena.
const notInArena = -1

// addWhole adds a packet whose payload is elsewhere, and stays there until the next step.
func (o *Output) addWhole(s *effect.Send, payload, tail []byte) {
	o.Packets = append(o.Packets, Packet{To: s.To, Addr: s.Addr, Lane: s.Lane, Fresh: s.Fresh, Small: s.Small, Payload: payload, Tail: tail})
	o.ends = append(o.ends, notInArena)
}

// Join copies the tail of each packet into its payload, for drivers that read payloads.
func (o *Output) Join() {
	for i := range o.Packets {
		p := &o.Packets[i]
		if len(p.Tail) > 0 {
			p.Payload, p.Tail = slices.Concat(p.Payload, p.Tail), nil
		}
	}
}

// finish sets the payloads of the packets that are in the arena. Before that, the arena could
// still grow and move.
func (o *Output) finish() {
	start := 0
	for i, end := range o.ends {
		if end != notInArena {
			o.Packets[i].Payload = o.arena[start:end:end]
			start = end
		}
	}
}
