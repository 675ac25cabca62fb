// Package message has what the members of a map say to each other.
//
// Calls and changes have a binary encoding, because they make up nearly all traffic. The other messages are JSON, of which a member
// ignores the fields that it does not know.
package message

import (
	"cmp"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/shard/internal/field"
	"github.com/hearsay-gossip/hearsay/shard/internal/replica"
)

const (
	// KeyMax and ValueMax are the sizes of the largest key and value.
	KeyMax, ValueMax = 1024, 256 << 10
	// CallTimeout is how long a call retries. Deduplication records must outlast it.
	CallTimeout = time.Minute
	// LockLimit is how long a member may hold the lock of a key, which keeps other writers waiting.
	LockLimit = time.Second
	// AnswerMax is the size of the largest response that fits into an answer of the node.
	AnswerMax = 1000 << 10
)

// Now returns the time as messages and records have it, in Unix microseconds.
func Now() uint64 { return Micros(time.Now()) }

// lastSecond is the end of the year 9999 in Unix seconds. RFC 3339, and thus JSON, has no later times.
const lastSecond = 253402300799

// Micros converts a time. It never returns 0, which stands for never. A time before 1970 or after 9999 becomes the nearest within them.
func Micros(t time.Time) uint64 {
	switch seconds := t.Unix(); { // unlike UnixMicro, it cannot overflow
	case seconds < 0:
		return 1
	case seconds > lastSecond:
		return lastSecond * 1e6
	}
	return uint64(max(t.UnixMicro(), 1))
}

// Term is one attempt of a run to own a shard.
type Term struct{ N, Run uint64 }

// Before orders terms.
func (t Term) Before(other Term) bool {
	return cmp.Or(cmp.Compare(t.N, other.N), cmp.Compare(t.Run, other.Run)) < 0
}

// Expiry says when a value that is being written expires. The zero value leaves that to the key's owner.
type Expiry uint64

// Forever is the TTL of a value that never expires.
const Forever = 1<<63 - 1

// After returns the expiry for a TTL, which counts by the owner's clock. A TTL of 0 gives the zero value.
func After(ttl time.Duration) Expiry {
	switch {
	case ttl <= 0:
		return 0
	case ttl == Forever:
		return At(0)
	}
	return Expiry(max(ttl.Microseconds(), 1)) << 1
}

// At returns the expiry for a time; 0 means never.
func At(micros uint64) Expiry { return Expiry(micros<<1 | 1) }

// From returns when a value expires that is written now, or 0.
func (e Expiry) From(now uint64) uint64 {
	if e == 0 || e&1 == 1 {
		return uint64(e >> 1)
	}
	return now + uint64(e>>1)
}

// HasPassed reports whether a value that is written now has expired already.
func (e Expiry) HasPassed(now uint64) bool {
	at := e.From(now)
	return at != 0 && at <= now
}

// Op is the kind of a call.
type Op uint8

// The operations. Their numbers are part of the protocol.
const (
	Get Op = iota
	Put
	Swap // a put or a deletion, if the key still has the given version
	Delete
	Withdraw // changes no key, but leaves the deduplication record of a withdrawn swap
	Lock     // reads a state that may not last, and locks the key until the caller's Swap or Check
	Check    // a swap that writes nothing
	Run      // runs the operation Name with the argument Value
	Watch    // a read that waits until the key has another version; the Session names the watch
	List     // the next items of a shard whose keys begin with Name; Version is the key at which they start
	Count    // the number of keys in a shard
	Fill     // the result of a load that the owner has left to the caller
	Scan     // a List of several shards, in the order of the keys; Token is the size of the page
	Changes  // the changes of the keys with a prefix, in all shards of an owner; see [Poll]
	Touch    // notes that a key has been read from a near copy
	Reads    // a batch of reads; see [AppendOutcome]
	Writes   // a batch of writes
	ops
)

// Spans reports whether a request of this kind is for several shards of one owner; see [Request.Targets]. Release 0.12 knows none of them.
func (op Op) Spans() bool { return op == Scan || op == Changes }

// Writes reports whether a call of this kind may change a shard. It then needs a client session, unless it is a batch of such calls.
func (op Op) Writes() bool { return (Put <= op && op <= Withdraw) || op == Run || op == Writes }

// Flags qualify a request.
type Flags uint16

// The flags. Release 0.12 knows those up to Apart.
const (
	Removes          Flags = 1 << iota // a Swap deletes the key, and a Fill has found none
	Loads                              // a Get loads a missing key
	CanLoad                            // the caller does that if the owner cannot
	Fails                              // the Value of a Fill is the text of an error
	Apart                              // a Get leaves concurrent values unmerged, and a Scan those that it cannot merge
	Batched                            // the call is part of a batch, which must not wait for a load
	Deletes                            // a Scan is for a deletion, so it needs no values, and the owner discards the loads of such keys
	Undoubted                          // a Scan is for a backup, so the owner refuses it if silent members may have writes that it lacks
	Bare                               // a Scan leaves out the values, and keeps the versions and expiries
	ForWrite                           // a Get loads a key for a write, which must still find the value however soon that expires
	GivesUp                            // a Get says only that the caller of an earlier Get with the same Session has gone
	Oversized                          // a Fill Fails because its value is too large to be sent
	Canceled                           // a Fill Fails because its member has canceled the load
	TakesUnconfirmed                   // the caller of a write knows the status Unconfirmed
)

// Request is a call of the map, as the owner gets it.
type Request struct {
	Session, Seq uint64 // of a write: its client session, and its number in that
	Op           Op
	Key, Version string
	// Value is only lent to whoever gets the request; see [Request.Keep].
	Value    []byte
	Promised Term // by the caller, which may know of a later owner

	Shard  int
	Flags  Flags
	Expiry Expiry
	Name   string
	Token  uint64 // names a key lock or a load
	// Follower is the caller's run, if it follows the shard in the promised term. Its copy may then count as the second one.
	Follower uint64
	// Seen is the newest state of the shard that the caller knows. It is set if the call may delete the key.
	Seen replica.Vector
	// Patience is how much longer the caller of an operation waits. It is 0 if there is no deadline.
	Patience time.Duration
	// Targets are the shards of a request that spans several. Shard is the first of them.
	Targets []Target
}

// Target is one shard of a request that spans several.
type Target struct {
	Shard    int
	Promised Term // like that of a request
}

// Keep returns a copy of a request that stays valid.
func (q *Request) Keep() *Request {
	kept := *q
	kept.Value, kept.Targets = slices.Clone(q.Value), slices.Clone(q.Targets)
	return &kept
}

// Size is about the length of the encoded request.
func (q *Request) Size() int {
	return len(q.Key) + len(q.Version) + len(q.Value) + len(q.Name) + 20*len(q.Targets) + 64
}

// AppendTo encodes a request.
func (q *Request) AppendTo(b []byte) []byte {
	b = field.AppendNumbers(field.AppendID(b, q.Session), q.Seq, uint64(q.Op))
	b = field.AppendText(field.AppendText(field.AppendText(b, q.Key), q.Version), q.Value)
	b = field.AppendNumbers(field.AppendID(b, q.Promised.Run), q.Promised.N)
	b = field.AppendText(field.AppendNumbers(b, uint64(q.Shard), uint64(q.Flags), uint64(q.Expiry), q.Token, q.Follower), q.Name)
	b = field.AppendNumbers(b, uint64(q.Patience), uint64(len(q.Seen)))
	for writer, n := range q.Seen {
		b = field.AppendNumbers(field.AppendID(b, writer), n)
	}
	if q.Op.Spans() {
		b = field.AppendNumbers(b, uint64(len(q.Targets)))
		for _, t := range q.Targets {
			b = field.AppendNumbers(field.AppendID(b, t.Promised.Run), t.Promised.N, uint64(t.Shard))
		}
	}
	return b
}

// ReadRequest decodes a request.
func ReadRequest(in *field.Bytes) Request {
	q := Request{Session: in.ID(), Seq: in.Number(), Op: Op(in.Number()), Key: string(in.Text()), Version: string(in.Text()), Value: in.Text()}
	q.Promised = Term{Run: in.ID(), N: in.Number()}
	if q.Op >= ops {
		in.Fail()
	}
	q.Shard, q.Flags, q.Expiry = in.Index(), Flags(in.Number()), Expiry(in.Number())
	q.Token, q.Follower, q.Name, q.Patience = in.Number(), in.Number(), string(in.Text()), time.Duration(in.Number())
	for n := in.Number(); n > 0 && in.Err == nil; n-- {
		if q.Seen == nil {
			q.Seen = replica.Vector{}
		}
		writer := in.ID()
		q.Seen[writer] = in.Number()
	}
	if q.Op.Spans() {
		for n := in.Number(); n > 0 && in.Err == nil; n-- {
			q.Targets = append(q.Targets, Target{Promised: Term{Run: in.ID(), N: in.Number()}, Shard: in.Index()})
		}
	}
	return q
}

// Status is the outcome of a request.
type Status uint8

// The statuses. Their numbers are part of the protocol. Where one has a reason, that is the response's Value.
const (
	OK          Status = iota
	Moved              // the member does not serve the shard, and has done nothing
	Interrupted        // the member may have executed the request, and cannot say whether the result will last
	Conflict
	Incomplete // with the names of the awaited members, if there are any
	Full       // with the name of the member
	TooLarge
	Unmergeable // with a reason
	Unmerged    // the owner has no Merge or is not to use it, and the Value is the record
	NoDisk      // the write is in effect, but too few disks work
	Outdated    // the owner lacks a state that the caller has seen, so it deletes nothing
	NoOperation
	Failed // an operation or a load has failed, with a reason
	_
	LoadIt // the caller is to load the key; the Version is the token for its Fill
)

// Response answers a request. A read of an existing key sets Version and Value.
type Response struct {
	Status         Status
	Version, Value string

	Expires uint64
	Dot     replica.Dot // the change on which the response rests, if there is one
	// Awaits is set if the response is valid only once the caller's own copy has the Dot.
	Awaits bool
	// Forgets is set if the owner lacks the state that the caller has seen, and whoever had it is given up.
	Forgets bool
	// WasMissing is set if a deletion in a batch has found no key.
	WasMissing bool
	// Dots has the Dot for each target of a request that spans several shards, as an ID and a number.
	Dots string
}

// AppendOutcome adds the response to one call of a batch to the Value of the batch's response.
//
// The Value of a batch's request is a sequence of encoded requests, for any shards of one owner. Each outcome begins with the number of
// its request in that sequence. A request without an outcome has had no effect.
func AppendOutcome(b []byte, number int, r *Response) []byte {
	return r.AppendTo(field.AppendNumbers(b, uint64(number)))
}

// Reply takes the response to a request, once. It must not block, since it may be called under the lock of a shard.
type Reply func(Response)

// AppendTo encodes a response.
func (r *Response) AppendTo(b []byte) []byte {
	b = field.AppendText(field.AppendText(field.AppendNumbers(b, uint64(r.Status)), r.Version), r.Value)
	hasDots := r.Dots != ""
	b = field.AppendNumbers(field.AppendID(b, r.Dot.Writer), r.Dot.N, r.Expires, bit(r.Awaits)|bit(r.Forgets)<<1|bit(hasDots)<<2|bit(r.WasMissing)<<3)
	if hasDots {
		b = field.AppendText(b, r.Dots)
	}
	return b
}

func bit(is bool) uint64 {
	if is {
		return 1
	}
	return 0
}

// ReadResponse decodes a response.
func ReadResponse[T field.Text](in *field.Reader[T]) Response {
	r := Response{Status: Status(in.Number()), Version: string(in.Text()), Value: string(in.Text())}
	r.Dot, r.Expires = replica.Dot{Writer: in.ID(), N: in.Number()}, in.Number()
	flags := in.Number()
	r.Awaits, r.Forgets, r.WasMissing = flags&1 != 0, flags&2 != 0, flags&8 != 0
	if hasDots := flags&4 != 0; hasDots {
		r.Dots = string(in.Text())
	}
	return r
}
