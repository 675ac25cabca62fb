package host

import (
	"encoding/binary"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay/shard/internal/field"
	"github.com/hearsay-gossip/hearsay/shard/internal/message"
	"github.com/hearsay-gossip/hearsay/shard/internal/pace"
	"github.com/hearsay-gossip/hearsay/shard/internal/replica"
)

// serveChanges executes a request of a subscription; see [message.Poll].
func (h *Host) serveChanges(q *message.Request, reply message.Reply) {
	all, now, poll := &h.subscriptions, h.noteAwake(), message.Poll(q.Token)
	isFirst := poll == message.PollNow && q.Seq == 0
	if isFirst && len(q.Name) <= message.KeyMax {
		all.add(q.Session, q.Name, now)
	}
	all.backlogMax.Store(max(h.room()/backlogShare, backlogMin))
	switch sub := all.find(q.Session, now); {
	case sub == nil:
		reply(message.Response{Status: message.Conflict})
	case poll == message.PollEnd:
		all.remove(sub)
		reply(message.Response{})
	case poll == message.PollHasten:
		sub.hasten()
		reply(message.Response{})
	case !sub.beginPoll(q.Seq):
		reply(message.Response{Status: message.Conflict})
	default:
		go func() {
			r := h.poll(sub, poll == message.PollWait)
			sub.endPoll()
			reply(r)
		}()
	}
}

// poll returns the next digest of a subscription. If it may wait for one, it does so for as long as the watch of a key does.
func (h *Host) poll(sub *subscription, mayWait bool) message.Response {
	all := &h.subscriptions
	patience := time.NewTimer(time.Duration(watchTicks) * tickLength)
	defer patience.Stop()
	var pause pace.Backoff
	for h.ctx.Err() == nil {
		reassigned := all.reassigned.Next()
		n := all.next(sub)
		mayWait = mayWait && !n.isHurried
		switch {
		case n.isEnded:
			return message.Response{Status: message.Conflict}
		case len(n.keys) > 0:
			r, reported := h.reportKeys(n)
			hasLostShard := r.Status == message.Moved || r.Status == message.Interrupted
			if hasLostShard { // the next news has its reset, and the keys of the other shards are still due
				pause.Wait(h.ctx, reassigned)
				continue
			}
			all.noteReported(sub, reported)
			return r
		case len(n.resets) > 0, !mayWait:
			digest := message.Digest{Resets: n.resets, HasMore: n.hasMore}
			return digest.Response()
		}
		select {
		case <-sub.wake:
		case <-reassigned:
		case <-patience.C:
			mayWait = false
		case <-h.ctx.Done():
		}
	}
	return message.Response{Status: message.Moved}
}

// reportKeys reads as many changed keys as fit into a page, and returns the response once what it has read is committed.
func (h *Host) reportKeys(n news) (_ message.Response, reported int) {
	most := min(len(n.keys), len(h.shards))
	q := &message.Request{Op: message.Changes, Flags: message.Apart, Targets: make([]message.Target, 0, most)}
	digest := message.Digest{Shards: make([]int, 0, most)}
	places := make([]uint16, len(h.shards)) // of each shard among the targets, from 1
	for _, k := range n.keys {
		if places[k.shard] == 0 {
			q.Targets = append(q.Targets, message.Target{Shard: k.shard})
			digest.Shards = append(digest.Shards, k.shard)
			places[k.shard] = uint16(len(q.Targets))
		}
	}
	shards, _ := h.admitSpan(q, func(*server) {})
	if shards == nil {
		return message.Response{Status: message.Moved}, 0
	}
	var items strings.Builder
	now := message.Now()
	for _, k := range n.keys {
		item, _ := h.asListed(q, shards.servers[places[k.shard]-1].itemOf(k.key), now) // with Apart, it does not fail
		if reported > 0 && items.Len()+len(item) > pageMax {
			break
		}
		if item == "" {
			item = replica.ItemOf(k.key, "")
		}
		if reported == 0 { // the items of a prefix tend to have similar sizes
			items.Grow(min(len(n.keys)*(len(item)+8), pageMax))
		}
		var shard [binary.MaxVarintLen64]byte
		items.Write(field.AppendNumbers(shard[:0], uint64(k.shard)))
		items.WriteString(string(item))
		reported++
	}
	digest.Items, digest.HasMore = items.String(), n.hasMore || reported < len(n.keys)
	r := digest.Response()
	if len(r.Version)+len(r.Value) > message.AnswerMax {
		return message.Response{Status: message.TooLarge}, 0
	}
	return shards.respond(r), reported
}

// itemOf returns the item of a key, or "" if that is missing. It takes the shard's lock.
func (v *server) itemOf(key string) replica.Item {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.Copy().Item(key)
}
