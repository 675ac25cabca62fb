// Package effect has the types of what a sub-machine asks for: packets to send, rumors to spread,
// and events to report. A sub-machine performs no I/O. It adds what it wants to an [Out], and
// package core passes that on to the driver.
//
// A machine reuses one Out, so that an ordinary step allocates nothing. The contents are valid
// until the next [Out.Reset].
package effect

import (
	"errors"
	"net/netip"
	"slices"

	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// ErrBackpressure is wrapped by errors of sub-machines that refuse to send more, since the other
// members cannot keep up.
var ErrBackpressure = errors.New("too many messages in flight")

// Lane is how a payload travels.
type Lane uint8

// The lanes.
const (
	// Datagram: one sealed packet, may be lost.
	Datagram Lane = iota
	// Stream: one frame on an ordered connection to the peer, opened if there
	// is none; lost only with the connection.
	Stream
)

// String returns "datagram" or "stream".
func (l Lane) String() string {
	if l == Stream {
		return "stream"
	}
	return "datagram"
}

// Use says what a send is for, which decides whether it may take another lane; see package route.
type Use uint8

// The uses.
const (
	// Data takes whichever lane works.
	Data Use = iota
	// Test is a ping or its ack. It keeps its lane, so that it shows whether the lane works.
	Test
	// LargeTest is a Test in a datagram that is larger than all others.
	LargeTest
	// Knock has no payload. It only asks whether a connection can be made.
	Knock
	// Fixed is a datagram that takes no detour, and to which nothing is added.
	Fixed
	// Detoured is a datagram of Data that goes over a stream.
	Detoured
	// Tunnelled is a frame of Data that a tunnel has taken.
	Tunnelled
)

// Send is one payload for one peer.
type Send struct {
	To    member.NodeID // zero: any node that answers at Addr
	Addr  netip.AddrPort
	Lane  Lane
	Use   Use
	Fresh bool // a frame that must not use a connection that was opened for others
	// Small asks for small TCP segments, if a connection has to be opened.
	Small bool
	// Urgent marks a datagram that a verdict waits for. Without UDP it is worth a new connection.
	Urgent     bool
	start, end int
	tail       []byte // the rest of the payload, which is not in the arena
}

// RumorKey names what a rumor is about: a newer rumor with the same key
// replaces the older one.
type RumorKey struct {
	Kind    RumorKind
	Subject member.NodeID
	Detail  uint64 // tells apart rumors of one kind about one subject
}

// RumorKind says what kind of news a rumor has. Some kinds are part of the root, see
// [RumorKind.InRoot].
type RumorKind uint8

// The kinds of rumor.
const (
	// Membership: a record or a verdict; part of the root.
	Membership RumorKind = iota
	// Suspicion: an accusation that may yet be refuted; not part of the root.
	Suspicion
	// MetaWrite: a new write of metadata; part of the root.
	MetaWrite
	// SharedWrite: a new write of a shared fact, which has roots of its own.
	SharedWrite
	// Refusal: the host of a suspect or dead member refuses streams; not part of the root.
	Refusal
	// Lateness: a suspect answers late, so it is alive; not part of the root.
	Lateness
)

// InRoot reports whether the news of such rumors is part of [wire.Root]. If so, there is no use in
// repeating them once peers have the same root.
func (k RumorKind) InRoot() bool {
	return k != Suspicion && k != SharedWrite && k != Refusal && k != Lateness
}

// InlineMax is the largest size of a key and its value that travel as a rumor. Together with the
// owner, the signature and a ping they stay well within a datagram. A larger write is only
// announced, and members then request it.
const InlineMax = 640

// Rumor is one encoded message to be spread.
type Rumor struct {
	Key        RumorKey
	start, end int
}

// Out collects effects. Not for concurrent use.
type Out struct {
	Sends  []Send
	Rumors []Rumor
	Events []Event
	// AddMetadata adds the metadata of a member to the open send, for [Out.Introduce]. nil: members
	// have none.
	AddMetadata func(id member.NodeID)

	arena []byte
	slack struct{ sends, rumors, events, arena Slack }
}

// Begin empties the collection for the next step, like Reset, and gives back the memory that
// only a burst has needed.
func (o *Out) Begin(now member.Time) {
	Trim(&o.slack.sends, now, &o.Sends)
	Trim(&o.slack.rumors, now, &o.Rumors)
	Trim(&o.slack.events, now, &o.Events)
	Trim(&o.slack.arena, now, &o.arena)
	o.Reset()
}

// Reset empties the collection and keeps its memory.
func (o *Out) Reset() {
	clear(o.Events) // they hold payloads
	clear(o.Sends)  // their tails are payloads, too
	o.Sends, o.Rumors, o.Events, o.arena = o.Sends[:0], o.Rumors[:0], o.Events[:0], o.arena[:0]
}

// Payload returns the payload of a send; valid until Reset.
func (o *Out) Payload(s *Send) []byte {
	head, tail := o.Parts(s)
	return append(head, tail...)
}

// Parts returns the payload of a send in two parts. The second part is empty unless the last
// message was added with a tail, by [Out.AddShared] or [Out.AddEncoded]. The first is valid until
// Reset, the second for ever.
func (o *Out) Parts(s *Send) (head, tail []byte) { return o.arena[s.start:s.end:s.end], s.tail }

// Body returns the encoded message of a rumor; valid until Reset.
func (o *Out) Body(r *Rumor) []byte { return o.arena[r.start:r.end:r.end] }

// Open starts a send; [Out.Add] appends messages to it.
func (o *Out) Open(to member.NodeID, addr netip.AddrPort, lane Lane) {
	n := len(o.arena)
	o.Sends = append(o.Sends, Send{To: to, Addr: addr, Lane: lane, start: n, end: n})
}

// Reopen reports whether the send opened last goes to the same peer on the same lane, and more
// messages can be added to it. So two answers to one packet can become one.
func (o *Out) Reopen(to member.NodeID, addr netip.AddrPort, lane Lane) bool {
	if len(o.Sends) == 0 {
		return false
	}
	s := o.Last()
	return s.To == to && s.Addr == addr && s.Lane == lane && s.end == len(o.arena)
}

// Add appends a message to the send opened last.
func (o *Out) Add(m wire.Message) { o.AddTail(m, nil) }

// AddTail appends a message that ends with a tail, which its AppendBody leaves out. It is Add without
// moving the tail to make room for the length of the message.
func (o *Out) AddTail(m wire.Message, tail []byte) {
	o.checkOpen()
	o.arena = append(wire.AppendHead(o.arena, m, len(tail)), tail...)
	o.Last().end = len(o.arena)
}

// AddShared appends a message that ends with a tail, which its AppendBody leaves out. The
// tail is not copied, and must never change.
func (o *Out) AddShared(m wire.Message, tail []byte) {
	o.checkOpen()
	o.arena = wire.AppendHead(o.arena, m, len(tail))
	s := o.Last()
	s.end, s.tail = len(o.arena), tail
}

// AddBody appends a message whose body is already encoded.
func (o *Out) AddBody(t wire.Type, body []byte) {
	o.checkOpen()
	o.arena = wire.AppendBody(o.arena, t, body)
	o.Last().end = len(o.arena)
}

// Introduce appends the record of a member with its metadata.
func (o *Out) Introduce(r wire.SignedRecord) {
	o.AddRecord(r)
	if o.AddMetadata != nil {
		o.AddMetadata(r.ID())
	}
}

// AddRecord appends the record of a member, and nothing else.
func (o *Out) AddRecord(r wire.SignedRecord) {
	o.checkOpen()
	o.arena = wire.AppendBody(o.arena, wire.TypeRecord, r)
	o.Last().end = len(o.arena)
}

// AddEncoded appends encoded messages, none of which is a record, in the two parts that
// [Out.Parts] returns. The tail is not copied, and must never change.
func (o *Out) AddEncoded(head, tail []byte) {
	o.checkOpen()
	o.arena = append(o.arena, head...)
	s := o.Last()
	s.end, s.tail = len(o.arena), tail
}

// checkOpen panics if the last send cannot be continued: it must be one piece of the arena, so no
// rumor may be spread between its opening and its last message. If the send ends with a tail,
// checkOpen copies that into the arena, since more is to follow.
func (o *Out) checkOpen() {
	if len(o.Sends) == 0 || o.Last().end != len(o.arena) {
		panic("effect: message added to a send that is no longer open")
	}
	if s := o.Last(); s.tail != nil {
		o.arena = append(o.arena, s.tail...)
		s.end, s.tail = len(o.arena), nil
	}
}

// Last returns the send opened last.
func (o *Out) Last() *Send { return &o.Sends[len(o.Sends)-1] }

// Size returns the bytes in a send so far.
func (s *Send) Size() int { return s.end - s.start + len(s.tail) }

// Spread asks for a message to be spread as a rumor.
func (o *Out) Spread(key RumorKey, m wire.Message) {
	start := len(o.arena)
	o.arena = wire.Append(o.arena, m)
	o.Rumors = append(o.Rumors, Rumor{Key: key, start: start, end: len(o.arena)})
}

// SpreadRecord is Spread for the record of a member.
func (o *Out) SpreadRecord(key RumorKey, r wire.SignedRecord) {
	start := len(o.arena)
	o.arena = wire.AppendBody(o.arena, wire.TypeRecord, r)
	o.Rumors = append(o.Rumors, Rumor{Key: key, start: start, end: len(o.arena)})
}

// Retract removes the rumors and events of this step about a member. It reports whether one of the
// events was that the member had joined.
func (o *Out) Retract(id member.NodeID) (joined bool) {
	o.Rumors = slices.DeleteFunc(o.Rumors, func(r Rumor) bool { return r.Key.Subject == id })
	o.Events = slices.DeleteFunc(o.Events, func(e Event) bool {
		joined = joined || e.ID == id && e.Kind == MemberJoined
		return e.ID == id
	})
	return joined
}

// Report records an event.
func (o *Out) Report(e Event) { o.Events = append(o.Events, e) }

// Contact is a member and where it is reached.
type Contact struct {
	ID   member.NodeID
	Addr netip.AddrPort
}

// Peer is where a payload came from: an authenticated sender, the address it
// used, and the lane on which an answer should go back.
type Peer struct {
	ID   member.NodeID
	Addr netip.AddrPort
	Lane Lane
	// Detoured marks a datagram that came on a stream, and so does not show that UDP works.
	Detoured bool
}
