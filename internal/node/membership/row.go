package membership

import (
	"net/netip"
	"time"
	"unique"

	"github.com/hearsay-gossip/hearsay/core"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/view"
	"github.com/hearsay-gossip/hearsay/wire"
)

// row is a [view.Member] in the form in which snapshots keep it, which takes a sixth of the memory.
// Equal rows stand for equal members.
type row struct {
	record wire.SignedRecord // the machine has the same bytes
	since  int64             // nanoseconds since 1970
	rest   unique.Handle[rest]
}

// rest has the fields that are equal for most members of a zone, so that they are stored once.
type rest struct {
	accuser                                            member.NodeID
	zone, degraded                                     string
	scope                                              string // IPv6 zone of the address of this node
	state                                              member.State
	standing                                           member.Standing
	confirmed, unreachable, abandoned, crashed, lapsed bool
	conflict, flapping, held, metaOverdue, self        bool
}

// rowOf returns the row of a member with this record.
func rowOf(record wire.SignedRecord, m *view.Member) row {
	return row{
		record: record, since: m.Since.UnixNano(),
		rest: unique.Make(rest{
			accuser: m.Accuser, zone: m.Zone, degraded: m.Degraded, scope: m.Addr.Addr().Zone(), state: m.State, conflict: m.NameConflict,
			unreachable: m.Unreachable, abandoned: m.Abandoned, crashed: m.Crashed, flapping: m.Flapping, held: m.Held, self: m.Self,
			confirmed: m.Confirmed, metaOverdue: m.MetaOverdue, standing: m.Standing, lapsed: m.Lapsed,
		}),
	}
}

// member returns the member that the row stands for.
func (r *row) member() view.Member {
	s, claim, addr := r.rest.Value(), r.record.Claim(), r.record.Addr()
	v := core.View{Record: r.record, Addr: netip.AddrPortFrom(addr.Addr().WithZone(s.scope), addr.Port())}
	return view.Member{
		ID: r.record.ID(), Name: string(r.record.Name()), State: s.state, Epoch: uint64(claim.Epoch), Incarnation: uint64(claim.Incarnation),
		Addr: v.Addr, Addrs: v.Addrs(), Since: time.Unix(0, r.since), Accuser: s.accuser, NameConflict: s.conflict, Zone: s.zone,
		Unreachable: s.unreachable, Abandoned: s.abandoned, Crashed: s.crashed, Degraded: s.degraded, Flapping: s.flapping, Held: s.held, Self: s.self,
		Confirmed: s.confirmed, MetaOverdue: s.metaOverdue, Standing: s.standing, Lapsed: s.lapsed,
	}
}

func (r *row) namedBefore(other *row) bool {
	a, b := r.member(), other.member()
	return view.NamedBefore(&a, &b)
}
