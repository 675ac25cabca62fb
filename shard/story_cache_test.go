package shard_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/shard"
)

var cacheKeys = slices.Concat(keysFrom("a/", 4), keysFrom("b/", 4))

// storyCache is a second map on the nodes of a story. It is a cache in front of a source that always works, and whose value for a key is
// the number of the key's revision. Clients revise keys at the source, and then invalidate them in the cache.
type storyCache struct {
	t       *testing.T
	guest   int
	copies  int
	nearTTL time.Duration // of every second node
	nearAt  int           // the first such node
	clock   atomic.Int64
	loads   atomic.Int64

	mu            sync.Mutex
	random        *rand.Rand // for the times of loads
	maps          map[int]*shard.Map[string]
	nodes         map[*shard.Map[string]]*hearsay.Node
	revisions     map[string]int
	invalidations map[string][]cacheCall // that have succeeded, with the revision that the source had before them
	reads         []cacheCall
	doubts        []period
}

// cacheCall is what a call of the cache has done with one key.
type cacheCall struct {
	period
	first, last int64 // its start and end by the cache's clock
	node        int
	at          *shard.Map[string]
	key         string
	revision    int
}

// period is some virtual time. Its end is zero while it lasts.
type period struct{ from, until time.Time }

func newStoryCache(t *testing.T, random *rand.Rand, guest int) *storyCache {
	return &storyCache{
		t: t, guest: guest, copies: 1 + random.IntN(3), nearTTL: oneOf(random, 50*time.Millisecond, 2*time.Second), nearAt: random.IntN(2),
		random: rand.New(rand.NewPCG(random.Uint64(), 0)),
		nodes:  map[*shard.Map[string]]*hearsay.Node{},
		maps:   map[int]*shard.Map[string]{}, revisions: map[string]int{}, invalidations: map[string][]cacheCall{},
	}
}

func (c *storyCache) nearTTLAt(i int) time.Duration {
	if i%2 == c.nearAt {
		return c.nearTTL
	}
	return 0
}

// open opens the cache at a node, which closes it when it stops.
func (c *storyCache) open(ctx context.Context, i int, node *hearsay.Node) {
	opts := shard.Options[string]{Cache: true, Copies: c.copies, Load: c.load, NearTTL: c.nearTTLAt(i)}
	m, err := opener(i == c.guest)(ctx, node, "cache", shard.WithShards(opts, 4))
	if err != nil {
		c.t.Error(err)
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.maps[i], c.nodes[m] = m, node
}

func (c *storyCache) at(i int) *shard.Map[string] {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.maps[i]
}

// nodeOf returns the node of a map. During a restart, that is not the one that the cluster has under the same number.
func (c *storyCache) nodeOf(m *shard.Map[string]) *hearsay.Node {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.nodes[m]
}

// load reads the source and then takes its time, so the result may be outdated when it arrives.
func (c *storyCache) load(ctx context.Context, key string) (string, bool, error) {
	c.loads.Add(1)
	c.mu.Lock()
	revision := c.revisions[key]
	delay := oneOf(c.random, 0, time.Millisecond, 10*time.Millisecond, 10*time.Millisecond, 100*time.Millisecond)
	if c.random.IntN(40) == 0 {
		delay = 2 * time.Second // a reader would bypass an owner that is silent for so long
	}
	c.mu.Unlock()
	select {
	case <-time.After(delay):
		return fmt.Sprint(key, " ", revision), true, nil
	case <-ctx.Done():
		return "", false, ctx.Err()
	}
}

// beginDoubt notes that a running member is suspected. Reads can be stale from then until the cache has settled again; see guarantee 3.
func (c *storyCache) beginDoubt() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.doubts) == 0 || !c.doubts[len(c.doubts)-1].until.IsZero() {
		c.doubts = append(c.doubts, period{from: time.Now()})
	}
}

func (c *storyCache) endDoubt() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if last := len(c.doubts) - 1; last >= 0 && c.doubts[last].until.IsZero() {
		c.doubts[last].until = time.Now()
	}
}

// noticeTime is how long a member may take to notice that it is cut off; see "Invalidation" in docs/reference/maps.md.
const noticeTime = 5 * time.Second

// forgetUnwitting drops the invalidations that a node has made before it could notice its partition. Its restart may undo those, unless
// they have needed a follower.
func (c *storyCache) forgetUnwitting(node int, cut time.Time) {
	if c.copies > 1 {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for key, all := range c.invalidations {
		c.invalidations[key] = slices.DeleteFunc(all, func(made cacheCall) bool {
			return made.node == node && !made.until.Before(cut) && made.until.Before(cut.Add(noticeTime))
		})
	}
}

// settleCache waits until the cache has settled after the end of all faults, and then looks for values that those have brought back.
func (s *story) settleCache() {
	isMoving := func(i int) bool { return s.cache.at(i).Stats().Moving > 0 }
	for waited := time.Duration(0); slices.ContainsFunc(s.holders(), isMoving); waited += 50 * time.Millisecond {
		if waited > 5*time.Minute {
			s.t.Fatal("the cache does not settle")
		}
		passTime(50 * time.Millisecond)
	}
	s.cache.endDoubt()
	passTime(time.Millisecond)
	running := s.Running()
	reader := max(0, slices.IndexFunc(running, func(i int) bool { return s.cache.nearTTLAt(i) == 0 }))
	s.readCache(running[reader], cacheKeys...)
}

// checkCacheHits reads all keys at all nodes, after the last fault and invalidation. Only the first read of a key may load it.
func (s *story) checkCacheHits() {
	s.settleCache()
	before := s.cache.loads.Load()
	for _, i := range s.Running() {
		s.readCache(i, cacheKeys...)
		s.readCache(i, cacheKeys[i%len(cacheKeys)])
	}
	if loads := s.cache.loads.Load() - before; loads > 0 {
		s.t.Errorf("a settled cache has made %d loads for keys that it had just loaded", loads)
	}
}

// callCache makes a random call of the cache.
func (s *story) callCache(i int, _ string, random *rand.Rand) {
	switch n := random.IntN(10); {
	case n < 2:
		s.invalidate(i, random)
	case n < 5:
		s.readCache(i, cacheKeys...)
	default:
		s.readCache(i, oneOf(random, cacheKeys...))
	}
}

// invalidate revises some keys at the source, and removes them from the cache with Delete, DeleteAll or Clear.
func (s *story) invalidate(i int, random *rand.Rand) {
	c, m := s.cache, s.cache.at(i)
	key := oneOf(random, cacheKeys...)
	prefix := oneOf(random, key, key, key, key[:2], "")
	if m == nil {
		return
	}
	revisions := map[string]int{}
	c.mu.Lock()
	for _, key := range cacheKeys {
		if strings.HasPrefix(key, prefix) {
			c.revisions[key]++
			revisions[key] = c.revisions[key]
		}
	}
	c.mu.Unlock()

	ctx, cancel := s.limit()
	defer cancel()
	var name string
	made, err := c.run(i, m, func() (err error) {
		switch prefix {
		case key:
			name, err = "Delete", m.Delete(ctx, key)
		case "":
			name, err = "Clear", m.Clear(ctx)
		default:
			name = "DeleteAll"
			_, err = m.DeleteAll(ctx, prefix)
		}
		return err
	})
	if err != nil { // the old values may stay until the next invalidation
		return
	}
	s.seen.add("cache " + name)
	c.mu.Lock()
	defer c.mu.Unlock()
	for key, revision := range revisions {
		made.key, made.revision = key, revision
		c.invalidations[key] = append(c.invalidations[key], made)
	}
}

// run times a call.
func (c *storyCache) run(i int, m *shard.Map[string], call func() error) (cacheCall, error) {
	made := cacheCall{period: period{from: time.Now()}, first: c.clock.Add(1), node: i, at: m}
	err := call()
	made.until, made.last = time.Now(), c.clock.Add(1)
	return made, err
}

// readCache reads one key with Get, or several with GetAll. Whatever the faults, that may fail only because its own node has ended.
func (s *story) readCache(i int, keys ...string) {
	c, m := s.cache, s.cache.at(i)
	if m == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second) // a round trip takes up to 6 s
	defer cancel()
	values := map[string]string{}
	made, err := c.run(i, m, func() (err error) {
		if len(keys) == 1 {
			values[keys[0]], _, err = m.Get(ctx, keys[0])
		} else {
			values, err = m.GetAll(ctx, keys)
		}
		return err
	})
	if err != nil {
		if _, hasEnded := s.ended.Load(lifeOf(c.nodeOf(m).Self())); !hasEnded {
			s.t.Errorf("a read of %v fails at n%d after %v, although the source works: %v", keys, i, time.Since(made.from), err)
		}
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, key := range keys {
		made.key = key
		if _, err := fmt.Sscanf(values[key], key+" %d", &made.revision); err != nil {
			s.t.Errorf("the cache at n%d has %q for %s", i, values[key], key)
		}
		c.reads = append(c.reads, made)
	}
}

// checkReads checks that no value has returned after its invalidation had succeeded, and the reader's NearTTL had passed. At the member
// that made the invalidation, it must take effect at once.
func (c *storyCache) checkReads(t *testing.T, seen *tally) {
	for _, read := range c.reads {
		nearTTL := c.nearTTLAt(read.node)
		earliest := read.from.Add(-nearTTL) // at which the owner may have given this value
		overlaps := func(doubt period) bool {
			wasOver := !doubt.until.IsZero() && doubt.until.Before(earliest)
			return !wasOver && !doubt.from.After(read.until)
		}
		if slices.ContainsFunc(c.doubts, overlaps) {
			continue
		}
		if nearTTL > 0 {
			seen.add("judged read with NearTTL")
		} else {
			seen.add("judged read")
		}
		for _, made := range c.invalidations[read.key] {
			hasArrived := made.last < read.first && (made.at == read.at || !made.until.After(earliest))
			if hasArrived && read.revision < made.revision {
				t.Errorf("n%d with NearTTL %v reads revision %d of %s from %v, but n%d has invalidated all before %d from %v; %d copies, doubts %v",
					read.node, nearTTL, read.revision, read.key, read.period, made.node, made.revision, made.period, c.copies, c.doubts)
				return
			}
		}
	}
}

func (p period) String() string {
	const layout = "04:05.000"
	return p.from.Format(layout) + " to " + p.until.Format(layout)
}
