package call

import (
	"context"
	"errors"

	"github.com/hearsay-gossip/hearsay/internal/base/sleep"
	"github.com/hearsay-gossip/hearsay/shard/internal/message"
	"github.com/hearsay-gossip/hearsay/shard/internal/pace"
	"github.com/hearsay-gossip/hearsay/shard/internal/roster"
)

// feed follows one key for all watchers at this member. It keeps one call waiting at the owner, which answers when the key has
// another version. The shard's mu guards it.
type feed struct {
	watchers int
	changed  pace.Signal // of the entry or the error
	read     pace.Signal // the end of any read, for which only new watchers wait
	stop     context.CancelFunc

	// A new watcher must begin with the present entry, so it waits for a read that has begun after it came.
	begun, ended uint64             // the numbers of the last reads
	isWanted     bool               // a watcher waits for another read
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
	for {
		var entry message.Entry
		var err error
		signal := &f.changed
		if !last.has {
			signal = &f.read
		}
		hasNews := signal.Await(ctx, c.ctx.Done(), func() bool {
			s.mu.Lock()
			defer s.mu.Unlock()
			isNews := f.ended >= first && (!last.has || f.entry.Tag != last.tag || (f.err != nil) != last.failed)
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
		s.mu.Unlock()

		entry, err := c.read(read, q)
		s.mu.Lock()
		f.interrupt = nil
		hasChanged := false
		if read.Err() == nil {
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
