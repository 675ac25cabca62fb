package host

import (
	"errors"
	"fmt"
	"time"

	"github.com/hearsay-gossip/hearsay/shard/internal/call"
	"github.com/hearsay-gossip/hearsay/shard/internal/link"
	"github.com/hearsay-gossip/hearsay/shard/internal/message"
	"github.com/hearsay-gossip/hearsay/shard/internal/replica"
)

// keyLock holds back the writers of one key, while a member updates it or an operation runs. They pass in the order of their arrival.
type keyLock struct {
	queue []parked
	bytes int         // of the queue
	token uint64      // of the member that holds the lock; 0 for an operation
	timer *time.Timer // takes the lock from that member
}

// queueMax and queueBytes bound the calls at one key lock. Further callers try again later.
const queueMax, queueBytes = 1 << 14, 16 << 20

func (lock *keyLock) stopTimer() {
	if lock.timer != nil {
		lock.timer.Stop()
	}
}

// holdBack has a call wait if its key is locked, and reports whether it has.
func (v *server) holdBack(c parked) bool {
	lock := v.locks[c.Key]
	needsKey := c.Op == message.Lock || (c.Op.Writes() && c.Op != message.Withdraw)
	switch {
	case lock == nil, !needsKey, c.Token != 0 && c.Token == lock.token:
		return false
	case len(lock.queue) < queueMax && lock.bytes < queueBytes:
		if c.Patience > 0 && c.deadline.IsZero() {
			c.deadline = time.Now().Add(c.Patience)
		}
		lock.queue, lock.bytes = append(lock.queue, c.keep()), lock.bytes+c.Size()
	default:
		c.Refuse(message.Moved, "")
	}
	return true
}

func (v *server) lockKey(key string, lock *keyLock) {
	if v.locks == nil {
		v.locks = map[string]*keyLock{}
	}
	v.locks[key] = lock
}

// unlockKey releases a lock, and executes the calls that have waited, until one of them locks the key again.
func (v *server) unlockKey(key string, lock *keyLock) {
	lock.stopTimer()
	delete(v.locks, key)
	for i, c := range lock.queue {
		lock.bytes -= c.Size()
		if !c.deadline.IsZero() && time.Now().After(c.deadline) { // running it would only delay those who still wait
			c.Refuse(message.Moved, "")
			continue
		}
		v.serve(c) // the primary may have stepped down with the call before
		if next := v.locks[key]; next != nil && !v.hasEnded() {
			next.queue, next.bytes = lock.queue[i+1:], lock.bytes
			clear(lock.queue[:i+1])
			return
		}
	}
}

// grantLock gives a member the key's record, and keeps other writers out until it has made its swap. The record need not be committed,
// since only a swap or a check confirms it to a caller.
func (v *server) grantLock(c parked, found replica.Record) {
	if v.locks[c.Key] == nil { // otherwise this is a retry
		key, lock := c.Key, &keyLock{token: c.Token}
		lock.timer = time.AfterFunc(message.LockLimit, func() {
			v.locked(func() {
				if !v.hasEnded() && v.locks[key] == lock {
					v.unlockKey(key, lock)
				}
			})
		})
		v.lockKey(key, lock)
	}
	r, reply := v.host.describe(c, found)
	r.Dot = replica.Dot{}
	reply(r)
}

// releaseLock releases the lock of a call that has been answered, if it holds one.
func (v *server) releaseLock(c parked) {
	if c.Token == 0 || v.hasEnded() {
		return
	}
	if lock := v.locks[c.Key]; lock != nil && lock.token == c.Token {
		v.unlockKey(c.Key, lock)
	}
}

// Operation is a function of the program that runs at the owner of a key. Only the text of its error reaches the caller.
type Operation func(e message.Entry, argument []byte, expiry message.Expiry) (_ message.Edit, result []byte, _ error)

// Register makes this member run an operation under a name, in place of any earlier one.
func (h *Host) Register(name string, op Operation) { h.operations.Store(name, op) }

// runOperation runs the operation of a call in a goroutine of its own, under the key's lock.
func (v *server) runOperation(c parked, old replica.Record) {
	op, has := v.host.operations.Load(c.Name)
	if !has {
		c.Refuse(message.NoOperation, "")
		return
	}
	c = c.keep()
	lock := new(keyLock)
	v.lockKey(c.Key, lock)
	go func() {
		edit, result, failure := message.Edit{}, "", message.Response{Status: message.Failed, Value: "the operation has ended its goroutine"}
		defer v.host.evict()
		defer v.locked(func() { v.finishOperation(c, lock, old, edit, result, failure) })
		edit, result, failure = v.host.evaluate(op.(Operation), c, old)
	}()
}

// evaluate runs an operation. It returns an edit and the result for the deduplication record, or else a response whose status is not OK.
func (h *Host) evaluate(op Operation, c parked, old replica.Record) (edit message.Edit, _ string, failure message.Response) {
	entry, err := h.resolve(c.Key, old)
	if err != nil {
		return edit, "", message.Response{Status: message.Unmergeable, Value: err.Error()}
	}
	var result []byte
	err = call.Guard(h.node, c.Name, func() (err error) {
		edit, result, err = op(entry, c.Value, c.Expiry)
		return err
	})
	switch {
	case errors.Is(err, call.ErrTooLarge), err == nil && (len(edit.Value) > message.ValueMax || len(result) > link.ResultMax):
		failure = message.Response{Status: message.TooLarge, Value: fmt.Sprintf("an operation may set %d bytes, and return %d", message.ValueMax, link.ResultMax)}
	case err != nil:
		failure = message.Response{Status: message.Failed, Value: fmt.Sprintf("%.8192s", err)}
	}
	return edit, replica.ResultOf(old, result), failure
}

func (v *server) finishOperation(c parked, lock *keyLock, old replica.Record, edit message.Edit, result string, failure message.Response) {
	if v.hasEnded() {
		c.Refuse(message.Moved, "")
		return
	}
	switch {
	case v.Copy().Get(c.Key) != old: // it has expired, or been evicted or loaded
		lock.queue, lock.bytes = append([]parked{c}, lock.queue...), lock.bytes+c.Size()
	case failure.Status != message.OK:
		v.primary.RespondForKey(c.Call, failure, old)
	case edit.Action == message.Leave:
		v.use(c.Key, 1)
		_, answer := replica.SplitResult(result)
		v.primary.RespondForKey(c.Call, message.Response{Value: answer}, old)
	default:
		v.write(c, old, edit, result, message.Now())
	}
	if !v.hasEnded() {
		v.unlockKey(c.Key, lock)
	}
}
