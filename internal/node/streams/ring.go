package streams

import (
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/node/drops"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/seal"
)

// A link rests on the ring key that its peer has proven. When that key is removed, the link is
// held: nothing is written to it, and nothing that it has read is delivered. Closing it at once would
// lose the frames that are on their way between members that stay. So the pool opens another link to
// the peer. If that handshake succeeds, the same node has proven a present key, and the held link
// goes on. Peers need not know of this: they see one more stream.

const (
	// holdMax is how long a held link waits for the proof of its peer, before it is closed. It is
	// below the second that [Pool.SetRing] promises.
	holdMax = 900 * time.Millisecond
	// proveRetry is the pause between handshakes for a held link. The peer may get the new ring a
	// moment later than this node.
	proveRetry = 200 * time.Millisecond
)

// SetRing gives a new ring to the pool and its [seal.Streams]. From then on no frame passes a link
// whose key is not in the ring. Such a link is closed within a second, unless its peer proves
// another key. also sets the ring elsewhere, under the same lock, so that concurrent calls leave all
// parts with one ring. addrOf returns the address of a member. Neither may wait.
//
// Peers are asked for a proof as soon as their key is not the primary one. So on a slow path, too,
// they have given it before the key is removed.
func (s *Pool) SetRing(ring *seal.Ring, also func(*seal.Ring) error, addrOf func(member.NodeID) (netip.AddrPort, bool)) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := also(ring); err != nil {
		return err
	}
	if err := s.cfg.Proof.SetRing(ring); err != nil {
		return err
	}
	s.keys, s.addrOf = ring.KeyIDs(), addrOf
	for _, l := range slices.Clone(s.links) {
		isUnused := l.state == resting && time.Since(l.used) >= idleAccepted // by its peer, too
		if isUnused && l.sealed && l.key != s.keys[0] {                      // a proof would cost as much as a new link
			s.remove(l)
		}
	}
	for _, links := range s.peers {
		for _, l := range links {
			l.check()
		}
		if i := slices.IndexFunc(links, func(l *link) bool { return l.sealed && l.key != s.keys[0] }); i >= 0 {
			s.askProof(links[i])
		}
	}
	return nil
}

// CloseRefused closes the links whose peers [Config].Refuse has begun to refuse. No more frames pass them.
func (s *Pool) CloseRefused() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, l := range slices.Clone(s.links) {
		if l.sealed && s.refuses(l.peer, l.key) {
			l.revoked = true
			s.remove(l)
		}
	}
}

func (s *Pool) refuses(peer member.NodeID, key seal.KeyID) bool {
	return s.cfg.Refuse != nil && s.cfg.Refuse(peer, key)
}

// check holds a link if its key is gone, and lets it go on otherwise. The caller holds the pool's
// lock.
func (l *link) check() {
	s := l.pool
	switch valid := !l.sealed || s.keys == nil || slices.Contains(s.keys, l.key); {
	case valid:
		l.release()
	case l.held == nil:
		held := make(chan struct{})
		l.held = held
		s.cfg.Running.Go(func() { l.closeUnless(held) })
	}
}

// release wakes the reader and the writer of a held link. The caller holds the pool's lock.
func (l *link) release() {
	if l.held != nil {
		close(l.held)
		l.held = nil
	}
}

// closeUnless asks again for the proof while a link is held, and closes the link after holdMax.
func (l *link) closeUnless(released chan struct{}) {
	s, until := l.pool, time.Now().Add(holdMax)
	for {
		select {
		case <-released:
			return
		case <-time.After(min(proveRetry, time.Until(until))):
		}
		s.mu.Lock()
		switch {
		case l.held != released:
		case time.Now().Before(until):
			s.askProof(l)
		default:
			if tcp, ok := l.raw.(interface{ SetLinger(seconds int) error }); ok {
				_ = tcp.SetLinger(0) // discards what the system has not sent; if that fails, the link still ends
			}
			s.remove(l)
		}
		s.mu.Unlock()
	}
}

// proceed waits while a link is held. It returns an error if the link was closed meanwhile.
func (l *link) proceed() error {
	s := l.pool
	s.mu.Lock()
	defer s.mu.Unlock()
	for l.held != nil {
		held := l.held
		s.mu.Unlock()
		<-held
		s.mu.Lock()
	}
	if l.revoked {
		return net.ErrClosed
	}
	return nil
}

// proven takes the key that the peer has proven for a new link, also for the peer's other links. The
// key may have been removed during the handshake. The caller holds mu.
func (s *Pool) proven(fresh *link) {
	if fresh.check(); fresh.held != nil || s.keys == nil {
		return
	}
	for _, l := range s.peers[fresh.peer] {
		if l.key != s.keys[0] {
			l.key = fresh.key
			l.check()
		}
	}
}

// askProof opens another link to the peer of a link, unless one is being opened. The caller holds
// mu.
func (s *Pool) askProof(of *link) {
	to, known := destination{to: of.peer, addr: of.addr}, of.dialled
	if !known {
		to.addr, known = s.addrOf(of.peer)
	}
	if !known || s.closed || s.proving[of.peer] {
		return
	}
	s.proving[of.peer] = true
	l := &link{pool: s, to: to, dialled: true, addr: to.addr, idleAfter: idleDialled}
	s.links = append(s.links, l)
	s.cfg.Running.Go(func() {
		err := s.connect(l)
		s.mu.Lock()
		delete(s.proving, to.to)
		s.mu.Unlock()
		if err == nil {
			defer l.linger()
			_ = l.read() // it does not matter why the link ends
		} else {
			s.logFailure(l.addr, err)
		}
		s.cfg.Drops.AddSome(drops.StreamLost, l.close())
	})
}
