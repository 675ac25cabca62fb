package connections

import (
	"sync"

	"github.com/hearsay-gossip/hearsay/member"
)

// Limits for each name. The documentation of Node.Listen states them. Only the side that accepts refuses a connection.
const (
	// nameConnsMax bounds the accepted connections, and separately the lingering ones. It allows one from each member
	// of the largest clusters.
	nameConnsMax = 4096
	// peerConnsMax is how many of them one member may take, so that it cannot shut out the others.
	peerConnsMax = 1024
	// backlogMax is how many connections may wait for Accept.
	backlogMax = 256
)

// account names a group of connections that has a limit.
type account struct {
	name      string
	lingering bool          // the program has closed them, and the peer has not; otherwise they are accepted and open
	peer      member.NodeID // zero for the sum of all members
}

// usage has the number of connections in each account that is in use.
type usage map[account]int

func (u usage) change(a account, by int) {
	u[a] += by
	if u[a] == 0 {
		delete(u, a)
	}
}

// reserve counts one more connection with a member, or returns false if that would exceed a limit. The caller holds mu, and
// later calls release without it, any number of times.
func (t *Table) reserve(a account) (release func(), ok bool) {
	sum := account{name: a.name, lingering: a.lingering}
	if t.usage[a] >= peerConnsMax || t.usage[sum] >= nameConnsMax {
		return nil, false
	}
	t.usage.change(a, 1)
	t.usage.change(sum, 1)
	return sync.OnceFunc(func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		t.usage.change(a, -1)
		t.usage.change(sum, -1)
	}), true
}

// reserveLinger is reserve for a connection that the program has closed. The caller does not hold mu.
func (t *Table) reserveLinger(c *conn) (release func(), ok bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.reserve(account{name: c.remote.Listener, lingering: true, peer: c.remote.ID})
}
