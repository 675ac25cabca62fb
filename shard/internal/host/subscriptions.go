package host

import (
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/hearsay-gossip/hearsay/shard/internal/message"
	"github.com/hearsay-gossip/hearsay/shard/internal/pace"
)

// An owner remembers for each subscription only which keys have changed, and reads their records when it reports them. A busy key thus
// takes one place, and a change that is never committed is never reported. If the keys take too much memory, the owner forgets them, and
// has the subscriber list its shards again.

const (
	// The changed keys of all subscriptions may take one part in backlogShare of the map's memory limit, but at least backlogMin.
	// Beyond that, each subscription keeps an equal share, so they never take more than twice as much.
	backlogShare, backlogMin = 32, 256 << 10
	// changedKeyBytes is what a changed key takes beside its text.
	changedKeyBytes = 48
	// subscriptionTicks is how long a subscription outlasts the last request of its member, which may be gone.
	subscriptionTicks = callTicks
)

// subscriptions are those of all members at one owner. The zero value has none. Their locks come after that of a shard.
type subscriptions struct {
	count      atomic.Int64
	backlog    atomic.Int64 // the bytes of all changed keys
	backlogMax atomic.Int64
	reassigned pace.Signal // that the service of a shard has changed

	mu       sync.RWMutex // it comes before that of a subscription
	byID     map[uint64]*subscription
	byPrefix map[string][]*subscription
	// lengths has the distinct lengths of the prefixes in ascending order. A write looks up only the beginnings of its key that have
	// those lengths, so its cost does not depend on the number of prefixes.
	lengths  []int
	ofLength map[int]int // the number of subscriptions with each length
	services map[int]service
	edition  uint64 // counts the changes of services
}

// service is what this member does for a shard, and since which edition.
type service struct {
	message.Reset
	edition uint64
}

// subscription follows the keys with a prefix for one member.
type subscription struct {
	id     uint64
	prefix string
	wake   chan struct{}

	mu        sync.Mutex
	heard     tick   // when its member has last made a request
	turn      uint64 // the number of the next poll
	isPolled  bool   // a poll is being answered
	isHurried bool   // that poll, or the next, is not to wait
	isEnded   bool
	// told is the edition of the services that the subscriber knows. While it is 0, all shards are to be reset, and no keys are collected.
	told    uint64
	changed map[string]int // the shard of each key that has changed since the present round began
	round   []changedKey   // the keys of the present round that have not been reported
	bytes   int64          // of both
}

type changedKey struct {
	key   string
	shard int
}

func (k changedKey) bytes() int64 { return int64(len(k.key) + changedKeyBytes) }

// noteChange tells the subscriptions of a key that it has changed.
func (all *subscriptions) noteChange(key string, shard int) {
	all.mu.RLock()
	defer all.mu.RUnlock()
	for _, length := range all.lengths {
		if length > len(key) {
			return
		}
		for _, sub := range all.byPrefix[key[:length]] {
			all.collect(sub, changedKey{key, shard})
		}
	}
}

func (all *subscriptions) collect(sub *subscription, k changedKey) {
	sub.mu.Lock()
	defer sub.mu.Unlock()
	if _, isKnown := sub.changed[k.key]; isKnown || sub.told == 0 {
		return
	}
	if sub.changed == nil {
		sub.changed = map[string]int{}
	}
	if len(sub.changed) == 0 {
		pace.Wake(sub.wake)
	}
	sub.changed[strings.Clone(k.key)] = k.shard // the key shares its memory with the value
	sub.bytes += k.bytes()
	backlog, limit := all.backlog.Add(k.bytes()), all.backlogMax.Load()
	if backlog > limit && sub.bytes > limit/all.count.Load() {
		all.forget(sub)
	}
}

// forget drops the changed keys of a subscription, whose mu the caller holds. Its next digest resets all shards.
func (all *subscriptions) forget(sub *subscription) {
	all.backlog.Add(-sub.bytes)
	sub.told, sub.changed, sub.round, sub.bytes = 0, nil, nil, 0
	pace.Wake(sub.wake)
}

// noteService tells all subscriptions that a term of this member as the primary of a shard has begun or ended.
func (all *subscriptions) noteService(reset message.Reset) {
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.services == nil {
		all.services = map[int]service{}
	}
	all.edition++
	all.services[reset.Shard] = service{reset, all.edition}
	all.reassigned.Notify()
}

// find returns a subscription, or nil, and notes that its member still uses it.
func (all *subscriptions) find(id uint64, now tick) *subscription {
	all.mu.RLock()
	defer all.mu.RUnlock()
	sub := all.byID[id]
	if sub != nil {
		sub.mu.Lock()
		sub.heard = now
		sub.mu.Unlock()
	}
	return sub
}

// add begins a subscription, unless it exists.
func (all *subscriptions) add(id uint64, prefix string, now tick) {
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.byID[id] != nil {
		return
	}
	if all.byID == nil {
		all.byID, all.byPrefix, all.ofLength = map[uint64]*subscription{}, map[string][]*subscription{}, map[int]int{}
	}
	sub := &subscription{id: id, prefix: prefix, wake: make(chan struct{}, 1), heard: now}
	all.byID[id] = sub
	all.byPrefix[prefix] = append(all.byPrefix[prefix], sub)
	all.countLength(len(prefix), 1)
}

// remove ends a subscription, unless it has ended.
func (all *subscriptions) remove(sub *subscription) {
	all.mu.Lock()
	defer all.mu.Unlock()
	sub.mu.Lock()
	defer sub.mu.Unlock()
	if sub.isEnded {
		return
	}
	sub.isEnded = true
	all.forget(sub)
	delete(all.byID, sub.id)
	all.byPrefix[sub.prefix] = slices.DeleteFunc(all.byPrefix[sub.prefix], func(other *subscription) bool { return other == sub })
	if len(all.byPrefix[sub.prefix]) == 0 {
		delete(all.byPrefix, sub.prefix)
	}
	all.countLength(len(sub.prefix), -1)
}

// countLength counts a subscription that has begun or ended. The caller holds mu.
func (all *subscriptions) countLength(length, growth int) {
	all.count.Add(int64(growth))
	all.ofLength[length] += growth
	if all.ofLength[length] == 0 {
		delete(all.ofLength, length)
	}
	if len(all.ofLength) != len(all.lengths) {
		all.lengths = slices.Sorted(maps.Keys(all.ofLength))
	}
}

// dropIdle ends the subscriptions whose members have been silent for long.
func (all *subscriptions) dropIdle(now tick) {
	var idle []*subscription
	all.mu.RLock()
	for _, sub := range all.byID {
		sub.mu.Lock()
		if now-sub.heard > subscriptionTicks {
			idle = append(idle, sub)
		}
		sub.mu.Unlock()
	}
	all.mu.RUnlock()
	for _, sub := range idle {
		all.remove(sub)
	}
}

// beginPoll reports whether it is the turn of a poll. If so, that poll must end with [subscription.endPoll].
func (sub *subscription) beginPoll(number uint64) bool {
	sub.mu.Lock()
	defer sub.mu.Unlock()
	if sub.isPolled || number != sub.turn {
		return false
	}
	sub.isPolled = true
	sub.turn++
	return true
}

func (sub *subscription) endPoll() {
	sub.mu.Lock()
	defer sub.mu.Unlock()
	sub.isPolled = false
}

// hasten makes the poll that waits, or else the next one, return at once.
func (sub *subscription) hasten() {
	sub.mu.Lock()
	defer sub.mu.Unlock()
	sub.isHurried = true
	pace.Wake(sub.wake)
}

// news is what a subscription has to report next. Resets come first, and in a digest of their own.
type news struct {
	resets    []message.Reset
	keys      []changedKey // the first of the present round
	hasMore   bool         // beyond those
	isHurried bool
	isEnded   bool
}

// keysAtOnce is how many keys a digest has at most.
const keysAtOnce = 4096

// next returns the news of a subscription. The keys stay due until [subscriptions.noteReported] is called.
func (all *subscriptions) next(sub *subscription) news {
	all.mu.RLock()
	defer all.mu.RUnlock()
	sub.mu.Lock()
	defer sub.mu.Unlock()
	n := news{isHurried: sub.isHurried, isEnded: sub.isEnded}
	sub.isHurried = false
	if sub.told < all.edition {
		for _, s := range all.services {
			if s.edition > sub.told {
				n.resets = append(n.resets, s.Reset)
			}
		}
		sub.told = all.edition
		n.hasMore = sub.bytes > 0
		all.dropKeys(sub)
		return n
	}
	if len(sub.round) == 0 {
		sub.round = make([]changedKey, 0, len(sub.changed))
		for key, shard := range sub.changed {
			sub.round = append(sub.round, changedKey{key, shard})
		}
		isBusy := 0 < len(sub.changed) && len(sub.changed) <= keysAtOnce
		if isBusy { // the next round will need about as much room
			clear(sub.changed)
		} else {
			sub.changed = nil
		}
	}
	n.keys = sub.round[:min(len(sub.round), keysAtOnce)]
	n.hasMore = len(sub.round) > keysAtOnce
	return n
}

// dropKeys forgets the changed keys of the shards that this member no longer serves. The caller holds both locks.
func (all *subscriptions) dropKeys(sub *subscription) {
	drops := func(k changedKey) bool {
		if all.services[k.shard].Service == message.Served {
			return false
		}
		sub.bytes -= k.bytes()
		all.backlog.Add(-k.bytes())
		return true
	}
	sub.round = slices.DeleteFunc(sub.round, drops)
	maps.DeleteFunc(sub.changed, func(key string, shard int) bool { return drops(changedKey{key, shard}) })
}

// noteReported removes the first keys of the present round, unless the subscription has forgotten them.
func (all *subscriptions) noteReported(sub *subscription, keys int) {
	sub.mu.Lock()
	defer sub.mu.Unlock()
	if sub.told == 0 {
		return
	}
	var bytes int64
	for _, k := range sub.round[:keys] {
		bytes += k.bytes()
	}
	sub.bytes -= bytes
	all.backlog.Add(-bytes)
	sub.round = sub.round[keys:]
	if len(sub.round) == 0 {
		sub.round = nil
	}
}

// Subscriptions returns the number of subscriptions, and the bytes of their changed keys. It is for tests.
func (h *Host) Subscriptions() (n, backlog int64) {
	return h.subscriptions.count.Load(), h.subscriptions.backlog.Load()
}
