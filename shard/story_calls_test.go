package shard_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay/shard"
)

// action is what a client does once at a node. It gets a word that no other action has.
type action func(i int, word string, random *rand.Rand)

// runClient has a client act at random nodes until ctx ends.
func (s *story) runClient(ctx context.Context, c int, random *rand.Rand, act action) {
	for n, busy := 0, 0; ctx.Err() == nil; n++ {
		busy--
		if busy < 0 {
			pause := time.Duration(random.IntN(3000)) * time.Millisecond
			if busy < -20 { // calls during a long wait cost much, and find little
				pause *= 10
			}
			select {
			case <-s.bursts[c]:
				busy = 10
			case <-time.After(pause):
			case <-ctx.Done():
				return
			}
		}
		if running := s.Running(); len(running) > 0 {
			act(oneOf(random, running...), fmt.Sprintf("%d.%d", c, n), random)
		}
	}
}

func oneOf[T any](random *rand.Rand, values ...T) T { return values[random.IntN(len(values))] }

func keysFrom(prefix string, count int) (keys []string) {
	for k := range count {
		keys = append(keys, fmt.Sprint(prefix, k))
	}
	return keys
}

// callMap makes a random call of the map.
func (s *story) callMap(i int, word string, random *rand.Rand) {
	mixed, set, idle := keysFrom("mixed", mixedKeys), keysFrom("set", setKeys), keysFrom("idle", idleKeys)
	switch n := random.IntN(100); {
	case n < 28:
		s.do(i, call{kind: oneOf(random, get, put, update, remove), key: oneOf(random, mixed...), word: word})
	case n < 56:
		s.do(i, call{kind: oneOf(random, update, update, operate, get), key: oneOf(random, set...), word: word})
	case n < 61:
		s.do(i, call{kind: put, key: "once" + word, word: word})
	case n < 69:
		s.do(i, call{kind: oneOf(random, get, get, remove), key: oneOf(random, idle...), word: word})
	case n < 75:
		s.doIf(i, call{kind: putIf, key: oneOf(random, set...), word: word})
	case n < 83:
		s.doIf(i, call{kind: oneOf(random, putIf, removeIf), key: oneOf(random, mixed...), word: word})
	case n < 90:
		s.putMixed(i, word, random)
	case n < 93:
		s.getAll(i, slices.Concat(mixed, set, idle[random.IntN(idleKeys):]))
	case n < 96:
		s.deleteAll(i, oneOf(random, "mixed", "mixed", "mixed", "idle2"), slices.Concat(mixed, idle))
	case n < 98:
		s.listAll(i, oneOf(random, "idle", ""))
	default:
		s.checkExpired(i)
	}
}

func (s *story) limit() (context.Context, context.CancelFunc) {
	if s.wild {
		return context.WithTimeout(context.Background(), 4*time.Second)
	}
	return context.WithTimeout(context.Background(), 50*time.Second)
}

// attempt runs a call at a node, and returns its outcome without a value. It reports false if the node has not opened the map yet.
func (s *story) attempt(i int, name string, run func(context.Context, *shard.Map[string]) error) (e event, isMade bool) {
	node, m, outages := s.Node(i), s.at(i), s.outages.Load()
	if m == nil {
		return e, false
	}
	s.beginWatches(i, m)
	ctx, cancel := s.limit()
	defer cancel()
	e.began = s.clock.Add(1)
	e.err = run(ctx, m)
	e.ended = s.clock.Add(1)

	_, hasEnded := s.ended.Load(lifeOf(node.Self()))
	metOutage := outages%2 == 1 || outages != s.outages.Load()
	// If the owner is lost during a conditional write, and the key has changed since, nobody can tell whether the write came first.
	isUndecidable := (name == "PutIf" || name == "DeleteIf") && errors.Is(e.err, shard.ErrUncertain) && strings.Contains(e.err.Error(), "its owner has changed")
	e.isExcused = hasEnded || metOutage || isUndecidable || (s.limited && errors.Is(e.err, shard.ErrFull))
	switch {
	case errors.Is(e.err, shard.ErrChanged):
		s.seen.add("ErrChanged")
	case e.err == nil && i == s.guest:
		s.seen.add("call of a guest")
		fallthrough
	case e.err == nil:
		s.seen.add(name)
	}
	return e, true
}

// do makes a call for one key at a node, and records it.
func (s *story) do(i int, c call) {
	adder, value := s.adder(i), ""
	e, isMade := s.attempt(i, "plain call", func(ctx context.Context, m *shard.Map[string]) (err error) {
		switch {
		case c.kind == get:
			value, _, err = m.Get(ctx, c.key)
		case c.kind == put:
			err = m.Put(ctx, c.key, s.padded(c))
		case c.kind == update:
			value, err = m.Update(ctx, c.key, adding(c.word))
		case c.kind == operate:
			value, err = adder.Call(ctx, c.key, c.word)
		case strings.HasSuffix(c.word, "0"):
			_, err = adder.Call(ctx, c.key, "")
		default:
			err = m.Delete(ctx, c.key)
		}
		return err
	})
	if isMade {
		s.add(e.of(c, value))
	}
}

// padded returns the value of a put.
func (s *story) padded(c call) string {
	if strings.HasPrefix(c.key, "once") {
		return c.word + strings.Repeat(" ", s.padding)
	}
	return c.word
}

func unpadded(value string) string { return strings.Clone(strings.TrimRight(value, " ")) }

// doIf reads the version of a key, and then makes a conditional call for that version.
func (s *story) doIf(i int, c call) {
	var old shard.Entry[string]
	e, isMade := s.attempt(i, "Entry", func(ctx context.Context, m *shard.Map[string]) (err error) {
		old, err = m.Entry(ctx, c.key)
		return err
	})
	if !isMade {
		return
	}
	s.add(e.of(call{kind: get, key: c.key}, old.Value))
	if e.err != nil {
		return
	}
	s.noteVersion(old)
	c.expected = old.Value
	if c.kind == removeIf {
		e, _ = s.attempt(i, "DeleteIf", func(ctx context.Context, m *shard.Map[string]) error { return m.DeleteIf(ctx, c.key, old.Version) })
		s.add(e.of(c, ""))
		return
	}
	next := shard.Entry[string]{Key: c.key, Value: old.Value + " " + c.word, Found: true}
	e, _ = s.attempt(i, "PutIf", func(ctx context.Context, m *shard.Map[string]) (err error) {
		next.Version, err = m.PutIf(ctx, c.key, next.Value, old.Version)
		return err
	})
	s.add(e.of(c, next.Value))
	if e.err == nil {
		s.noteVersion(next)
	}
}

// noteVersion checks that a version of a key stands for one value, at all members and at all times.
func (s *story) noteVersion(e shard.Entry[string]) {
	value := unpadded(e.Value)
	first, _ := s.versions.LoadOrStore(keyVersion{e.Key, e.Version}, value)
	if first != value || e.Found != (e.Version != "") {
		s.t.Errorf("version %q of %s stands for %q and for %q", e.Version, e.Key, first, value)
	}
}

// putBulk writes keys of nearly all owners in one call. One client does nothing else, so most crashes interrupt a batch.
func (s *story) putBulk(i int, word string, _ *rand.Rand) {
	var calls []call
	for _, key := range keysFrom("bulk", bulkKeys) {
		calls = append(calls, call{kind: put, key: key, word: word})
	}
	s.putAll(i, calls, 0)
}

// putMixed writes the mixed keys and perhaps a new one in one call. The new key comes twice, first with a draft.
func (s *story) putMixed(i int, word string, random *rand.Rand) {
	var calls []call
	hasNewKey := random.IntN(2) == 0
	if hasNewKey {
		calls = append(calls, call{kind: draft, key: "once" + word, word: "draft"})
	}
	for _, key := range keysFrom("mixed", mixedKeys) {
		calls = append(calls, call{kind: put, key: key, word: word})
	}
	if hasNewKey {
		calls = append(calls, call{kind: put, key: "once" + word, word: word})
	}
	s.putAll(i, calls, oneOf(random, 0, 0, 2*time.Millisecond))
}

// putAll makes some puts in one call, and records each. With a pause after a draft, the two writes of its key travel in two batches.
func (s *story) putAll(i int, calls []call, pause time.Duration) {
	e, isMade := s.attempt(i, "PutAll", func(ctx context.Context, m *shard.Map[string]) error {
		return m.PutAll(ctx, func(yield func(string, string) bool) {
			for _, c := range calls {
				if !yield(c.key, s.padded(c)) {
					return
				}
				if c.kind == draft {
					passTime(pause)
				}
			}
		})
	})
	for _, c := range calls {
		if isMade {
			s.add(e.of(c, ""))
		}
	}
}

// getAll records a read of each of some keys.
func (s *story) getAll(i int, keys []string) {
	var values map[string]string
	e, isMade := s.attempt(i, "GetAll", func(ctx context.Context, m *shard.Map[string]) (err error) {
		values, err = m.GetAll(ctx, keys)
		return err
	})
	for _, key := range keys {
		if isMade {
			s.add(e.of(call{kind: get, key: key}, values[key]))
		}
	}
}

// deleteAll records a deletion of each of some keys that has a prefix. DeleteAll may leave a key that has been missing during the
// call, and the deletion then counts as made at that moment.
func (s *story) deleteAll(i int, prefix string, keys []string) {
	keys = slices.DeleteFunc(keys, func(key string) bool { return !strings.HasPrefix(key, prefix) })
	e, isMade := s.attempt(i, "DeleteAll", func(ctx context.Context, m *shard.Map[string]) error {
		n, err := m.DeleteAll(ctx, prefix)
		if n > len(keys) {
			s.t.Errorf("DeleteAll has removed %d of %d keys", n, len(keys))
		}
		return err
	})
	for _, key := range keys {
		if isMade {
			s.add(e.of(call{kind: remove, key: key}, ""))
		}
	}
}

// listAll records a listing of the keys that have a prefix.
func (s *story) listAll(i int, prefix string) {
	var values map[string]string
	e, isMade := s.attempt(i, "All", func(ctx context.Context, m *shard.Map[string]) (err error) {
		values, err = s.list(ctx, m, prefix)
		return err
	})
	if isMade {
		s.addListing(listing{e, "All", prefix, values})
	}
}

func (s *story) list(ctx context.Context, m *shard.Map[string], prefix string) (map[string]string, error) {
	listed, last := map[string]string{}, ""
	for e, err := range m.All(ctx, prefix) {
		if err != nil {
			return nil, err
		}
		if e.Key <= last {
			s.t.Errorf("All yields %s after %s", e.Key, last)
		}
		listed[e.Key], last = unpadded(e.Value), e.Key
	}
	return listed, nil
}

// briefTTL is that of keys which are written at the start, and expire among the faults.
const briefTTL = 3 * time.Second

// checkExpired checks that keys stay gone once they have expired.
func (s *story) checkExpired(i int) {
	if m := s.at(i); m != nil {
		ctx, cancel := s.limit()
		defer cancel()
		began := time.Now()
		if listed, _ := s.list(ctx, m, "brief"); len(listed) > 0 && began.After(s.expiry) { // an error says nothing about the keys
			s.t.Errorf("n%d lists %v after their expiry", i, listed)
		}
	}
}
