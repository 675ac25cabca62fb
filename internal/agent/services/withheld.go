package services

import "slices"

// A reader that has a part of a host's change shows the state before it; see bucket.go. A node that has just
// started has no such state, and cannot get it, since members keep no replaced values. So it shows none of
// that host's services until it has them all.

// lacksServices reports whether a bucket has services of which none can be shown. b may be nil.
func (b *bucket) lacksServices() bool {
	return b != nil && b.shown != b.received && len(b.shown.records) == 0
}

func (h *host) lacksServices() bool {
	return slices.ContainsFunc(h.buckets[:], (*bucket).lacksServices)
}

// Withhold hides the services of the hosts that have arrived in part. Call it when the node is first loaded,
// and the machine has all of its metadata.
func (s *members) Withhold() {
	s.finish()
	for _, key := range sortedKeys(s.hosts.byKey) {
		if h := s.hosts.byKey[key]; h != s.hosts.self && h.lacksServices() {
			h.withheld, s.withheld = true, append(s.withheld, h)
			s.hosts.renew(h, false)
		}
	}
}

// Withholds reports whether the services of a live host are hidden. The catalog is incomplete then.
func (s *members) Withholds() bool {
	s.withheld = slices.DeleteFunc(s.withheld, func(h *host) bool { return !h.withheld || s.hosts.byKey[h.key] != h })
	return slices.ContainsFunc(s.withheld, func(h *host) bool { return !h.node.State.Gone() })
}

// release shows a host that was withheld, if all of it is here.
func (s *members) release(h *host) {
	if h.withheld && !h.lacksServices() {
		h.withheld = false
		s.hosts.renew(h, false)
	}
}
