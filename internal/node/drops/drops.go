// Package drops counts what a node drops, by reason.
package drops

import (
	"net/netip"
	"sync/atomic"

	"github.com/hearsay-gossip/hearsay/seal"
)

// Reason is why a node dropped something. Package seal, the core and the transport have further
// reasons.
type Reason uint8

// The reasons.
const (
	Seal        Reason = iota // a datagram could not be sealed
	Send                      // the system refused a datagram
	SendQueue                 // the peer or the system takes datagrams too slowly
	StreamDial                // frames for a peer to which no stream could be opened
	StreamLost                // frames under way on a stream that broke
	StreamQueue               // frames beyond what may wait for a peer
	StreamLimit               // frames or streams beyond the allowed number of streams
	Frame                     // a frame of impossible length
	MemberEvent               // events beyond what may wait for a subscriber
	Message                   // messages beyond what may wait for a subscriber
	Question                  // questions beyond what may wait for an answer by the application
	Answer                    // answers beyond what may wait for the application
	Report                    // reports on too many members at once
	Files                     // streams not opened, since the process has no file descriptors left
	end
)

var names = [end]string{
	Seal: "seal_error", Send: "send_error", SendQueue: "send_queue_full",
	StreamDial: "stream_unreachable", StreamLost: "stream_lost", StreamQueue: "stream_queue_full",
	StreamLimit: "stream_limit", Frame: "bad_frame", MemberEvent: "member_event_queue_full", Message: "event_queue_full",
	Question: "question_queue_full", Answer: "answer_queue_full", Report: "report_queue_full",
	Files: "no_file_descriptors",
}

// sealReasons is one more than the last reason of package seal.
var sealReasons = len(seal.Reasons()) + 1

// Counter counts drops. Its methods are safe for concurrent use.
type Counter struct {
	own  [end]atomic.Uint64
	seal []refusals // by seal.Reason
}

// refusals counts what package seal refused for one reason.
type refusals struct {
	count atomic.Uint64
	from  atomic.Pointer[netip.AddrPort] // sender of the first one since the last warning; nil: none
}

// NewCounter returns a counter at zero.
func NewCounter() *Counter { return &Counter{seal: make([]refusals, sealReasons)} }

// Of returns the counter for a reason, for code that adds to it by itself.
func (c *Counter) Of(r Reason) *atomic.Uint64 { return &c.own[r] }

// Add counts one drop.
func (c *Counter) Add(r Reason) { c.own[r].Add(1) }

// AddSome counts several drops.
func (c *Counter) AddSome(r Reason, count int) { c.own[r].Add(uint64(count)) }

// Refused counts an error of package seal by its reason, and remembers who has sent the datagram
// or opened the stream. Errors of other packages are not counted.
func (c *Counter) Refused(from netip.AddrPort, err error) {
	why, ok := seal.ReasonOf(err)
	if !ok {
		return
	}
	of := &c.seal[why]
	of.count.Add(1)
	if of.from.Load() == nil { // only the first, so that a flood allocates nothing
		of.from.Store(new(from))
	}
}

// from returns the sender of the first refusal for a reason since the last call; zero if it is
// not known.
func (c *Counter) from(reason string) netip.AddrPort {
	for why := 1; why < sealReasons; why++ {
		if seal.Reason(why).String() == reason {
			if from := c.seal[why].from.Swap(nil); from != nil {
				return *from
			}
		}
	}
	return netip.AddrPort{}
}
