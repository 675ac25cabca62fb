package shard

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/door"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/ring"
)

// host is one run of a member of a map, from Open to Close. It deals in encoded values.
type host struct {
	opts    settings
	node    *hearsay.Node
	name    string
	run     uint64 // random
	log     *slog.Logger
	merge   func([]version) (string, error)
	methods methods
	shards  []*shard

	ctx        context.Context // ends when the map is closed
	stop       func()
	settled    chan struct{} // closed when the member has first settled
	publishing chan struct{} // a lock for the card in the metadata

	closing  atomic.Bool
	closed   chan struct{} // closed when closeErr is set
	closeErr error

	// mu guards the fields below, and all shards and peers. It is never held while waiting. The comment of a method
	// says so if its caller must hold mu.
	mu      sync.Mutex
	changed chan struct{} // closed and replaced by notify
	self    card
	cards   map[member.NodeID]heardCard
	peers   map[uint64]*peer         // the other members that are reachable, by run
	doubted map[member.NodeID]uint64 // the runs that are not
	// otherSide has the members that may have copies behind a partition of which this is the smaller side, each with
	// the last time at which the node said so. While there are any, no shard starts empty.
	otherSide map[member.NodeID]time.Time
	layout    *layout
	bereaved  bool  // some member has gone that may have had keys
	bytes     int64 // of all shards
	writing   int   // calls of this member that have a lane
	snapshots map[uint64]*snapshot
	awake     time.Time // when the process was last seen to run
	obstacle  obstacle
	awaited   error // why the member does not join the map although its node is ready
	lost      uint64
	merges    uint64
}

// opened has a key for each map that is open on a node of this process.
var opened sync.Map

type openedKey struct {
	node *hearsay.Node
	name string
}

func startHost(node *hearsay.Node, name string, opts settings, merge func([]version) (string, error)) (*host, error) {
	select {
	case <-node.Done():
		return nil, ErrClosed
	default:
	}
	if _, taken := opened.LoadOrStore(openedKey{node, name}, nil); taken {
		return nil, fmt.Errorf("%w: the node has this map open already", ErrOptions)
	}
	h := &host{
		opts: opts, node: node, name: name, run: randomID(), log: node.Logger().With("map", name), merge: merge,
		settled: make(chan struct{}), closed: make(chan struct{}), changed: make(chan struct{}), publishing: make(chan struct{}, 1),
		cards: map[member.NodeID]heardCard{}, peers: map[uint64]*peer{}, doubted: map[member.NodeID]uint64{},
		otherSide: map[member.NodeID]time.Time{}, snapshots: map[uint64]*snapshot{},
	}
	ctx, cancel := context.WithCancel(context.Background())
	h.ctx, h.stop = ctx, sync.OnceFunc(func() {
		cancel()
		opened.Delete(openedKey{node, name})
	})
	for i := range opts.shards {
		h.shards = append(h.shards, &shard{index: i, replica: newReplica()})
	}
	h.self, h.awake = h.firstCard(), time.Now()
	h.refresh()
	h.methods = newMethods(h.topic())
	h.handleMethods()
	go h.followMembers(node.SelectedEvents(h.ctx, nil))
	door.AddShard(ctx, node, h.stats, h.closeForLeave)
	go h.join()
	go h.claimShards()
	go h.maintain()
	go h.watchSelf()
	return h, nil
}

// topic is the map's key in the metadata, and the prefix of its topics.
func (h *host) topic() string { return "shard/" + h.name }

func (h *host) shardOf(key string) *shard {
	return h.shards[ring.Position([]byte(key))%uint64(len(h.shards))]
}

// shardAt returns the shard with an index that a peer has sent.
func (h *host) shardAt(index int) (*shard, error) {
	if index < 0 || index >= len(h.shards) {
		return nil, errMalformed
	}
	return h.shards[index], nil
}

// ringKey is what places a shard on the ring.
func ringKey(index int) []byte { return binary.BigEndian.AppendUint16(nil, uint16(index)) }

// notify wakes all who wait for a change of members, owners or followers. The caller holds mu.
func (h *host) notify() {
	close(h.changed)
	h.changed = make(chan struct{})
}

// await waits until a condition holds, and reports whether it does. It gives up when ctx ends or the map is closed. The condition runs under mu.
func (h *host) await(ctx context.Context, holds func() bool) bool {
	for {
		h.mu.Lock()
		done, changed := holds(), h.changed
		h.mu.Unlock()
		if done {
			return true
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return false
		case <-h.ctx.Done():
			return false
		}
	}
}

// account records that the copies have grown or shrunk, and tells the others if the member is now full or no longer so. The caller holds mu.
func (h *host) account(growth int64) {
	h.bytes += growth
	if full := h.bytes >= h.opts.bytesMax; full != h.self.Full {
		h.self.Full = full
		h.self.Revision++
		h.notify()
	}
}

const (
	// Retries pause for pauseMin at first, which is enough for news that is already on its way, and then for twice as
	// long each time. pauseMax bounds the delay that this adds to a recovery.
	pauseMin = 2 * time.Millisecond
	pauseMax = 250 * time.Millisecond
)

// backoff is the last pause between retries.
type backoff time.Duration

// wait pauses until the next retry, or until wake is ready.
func (b *backoff) wait(ctx context.Context, wake <-chan struct{}) {
	*b = backoff(min(max(2*time.Duration(*b), pauseMin), pauseMax))
	timer := time.NewTimer(time.Duration(*b))
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-wake:
	case <-ctx.Done():
	}
}

func sleep(ctx context.Context, d time.Duration) {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-ctx.Done():
	}
}

// randomID returns a number that is not 0.
func randomID() uint64 { return rand.Uint64() | 1 }

func nowMicros() uint64 { return uint64(max(time.Now().UnixMicro(), 1)) }

func isAny(err error, targets ...error) bool {
	for _, target := range targets {
		if errors.Is(err, target) {
			return true
		}
	}
	return false
}
