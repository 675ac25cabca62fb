package loading

import (
	"net/netip"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/catchup"
	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/member"
)

// A contact whose member table is full refuses a join, but members still answer the node's requests for data. The node would
// become ready, although nobody lists it or sends it new writes. After such a refusal a starting node therefore syncs only
// from a member that has accepted its join, and it asks the full contacts again until they have room or are gone.

// rejoinEvery is the pause before a full contact is asked again.
const rejoinEvery = 5 * time.Second

// fullContacts are the contacts that had no room at the last join. The zero value is empty.
type fullContacts struct {
	addrs []netip.AddrPort
	pause effect.Timer // is due when they are asked again
}

// noteJoin takes an event that may be the end of a join, and reports whether it has changed the full contacts.
func (l *Loader) noteJoin(now member.Time, e *effect.Event) (changed bool) {
	if e.Kind != effect.JoinDone && e.Kind != effect.JoinRefused && e.Kind != effect.JoinFailed {
		return false
	}
	f := &l.full
	isFull := e.Kind == effect.JoinRefused && e.Reason == "" && l.status.Err != nil && !l.machine.HasSynced()
	wasFull := slices.Contains(f.addrs, e.Addr)
	f.addrs = slices.DeleteFunc(f.addrs, func(addr netip.AddrPort) bool { return addr == e.Addr })
	if isFull {
		f.addrs = append(f.addrs, e.Addr)
		f.pause.Start(now, rejoinEvery)
		l.nextLook.Hasten(f.pause.Deadline())
	}
	return isFull != wasFull
}

// hideUnasked leaves only contacts in a sight if one is full, since the other members may not list this node either.
func (l *Loader) hideUnasked(s *catchup.Sight) {
	s.Full = len(l.full.addrs) > 0
	if s.Full {
		s.Members = slices.DeleteFunc(s.Members, func(o catchup.Member) bool { return !o.Contact })
		s.Neighbor = member.NodeID{}
	}
}

// rejoin asks the full contacts again if that is due. It follows each decision.
func (l *Loader) rejoin(now member.Time) {
	f := &l.full
	if l.status.Err == nil || len(f.addrs) == 0 {
		*f = fullContacts{}
		return
	}
	if f.pause.Due(now) {
		f.pause.Stop()
		l.node.Join(now, f.addrs)
	}
	l.nextLook.Hasten(f.pause.Deadline())
}
