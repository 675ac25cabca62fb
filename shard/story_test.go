package shard_test

import (
	"cmp"
	"context"
	"crypto/sha256"
	"flag"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/hearsaytest"
	"github.com/hearsay-gossip/hearsay/internal/disk/snapshot/snapshottest"
	"github.com/hearsay-gossip/hearsay/internal/lab/testseed"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/seal"
	"github.com/hearsay-gossip/hearsay/shard"
)

var (
	stories   = flag.Int("stories", 0, "how many random stories TestStories runs, in place of a few")
	firstSeed = flag.Uint64("first-seed", 1, "the random seed of the first story")
)

// TestStories takes maps through random faults while clients call them, and checks the guarantees from outside. Stories with an odd
// seed stay within the conditions of linearizability, and the others add partitions and heavy loss. Half of each have disks, which
// fail, lose power and are compacted; see [story.diskFault]. In two of three, one node only connects to the map. Each story also has
// watches, backups, and a cache on the same nodes. The seed fixes the faults, but not the scheduling of goroutines, so repeat a failing
// story with -count.
//
//	go test ./shard -run Stories -stories 2000 -first-seed 1000
func TestStories(t *testing.T) {
	var seen tally
	played := 0
	for n := range uint64(cmp.Or(*stories, testsize.Pick(4, 4, 12))) {
		seed := testseed.Shift(*firstSeed + n)
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			var s *story
			synctest.Test(t, func(t *testing.T) {
				s = newStory(t, seed, &seen)
				s.play()
			})
			if s.check(t) {
				seen.add("linearizable story")
			}
			played++
		})
	}
	t.Logf("%d stories had %v", played, seen.counts)
	for _, what := range essentials {
		if played >= 4 && seen.counts[what] == 0 {
			t.Errorf("the stories had no %s", what)
		}
	}
}

// essentials are what any four stories in a row must have between them, so that no check passes for lack of work.
var essentials = []string{
	"PutAll", "GetAll", "DeleteAll", "PutIf", "DeleteIf", "ErrChanged", "call of a guest", "restored backup", "compaction",
	"exact WatchAll", "exact slow WatchAll", "exact WatchOwn", "Removed", "Moved",
	"cache Delete", "cache DeleteAll", "cache Clear", "judged read", "judged read with NearTTL",
}

// tally counts what has succeeded in the stories.
type tally struct {
	mu     sync.Mutex
	counts map[string]int
}

func (t *tally) add(what string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.counts == nil {
		t.counts = map[string]int{}
	}
	t.counts[what]++
}

const (
	faultsPerStory = 5
	idleKeys       = 24
	setKeys        = 3
	mixedKeys      = 2
	bulkKeys       = 8
)

type story struct {
	*fleet
	history
	storyWatches
	storyBackups
	cache *storyCache
	seen  *tally

	random  *rand.Rand
	wild    bool
	durable bool
	latency time.Duration
	padding int  // of the values that are written once
	limited bool // some members have little memory
	guest   int  // the node that uses Connect, or noGuest

	outages  atomic.Int64 // counts the beginnings and ends of stops of all members
	wasCut   bool         // two or all members have lost power, so writes that had failed may have returned late
	expiry   time.Time    // of the last brief key
	oldDisks map[int]*snapshottest.Disk

	stopping  sync.WaitGroup
	bursts    []chan struct{} // each makes a client call without pauses for a while
	ended     sync.Map        // the lives that have crashed or begun to stop
	crashed   sync.Map
	suspected atomic.Bool // a running member was suspected

	smallerSide atomic.Pointer[[]int] // of the present partition

	lostTogether []int // a node that has stopped, and one that has crashed meanwhile
}

// passTime sleeps in the virtual time of a story. Unlike [synctest.Sleep], it may be called by several goroutines at once.
func passTime(d time.Duration) { time.Sleep(d) }

// life is one run of a node.
type life struct {
	id    member.NodeID
	epoch uint64
}

func lifeOf(m hearsay.Member) life { return life{m.ID, m.Epoch} }

func newStory(t *testing.T, seed uint64, seen *tally) *story {
	random := rand.New(rand.NewPCG(seed, 0))
	s := &story{seen: seen, random: random, wild: seed%2 == 0, latency: time.Duration(1+random.IntN(5)) * time.Millisecond}
	zones, keepsID, copies, mixed := 1+random.IntN(3), random.IntN(2) == 0, 2+random.IntN(2), random.IntN(3) == 0
	s.durable, s.padding = seed%4 >= 2, []int{0, 0, 2000, 60_000}[random.IntN(4)]
	s.limited = !s.durable && s.padding > 0 && random.IntN(2) == 0
	isUneven := random.IntN(3) == 0
	nodes := 3 + random.IntN(3)
	s.guest = noGuest
	if seed%3 != 0 {
		s.guest = nodes
		nodes++
	}
	s.cache = newStoryCache(t, random, s.guest)
	s.hurry, s.backupDue = make(chan struct{}), make(chan uint64, 1)
	s.fleet = newFleetWithGuest(t, hearsaytest.Options{
		Nodes: nodes, Seed: seed, Latency: s.latency, Disks: s.durable,
		Config: func(i int, cfg *hearsay.Config) {
			cfg.Zone = fmt.Sprint("z", i%zones)
			if isUneven && i > 0 {
				cfg.Zone = "z1"
			}
			cfg.Logger = s.watchLosses(t, i)
			if keepsID {
				cfg.Identity = seal.IdentityFromSeed(sha256.Sum256(fmt.Append(nil, seed, "/", i)))
			}
		},
		Program: func(ctx context.Context, i int, node *hearsay.Node) {
			go s.watch(node)
			s.cache.open(ctx, i, node)
		},
	}, s.guest, func(i int) shard.Options[string] {
		opts := shard.Options[string]{Merge: union, Copies: copies}
		if mixed {
			opts.Copies = 2 + i%3
		}
		if s.isLimited(i) {
			opts.MaxBytes = int64(10_000 + 8*s.padding)
		}
		return shard.WithShards(opts, 6)
	})
	if random.IntN(3) == 0 {
		s.SetZoneLatency(20*time.Millisecond, "z0", "z1")
	}
	return s
}

func (s *story) isLimited(i int) bool { return s.limited && i%2 == 0 }

// holders returns the running nodes without the guest.
func (s *story) holders() []int { return s.others(s.guest) }

// watch notes if the node doubts a member that has not crashed.
func (s *story) watch(node *hearsay.Node) {
	for e := range node.SelectedEvents(context.Background(), nil) {
		doubted := e.Member.State == member.Suspect || e.Member.State == member.Dead
		if _, crashed := s.crashed.Load(lifeOf(e.Member)); doubted && !crashed {
			s.suspected.Store(true)
			s.cache.beginDoubt()
		}
	}
}

// watchLosses returns a logger that fails the test if a member gives shards up while it is cut off with at most half of the nodes.
func (s *story) watchLosses(t *testing.T, i int) *slog.Logger {
	return slog.New(slog.NewTextHandler(logLines(func(line string) {
		isLoss := strings.Contains(line, `msg="keys are lost`) && strings.Contains(line, " map=m ")
		if side := s.smallerSide.Load(); isLoss && side != nil && slices.Contains(*side, i) {
			t.Errorf("n%d has given shards up on the smaller side", i)
		}
	}), &slog.HandlerOptions{Level: slog.LevelError}))
}

// logLines is a writer that passes each line of a log to a function.
type logLines func(string)

func (f logLines) Write(line []byte) (int, error) {
	f(string(line))
	return len(line), nil
}

func (s *story) play() {
	hurry := sync.OnceFunc(func() { close(s.hurry) })
	defer hurry()
	passTime(14 * time.Second) // a new map starts after 15 s, so the first calls arrive before it has settled
	for k := range idleKeys {
		s.do(s.pick(), call{kind: put, key: fmt.Sprint("idle", k), word: "idle"})
	}
	s.settle()
	for k := range idleKeys / 4 {
		if err := s.at(s.pick()).On(shard.Terms{TTL: briefTTL}).Put(s.t.Context(), fmt.Sprint("brief", k), "brief"); err != nil {
			s.t.Error(err)
		}
	}
	s.expiry = time.Now().Add(briefTTL)
	s.keepOldDisks()
	ctx, stop := context.WithCancel(context.Background())
	var calling sync.WaitGroup
	defer calling.Wait()
	defer stop()
	clients := []action{s.callMap, s.callMap, s.callMap, s.callMap, s.callMap, s.putBulk, s.callCache, s.callCache}
	s.bursts = make([]chan struct{}, len(clients))
	for c, act := range clients {
		s.bursts[c] = make(chan struct{}, 1)
		random := rand.New(rand.NewPCG(s.random.Uint64(), 0))
		calling.Go(func() { s.runClient(ctx, c, random, act) })
	}
	calling.Go(func() { s.takeBackups(ctx) })
	for range faultsPerStory {
		s.fault()
	}
	s.calm()
	for i := range s.Len() { // the members that return must bring nothing back
		if s.durable && !slices.Contains(s.Running(), i) {
			s.start(i)
		}
	}
	stop()
	calling.Wait()
	for _, i := range s.Running() {
		s.beginWatches(i, s.at(i))
	}
	hurry()
	passTime(10 * time.Second) // a write returns before its last copy is made, and the node repeats lost packets after seconds
	s.settle()
	s.readAll()
	s.checkCopies()
	s.checkWatches()
	s.lostShards, s.mergedReads = s.lost(), s.merges()
	s.checkCacheHits()
	s.restoreBackups()
	for i := range s.Len() {
		s.disk(i).edit(func(d *disk) {
			if d.removed > 0 {
				s.seen.add("compaction")
			}
		})
	}
}

// readAll reads every key that was used, at the end of the story.
func (s *story) readAll() {
	s.final = map[string]string{}
	for _, key := range s.keys() {
		value, _, err := s.at(s.pick()).Get(context.Background(), key)
		value = unpadded(value)
		if err != nil {
			s.t.Errorf("%s in a settled map: %v", key, err)
		}
		s.record(call{kind: get, key: key}, func() result { return result{value: value, err: err} })
		s.final[key] = value
	}
}

// checkCopies checks that each key is listed once, and that the members have just the copies that they should have.
func (s *story) checkCopies() {
	var listed, existing []string
	want, have := 0, 0
	for _, i := range s.Running() {
		have += s.at(i).Stats().Keys
		for key := range s.at(i).Keys() {
			listed = append(listed, key)
			want += len(s.at(i).Locate(key))
		}
	}
	for key, value := range s.final {
		if value != "" {
			existing = append(existing, key)
		}
	}
	slices.Sort(listed)
	slices.Sort(existing)
	if !slices.Equal(listed, existing) {
		s.t.Errorf("the members list %v, want %v", listed, existing)
	}
	if n, err := s.at(s.pick()).Len(s.t.Context()); n != len(existing) || err != nil {
		s.t.Errorf("Len = %d, %v; want %d", n, err, len(existing))
	}
	if have != want || want < 2*len(existing) {
		s.t.Errorf("%d keys have %d copies, want %d", len(existing), have, want)
	}
}

// check judges the history, and reports whether it had to be linearizable.
func (s *story) check(t *testing.T) (linearizable bool) {
	if s == nil || s.final == nil {
		return false
	}
	s.addListings()
	isCalm := !s.wild && !s.suspected.Load()
	s.checkRemovals(t, isCalm)
	s.cache.checkReads(t, s.seen)
	if isCalm {
		s.checkCurrent(t)
		if len(s.closeErrs) > 0 || s.lostShards > 0 {
			t.Errorf("%d shards lost, and Close returned %v", s.lostShards, s.closeErrs)
		}
	}
	linearizable = isCalm && !s.wasCut
	if linearizable {
		s.checkLinearizable(t)
		s.checkAppliedOnce(t)
		if s.mergedReads > 0 || s.wentBack.Load() {
			t.Errorf("%d reads have merged, and a watch has gone back: %t", s.mergedReads, s.wentBack.Load())
		}
	}
	if len(s.closeErrs) == 0 || s.durable { // otherwise the loss of writes was reported
		s.checkNothingDropped(t)
	}
	return linearizable
}
