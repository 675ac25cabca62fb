package connections

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/seal"
	"github.com/hearsay-gossip/hearsay/view"
)

// dialTimeout bounds a dial once it is its turn. It allows for a lost SYN, the handshake and listedWait.
const dialTimeout = 10 * time.Second

// Dial opens a connection to a listener of a member.
func (t *Table) Dial(ctx context.Context, to member.NodeID, name string) (net.Conn, error) {
	if err := checkName(name); err != nil {
		return nil, err
	}
	if _, err := t.target(to); err != nil {
		return nil, err
	}
	c, err := t.dialInTurn(ctx, to, name)
	if err != nil {
		return nil, t.explain(ctx, to, err)
	}
	t.add(c)
	return c, nil
}

// target returns a member, or why this node cannot dial it now.
func (t *Table) target(id member.NodeID) (view.Member, error) {
	members := t.cfg.Members()
	m, known := members.LookupID(id)
	switch {
	case t.ctx.Err() != nil:
		return m, errStopped
	case members.Self().State == member.Left:
		return m, view.ErrLeft
	case !known:
		return m, view.ErrUnknownMember
	case !isPresent(&m):
		return m, view.ErrGone
	}
	return m, nil
}

// explain returns the most telling reason why a dial has failed with err.
func (t *Table) explain(ctx context.Context, to member.NodeID, err error) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if _, now := t.target(to); now != nil {
		return now
	}
	if errors.Is(err, seal.WrongReceiver) { // another node has taken its address
		return fmt.Errorf("%w: %w", view.ErrGone, err)
	}
	return err
}

// dialInTurn waits for its turn, and then opens a connection.
func (t *Table) dialInTurn(ctx context.Context, to member.NodeID, name string) (*conn, error) {
	done, err := t.awaitTurn(ctx, destination{peer: to, name: name})
	if err != nil {
		return nil, err
	}
	defer done()
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	defer context.AfterFunc(t.ctx, cancel)()
	proven, socket, err := t.handshake(ctx, to)
	if err != nil {
		return nil, err
	}
	keep := context.AfterFunc(ctx, socket.discard)
	m, err := t.greet(ctx, proven, name)
	if !keep() {
		err = ctx.Err()
	}
	if err != nil {
		socket.discard()
		return nil, err
	}
	return t.newConn(proven, socket, &m, name), nil
}

// handshake opens a proven stream to a member.
func (t *Table) handshake(ctx context.Context, to member.NodeID) (*seal.Conn, *Socket, error) {
	proven, socket, err := t.tryHandshake(ctx, to)
	if errors.Is(err, seal.UnknownKey) { // the member lacks our primary key, and has named one that we may share
		return t.tryHandshake(ctx, to)
	}
	return proven, socket, err
}

func (t *Table) tryHandshake(ctx context.Context, to member.NodeID) (*seal.Conn, *Socket, error) {
	m, err := t.target(to)
	if err != nil {
		return nil, nil, err
	}
	raw, err := t.cfg.Transport.Dial(ctx, m.Addr)
	if err != nil {
		return nil, nil, err
	}
	socket := NewSocket(raw)
	proven, err := t.cfg.Proof.ProgramClient(ctx, socket, to)
	if err != nil {
		return nil, nil, err
	}
	t.noteProof(proven)
	return proven, socket, nil
}

// greet asks for a listener, and returns the member that has accepted.
func (t *Table) greet(ctx context.Context, proven *seal.Conn, name string) (view.Member, error) {
	if err := writeRequest(proven, t.cfg.Members().Self().Epoch, name); err != nil {
		return view.Member{}, err
	}
	epoch, err := readAnswer(proven)
	if err != nil {
		return view.Member{}, err
	}
	m, listed := t.awaitListed(ctx, proven.Peer(), epoch)
	if !listed {
		return m, fmt.Errorf("%w: it has restarted, and has not joined again", view.ErrRefused)
	}
	return m, nil
}
