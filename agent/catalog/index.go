package catalog

import (
	"context"
	"time"
)

// Topic is a part of the catalogue that can be watched. Each has an index: a number that
// grows when the part changes, is never 0, and does not fall when the agent starts again.
// Indexes of different agents cannot be compared.
type Topic struct {
	kind topicKind
	name string
}

type topicKind uint8

const (
	topicService topicKind = iota + 1
	topicNames
	topicNodes
	topicNode
	topicChecks
	topicServiceChecks
	topicServices
)

// The topics without a name.
var (
	// TopicNames covers the names and tags of all services.
	TopicNames = Topic{kind: topicNames}
	// TopicNodes covers the nodes, without their services and checks.
	TopicNodes = Topic{kind: topicNodes}
	// TopicChecks covers all checks.
	TopicChecks = Topic{kind: topicChecks}
	// TopicServices covers the instances of all services; see [Reader.Changed].
	TopicServices = Topic{kind: topicServices}
)

// TopicService covers the instances of a service, their checks, and the checks of their nodes.
func TopicService(name string) Topic { return Topic{topicService, name} }

// TopicNode covers a node with its services and checks.
func TopicNode(name string) Topic { return Topic{topicNode, name} }

// TopicServiceChecks covers the checks of all instances of a service.
func TopicServiceChecks(name string) Topic { return Topic{topicServiceChecks, name} }

const (
	// gatherTime is how long changes are gathered after waiters were woken, before they
	// are woken again: a node that joins with 100 services wakes the watchers of nodes
	// once, not 100 times.
	gatherTime = 50 * time.Millisecond
	// futureWait is how long a reader waits if its index is larger than the present one. Such an
	// index comes from another agent, or from a time before the clock was set back.
	futureWait = time.Second
	// emptyMax is how many empty topics keep their indexes. Older ones are forgotten, and their
	// index is indexes.floor from then on.
	emptyMax = 1024
)

// indexes are the indexes of all topics, and the readers that wait for them to grow.
type indexes struct {
	*common

	last   uint64 // no index is larger
	floor  uint64 // the index of a topic that has none
	renew  uint64 // the index at which to ask for a save; see reserve
	topics map[Topic]*topic
	empty  []Topic // topics that have become empty, oldest first
	woken  time.Time
	wake   []*topic // to be woken when gatherTime has passed
	timer  *time.Timer
}

type topic struct {
	index   uint64
	waiters int
	changed chan struct{} // closed when the index has grown; nil if nobody waits
	queued  bool          // it is in wake
	redrawn uint64        // how often the content has changed without the index
}

// stampOf returns the first index of a second. It leaves room for a million changes a second, and a
// float64 holds it exactly until the year 2242.
func stampOf(t time.Time) uint64 { return uint64(max(t.Unix(), 1)) << 20 }

// begin sets the first index of this run above all indexes of earlier runs.
func (x *indexes) begin(now time.Time, reserved uint64) {
	x.last = max(stampOf(now), reserved+1)
	x.floor = x.last
}

// tick returns a new index for a change.
func (x *indexes) tick() uint64 {
	x.last = max(x.last+1, stampOf(time.Now()))
	if x.last >= x.renew {
		x.renew = x.last + reservedIndexes/2
		x.cfg.Changed()
	}
	return x.last
}

// touch gives a topic a new index.
func (x *indexes) touch(t Topic, index uint64) {
	e := x.topics[t]
	if e == nil {
		e = &topic{}
		x.topics[t] = e
	}
	e.index = index
	if e.changed != nil && !e.queued {
		e.queued = true
		x.wake = append(x.wake, e)
	}
}

// redraw notes that the content of topics has changed while their indexes stay.
func (x *indexes) redraw(topics ...Topic) {
	for _, t := range topics {
		if e := x.topics[t]; e != nil {
			e.redrawn++
		}
	}
}

// emptied notes that a topic is empty now.
func (x *indexes) emptied(t Topic) {
	x.empty = append(x.empty, t)
	if len(x.empty) <= emptyMax {
		return
	}
	if e := x.topics[x.empty[0]]; e != nil && e.waiters == 0 {
		x.floor = max(x.floor, e.index)
		delete(x.topics, x.empty[0])
	}
	x.empty = x.empty[1:]
}

// filled says that a topic has content again.
func (x *indexes) filled(t Topic) {
	for i := range x.empty {
		if x.empty[i] == t {
			x.empty = append(x.empty[:i], x.empty[i+1:]...)
			return
		}
	}
}

// index returns the index of a topic.
func (x *indexes) index(t Topic) uint64 {
	if e := x.topics[t]; e != nil && e.index > 0 {
		return e.index
	}
	return x.floor
}

// settle wakes the readers that wait for the topics that were touched, now or a little later. It is
// called at the end of each change.
func (x *indexes) settle() {
	switch now := time.Now(); {
	case len(x.wake) == 0 || x.timer != nil:
	case now.Sub(x.woken) >= gatherTime:
		x.wakeAll(now)
	default:
		x.timer = time.AfterFunc(gatherTime-now.Sub(x.woken), func() {
			x.mu.Lock()
			defer x.mu.Unlock()
			x.timer = nil
			x.wakeAll(time.Now())
		})
	}
}

func (x *indexes) wakeAll(now time.Time) {
	for _, e := range x.wake {
		e.queued = false
		if e.changed != nil {
			close(e.changed)
			e.changed = nil
		}
	}
	x.wake, x.woken = nil, now
}

// Index returns the present index of a topic.
func (x *indexes) Index(t Topic) uint64 {
	x.mu.RLock()
	defer x.mu.RUnlock()
	return x.index(t)
}

// Edition returns the present index of a topic, and how often its content has changed without a new
// index, as the output of checks does at their own agent. An answer may be cached until one of the
// two changes.
func (x *indexes) Edition(t Topic) (index, redrawn uint64) {
	x.mu.RLock()
	defer x.mu.RUnlock()
	if e := x.topics[t]; e != nil {
		redrawn = e.redrawn
	}
	return x.index(t), redrawn
}

// Wait waits until the index of a topic is larger than seen, or the context ends, and returns the
// index. If seen is larger than the topic's present index, it waits for a second at most after the
// last change of the topic.
func (x *indexes) Wait(ctx context.Context, t Topic, seen uint64) uint64 {
	for {
		index, changed, future := x.await(t, seen)
		if changed == nil {
			return index
		}
		var enough <-chan time.Time
		if future {
			enough = time.After(futureWait)
		}
		select {
		case <-changed:
			x.leave(t)
		case <-ctx.Done():
			x.leave(t)
			return x.Index(t)
		case <-x.ctx.Done():
			x.leave(t)
			return x.Index(t)
		case <-enough:
			x.leave(t)
			return x.Index(t)
		}
	}
}

// await returns a channel that is closed when a topic changes, or nil if that has happened already.
// It takes the lock.
func (x *indexes) await(t Topic, seen uint64) (index uint64, changed <-chan struct{}, future bool) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if index = x.index(t); index > seen {
		return index, nil, false
	}
	e := x.topics[t]
	if e == nil {
		e = &topic{}
		x.topics[t] = e
	}
	if e.changed == nil {
		e.changed = make(chan struct{})
	}
	e.waiters++
	return index, e.changed, seen > index
}

// leave must be called after await, when the caller has stopped waiting. It takes the lock.
func (x *indexes) leave(t Topic) {
	x.mu.Lock()
	defer x.mu.Unlock()
	e := x.topics[t]
	if e.waiters--; e.waiters == 0 && e.index == 0 {
		delete(x.topics, t) // it never had content
	}
}
