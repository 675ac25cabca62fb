// Package link carries the messages between the members of a map.
//
// Calls and changes travel over one connection for each pair of members, which both use (session.go). Copies of shards take a second
// one, so that a hand-over delays no call (fetch.go). TCP's own window limits what is in flight. While a peer has no session,
// because TCP does not reach it, the same messages travel as requests of the node (bundle.go). Only
// [Peer] makes that choice. RPCs, which are few and small, are always requests (rpc.go). While the peer answers no direct request although it is alive,
// requests go through a third holder of the map (route.go, relay.go).
//
// Each message names the run for which it is meant, since a member that has restarted or reopened the map has nothing of its earlier run.
package link

import (
	"context"
	"errors"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/shard/internal/field"
	"github.com/hearsay-gossip/hearsay/shard/internal/message"
	"github.com/hearsay-gossip/hearsay/shard/internal/place"
	"github.com/hearsay-gossip/hearsay/transport"
)

// Server is the part of a member that holds shards. Serve and Apply must not wait for the network.
type Server interface {
	// Serve executes a call. The request is valid only until it returns.
	Serve(q *message.Request, reply message.Reply)
	// Apply applies the changes of a run.
	Apply(from uint64, b message.Batch) message.Ack
	// Export returns a copy of a shard, which takes memory until it is closed.
	Export(message.Fetch) (io.ReadCloser, error)
}

// Roster is what an endpoint needs of the list of members.
type Roster interface {
	Self() place.Status
	// Learn takes the status that the sender of an RPC has enclosed.
	Learn(...place.Status)
	// NoteClosed says that the run of a peer has ended.
	NoteClosed(*Peer)
	// Relays returns the peers whose statuses announce relays, in a slice that the caller may change.
	Relays() []*Peer
}

// Endpoint is one run's end of all links.
type Endpoint struct {
	ctx    context.Context // ends when the map is closed
	node   *hearsay.Node
	topic  string
	run    uint64
	roster Roster
	server Server // nil for a member that holds nothing

	obstacle atomic.Pointer[Obstacle]
	pages    pages
	paging   chan struct{} // limits the copies that are being fetched by requests

	mu       sync.Mutex
	peers    map[uint64]*Peer
	accepted map[uint64]*session // the latest session that each run has opened
}

// Obstacle is a failure of a request to a peer.
type Obstacle struct {
	Peer member.NodeID
	Err  error
}

// New returns the endpoint of a run, which lasts until ctx ends. topic is the prefix of the map's topics.
func New(ctx context.Context, node *hearsay.Node, topic string, run uint64, roster Roster) *Endpoint {
	return &Endpoint{
		ctx: ctx, node: node, topic: topic, run: run, roster: roster, paging: make(chan struct{}, pagingMax),
		peers: map[uint64]*Peer{}, accepted: map[uint64]*session{},
	}
}

// Serve makes the endpoint answer other members. Call it before there are any peers. stop frees the name of the listener.
func (e *Endpoint) Serve(s Server) (stop func(), err error) {
	listener, err := e.node.Listen(e.listenerName())
	if err != nil {
		return nil, err
	}
	e.server = s
	e.handleBundles()
	e.handlePages()
	probeRPC.Handle(e, e.onProbe)
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			go e.welcome(conn)
		}
	}()
	return func() { _ = listener.Close() }, nil // it fails only if it is closed already
}

func (e *Endpoint) listenerName() string { return "hearsay." + e.topic }

// TakeObstacle returns the last failure of a request since the last call, or nil.
func (e *Endpoint) TakeObstacle() *Obstacle { return e.obstacle.Swap(nil) }

// NoteObstacle records why a peer keeps the map from settling.
func (e *Endpoint) NoteObstacle(p *Peer, err error) { e.obstacle.Store(&Obstacle{p.ID, err}) }

func (e *Endpoint) isRun(run uint64) bool { return e.ctx.Err() == nil && (run == e.run || run == 0) }

// A connection begins with the runs of the dialer and the listener, and its purpose. The listener answers with one byte.
const (
	forSession = iota
	forCopies

	helloBytes   = 8 + 8 + 1
	helloTimeout = 10 * time.Second
)

var errOtherRun = errors.New("the connection is for another run")

// dial opens a connection to a peer.
func (e *Endpoint) dial(p *Peer, purpose byte) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(p.ctx, helloTimeout)
	defer cancel()
	conn, err := e.node.Dial(ctx, p.ID, e.listenerName())
	if p.ctx.Err() == nil && !errors.Is(err, hearsay.ErrGone) {
		p.hasRefused.Store(transport.Refused(err))
	}
	if err != nil {
		return nil, err
	}
	stop := closeWith(ctx, conn)
	_, err = conn.Write(append(field.AppendID(field.AppendID(nil, e.run), p.Run), purpose))
	if err == nil {
		_, err = io.ReadFull(conn, make([]byte, 1))
	}
	if !stop() || err != nil {
		return nil, errors.Join(errOtherRun, err, conn.Close())
	}
	return conn, nil
}

// welcome serves a connection that a member has opened.
func (e *Endpoint) welcome(conn net.Conn) {
	defer conn.Close()
	defer closeWith(e.ctx, conn)()
	impatient := time.AfterFunc(helloTimeout, func() { _ = conn.Close() })
	hello := field.Bytes{Rest: make([]byte, helloBytes)}
	_, err := io.ReadFull(conn, hello.Rest)
	from, to, purpose := hello.ID(), hello.ID(), hello.Number()
	if err != nil || to != e.run {
		return
	}
	if _, err := conn.Write([]byte{0}); err != nil || !impatient.Stop() {
		return
	}
	if purpose == forCopies {
		e.serveCopies(conn)
		return
	}
	s := newSession(e, conn, from)
	e.mu.Lock()
	e.accepted[from] = s
	if p := e.peers[from]; p != nil {
		p.offer(s)
	}
	e.mu.Unlock()
	s.run()
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.accepted[from] == s {
		delete(e.accepted, from)
	}
}

// closeWith closes a connection when ctx ends, unless the result is called before.
func closeWith(ctx context.Context, conn net.Conn) (stop func() bool) {
	return context.AfterFunc(ctx, func() { _ = conn.Close() }) // whoever uses the connection gets an error
}
