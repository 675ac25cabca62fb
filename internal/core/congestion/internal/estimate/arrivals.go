package estimate

import (
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/member"
)

// Arrivals remembers what has last come out of the network, from any peer. A queue keeps the order of packets and
// keeps delivering them, so these times tell a queue from a loss, and from blocked UDP.
//
// The times are plain observations, and are never reset. Each is 0 until the first such arrival.
type Arrivals struct {
	period time.Duration

	response     member.Time // when the last response came
	request      member.Time // when the request for that response was sent
	newest       member.Time // when the newest datagram was sent that has got a response
	streamPinged member.Time // when the last ping was sent that got a prompt response on a stream

	datagram  member.Time  // when the last datagram came by UDP
	message   member.Time  // when the last message of another member came
	detouring effect.Timer // a datagram has recently taken a stream
}

// NewArrivals returns a record without any arrival.
func NewArrivals(period time.Duration) Arrivals { return Arrivals{period: period} }

// OnResponse records the response to a datagram.
func (a *Arrivals) OnResponse(now, sent member.Time) {
	a.response = now
	a.request = sent
	a.newest = max(a.newest, sent)
}

// OnPromptStream records the prompt response to a ping on a stream.
func (a *Arrivals) OnPromptStream(sent member.Time) { a.streamPinged = sent }

// OnDatagram records that a datagram has come by UDP.
func (a *Arrivals) OnDatagram(now member.Time) { a.datagram = now }

// OnMessage records that a message of another member has come.
func (a *Arrivals) OnMessage(now member.Time) { a.message = now }

// OnDetour records that a datagram takes a stream.
func (a *Arrivals) OnDetour(now member.Time) { a.detouring.Start(now, UnansweredPeriods*a.period) }

// LastResponse returns when the last response came.
func (a *Arrivals) LastResponse() member.Time { return a.response }

// LastAnswered returns when the request for the last response was sent.
func (a *Arrivals) LastAnswered() member.Time { return a.request }

// LastTrip returns the round trip of the last response.
func (a *Arrivals) LastTrip() time.Duration { return a.response.Sub(a.request) }

// NewestAnswered returns when the newest datagram was sent that has got a response.
func (a *Arrivals) NewestAnswered() member.Time { return a.newest }

// LastDatagram returns when the last datagram came by UDP.
func (a *Arrivals) LastDatagram() member.Time { return a.datagram }

// LastMessage returns when the last message of another member came.
func (a *Arrivals) LastMessage() member.Time { return a.message }

// Overtaken reports whether a later datagram, or a later ping on a stream, has got a response.
func (a *Arrivals) Overtaken(sent member.Time) bool { return max(a.newest, a.streamPinged) > sent }

// WithoutUDP reports whether this node's datagrams take streams, and none has recently come by UDP.
func (a *Arrivals) WithoutUDP(now member.Time) bool {
	return a.detouring.Running(now) && now.Sub(a.datagram) >= 2*a.period
}

// LastResponseDetoured reports whether the last response has come on a stream.
func (a *Arrivals) LastResponseDetoured() bool {
	return a.detouring.Running(a.response) && a.datagram < a.response
}
