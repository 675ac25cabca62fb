package call

import (
	"context"
	"fmt"
	"math"
	"sync"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/shard/internal/message"
	"github.com/hearsay-gossip/hearsay/shard/internal/pace"
	"github.com/hearsay-gossip/hearsay/shard/internal/place"
	"github.com/hearsay-gossip/hearsay/shard/internal/roster"
)

// A mirror follows the keys with a prefix for all watchers at this member. It has three parts:
//
//	stream.go  a stream for each owner, which subscribes there, lists the owner's shards, and then polls for their changes
//	keylist.go the list of keys, in which the streams note what they have read
//	reader.go  a reader for each watcher, which goes through that list at its own pace
//
// Two rules keep the list right. A shard is listed after its subscription has begun, and again whenever a change may have been missed, so
// a key that is gone is always noticed. And only one stream at a time follows a shard, with one read after the other, so an entry never
// replaces a later one. A key is removed only on its owner's word.

const (
	// keysShare is the part of the map's memory limit that the lists of a member may take: an eighth.
	keysShare = 8
	// The values that readers have yet to get may take one part in valuesShare of that limit, but at least valuesMin, which has room
	// for a few pages. A reader that finds a value missing lists it itself.
	valuesShare, valuesMin = 32, 2 << 20
)

var errListsFull = fmt.Errorf("%w: the keys of this member's watches take more than an eighth of its MaxBytes", ErrFull)

// mirrors are those of a member. The zero value has none.
type mirrors struct {
	mu      sync.Mutex // guards all mirrors, with their streams and readers; no other lock of the map is taken under it
	byScope map[Scope]*mirror
	listSizes
}

// Scope is the keys that a watch follows.
type Scope struct {
	Prefix string
	IsOwn  bool // only those that this member owns
}

type mirror struct {
	Scope
	caller *Caller
	mu     *sync.Mutex
	ctx    context.Context // ends with the last reader, or with a failure
	stop   context.CancelFunc
	due    chan struct{} // signals that the mirror needs a review

	list     keyList
	listings uint32 // the number of the last one
	sources  []source
	regained uint64             // counts how often a shard has become followed
	streams  map[uint64]*stream // by the owner's run
	readers  map[*reader]struct{}
	finished int // the batches that readers have finished since the last trim

	// A new reader must begin with the present entries, so it waits until all streams have polled after it came. Readers are numbered.
	wanted  uint64 // the number of the last reader
	current uint64 // the number of the last reader for which that has happened

	outage  error  // set from when a shard is found unavailable until all are followed again
	outages uint64 // counts them
	failure error  // why the mirror has ended

	changed   pace.Signal // for all readers: of the list, the outage or the failure
	refreshed pace.Signal // for those that wait to begin: of current, the outage or the failure
}

// source is how a mirror follows one shard.
type source struct {
	stream *stream // the only one that may change the shard's keys, or nil
	// isFollowed is set if the list has the shard's keys, and the stream gets their changes. In a mirror of own keys, it is also set
	// without a stream for a shard of another member.
	isFollowed bool
	lost       time.Duration // when it has last ceased to be followed, by [counts.now]
}

// open returns the mirror of a scope. The caller holds mu.
func (all *mirrors) open(c *Caller, scope Scope) *mirror {
	if m := all.byScope[scope]; m != nil {
		return m
	}
	m := &mirror{
		Scope: scope, caller: c, mu: &all.mu, due: make(chan struct{}, 1), list: newKeyList(len(c.shards), &all.listSizes),
		sources: make([]source, len(c.shards)), streams: map[uint64]*stream{}, readers: map[*reader]struct{}{},
	}
	now := c.now()
	for shard := range m.sources {
		m.sources[shard].lost = now
	}
	m.ctx, m.stop = context.WithCancel(c.ctx)
	if all.byScope == nil {
		all.byScope = map[Scope]*mirror{}
	}
	all.byScope[scope] = m
	go m.supervise()
	return m
}

// end ends the mirror, and gives its memory back. A later watcher gets a new one. Like the following methods, it needs mu.
func (m *mirror) end(failure error) {
	all := &m.caller.mirrors
	if all.byScope[m.Scope] != m {
		return
	}
	delete(all.byScope, m.Scope)
	m.stop()
	m.list.free()
	m.failure = failure
	m.notifyAll()
}

func (m *mirror) notifyAll() {
	m.changed.Notify()
	m.refreshed.Notify()
}

// supervise reviews the mirror until it ends. No event announces a new view, so it looks for one while any shard is not followed. The
// stream of a shard that is followed hears from the owner when that changes. A mirror of own keys also looks each second, since it hears
// nothing of a shard that this member should own and cannot claim.
func (m *mirror) supervise() {
	var pause pace.Backoff
	var ticks <-chan time.Time
	if m.IsOwn {
		ticks = time.Tick(time.Second)
	}
	for m.ctx.Err() == nil {
		view, isReady := m.caller.Roster.View(), m.caller.Node.Ready() == nil
		m.mu.Lock()
		isWhole := m.review(view, isReady)
		m.mu.Unlock()
		if !isWhole {
			pause.Wait(m.ctx, m.due)
			continue
		}
		pause = 0
		select {
		case <-m.due:
		case <-ticks:
		case <-m.ctx.Done():
		}
	}
}

// review sees to it that each shard gets a stream, and tells the readers how far that has come. It reports whether all are followed.
func (m *mirror) review(view *roster.View, isReady bool) (isWhole bool) {
	if m.IsOwn {
		m.reviewOwn(view)
	}
	isWhole = true
	for shard, src := range m.sources {
		owner := view.Owner(shard)
		if src.stream != nil && src.stream.owner != owner {
			src.stream.hasten()
		}
		if src.isFollowed {
			continue
		}
		isWhole = false
		if m.IsOwn {
			owner = view.Self.Run
		}
		if !takesSpans(view, owner) {
			m.end(fmt.Errorf("an owner cannot report changes: %w", hearsay.ErrTooOld))
			return false
		}
		s := m.streamTo(view, owner)
		if s != nil && src.stream == nil && s.services[shard] == message.Served {
			s.hasten()
		}
		if m.outage == nil {
			m.noteOutage(m.whyUnavailable(view, isReady, shard, s))
		}
	}
	current := m.wanted
	for _, s := range m.streams {
		if s.held > 0 && s.current < m.wanted {
			current = min(current, s.current)
			s.hasten()
		}
	}
	if !isWhole {
		return false
	}
	m.outage = nil
	if current > m.current {
		m.current = current
		m.refreshed.Notify()
	}
	return true
}

// reviewOwn gives up the keys of the shards that have gone to other members, and notices the shards that have come.
func (m *mirror) reviewOwn(view *roster.View) {
	m.streamTo(view, view.Self.Run)
	for shard := range m.sources {
		src := &m.sources[shard]
		isForeign := view.Owner(shard) != view.Self.Run
		switch {
		case src.stream != nil, src.isFollowed == isForeign:
		case isForeign:
			m.list.removeAll(shard, Moved, 0)
			m.noteFollowed(shard)
		default:
			src.isFollowed, src.lost = false, m.caller.now()
		}
	}
}

// noteFollowed tells the readers that the list has the keys of a shard again.
func (m *mirror) noteFollowed(shard int) {
	m.sources[shard].isFollowed = true
	m.regained++
	m.changed.Notify()
}

// streamTo returns the stream to an owner, which it starts if there is none. It returns nil if that is no reachable member.
func (m *mirror) streamTo(view *roster.View, owner uint64) *stream {
	if m.streams[owner] == nil && m.caller.canReach(view, owner) {
		s := &stream{mirror: m, owner: owner, services: make([]message.Service, len(m.sources))}
		m.streams[owner] = s
		go s.run()
	}
	return m.streams[owner]
}

// whyUnavailable returns the error for a shard that is not followed, or nil if that may just be changing its owner. s is the
// stream to the shard's owner, or nil.
func (m *mirror) whyUnavailable(view *roster.View, isReady bool, shard int, s *stream) error {
	src := m.sources[shard]
	now := m.caller.now()
	waited := now - src.lost
	// A long listing is no outage, nor is the wait for it, but one that keeps beginning again is.
	isListing := s != nil && now-s.paged < outagePatience && (src.stream != nil || waited < message.CallTimeout)
	patience := patienceOfWatch(view, shard, m.current > 0)
	isUnheld := m.caller.Holder == nil && !view.Any(place.Between(place.Greeting, place.Leaving))
	switch {
	case s != nil && s.services[shard] == message.Withheld:
		return errorOf(&message.Response{Status: message.Incomplete, Value: s.awaits})
	case isUnheld && isReady && waited >= holderPatience:
		return errNoHolder
	case waited < patience, isListing:
		return nil
	case s != nil && s.err != nil:
		return fmt.Errorf("%w: %w", ErrUnavailable, s.err)
	}
	return errNoAnswerFor(patience)
}

func (m *mirror) noteOutage(err error) {
	if err != nil {
		m.outage = err
		m.outages++
		m.notifyAll()
	}
}

// trim drops from the list what all readers have had.
func (m *mirror) trim() {
	upTo := m.list.last
	for r := range m.readers {
		upTo = min(upTo, r.done)
	}
	m.list.trim(upTo)
	m.finished = 0
}

func roomForValues(room int64) int64 { return max(room/valuesShare, valuesMin) }

// valuesToList returns how many bytes of values a stream's listing is to keep, before it goes on without values. room is the map's
// memory limit.
func (m *mirror) valuesToList(room int64) int64 {
	isWanted := false
	for r := range m.readers {
		isWanted = isWanted || r.flags&message.Bare == 0
	}
	switch {
	case !isWanted:
		return 0
	case m.current > 0: // the readers take the values as they come
		return math.MaxInt64
	}
	// The readers wait for all keys, and then begin with the lowest. Further values would only push those out.
	return roomForValues(room) / int64(len(m.streams))
}

// fit keeps the lists of the member within their limits, after this one has grown. room is the map's memory limit.
func (m *mirror) fit(room int64) {
	all := &m.caller.mirrors
	for all.valueBytes > roomForValues(room) {
		largest := m // so that a slow reader of one prefix takes no values from the readers of another
		for _, other := range all.byScope {
			if other.list.valueBytes > largest.list.valueBytes {
				largest = other
			}
		}
		largest.list.shrinkValues(largest.list.valueBytes / 2)
	}
	limit := max(room/keysShare, 0)
	isFull := func() bool { return all.keyBytes > limit }
	if !isFull() {
		return
	}
	for _, other := range all.byScope {
		other.forgetUnseen()
	}
	// Keys that are gone are kept for slow readers only, and those readers give way if that saves the mirror. They do not give way to
	// one that is still reading its first keys, which may turn out to be too many all the same.
	canBeSaved := all.keyBytes-all.goneBytes <= limit && m.current > 0
	for _, other := range all.byScope {
		for canBeSaved && isFull() && other.endSlowestReader() {
		}
	}
	if isFull() {
		m.end(errListsFull)
	}
}

// forgetUnseen drops the keys that are gone, and of which no reader has to be told.
func (m *mirror) forgetUnseen() {
	if m.list.gone.first == nil {
		return
	}
	positions := make([]uint64, 0, len(m.readers))
	for r := range m.readers {
		positions = append(positions, r.taken)
	}
	m.list.forgetUnseen(positions)
}

// endSlowestReader ends the reader for which the oldest key that is gone is kept, and reports whether there is one. It spares a reader
// that only has not woken yet.
func (m *mirror) endSlowestReader() bool {
	oldest := m.list.gone.first
	for r := range m.readers {
		if oldest != nil && r.isBusy && oldest.added <= r.taken && r.taken < oldest.changed {
			r.failure = errListsFull
			r.leave()
			m.forgetUnseen()
			return true
		}
	}
	return false
}
