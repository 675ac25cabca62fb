package hearsay

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hearsay-gossip/hearsay/core"
	"github.com/hearsay-gossip/hearsay/internal/backpressure"
	"github.com/hearsay-gossip/hearsay/internal/drops"
	"github.com/hearsay-gossip/hearsay/internal/feed"
	"github.com/hearsay-gossip/hearsay/internal/membership"
	"github.com/hearsay-gossip/hearsay/internal/reports"
	"github.com/hearsay-gossip/hearsay/internal/streams"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/seal"
	"github.com/hearsay-gossip/hearsay/transport"
)

// Node is one member of a cluster. Its methods are safe for concurrent use.
type Node struct {
	id        member.NodeID
	cfg       Config    // with defaults filled in
	base      time.Time // when the node was made: time 0 of its protocol
	closable  core.Time // Close waits until then, so that the next start gets a larger epoch
	transport transport.Transport
	box       *seal.Box
	streams   *streams.Pool
	proof     *seal.Streams // proves who is at the other end of a stream
	log       *slog.Logger

	inbox    chan *packet
	frames   chan streams.Frame
	commands chan func(*driver)

	members   atomic.Pointer[membership.Snapshot]
	published atomic.Pointer[publishedFacts]
	events    feed.Subscribers[Event]
	messages  feed.Subscribers[Message]
	questions feed.Subscribers[Question]
	reports   *reports.Collector

	ready   atomic.Bool // see Ready
	joined  latch       // see WaitJoined
	valve   backpressure.Valve
	drops   *drops.Counter
	traffic traffic

	ctx     context.Context // ends when the node is to stop
	cancel  context.CancelFunc
	running sync.WaitGroup // all goroutines except the driver's
	done    chan struct{}

	mu       sync.Mutex
	driver   *driver // used by its own goroutine, and after done by the holder of mu
	err      error   // why the node stopped by itself
	closeErr error
}

// inboxSize is how many opened datagrams may wait for the driver: one batch. Further ones wait
// in the receive buffer of the system, where they are still sealed and not counted.
const inboxSize = batchMax

// Start makes a node. The node joins its seeds in the background, and tries again until one of
// them answers; [Node.WaitJoined] waits for that. The context bounds Start alone, not the life
// of the node.
//
// If the configuration is wrong, the error has all that is wrong with it. Other errors come from
// opening the sockets, and from looking for an address to advertise.
//
// A node has three goroutines, and two more for each stream in use.
func Start(ctx context.Context, cfg Config) (*Node, error) {
	n, err := newNode(ctx, cfg)
	if err != nil {
		if cfg.Transport != nil {
			err = errors.Join(err, cfg.Transport.Close())
		}
		return nil, fmt.Errorf("start node: %w", err)
	}
	n.log.Info("node started", "addr", n.Self().Addr)
	if n.cfg.Insecure {
		n.log.Warn("node is insecure: anybody who reaches it can read and forge its traffic")
	}
	if cfg.Subscribe != nil {
		n.driver.serve(func() { cfg.Subscribe(n) })
	}
	n.running.Go(n.readDatagrams)
	n.running.Go(func() {
		if err := n.streams.Accept(); err != nil {
			n.fail(err) // has no effect after Close
		}
	})
	go n.driver.run()
	return n, nil
}

// now returns the time since the node was made.
func (n *Node) now() core.Time { return core.Time(time.Since(n.base)) }

// do runs f in the goroutine of the driver and waits for it. The error is that of the context,
// or ErrClosed. After an error f has not run, or it has panicked.
func (n *Node) do(ctx context.Context, f func(*driver)) error {
	if err := ctx.Err(); err != nil {
		return err // else select could choose to run f
	}
	ran := make(chan struct{})
	command := func(d *driver) {
		f(d)
		close(ran) // not after a panic
	}
	select {
	case n.commands <- command:
	case <-ctx.Done():
		return ctx.Err()
	case <-n.done:
		return ErrClosed
	}
	select {
	case <-ran:
		return nil
	case <-n.done:
	}
	select {
	case <-ran: // the node has stopped right after f
		return nil
	default:
		return ErrClosed // f has panicked
	}
}

// post runs f in the goroutine of the driver soon, and does not wait for it. If the node is
// stopping, f may never run.
func (n *Node) post(f func(*driver)) {
	select {
	case n.commands <- f:
	case <-n.ctx.Done():
	}
}

// background runs work in a new goroutine. If work returns a function, the driver runs it.
func (n *Node) background(work func(context.Context) (then func())) {
	n.running.Go(func() {
		if then := work(n.ctx); then != nil {
			n.post(func(*driver) { then() })
		}
	})
}

// read runs f in the goroutine of the driver, or in the caller's if the node is closed. It returns
// false without running f if the node has stopped by itself, as after a panic, since its state may
// be broken.
func (n *Node) read(f func(*driver)) bool {
	if n.do(context.Background(), f) == nil {
		return true
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.err != nil {
		return false
	}
	f(n.driver)
	return true
}

// fail stops the node because of an error. Only the first error is kept.
func (n *Node) fail(err error) {
	n.mu.Lock()
	first := n.err == nil && n.ctx.Err() == nil
	if first {
		n.err = err
	}
	n.mu.Unlock()
	if first {
		n.log.Error("node stopped", "err", err)
	}
	n.cancel()
}

// stop ends everything that belongs to the node. It is the last thing that the driver does.
func (n *Node) stop() {
	n.cancel()
	n.closeErr = n.transport.Close()
	n.streams.Close()
	n.running.Wait()
	n.driver.timer.Stop()
	n.driver.underway.endReceipts()
	n.driver.underway.endQueries()
	n.driver.outgoing.Close()
	n.events.End()
	n.messages.End()
	n.questions.End()
	close(n.done)
}

// Close stops the node at once, with all its goroutines, sockets and timers. It does not say
// goodbye, so other members have to find out by probing; call [Node.Leave] before. What the node
// knew at the end can still be read. The error is that of closing the sockets, and further calls
// return the same.
//
// If [Config.Epoch] is 0, Close returns 4 ms after the start at the earliest, so that a node which
// is started next gets a larger epoch from the clock.
func (n *Node) Close() error {
	n.cancel()
	<-n.done
	time.Sleep(n.closable.Sub(n.now()))
	return n.closeErr
}

// Done returns a channel that is closed when the node has stopped.
func (n *Node) Done() <-chan struct{} { return n.done }

// Err returns why the node stopped by itself: its transport broke or was closed by somebody
// else, or the node panicked. It is nil while the node runs, and after Close.
func (n *Node) Err() error {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.err
}
