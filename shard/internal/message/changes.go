package message

import "github.com/hearsay-gossip/hearsay/shard/internal/field"

// A request for [Changes] belongs to a subscription, by which one member follows the keys with a prefix at one owner. The Session names
// the subscription, the Name is the prefix, and the Token is a [Poll]. The subscription covers all shards that the owner serves, so the
// request has no targets.
//
// The polls of a subscription follow one another, and Seq numbers them from 0. The owner sends each change once. It answers with Conflict
// if a poll is out of turn or the subscription is unknown. After that or any other failure, the member begins a new subscription.

// Poll is what a request for [Changes] asks for.
type Poll uint64

// The polls. Their numbers are part of the protocol. The last two have no number in the sequence, and may be lost.
const (
	PollWait   Poll = iota // the next digest, as soon as there is anything to report
	PollNow                // the next digest, even if it is empty
	PollHasten             // makes the poll that waits, or else the next one, return at once
	PollEnd                // ends the subscription
)

// IsLongPoll reports whether the owner may hold a request back until something changes.
func (q *Request) IsLongPoll() bool {
	return q.Op == Watch || (q.Op == Changes && Poll(q.Token) == PollWait)
}

// Service is what a member does for the calls of a shard.
type Service uint8

// The services. Their numbers are part of the protocol.
const (
	Unserved Service = iota // it is not the primary
	Served
	Withheld // it is the primary, and waits for absent members
)

// Reset says that a subscriber may have missed changes of a shard. If the shard is served, the subscriber lists it again.
type Reset struct {
	Shard   int
	Service Service
	Awaits  string // the members for which a withheld shard waits
}

// Digest is the content of the response to a poll.
type Digest struct {
	Resets []Reset
	// Shards are those to which the Dots of the response belong.
	Shards []int
	// Items has the present item of each key that has changed, behind the number of its shard. That of a removed key has no record.
	Items string
	// HasMore is set if the digest lacks changes that were due. The next digests then have them.
	HasMore bool
}

// Response returns the response with a digest. Its Value has the items, which are thus not copied, and its Version has the rest.
func (d *Digest) Response() Response {
	b := field.AppendNumbers(nil, bit(d.HasMore), uint64(len(d.Resets)))
	for _, reset := range d.Resets {
		b = field.AppendText(field.AppendNumbers(b, uint64(reset.Shard), uint64(reset.Service)), reset.Awaits)
	}
	b = field.AppendNumbers(b, uint64(len(d.Shards)))
	for _, shard := range d.Shards {
		b = field.AppendNumbers(b, uint64(shard))
	}
	return Response{Version: string(b), Value: d.Items}
}

// ReadDigest decodes the digest in a response, for a map with some number of shards.
func ReadDigest(response *Response, shards int) (Digest, error) {
	in := field.Reader[string]{Rest: response.Version}
	readShard := func() int {
		shard := in.Index()
		if shard >= shards {
			in.Fail()
		}
		return shard
	}
	d := Digest{HasMore: in.Number() != 0}
	for n := in.Number(); n > 0 && in.Err == nil; n-- {
		d.Resets = append(d.Resets, Reset{Shard: readShard(), Service: Service(in.Number()), Awaits: in.Text()})
	}
	for n := in.Number(); n > 0 && in.Err == nil; n-- {
		d.Shards = append(d.Shards, readShard())
	}
	d.Items = response.Value
	return d, in.Err
}
