package connections

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"

	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/seal"
	"github.com/hearsay-gossip/hearsay/transport"
	"github.com/hearsay-gossip/hearsay/view"
)

// nameMax is the longest name of a listener, in bytes.
const nameMax = 512

// Errors of Listen and Dial. The root package describes them.
var (
	ErrName         = errors.New("unusable name for a listener")
	ErrNotListening = errors.New("member has no listener of this name")
	ErrTooMany      = errors.New("too many connections")
)

// Reasons for which a connection ends, besides [view.ErrGone].
var (
	errStopped    = fmt.Errorf("%w: %w", view.ErrClosed, net.ErrClosed)
	errExpelled   = fmt.Errorf("the member is refused: %w", seal.Expelled)
	errKeyRemoved = fmt.Errorf("the member has proven only a ring key that was removed: %w", seal.UnknownKey)
	errAddrLost   = errors.New("this host no longer has the address of the connection")
)

// Members is the membership at one moment.
type Members interface {
	Self() view.Member
	LookupID(member.NodeID) (view.Member, bool)
	Edition() uint64 // differs between any two moments
}

// Config connects a table to its node. Its functions must not wait.
type Config struct {
	Transport transport.Transport
	Proof     *seal.Streams
	Ring      *seal.Ring                           // the first one; see [Table.SetRing]
	Refuse    func(member.NodeID, seal.KeyID) bool // that of Proof
	Members   func() Members
}

// Table holds the listeners and the connections of a node. Its methods are safe for concurrent use.
type Table struct {
	cfg     Config
	ctx     context.Context // ends at Close, while mu is held
	stop    context.CancelFunc
	running sync.WaitGroup
	edition atomic.Uint64 // of the members that CloseGone has seen last

	mu        sync.Mutex // never held while waiting; taken before that of a connection
	listeners map[string]*listener
	peers     map[member.NodeID]*peer
	usage     usage
	queues    map[destination]*dialQueue
	keys      []seal.KeyID // of the ring, the primary one first
}

// peer has the connections to one member, including those that have ended but whose sockets are still open.
type peer struct {
	conns      map[*conn]struct{}
	proving    bool // a goroutine asks the member for a proof; see keys.go
	wantsProof bool // it has to do so once more
}

// New returns a table without listeners.
func New(cfg Config) *Table {
	t := &Table{
		cfg:       cfg,
		listeners: make(map[string]*listener),
		peers:     make(map[member.NodeID]*peer),
		usage:     make(usage),
		queues:    make(map[destination]*dialQueue),
		keys:      cfg.Ring.KeyIDs(),
	}
	t.ctx, t.stop = context.WithCancel(context.Background())
	return t
}

func checkName(name string) error {
	if name == "" || len(name) > nameMax {
		return fmt.Errorf("%w: it has %d bytes, want 1 to %d", ErrName, len(name), nameMax)
	}
	return nil
}

// isPresent reports whether a member may have connections. A suspect that nobody reaches may not, since the smaller side
// of a partition, or one of a pair, can never declare it dead.
func isPresent(m *view.Member) bool { return m.Live() && !m.Unreachable }

// lists reports whether a member is present in an epoch.
func lists(members Members, id member.NodeID, epoch uint64) bool {
	m, known := members.LookupID(id)
	return known && isPresent(&m) && m.Epoch == epoch
}

// add starts a connection whose greetings have been exchanged. If what it rests on has changed meanwhile, it ends at once.
func (t *Table) add(c *conn) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.ctx.Err() != nil {
		c.abort(errStopped)
		close(c.done)
		return
	}
	p := t.peers[c.remote.ID]
	if p == nil {
		p = &peer{conns: make(map[*conn]struct{})}
		t.peers[c.remote.ID] = p
	}
	p.conns[c] = struct{}{}
	t.running.Go(func() { t.supervise(c) })
	switch {
	case c.sealed && t.cfg.Refuse(c.remote.ID, c.key):
		c.abort(errExpelled)
	case !lists(t.cfg.Members(), c.remote.ID, c.epoch):
		c.end(view.ErrGone)
	default:
		t.checkKey(p, c)
	}
}

// supervise runs the goroutine of a connection, and then forgets the connection.
func (t *Table) supervise(c *conn) {
	c.run()
	c.release()
	t.mu.Lock()
	defer t.mu.Unlock()
	p := t.peers[c.remote.ID]
	delete(p.conns, c)
	if len(p.conns) == 0 {
		delete(t.peers, c.remote.ID)
	}
}

// all yields every connection. The caller holds mu.
func (t *Table) all(yield func(*conn) bool) {
	for _, p := range t.peers {
		for c := range p.conns {
			if !yield(c) {
				return
			}
		}
	}
}

// CloseGone ends the connections to members that are gone or have restarted. The goroutine that publishes the
// members calls it. It costs nearly nothing unless they have changed since the last call.
func (t *Table) CloseGone() {
	members := t.cfg.Members()
	if t.edition.Swap(members.Edition()) == members.Edition() {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	for id, p := range t.peers {
		m, known := members.LookupID(id)
		for c := range p.conns {
			if !known || !isPresent(&m) || m.Epoch != c.epoch {
				c.end(view.ErrGone)
			}
		}
	}
}

// CloseRefused ends the connections to members that [Config].Refuse has begun to refuse. No more bytes pass them.
func (t *Table) CloseRefused() {
	t.mu.Lock()
	defer t.mu.Unlock()
	for c := range t.all {
		if c.sealed && t.cfg.Refuse(c.remote.ID, c.key) {
			c.abort(errExpelled)
		}
	}
}

// Abandon ends the connections from an address that this host no longer has. The system would need minutes to notice.
func (t *Table) Abandon(ip netip.Addr) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for c := range t.all {
		local, isTCP := c.socket.raw.LocalAddr().(*net.TCPAddr)
		if isTCP && transport.Unmap(local.AddrPort()).Addr() == ip {
			c.abort(errAddrLost)
		}
	}
}

// Close ends all listeners, dials and connections, and waits for their goroutines. Connections that the program has
// closed get stopFlush for their last bytes.
func (t *Table) Close() {
	t.mu.Lock()
	t.stop()
	for c := range t.all {
		c.end(errStopped)
	}
	t.mu.Unlock()
	t.running.Wait()
}
