package shard_test

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"flag"
	"fmt"
	"io"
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
// fail and lose power; see [story.diskFault]. The seed fixes the faults, but
// not the scheduling of goroutines, so repeat a failing story with -count.
//
//	go test ./shard -run Stories -stories 2000 -first-seed 1000
func TestStories(t *testing.T) {
	linearizable, count := 0, cmp.Or(*stories, testsize.Pick(4, 4, 12))
	for n := range uint64(count) {
		seed := testseed.Shift(*firstSeed + n)
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			var s *story
			synctest.Test(t, func(t *testing.T) {
				s = newStory(t, seed)
				s.play()
			})
			if s.check(t) {
				linearizable++
			}
		})
	}
	t.Logf("%d of %d stories were checked for linearizability", linearizable, count)
}

const (
	faultsPerStory = 5
	clients        = 5
	idleKeys       = 24
)

type story struct {
	*fleet
	history
	random  *rand.Rand
	wild    bool
	durable bool
	latency time.Duration
	padding int  // of the values that are written once
	limited bool // some members have little memory

	outages  atomic.Int64 // counts the beginnings and ends of stops of all members
	wasCut   bool         // two or all members have lost power, so writes that had failed may have returned late
	expiry   time.Time    // of the last brief key
	oldDisks map[int]*snapshottest.Disk
	watched  sync.Map    // the last entry of watchedKey at each node
	wentBack atomic.Bool // a watch has lost a word

	stopping  sync.WaitGroup
	bursts    [clients]chan struct{} // each makes a client call without pauses for a while
	ended     sync.Map               // the lives that have crashed or begun to stop
	crashed   sync.Map
	suspected atomic.Bool // a running member was suspected

	smallerSide atomic.Pointer[[]int] // of the present partition
}

// life is one run of a node.
type life struct {
	id    member.NodeID
	epoch uint64
}

func lifeOf(m hearsay.Member) life { return life{m.ID, m.Epoch} }

func newStory(t *testing.T, seed uint64) *story {
	random := rand.New(rand.NewPCG(seed, 0))
	s := &story{random: random, wild: seed%2 == 0, latency: time.Duration(1+random.IntN(5)) * time.Millisecond}
	zones, keepsID, copies, mixed := 1+random.IntN(3), random.IntN(2) == 0, 2+random.IntN(2), random.IntN(3) == 0
	s.durable, s.padding = seed%4 >= 2, []int{0, 0, 2000, 60_000}[random.IntN(4)]
	s.limited = !s.durable && s.padding > 0 && random.IntN(2) == 0
	isUneven := random.IntN(3) == 0
	s.fleet = newFleet(t, hearsaytest.Options{
		Nodes: 3 + random.IntN(3), Seed: seed, Latency: s.latency, Disks: s.durable,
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
		Program: func(_ context.Context, _ int, node *hearsay.Node) { go s.watch(node) },
	}, func(i int) shard.Options[string] {
		opts := shard.Options[string]{Merge: union, Copies: copies}
		if mixed {
			opts.Copies = 2 + i%3
		}
		if s.limited && i%2 == 0 {
			opts.MaxBytes = int64(10_000 + 8*s.padding)
		}
		return shard.WithShards(opts, 6)
	})
	if random.IntN(3) == 0 {
		s.SetZoneLatency(20*time.Millisecond, "z0", "z1")
	}
	return s
}

// watch notes if the node doubts a member that has not crashed.
func (s *story) watch(node *hearsay.Node) {
	for e := range node.SelectedEvents(context.Background(), nil) {
		doubted := e.Member.State == member.Suspect || e.Member.State == member.Dead
		if _, crashed := s.crashed.Load(lifeOf(e.Member)); doubted && !crashed {
			s.suspected.Store(true)
		}
	}
}

// watchLosses returns a logger that fails the test if a member gives shards up while it is cut off with at most half of the nodes.
func (s *story) watchLosses(t *testing.T, i int) *slog.Logger {
	return slog.New(slog.NewTextHandler(io.Discard, &slog.HandlerOptions{Level: slog.LevelError, ReplaceAttr: func(_ []string, a slog.Attr) slog.Attr {
		isLoss := a.Key == slog.MessageKey && strings.HasPrefix(a.Value.String(), "keys are lost")
		if side := s.smallerSide.Load(); isLoss && side != nil && slices.Contains(*side, i) {
			t.Errorf("n%d has given shards up on the smaller side", i)
		}
		return a
	}}))
}

// cutOff begins a partition. side has at most half of the running nodes.
func (s *story) cutOff(side []int) {
	s.burst()
	s.Partition(side)
	s.smallerSide.Store(&side)
}

func (s *story) play() {
	time.Sleep(14 * time.Second) // a new map starts after 15 s, so the first calls arrive before it has settled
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
	for c := range clients {
		s.bursts[c] = make(chan struct{}, 1)
		random := rand.New(rand.NewPCG(s.random.Uint64(), 0))
		calling.Go(func() { s.runClient(ctx, c, random) })
	}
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
	time.Sleep(10 * time.Second) // a write returns before its last copy is made, and the node repeats lost packets after seconds
	s.settle()
	s.readAll()
	s.checkCopies()
	s.checkWatches()
	s.lostShards, s.mergedReads = s.lost(), s.merges()
}

func (s *story) pick() int {
	running := s.Running()
	return running[s.random.IntN(len(running))]
}

// pause sleeps for up to some one-way delays.
func (s *story) pause(delays int) {
	time.Sleep(time.Duration(s.random.Int64N(int64(delays) * int64(s.latency))))
}

// burst makes the clients busy, so that the next event meets calls in flight.
func (s *story) burst() {
	for _, c := range s.bursts {
		select {
		case c <- struct{}{}:
		default:
		}
	}
	s.pause(12)
}

// calm ends all faults, and waits until the map has settled with at least three members.
func (s *story) calm() {
	s.Heal()
	s.smallerSide.Store(nil)
	s.SetLoss(0)
	s.mendDisks()
	s.stopping.Wait()
	for len(s.Running()) < 3 {
		s.Add()
	}
	s.settle()
	hasBadDisk := func(i int) bool { return s.at(i).Stats().DiskProblem != "" }
	for waits := 0; slices.ContainsFunc(s.Running(), hasBadDisk); waits++ { // a member notices within a second that its disk has been mended
		if waits == 10 {
			s.t.Fatal("a member does not notice that its disk works again")
		}
		time.Sleep(2 * time.Second)
		s.settle()
	}
}

func (s *story) fault() {
	if s.durable && s.random.IntN(2) == 0 {
		s.diskFault()
		return
	}
	kinds := 8
	if s.wild {
		kinds = 16
	}
	switch kind := s.random.IntN(kinds); kind {
	case 0, 1:
		s.calm()
		s.burst()
		s.crash(s.pick())
	case 2: // a crash while keys move
		s.calm()
		victim, other := s.pick(), s.pick()
		s.burst()
		if victim == other {
			s.t.Logf("add n%d", s.Add())
		} else {
			s.stop(other)
		}
		s.pause(30)
		s.crash(victim)
	case 3:
		s.stopping.Wait()
		s.burst()
		if len(s.Running()) >= 3 {
			i := s.pick()
			s.stop(i)
			s.stopping.Wait()
			s.burst()
			s.t.Logf("start n%d", i)
			s.start(i)
		}
	case 4:
		s.burst()
		for n := 1 + s.random.IntN(2); n > 0 && len(s.Running()) < 7; n-- {
			s.t.Logf("add n%d", s.Add())
		}
	case 5:
		s.calm()
		s.burst()
		running := s.shuffled()
		for _, i := range running[:1+s.random.IntN(len(running)-2)] {
			s.stop(i)
			s.pause(6)
		}
	case 6:
		slow := s.pick()
		s.t.Logf("slow n%d", slow)
		s.SetLatency(s.latency)
		s.SetLatency(10*s.latency, slow)
		s.SetLoss(0.02)
	case 7:
		s.breakLink()
	case 8:
		lossy := s.pick()
		s.t.Logf("lossy n%d", lossy)
		s.SetLoss(0.6, lossy)
		time.Sleep(time.Duration(s.random.IntN(6000)) * time.Millisecond)
	case 9:
		frozen := s.pick()
		s.t.Logf("very slow n%d", frozen)
		s.burst()
		s.SetLatency(3*time.Second, frozen)
		time.Sleep(time.Duration(s.random.IntN(8000)) * time.Millisecond)
		s.SetLatency(s.latency)
	case 10:
		s.calm()
		alone := s.pick()
		s.t.Logf("long partition of n%d", alone)
		s.cutOff([]int{alone})
		time.Sleep(beyondHold)
		s.burst()
		s.calm()
	case 11:
		running := s.shuffled()
		if len(running) < 2 {
			break
		}
		s.t.Logf("cut from n%d to n%d", running[0], running[1])
		s.burst()
		s.CutOneWay(running[0], running[1])
		time.Sleep(time.Duration(s.random.IntN(12_000)) * time.Millisecond)
		s.calm()
	default:
		s.stopping.Wait()
		running := s.shuffled()
		side := running[:1+s.random.IntN(max(1, len(running)/2))]
		s.t.Logf("partition %v", side)
		s.cutOff(side)
		time.Sleep(time.Duration(s.random.IntN(20_000)) * time.Millisecond)
	}
	s.pause(40)
}

// breakLink cuts two members off from each other, while both reach all others. Their calls must go on, and so must a hand-over.
func (s *story) breakLink() {
	s.calm()
	ends := s.shuffled()[:2]
	isOneWay := s.random.IntN(3) == 0
	s.t.Logf("broken link from n%d to n%d, one way: %t", ends[0], ends[1], isOneWay)
	s.burst()
	s.CutOneWay(ends[0], ends[1])
	if !isOneWay {
		s.CutOneWay(ends[1], ends[0])
	}
	time.Sleep(time.Duration(s.random.IntN(6000)) * time.Millisecond)
	if s.random.IntN(2) == 0 && len(s.Running()) < 7 {
		s.t.Logf("add n%d", s.Add())
		s.settle()
	}
	for _, i := range ends {
		for k := range 3 {
			s.do(i, call{kind: update, key: fmt.Sprint("set", k), word: fmt.Sprint("link.", s.clock.Add(1))})
		}
	}
	s.burst()
	if !s.wild { // otherwise the next fault may hit the relay
		s.calm()
	}
}

func (s *story) shuffled() []int {
	running := s.Running()
	s.random.Shuffle(len(running), func(a, b int) { running[a], running[b] = running[b], running[a] })
	return running
}

func (s *story) stop(i int) {
	s.t.Logf("stop n%d", i)
	s.ended.Store(lifeOf(s.Node(i).Self()), true)
	s.stopping.Go(func() { _ = s.Stop(i) }) // a goodbye may fail during a fault
}

// crash kills a node. Its host either refuses connections or falls silent, or the node is back at once.
func (s *story) crash(i int) {
	how := s.random.IntN(3)
	s.t.Logf("crash n%d, %s", i, []string{"refusing", "silent", "and start"}[how])
	s.markCrashed(i)
	if how == 1 {
		s.Partition([]int{i})
	}
	s.cutPower(i)
	if how == 2 {
		s.pause(20)
		s.start(i)
	}
}

func (s *story) runClient(ctx context.Context, c int, random *rand.Rand) {
	for n, busy := 0, 0; ctx.Err() == nil; n++ {
		if busy--; busy < 0 {
			select {
			case <-s.bursts[c]:
				busy = 10
			case <-time.After(time.Duration(random.IntN(3000)) * time.Millisecond):
			case <-ctx.Done():
				return
			}
		}
		next := call{kind: kind(random.IntN(4)), key: fmt.Sprint("mixed", random.IntN(2)), word: fmt.Sprintf("%d.%d", c, n)}
		switch random.IntN(10) {
		case 0, 1, 2, 3:
			next.kind, next.key = []kind{update, update, operate, get}[random.IntN(4)], fmt.Sprint("set", random.IntN(3))
		case 4:
			next.kind, next.key = put, "once"+next.word
		case 5:
			next.kind, next.key = get, fmt.Sprint("idle", random.IntN(idleKeys))
			if random.IntN(3) == 0 {
				next.kind = remove
			}
		}
		running := s.Running()
		switch {
		case len(running) == 0:
		case random.IntN(60) == 0:
			s.listIdle(running[random.IntN(len(running))], random.IntN(3))
		case random.IntN(60) == 0:
			s.checkExpired(running[random.IntN(len(running))])
		default:
			s.do(running[random.IntN(len(running))], next)
		}
	}
}

func (s *story) limit() (context.Context, context.CancelFunc) {
	if s.wild {
		return context.WithTimeout(context.Background(), 4*time.Second)
	}
	return context.WithTimeout(context.Background(), 50*time.Second)
}

// do makes a call at a node, and records it.
func (s *story) do(i int, c call) {
	node, m, adder, outages := s.Node(i), s.at(i), s.adder(i), s.outages.Load()
	if m == nil {
		return
	}
	s.beginWatch(i, m)
	ctx, cancel := s.limit()
	defer cancel()
	s.record(c, func() (r result) {
		switch c.kind {
		case get:
			r.value, _, r.err = m.Get(ctx, c.key)
		case put:
			padding := ""
			if strings.HasPrefix(c.key, "once") {
				padding = strings.Repeat(" ", s.padding)
			}
			r.err = m.Put(ctx, c.key, c.word+padding)
		case update:
			r.value, r.err = m.Update(ctx, c.key, adding(c.word))
		case operate:
			r.value, r.err = adder.Call(ctx, c.key, c.word)
		case remove:
			if strings.HasSuffix(c.word, "0") {
				_, r.err = adder.Call(ctx, c.key, "")
			} else {
				r.err = m.Delete(ctx, c.key)
			}
		}
		_, hasEnded := s.ended.Load(lifeOf(node.Self()))
		metOutage := outages%2 == 1 || outages != s.outages.Load()
		r.isExcused = hasEnded || metOutage || (s.limited && errors.Is(r.err, shard.ErrFull))
		return r
	})
}

// listIdle lists the idle keys in one of three ways, and records a read of each.
func (s *story) listIdle(i, way int) {
	m := s.at(i)
	if m == nil {
		return
	}
	ctx, cancel := s.limit()
	defer cancel()
	var keys []string
	for k := range idleKeys {
		keys = append(keys, fmt.Sprint("idle", k))
	}
	began := s.clock.Add(1)
	var listed map[string]string
	var err error
	if way == 0 {
		listed, err = m.GetAll(ctx, keys)
	} else {
		listed, err = s.list(ctx, m, []string{"idle", ""}[way-1])
	}
	if err != nil {
		return
	}
	for _, key := range keys {
		s.add(event{call: call{kind: get, key: key}, result: result{value: listed[key]}, began: began})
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
		listed[e.Key], last = e.Value, e.Key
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

const watchedKey = "set0"

// beginWatch makes a run of a member watch a key until it ends, unless it does so already.
func (s *story) beginWatch(i int, m *shard.Map[string]) {
	if _, isWatching := s.watched.LoadOrStore(m, ""); isWatching {
		return
	}
	go func() {
		last := ""
		for e, err := range m.Watch(context.Background(), watchedKey) {
			if err != nil {
				continue
			}
			if !strings.HasPrefix(e.Value, last) {
				s.t.Logf("the watch at n%d goes from %q to %q", i, last, e.Value)
				s.wentBack.Store(true)
			}
			last = e.Value
			s.watched.Store(m, last)
		}
	}()
}

func (s *story) checkWatches() {
	for _, i := range s.Running() {
		if last, isWatching := s.watched.Load(s.at(i)); isWatching && last != s.final[watchedKey] {
			s.t.Errorf("the watch at n%d has ended with %q, want %q", i, last, s.final[watchedKey])
		}
	}
}

// readAll reads every key that was used, at the end of the story.
func (s *story) readAll() {
	s.final = map[string]string{}
	for _, key := range s.keys() {
		value, _, err := s.at(s.pick()).Get(context.Background(), key)
		value = strings.TrimRight(value, " ")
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
	isCalm := !s.wild && !s.suspected.Load()
	if isCalm {
		s.checkCurrent(t)
		if len(s.closeErrs) > 0 || s.lostShards > 0 {
			t.Errorf("%d shards lost, and Close returned %v", s.lostShards, s.closeErrs)
		}
	}
	linearizable = isCalm && !s.wasCut
	if linearizable {
		s.checkLinearizable(t)
		if s.mergedReads > 0 || s.wentBack.Load() {
			t.Errorf("%d reads have merged, and a watch has gone back: %t", s.mergedReads, s.wentBack.Load())
		}
	}
	if len(s.closeErrs) == 0 || s.durable { // otherwise the loss of writes was reported
		s.checkNothingDropped(t)
	}
	return linearizable
}
