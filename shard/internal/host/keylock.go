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

func (g *keyLock) stopTimer() {
	if g.timer != nil {
		g.timer.Stop()
	}
}

// holdBack has a call wait if its key is locked, and reports whether it has.
func (l *lead) holdBack(c parked) bool {
	g := l.locks[c.Key]
	needsKey := c.Op == message.Lock || (c.Op.Writes() && c.Op != message.Withdraw)
	switch {
	case g == nil, !needsKey, c.Token != 0 && c.Token == g.token:
		return false
	case len(g.queue) < queueMax && g.bytes < queueBytes:
		if c.Patience > 0 && c.deadline.IsZero() {
			c.deadline = time.Now().Add(c.Patience)
		}
		g.queue, g.bytes = append(g.queue, c.keep()), g.bytes+c.Size()
	default:
		c.refuse(message.Moved, "")
	}
	return true
}

func (l *lead) lockKey(key string, g *keyLock) {
	if l.locks == nil {
		l.locks = map[string]*keyLock{}
	}
	l.locks[key] = g
}

// unlockKey releases a lock, and executes the calls that have waited, until one of them locks the key again.
func (l *lead) unlockKey(key string, g *keyLock) {
	g.stopTimer()
	delete(l.locks, key)
	for i, c := range g.queue {
		g.bytes -= c.Size()
		if !c.deadline.IsZero() && time.Now().After(c.deadline) { // running it would only delay those who still wait
			c.refuse(message.Moved, "")
			continue
		}
		l.serve(c) // the lead may have ended with the call before
		if next := l.locks[key]; next != nil && l.lead == l {
			next.queue, next.bytes = g.queue[i+1:], g.bytes
			clear(g.queue[:i+1])
			return
		}
	}
}

// grantLock gives a member the key's record, and keeps other writers out until it has made its swap. The record need not be secure,
// since only a swap or a check confirms it to a caller.
func (l *lead) grantLock(c parked, found replica.Record) {
	if l.locks[c.Key] == nil { // otherwise this is a retry
		key, g := c.Key, &keyLock{token: c.Token}
		g.timer = time.AfterFunc(message.LockLimit, func() {
			l.locked(func() {
				if l.lead == l && l.locks[key] == g {
					l.unlockKey(key, g)
				}
			})
		})
		l.lockKey(key, g)
	}
	r, reply := l.host.describe(c, found)
	r.Dot = replica.Dot{}
	reply(r)
}

// releaseLock releases the lock of a call that has been answered, if it holds one.
func (l *lead) releaseLock(c parked) {
	if c.Token == 0 || l.lead != l {
		return
	}
	if g := l.locks[c.Key]; g != nil && g.token == c.Token {
		l.unlockKey(c.Key, g)
	}
}

// Operation is a function of the program that runs at the owner of a key. Only the text of its error reaches the caller.
type Operation func(e message.Entry, argument []byte, expiry message.Expiry) (_ message.Edit, result []byte, _ error)

// Register makes this member run an operation under a name, in place of any earlier one.
func (h *Host) Register(name string, op Operation) { h.operations.Store(name, op) }

func responseOf(dedupResult string) message.Response {
	_, answer := replica.SplitResult(dedupResult)
	return message.Response{Value: answer}
}

// runOperation runs the operation of a call in a goroutine of its own, under the key's lock.
func (l *lead) runOperation(c parked, old replica.Record) {
	op, has := l.host.operations.Load(c.Name)
	if !has {
		c.refuse(message.NoOperation, "")
		return
	}
	c = c.keep()
	g := new(keyLock)
	l.lockKey(c.Key, g)
	go func() {
		edit, result, failure := message.Edit{}, "", message.Response{Status: message.Failed, Value: "the operation has ended its goroutine"}
		defer l.host.evict()
		defer l.locked(func() { l.finishOperation(c, g, old, edit, result, failure) })
		edit, result, failure = l.host.evaluate(op.(Operation), c, old)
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

func (l *lead) finishOperation(c parked, g *keyLock, old replica.Record, edit message.Edit, result string, failure message.Response) {
	if l.lead != l {
		c.refuse(message.Moved, "")
		return
	}
	switch {
	case l.copy.Get(c.Key) != old: // it has expired, or been evicted or loaded
		g.queue, g.bytes = append([]parked{c}, g.queue...), g.bytes+c.Size()
	case failure.Status != message.OK:
		l.answer(c, failure, l.positionOf(c.Key, old), false)
	case edit.Action == message.Leave:
		l.use(c.Key, true)
		l.answer(c, responseOf(result), l.positionOf(c.Key, old), false)
	default:
		l.write(c, old, edit, result, message.Now())
	}
	if l.lead == l {
		l.unlockKey(c.Key, g)
	}
}
