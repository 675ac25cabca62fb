package call

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/base/sleep"
	"github.com/hearsay-gossip/hearsay/shard/internal/field"
	"github.com/hearsay-gossip/hearsay/shard/internal/message"
	"github.com/hearsay-gossip/hearsay/shard/internal/pace"
	"github.com/hearsay-gossip/hearsay/shard/internal/place"
	"github.com/hearsay-gossip/hearsay/shard/internal/replica"
	"github.com/hearsay-gossip/hearsay/shard/internal/roster"
)

// A poll costs far more than one change in it, so frequent changes should share one.
const (
	// pollPause is how long a stream waits after a poll has brought changes of several shards.
	pollPause = 5 * time.Millisecond
	// Changes that come one by one are not delayed, unless they keep coming for hot keys. After pollBurst polls for those in a row, a
	// stream makes one in each pollInterval, which takes a few percent of a CPU.
	pollBurst, pollInterval = 50, 2 * time.Millisecond
	// A key is hot if it changes again within hotChanges changes of its mirror.
	hotChanges = 32
)

var errNoAnswer = errors.New("the owner does not answer")

// stream follows the shards of one owner for a mirror, whose mu guards it. Only its own goroutine takes shards and gives them up, and
// only between its reads.
type stream struct {
	*mirror
	owner uint64

	id       uint64            // of the present subscription
	services []message.Service // of each shard, as the owner has last reported them
	awaits   string            // the members for which a withheld shard waits
	held     int               // the number of shards whose source this is
	layout   *place.Layout     // for which it has chosen them; nil if it is to choose again
	current  uint64            // the last reader that had come when a round of polls began that is now complete
	isIdle   bool              // a poll waits at the owner, and has not been hastened
	err      error             // of the last read, until a listing succeeds
	paged    time.Duration     // when it has last got a page of a listing, by [counts.now]
	hotUntil time.Duration     // when its polls for hot keys would have ended, at one in each pollInterval; this needs no lock
}

// canReach reports whether a run is this member as a holder, or a reachable peer.
func (c *Caller) canReach(view *roster.View, run uint64) bool {
	return view.Peers[run] != nil || (c.Holder != nil && run == view.Self.Run)
}

// ask makes one attempt at a read from a given owner.
func (c *Caller) ask(ctx context.Context, owner uint64, q *message.Request) (message.Response, error) {
	view := c.Roster.View()
	if !c.canReach(view, owner) {
		return message.Response{}, errNoAnswer
	}
	r, _ := c.attempt(ctx, view.Peers[owner], q, message.CallTimeout, true)
	if !isFinal(&r) || r.Status == message.Conflict {
		return r, errNoAnswer
	}
	return r, errorOf(&r)
}

// run keeps a subscription at the owner, for as long as the mirror needs one.
func (s *stream) run() {
	var pause pace.Backoff
	for {
		id := roster.RandomID()
		err := s.subscribe(id)
		s.tell(id, message.PollEnd)

		s.mu.Lock()
		clear(s.services)
		s.choose(s.caller.Roster.View())
		s.err, s.isIdle = err, false
		isNeeded := s.isNeeded(s.caller.Roster.View())
		if !isNeeded {
			delete(s.streams, s.owner)
		}
		s.mu.Unlock()
		pace.Wake(s.due)
		if !isNeeded {
			return
		}
		pause.Wait(s.ctx, nil)
	}
}

// isNeeded reports whether the mirror goes on, and the owner has any shards. A mirror of own keys keeps its stream, to hear of new ones.
func (s *stream) isNeeded(view *roster.View) bool {
	if s.ctx.Err() != nil {
		return false
	}
	for shard := range s.sources {
		if view.Owner(shard) == s.owner {
			return s.caller.canReach(view, s.owner)
		}
	}
	return s.IsOwn
}

// tell sends the owner a request whose response does not matter. It does not wait.
func (s *stream) tell(id uint64, poll message.Poll) {
	c := s.caller
	go c.ask(c.ctx, s.owner, &message.Request{Op: message.Changes, Session: id, Token: uint64(poll)}) //nolint:errcheck // it may be lost
}

// hasten has the stream choose its shards again and poll, without waiting for a change. It needs mu.
func (s *stream) hasten() {
	s.layout = nil
	if s.isIdle {
		s.isIdle = false
		s.tell(s.id, message.PollHasten)
	}
}

// subscribe follows the owner's shards with one subscription, until that fails or is no longer needed.
func (s *stream) subscribe(id uint64) error {
	var pause pace.Backoff
	var wanted uint64 // when the present round of polls began
	hasMore := false
	for number := uint64(0); ; number++ {
		view := s.caller.Roster.View()
		s.mu.Lock()
		var taken []int
		if s.layout != view.Layout {
			taken = s.choose(view)
			if !s.isNeeded(view) {
				s.mu.Unlock()
				return nil
			}
		}
		if !hasMore {
			wanted = s.wanted
		}
		s.id = id
		s.isIdle = number > 0 && !hasMore && len(taken) == 0 && s.current == wanted
		q := &message.Request{Op: message.Changes, Session: id, Seq: number, Name: s.Prefix, Token: uint64(message.PollNow)}
		if s.isIdle {
			q.Token = uint64(message.PollWait)
		}
		s.mu.Unlock()

		if len(taken) > 0 && !s.relist(id, taken) {
			pause.Wait(s.ctx, nil)
		}
		digest, err := s.poll(q)
		if err == nil {
			err = s.apply(digest, wanted)
		}
		if err != nil {
			return err
		}
		hasMore = digest.HasMore
		if wait := s.pauseAfter(digest); wait > 0 {
			sleep.For(s.ctx, wait)
		}
	}
}

// pauseAfter returns how long the next poll must wait, after a digest has been applied.
func (s *stream) pauseAfter(digest message.Digest) time.Duration {
	switch {
	case digest.HasMore:
		return 0
	case len(digest.Shards) > 1:
		return pollPause
	}
	return s.hotUntil - s.caller.now() - pollBurst*pollInterval
}

// choose gives up the shards that the owner no longer has. It takes those that it serves and that have no stream, and returns them.
func (s *stream) choose(view *roster.View) (taken []int) {
	s.layout = view.Layout
	for shard := range s.sources {
		src := &s.sources[shard]
		isServed := view.Owner(shard) == s.owner && s.services[shard] == message.Served
		switch {
		case !isServed:
			s.release(shard)
		case src.stream == nil:
			if src.isFollowed {
				src.lost = s.caller.now()
			}
			src.stream, src.isFollowed = s, false
			s.held++
			taken = append(taken, shard)
		}
	}
	return taken
}

// release gives up a shard, if this is its stream. Its keys stay in the list.
func (s *stream) release(shard int) {
	src := &s.sources[shard]
	if src.stream != s {
		return
	}
	if src.isFollowed {
		src.lost = s.caller.now()
	}
	src.stream, src.isFollowed = nil, false
	s.held--
	pace.Wake(s.due)
}

func (s *stream) poll(q *message.Request) (message.Digest, error) {
	r, err := s.caller.ask(s.ctx, s.owner, q)
	if err != nil {
		return message.Digest{}, err
	}
	digest, err := message.ReadDigest(&r, len(s.sources))
	if err != nil {
		return digest, err
	}
	return digest, s.caller.seeAll(digest.Shards, r.Dots)
}

// apply notes what a poll has brought. wanted is the last reader that had come when its round began.
func (s *stream) apply(digest message.Digest, wanted uint64) error {
	type change struct {
		shard int
		*value
	}
	changes := make([]change, 0, len(digest.Shards))
	in := field.Reader[string]{Rest: digest.Items}
	for in.More() {
		shard, key, record := in.Index(), in.Text(), replica.Record(in.Text())
		if shard >= len(s.sources) {
			in.Fail()
		}
		changes = append(changes, change{shard, s.caller.valueOf(key, record)})
	}
	if in.Err != nil {
		return fmt.Errorf("read changes: %w", in.Err)
	}
	room := s.caller.Room()

	s.mu.Lock()
	defer s.mu.Unlock()
	s.isIdle = false
	for _, reset := range digest.Resets {
		s.release(reset.Shard)
		s.services[reset.Shard], s.layout = reset.Service, nil
		if reset.Service == message.Withheld {
			s.awaits = strings.Clone(reset.Awaits)
		}
		pace.Wake(s.due)
	}
	s.trim()
	last := s.list.last
	isUnpaused := len(digest.Shards) == 1 && !digest.HasMore
	if isUnpaused && slices.ContainsFunc(changes, func(c change) bool { return s.isHot(c.shard, c.Key) }) {
		s.hotUntil = max(s.hotUntil, s.caller.now()) + pollInterval
	}
	for _, c := range changes {
		switch {
		case s.sources[c.shard].stream != s:
		case c.Found:
			s.list.write(c.shard, c.value)
		default:
			s.list.remove(s.list.byShard[c.shard][c.Key], Removed)
		}
	}
	if s.list.last > last {
		s.fit(room)
		s.changed.Notify()
	}
	if !digest.HasMore && wanted > s.current {
		s.current = wanted
		pace.Wake(s.due)
	}
	return nil
}

// isHot reports whether a key is among the last that have changed. It needs mu.
func (s *stream) isHot(shard int, key string) bool {
	k := s.list.byShard[shard][key]
	return k != nil && s.list.last-k.changed < hotChanges
}

// valueOf returns the value for a key's record, in memory of its own but for the key. It may run Merge, so the caller holds no lock.
func (c *Caller) valueOf(key string, record replica.Record) *value {
	if record == "" {
		return &value{Entry: message.Entry{Key: key}}
	}
	e, err := c.resolve(key, replica.Record(strings.Clone(string(record))))
	if err != nil {
		e = message.Entry{Key: key, Found: true, Tag: record.Tag()}
	}
	return &value{e, err}
}

// pageAttempts is how often a stream asks for a page before it begins its listing again. An owner turns reads away while it is busy.
const pageAttempts = 4

// askForPage sends a Scan to the stream's owner. A page from any other would not fit the changes that this one reports.
func (s *stream) askForPage(ctx context.Context, q *message.Request, shards []int) (message.Response, error) {
	address(q, shards)
	var pause pace.Backoff
	for attempt := 1; ; attempt++ {
		// Like any read, the request names the terms that this member knows, so an owner that was cut off first claims its shards again.
		if !s.caller.aim(s.caller.Roster.View(), q) {
			return message.Response{}, errRegroup
		}
		r, err := s.caller.ask(ctx, s.owner, q)
		if err == nil {
			s.mu.Lock()
			s.paged = s.caller.now()
			s.mu.Unlock()
			return r, s.caller.seeAll(shards, r.Dots)
		}
		if r.Status != message.Moved || attempt == pageAttempts {
			return r, err
		}
		pause.Wait(ctx, nil)
	}
}

// relist brings the keys of some shards up to date, and reports whether it could. Otherwise it gives the shards up.
func (s *stream) relist(id uint64, shards []int) bool {
	room := s.caller.Room()
	s.mu.Lock()
	s.listings++
	number, left := s.listings, s.valuesToList(room)
	s.mu.Unlock()

	var err error
	var from string // the first key whose value is not wanted
	if left > 0 {
		err = s.scan(id, shards, "", 0, func(shard int, v *value) bool {
			if v.bytes() >= left {
				from, left = v.Key, 0
				return false
			}
			left -= v.bytes()
			s.list.write(shard, v).listing = number
			return true
		})
	}
	if err == nil && left == 0 {
		err = s.scan(id, shards, from, message.Bare, func(shard int, v *value) bool {
			s.list.writeBare(shard, v).listing = number
			return true
		})
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	defer pace.Wake(s.due)
	s.err = err
	if err != nil || s.ctx.Err() != nil {
		for _, shard := range shards {
			s.release(shard)
		}
		s.layout = nil
		return false
	}
	for _, shard := range shards {
		s.list.removeAll(shard, Removed, number)
		s.noteFollowed(shard)
	}
	return true
}

// scan lists some shards at the owner from a key on. It calls note with each entry under mu, until that returns false.
func (s *stream) scan(id uint64, shards []int, from string, flags message.Flags, note func(shard int, v *value) bool) error {
	l := &listing{Caller: s.caller, prefix: s.Prefix, flags: message.Apart | flags}
	l.askOwner = func(ctx context.Context, q *message.Request, shards []int) (message.Response, error) {
		q.Session = id
		return s.askForPage(ctx, q, shards)
	}
	return l.run(s.ctx, shards, from, func(key string, record replica.Record) bool {
		v, room := s.caller.valueOf(key, record), s.caller.Room()
		s.mu.Lock()
		defer s.mu.Unlock()
		last := s.list.last
		goesOn := note(place.ShardOf(key, len(s.sources)), v)
		if s.list.last > last {
			s.fit(room)
			s.changed.Notify()
		}
		return goesOn && s.ctx.Err() == nil
	})
}
