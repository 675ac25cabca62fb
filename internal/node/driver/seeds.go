package driver

import "net/netip"

// NoSeed reports whether the node has seeds other than itself, and has met none of them.
func (l *Loop) NoSeed() bool {
	return l.joins.seeding.NoSeed(func(yield func(netip.AddrPort) bool) {
		for i := 1; i < l.Machine.Len(); i++ {
			if v := l.Machine.Member(i); !v.Claim.State.Gone() && !yield(v.Addr) {
				return
			}
		}
	})
}

// NoAddress reports whether all seeds but the node itself are names that do not exist.
func (l *Loop) NoAddress() bool { return l.joins.seeding.NoAddress() }
