package call

import (
	"context"
	"errors"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/base/sleep"
	"github.com/hearsay-gossip/hearsay/shard/internal/message"
	"github.com/hearsay-gossip/hearsay/shard/internal/pace"
	"github.com/hearsay-gossip/hearsay/shard/internal/roster"
)

// outagePatience is how long a watch may be without an owner before it tells its reader. On a LAN, the failure of a single host is known
// by then, even if that is silent. A call waits far longer, but its caller knows that it has no answer yet.
const outagePatience = 8 * time.Second

// patienceOfWatch returns how long a watch waits for the owner of a shard. One that has not begun waits like a call for a map that is starting.
func patienceOfWatch(view *roster.View, shard int, hasBegun bool) time.Duration {
	if !hasBegun && view.Owner(shard) == 0 {
		return message.CallTimeout
	}
	return outagePatience
}

// feed follows one key for all watchers at this member. It keeps one call waiting at the owner, which answers when the key has
// another version. The shard's mu guards it.
type feed struct {
	watchers int
	changed  pace.Signal // of the entry or the error
	read     pace.Signal // the end of any read, for which only new watchers wait
	stop     context.CancelFunc

	// A new watcher must begin with the present entry, so it waits for a read that has begun after it came.
	begun, ended uint64             // the numbers of the last reads
	isWanted     bool               // a watcher waits for another read, or the last call has lost its owner
	isOverdue    bool               // the present read has taken too long, and err says so, even to new watchers
	interrupt    context.CancelFunc // ends the call that waits at the owner; nil during other reads

	entry message.Entry
	err   error
}

// Watch calls yield with the entry of a key, and then with each later one that it is in time for. If the key is unavailable
// meanwhile, yield gets the error once. Watch returns when yield returns false, ctx ends, or the map is closed.
func (c *Caller) Watch(ctx context.Context, key string, yield func(message.Entry, error) bool) {
	if err := checkSize(key, nil); err != nil {
		yield(message.Entry{Key: key}, err)
		return
	}
	s := &c.shards[c.request(message.Watch, key).Shard]
	f, first := c.subscribe(s, key)
	defer s.unsubscribe(key, f)
	var last struct {
		tag         string
		has, failed bool
	}
	hasRead := false // a read has ended that has begun after this watcher came
	for {
		var entry message.Entry
		var err error
		signal := &f.changed
		if !hasRead {
			signal = &f.read
		}
		hasNews := signal.Await(ctx, c.ctx.Done(), func() bool {
			s.mu.Lock()
			defer s.mu.Unlock()
			hasRead = f.ended >= first
			hasChanged := !last.has || f.entry.Tag != last.tag || (f.err != nil) != last.failed
			isNews := hasChanged && (hasRead || f.isOverdue)
			if isNews {
				entry, err = f.entry, f.err
				last.tag, last.has, last.failed = f.entry.Tag, true, err != nil
			}
			return isNews
		})
		if c.ctx.Err() != nil {
			entry, err = message.Entry{Key: key}, ErrClosed
		}
		if ctx.Err() != nil || !yield(entry, err) || !hasNews || errors.Is(err, ErrClosed) {
			return
		}
	}
}

// subscribe returns the feed of a key, and the number of the first read that the new watcher may see.
func (c *Caller) subscribe(s *shard, key string) (f *feed, first uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if f = s.feeds[key]; f == nil {
		if s.feeds == nil {
			s.feeds = map[string]*feed{}
		}
		ctx, stop := context.WithCancel(c.ctx)
		f = &feed{stop: stop}
		s.feeds[key] = f
		go c.follow(ctx, s, key, f)
	}
	f.watchers++
	f.isWanted = true
	if f.interrupt != nil {
		f.interrupt()
	}
	return f, f.begun + 1
}

func (s *shard) unsubscribe(key string, f *feed) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if f.watchers--; f.watchers == 0 {
		f.stop()
		delete(s.feeds, key)
	}
}

// follow keeps a feed up to date until ctx ends.
func (c *Caller) follow(ctx context.Context, s *shard, key string, f *feed) {
	name := roster.RandomID()
	for ctx.Err() == nil {
		q := new(c.request(message.Get, key))
		read, interrupt := context.WithCancel(ctx)
		s.mu.Lock()
		if !f.isWanted && f.err == nil {
			q.Op, q.Session, q.Version, f.interrupt = message.Watch, name, f.entry.Tag, interrupt
		}
		f.isWanted = false
		f.begun++
		number := f.begun
		s.mu.Unlock()

		if q.Op == message.Get {
			go c.reportOverdue(read, q.Shard, key, f, number)
		}
		entry, err := c.read(read, q)
		s.mu.Lock()
		f.interrupt, f.isOverdue = nil, false
		hasChanged := false
		if errors.Is(err, errNoAnswer) {
			f.isWanted, err = true, nil
		} else if read.Err() == nil {
			hasChanged = entry.Tag != f.entry.Tag || (err != nil) != (f.err != nil)
			entry.Key = key
			f.entry, f.err, f.ended = entry, err, f.begun
		}
		s.mu.Unlock()
		f.read.Notify()
		if hasChanged {
			f.changed.Notify()
		}
		if err != nil {
			sleep.For(read, pace.PauseMax)
		}
		interrupt()
	}
}

// reportOverdue gives a feed an error if its read of some number takes too long. The read goes on, and ctx ends with it.
func (c *Caller) reportOverdue(ctx context.Context, shard int, key string, f *feed, number uint64) {
	s := &c.shards[shard]
	for waited := outagePatience; ctx.Err() == nil; waited += outagePatience {
		sleep.For(ctx, outagePatience)
		s.mu.Lock()
		isOverdue := ctx.Err() == nil && f.ended < number && waited >= patienceOfWatch(c.Roster.View(), shard, f.ended > 0)
		if isOverdue {
			f.entry, f.err, f.isOverdue = message.Entry{Key: key}, errNoAnswerFor(waited), true
		}
		s.mu.Unlock()
		if isOverdue {
			f.read.Notify()
			f.changed.Notify()
			return
		}
	}
}
