package workload

import (
	"context"
	"sync"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/command/benchcluster"
)

// fake is a cluster without nodes: its function fields decide what happens to
// each message. Between sends it idles at a fixed rate.
type fake struct {
	readyAfter time.Duration
	startErr   error
	closeErr   error

	fate   func(message int) (copies, misses int) // copies each node gets; the last misses nodes get none; nil: 1, 0
	accept func(message int) error                // nil: everything
	spoil  bool                                   // change the last byte on the way

	nodes     int
	deliver   func(node int, payload []byte)
	start     time.Time
	closed    int
	published int

	mu     sync.Mutex
	copies uint64
}

// What a fake sends.
const (
	fakeIdleBytes = 1000 // a node and second
	fakePacket    = 100  // bytes for each copy
)

func (f *fake) Start(_ context.Context, nodes int) error {
	f.nodes, f.start = nodes, time.Now()
	return f.startErr
}

func (f *fake) Full() bool { return time.Since(f.start) >= f.readyAfter }

func (f *fake) Publish(_ context.Context, node int, payload []byte) error {
	index := f.published
	f.published++
	if f.accept != nil {
		if err := f.accept(index); err != nil {
			return err
		}
	}
	copies, misses := 1, 0
	if f.fate != nil {
		copies, misses = f.fate(index)
	}
	payload = append([]byte(nil), payload...)
	if f.spoil {
		payload[len(payload)-1] ^= 1
	}
	f.deliver(node, payload) // its own
	for rank := 1; rank < f.nodes-misses; rank++ {
		delay := time.Duration(rank) * time.Millisecond
		to := (node + rank) % f.nodes
		time.AfterFunc(delay, func() {
			for range copies {
				f.mu.Lock()
				f.copies++
				f.mu.Unlock()
				f.deliver(to, payload)
			}
		})
	}
	return nil
}

func (f *fake) Traffic() benchcluster.Traffic {
	f.mu.Lock()
	defer f.mu.Unlock()
	idle := uint64(time.Since(f.start).Milliseconds()) * uint64(f.nodes) * fakeIdleBytes / 1000
	return benchcluster.Traffic{Packets: f.copies, Bytes: f.copies * fakePacket, StreamBytes: idle}
}

func (f *fake) Copies() uint64 { return f.Traffic().Packets }

func (f *fake) Close() error {
	f.closed++
	return f.closeErr
}
