package connections

import (
	"fmt"
	"sync"

	"github.com/hearsay-gossip/hearsay/member"
)

// Limits for each name. The documentation of Node.Listen states the first three.
const (
	// nameConnsMax bounds the accepted connections, and separately the dialed ones. It allows one to each member
	// of the largest clusters.
	nameConnsMax = 4096
	// peerConnsMax is how many of them one member may take, so that it cannot shut out the others.
	peerConnsMax = 1024
	// backlogMax is how many connections may wait for Accept.
	backlogMax = 256
	// handshakesMax is how many dials to one member are under way at once; further ones wait. Handshakes share the
	// member's port and its CPU with those of gossip and joins.
	handshakesMax = 32
)

// account names a group of connections that has a limit.
type account struct {
	name   string
	dialed bool
	peer   member.NodeID // zero for the sum of all members
}

// usage has the accounts that are in use.
type usage map[account]*balance

type balance struct {
	conns      int
	handshakes chan struct{} // has a token for each dial under way; nil unless the account is for dials to one member
}

func (u usage) count(a account) int {
	if b := u[a]; b != nil {
		return b.conns
	}
	return 0
}

func (u usage) change(a account, by int) {
	b := u[a]
	if b == nil {
		b = new(balance)
		if a.dialed && !a.peer.IsZero() {
			b.handshakes = make(chan struct{}, handshakesMax)
		}
		u[a] = b
	}
	b.conns += by
	if b.conns == 0 {
		delete(u, a)
	}
}

// reserve counts one more connection with a member. The caller holds mu, and later calls release without it, any number of times.
func (t *Table) reserve(a account) (release func(), err error) {
	sum := account{name: a.name, dialed: a.dialed}
	switch {
	case t.usage.count(a) >= peerConnsMax:
		return nil, fmt.Errorf("%w: this node has %d to the member", ErrTooMany, peerConnsMax)
	case t.usage.count(sum) >= nameConnsMax:
		return nil, fmt.Errorf("%w: this node has %d", ErrTooMany, nameConnsMax)
	}
	t.usage.change(a, 1)
	t.usage.change(sum, 1)
	return sync.OnceFunc(func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		t.usage.change(a, -1)
		t.usage.change(sum, -1)
	}), nil
}
