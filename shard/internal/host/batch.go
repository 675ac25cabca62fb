package host

import (
	"sync"

	"github.com/hearsay-gossip/hearsay/shard/internal/field"
	"github.com/hearsay-gossip/hearsay/shard/internal/message"
	"github.com/hearsay-gossip/hearsay/shard/internal/replication"
)

// batch collects the outcomes of the calls in one request.
type batch struct {
	reply message.Reply

	mu       sync.Mutex // it comes after the lock of a shard
	outcomes *[]byte
	open     int // the calls without an outcome, and one more while further calls may begin
}

// outcomeBuffers has empty buffers for outcomes. The garbage collector frees them when a map is idle.
var outcomeBuffers = sync.Pool{New: func() any { return new([]byte) }}

// outcomesMax is the size at which a batch begins no further calls. One more value, and the outcomes without values, still fit into an answer.
const outcomesMax = message.AnswerMax - 2*message.ValueMax

// serveBatch executes the calls of a batch in their order, each as if it had come alone. It replies when all have their responses.
func (h *Host) serveBatch(q *message.Request, reply message.Reply) {
	b, arrived := &batch{reply: reply, outcomes: outcomeBuffers.Get().(*[]byte), open: 1}, h.noteAwake()
	defer b.end(0, nil)
	var inner message.Request
	in := field.Bytes{Rest: q.Value}
	for number := 0; in.More(); number++ {
		inner = message.ReadRequest(&in)
		s, err := h.shardAt(inner.Shard)
		isValid := in.Err == nil && err == nil && mayBeIn(q.Op, inner.Op)
		if !isValid || !b.begin() {
			return
		}
		inner.Flags |= message.Batched
		end := func(r message.Response) { b.end(number, &r) }
		s.take(parked{Call: replication.Call{Request: &inner, Reply: end, Arrived: arrived}})
	}
}

// mayBeIn reports whether a batch of some kind may have a call.
func mayBeIn(batch, call message.Op) bool {
	if batch == message.Writes {
		return call == message.Put || call == message.Delete
	}
	return call == message.Get || call == message.Count || call == message.Touch
}

// begin reports whether there is room for the outcome of another call, and then awaits that.
func (b *batch) begin() (hasRoom bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	hasRoom = len(*b.outcomes) < outcomesMax
	if hasRoom {
		b.open++
	}
	return hasRoom
}

// end takes the response to a call, or nil when no further call begins.
func (b *batch) end(number int, r *message.Response) {
	b.mu.Lock()
	if r != nil {
		b.add(number, r)
	}
	b.open--
	isLast := b.open == 0
	b.mu.Unlock()
	if isLast {
		b.reply(message.Response{Value: string(*b.outcomes)})
		*b.outcomes = (*b.outcomes)[:0]
		outcomeBuffers.Put(b.outcomes)
	}
}

// add adds an outcome. Reads that have waited for commits could overfill the answer. They are left out, so that their caller repeats them.
func (b *batch) add(number int, r *message.Response) {
	hasValue := r.Version != ""
	if hasValue && len(*b.outcomes)+len(r.Value) > outcomesMax+message.ValueMax {
		return
	}
	*b.outcomes = message.AppendOutcome(*b.outcomes, number, r)
}

// sayingMissing returns the reply for the deletion of a missing key.
func sayingMissing(reply message.Reply) message.Reply {
	return func(r message.Response) {
		r.WasMissing = true
		reply(r)
	}
}
