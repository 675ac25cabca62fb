package connections

import (
	"context"
	"fmt"
	"net"

	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/seal"
	"github.com/hearsay-gossip/hearsay/view"
)

// listener implements [net.Listener].
type listener struct {
	table   *Table
	addr    view.Addr
	backlog chan *conn    // sent to while the table's lock is held
	closed  chan struct{} // closed while the table's lock is held
	// answering counts the connections that have a place in the backlog, but are not in it yet. The table's lock guards it.
	answering int
}

// Listen returns a listener for a name.
func (t *Table) Listen(name string) (net.Listener, error) {
	if err := checkName(name); err != nil {
		return nil, err
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	switch {
	case t.ctx.Err() != nil:
		return nil, errStopped
	case t.listeners[name] != nil:
		return nil, fmt.Errorf("%w: it is in use", ErrName)
	}
	l := &listener{table: t, addr: t.localAddr(name), backlog: make(chan *conn, backlogMax), closed: make(chan struct{})}
	t.listeners[name] = l
	return l, nil
}

func (t *Table) localAddr(name string) view.Addr {
	self := t.cfg.Members().Self()
	return view.Addr{ID: self.ID, Name: self.Name, Listener: name}
}

// Addr implements [net.Listener].
func (l *listener) Addr() net.Addr { return l.addr }

// Accept implements [net.Listener].
func (l *listener) Accept() (net.Conn, error) {
	select {
	case c := <-l.backlog:
		if l.table.ctx.Err() == nil {
			return c, nil
		}
	case <-l.table.ctx.Done():
	case <-l.closed:
		return nil, l.failure("accept", net.ErrClosed)
	}
	return nil, l.failure("accept", errStopped)
}

// Close implements [net.Listener]. It ends the connections in the backlog.
func (l *listener) Close() error {
	t := l.table
	t.mu.Lock()
	defer t.mu.Unlock()
	if isClosed(l.closed) {
		return l.failure("close", net.ErrClosed)
	}
	delete(t.listeners, l.addr.Listener)
	close(l.closed)
	for {
		select {
		case c := <-l.backlog:
			c.abort(net.ErrClosed)
		default:
			return nil
		}
	}
}

func (l *listener) failure(op string, err error) error {
	return &net.OpError{Op: op, Net: l.addr.Network(), Addr: l.addr, Err: err}
}

// Serve takes over an accepted stream that is for the program. It does not wait.
func (t *Table) Serve(proven *seal.Conn, socket *Socket) {
	t.noteProof(proven)
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.ctx.Err() != nil {
		socket.discard()
		return
	}
	t.running.Go(func() {
		if !t.answer(proven, socket) {
			socket.discard()
		}
	})
}

// answer exchanges the greetings, and reports whether a listener has got the connection. It is for the dialer to report
// a failure. A stream that ends before its greeting was opened only to prove a key.
func (t *Table) answer(proven *seal.Conn, socket *Socket) bool {
	ctx, cancel := context.WithTimeout(t.ctx, dialTimeout)
	defer cancel()
	keep := context.AfterFunc(ctx, socket.discard)
	epoch, name, err := readRequest(proven)
	if err != nil {
		return false
	}
	var (
		l       *listener
		release func()
	)
	verdict := notListed
	m, listed := t.awaitListed(ctx, proven.Peer(), epoch)
	if listed {
		l, release, verdict = t.admit(m.ID, name)
	}
	err = writeAnswer(proven, t.cfg.Members().Self().Epoch, verdict)
	if verdict != accepted {
		return false
	}
	if err != nil || !keep() {
		release()
		l.deliver(nil)
		return false
	}
	c := t.newConn(proven, socket, &m, name)
	c.release = release
	t.add(c)
	l.deliver(c)
	return true
}

// admit reserves a connection and a place in the backlog of a listener. If it accepts, [listener.deliver] must follow.
func (t *Table) admit(from member.NodeID, name string) (l *listener, release func(), verdict status) {
	t.mu.Lock()
	defer t.mu.Unlock()
	l = t.listeners[name]
	if l == nil {
		return nil, nil, notListening
	}
	if len(l.backlog)+l.answering >= backlogMax {
		return nil, nil, tooMany
	}
	release, ok := t.reserve(account{name: name, peer: from})
	if !ok {
		return nil, nil, tooMany
	}
	l.answering++
	return l, release, accepted
}

// deliver puts a connection into its place in the backlog, or frees the place if c is nil.
func (l *listener) deliver(c *conn) {
	l.table.mu.Lock()
	defer l.table.mu.Unlock()
	l.answering--
	switch {
	case c == nil:
	case isClosed(l.closed):
		c.abort(net.ErrClosed)
	default:
		l.backlog <- c
	}
}

func isClosed(ch <-chan struct{}) bool {
	select {
	case <-ch:
		return true
	default:
		return false
	}
}
