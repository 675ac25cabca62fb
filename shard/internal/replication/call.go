package replication

import (
	"slices"

	"github.com/hearsay-gossip/hearsay/shard/internal/message"
	"github.com/hearsay-gossip/hearsay/shard/internal/replica"
)

// Call is a request that has reached the primary, with the way back to its caller.
type Call struct {
	*message.Request
	Reply message.Reply
	// Arrived is when the call has arrived, by any clock of the driver; see [Primary.InterruptBefore].
	Arrived int64
}

// Refuse responds to a call that has had no effect.
func (c Call) Refuse(status message.Status, reason string) {
	c.Reply(message.Response{Status: status, Value: reason})
}

// Admission is what has become of a call before its execution.
type Admission uint8

// The admissions.
const (
	Admitted Admission = iota // the driver is to execute the call
	Finished                  // the call has its final response, or will get it
	Deferred                  // its caller has been told to try again
)

// Admit decides whether a call may be executed, and responds to it if not.
func (p *Primary) Admit(c Call) Admission {
	s, isWrite := p.shard, c.Op.Writes()
	switch {
	case p.isWaiting, c.Flags&message.Undoubted != 0 && len(p.silent) > 0:
		c.Refuse(message.Incomplete, p.awaits)
	case isWrite && p.hasApplied(c):
		p.repeat(c)
	case isWrite && p.lacksSecondCopy():
		c.Refuse(message.Full, s.env.NameOf(p.fullStandIn.Status().ID))
	case isWrite && p.isBackedUp():
		c.Refuse(message.Moved, "")
		return Deferred
	default:
		return Admitted
	}
	return Finished
}

// hasApplied reports whether a write is the retry of one that the copy has already, from this primary or an earlier one.
func (p *Primary) hasApplied(c Call) bool { return p.shard.copy.Dedup(c.Session).Seq >= c.Seq }

// lacksSecondCopy reports whether a write would have only one copy although other members run, because those are full.
func (p *Primary) lacksSecondCopy() bool {
	return p.isAlone && p.fullStandIn != nil && !p.shard.view.IsCache
}

// repeat responds to the retry of a write. The first attempt may not be committed yet, so the retry waits for the same change.
func (p *Primary) repeat(c Call) {
	first := p.shard.copy.Dedup(c.Session)
	r := message.Response{Dot: first.Dot}
	if c.Op == message.Run {
		r.Value = answerIn(first.Result)
	}
	p.respond(c, r, p.indexOf(first.Dot), true)
}

// answerIn returns the answer in the result of an operation; see [replica.ResultOf].
func answerIn(result string) string {
	if result == "" {
		return ""
	}
	_, answer := replica.SplitResult(result)
	return answer
}

// NewItem returns the item that the next change gives a key. Like all times here, expires and now are Unix microseconds.
func (p *Primary) NewItem(key string, value []byte, expires, now uint64) replica.Item {
	return replica.NewItem(key, replica.Version{Dot: p.nextDot(), Written: now, Expires: expires}, value)
}

// nextDot returns the dot of the next change.
func (p *Primary) nextDot() replica.Dot {
	return replica.Dot{Writer: p.shard.writer.Writer, N: p.shard.writer.N + 1}
}

// Put sets the key of an admitted call to an item from [Primary.NewItem], and responds when that is committed. result is that
// of an operation, or empty.
func (p *Primary) Put(c Call, item replica.Item, result string, now uint64) {
	p.proposeFor(c, item, result, now)
	p.respond(c, message.Response{Value: answerIn(result)}, p.last(), true)
}

// Delete removes the key of an admitted call, and responds when that is committed. It reports false if it has refused the call instead.
//
// A deletion removes only the values that this copy has. If the caller has seen a state that the copy lacks, the values of that state
// would outlast the deletion, so it goes ahead only if no member can still return with them.
func (p *Primary) Delete(c Call, result string, now uint64) (isDone bool) {
	s := p.shard
	isBehindCaller := !s.copy.Seen.Includes(c.Seen)
	if isBehindCaller && !s.view.IsCache { // a cache drops both copies when they meet
		if s.view.Missing > 0 || s.env.AwaitsOthers() {
			c.Refuse(message.Outdated, "")
			return false
		}
		if p.asked != s.view.Layout { // a member that has returned since the claim may have that state
			c.Refuse(message.Moved, "")
			s.StepDown()
			return false
		}
	}
	p.proposeFor(c, replica.ItemOf(c.Key, ""), result, now)
	p.respond(c, message.Response{Value: answerIn(result), Forgets: isBehindCaller}, p.last(), true)
	return true
}

// Withdraw records that the caller has given up a swap, which an earlier primary may have applied behind a partition. The record makes
// a later join drop the value of that swap. present is the key's record.
func (p *Primary) Withdraw(c Call, present replica.Record, now uint64) {
	// If this copy has not replaced the versions that the swap was based on, the join would drop their effect together with the swap.
	if p.shard.copy.HasReplaced(c.Version, present) {
		p.proposeFor(c, replica.ItemOf(c.Key, present), "", now)
	}
	p.respond(c, message.Response{}, p.last(), true)
}

// proposeFor proposes the change of a call, with the deduplication record by which any primary recognizes its retry.
func (p *Primary) proposeFor(c Call, item replica.Item, result string, now uint64) {
	p.propose(replica.Change{Item: item, Session: c.Session, Dedup: replica.Dedup{Seq: c.Seq, Written: now, Result: result}})
}

// Propose makes a change for which no caller waits, such as an eviction.
func (p *Primary) Propose(item replica.Item) { p.propose(replica.Change{Item: item}) }

// Lookup returns the record of a key. It first proposes the deletion of those versions that have expired.
func (p *Primary) Lookup(key string, now uint64) replica.Record {
	all := p.shard.copy.Get(key)
	rest := all.Unexpired(now)
	if rest != all {
		p.Propose(replica.ItemOf(key, rest))
	}
	return rest
}

// Expire deletes the keys that have expired, but no more than some number.
func (p *Primary) Expire(now uint64, limit int) {
	for range limit {
		key, found := p.shard.copy.Expired(now)
		if !found {
			return
		}
		p.Lookup(key, now)
	}
}

// Sweep is [Primary.Expire] with flow control: it does nothing until the deletions of the last sweep are readable. If awaitsAll is set,
// each current follower must have them, too. It reports whether it has deleted any key.
func (p *Primary) Sweep(now uint64, limit int, awaitsAll bool) (hasDeleted bool) {
	isBehind := func(f *Progress) bool { return f.state == current && f.match < p.swept }
	if p.readable < p.swept || (awaitsAll && slices.ContainsFunc(p.followers, isBehind)) {
		return false
	}
	before := p.last()
	p.Expire(now, limit)
	if p.last() == before {
		return false
	}
	p.swept = p.last()
	return true
}

// RespondForKey sends a response that depends on the record of the call's key, once the last change of that key is readable.
func (p *Primary) RespondForKey(c Call, r message.Response, record replica.Record) {
	p.respond(c, r, p.lastChangeOf(c.Key, record), false)
}

// RespondForShard sends a response that depends on all keys, once the last change of the shard is readable.
func (p *Primary) RespondForShard(c Call, r message.Response) { p.respond(c, r, p.last(), false) }

// removal is a change that has left no dot of its own in the record of its key, so that the record does not tell its index.
type removal struct {
	key string
	at  Index
}

// noteRemoval remembers the last change if it is a removal.
func (p *Primary) noteRemoval(c replica.Change) {
	key, record := c.Item.Split()
	first, _ := record.Cut()
	if first.Dot != c.Dot {
		p.removals = append(p.removals, removal{key, p.last()})
	}
}

// lastChangeOf returns the index for which a read of a key must wait, given the key's record.
func (p *Primary) lastChangeOf(key string, record replica.Record) (at Index) {
	for version := range record.All {
		at = max(at, p.indexOf(version.Dot))
	}
	for _, removed := range p.removals {
		if removed.key == key {
			at = max(at, removed.at)
		}
	}
	return at
}

// waiter is a response that depends on the changes up to an index.
type waiter struct {
	at       Index
	isWrite  bool
	arrived  int64
	response message.Response
	reply    message.Reply
}

// respond sends a response that depends on the changes up to an index, or holds it back until those are committed.
func (p *Primary) respond(c Call, r message.Response, at Index, isWrite bool) {
	p.shard.assert(at <= p.last(), "a response depends on a change that has been proposed")
	if at > 0 {
		r.Dot = replica.Dot{Writer: p.shard.writer.Writer, N: uint64(at)}
	}
	w := waiter{at: at, isWrite: isWrite, arrived: c.Arrived, response: r, reply: c.Reply}
	if p.release(w) {
		return
	}
	if at > 0 && p.isCommittedByCaller(c.Request) {
		r.Awaits = true
		c.Reply(r)
		return
	}
	p.waiters = append(p.waiters, w)
}

// release sends a waiter its response if its wait is over, and reports whether it is.
func (p *Primary) release(w waiter) (isOver bool) {
	isReadable := !w.isWrite && w.at <= p.readable
	lacksOnlyFailedDisks := w.at <= p.replicated && p.lacksDisks
	switch {
	case p.shard.isBroken:
		w.reply(message.Response{Status: message.Interrupted})
	case w.at <= p.committed, isReadable:
		w.reply(w.response)
	case !lacksOnlyFailedDisks:
		return false
	case p.shard.view.hasSuccessor: // the caller tries again, until this member has stopped or a disk works
		w.reply(message.Response{Status: message.Interrupted})
	default:
		w.reply(message.Response{Status: message.NoDisk, Value: p.failedDisks})
	}
	return true
}

// isCommittedByCaller reports whether a change is committed as soon as the copy of the caller's own member has it.
func (p *Primary) isCommittedByCaller(q *message.Request) bool {
	followsThisTerm := q.Follower != 0 && q.Promised == p.shard.promised
	if !followsThisTerm || p.hasDisks {
		return false
	}
	f := p.followerOf(q.Follower)
	if f == nil || f.standsIn { // a stand-in is not told when it is dismissed, and would wait in vain
		return false
	}
	return f.replicates(p.needsOtherZone())
}

// InterruptBefore tells the waiting callers that have arrived before some time that the outcome of their calls is unknown.
func (p *Primary) InterruptBefore(arrived int64) {
	p.interrupt(func(w waiter) bool { return w.arrived < arrived })
}

func (p *Primary) interrupt(is func(waiter) bool) {
	p.waiters = slices.DeleteFunc(p.waiters, func(w waiter) bool {
		if !is(w) {
			return false
		}
		w.reply(message.Response{Status: message.Interrupted})
		return true
	})
}
