package services

import "slices"

// A reader that has a part of a host's change shows the state before it; see bucket.go. A node that has just
// started has no such state, since members keep no replaced values. So it first waits for the rest. If that does
// not come, it pairs the services and the results that it has. A host writes its list of services last, so that list is the
// one that the other readers show. The pairs may be outdated, so the host is in doubt, like any whose changes do not arrive.

// isPartial reports whether a bucket has values that wait for others. b may be nil.
func (b *bucket) isPartial() bool { return b != nil && b.shown != b.received }

// lacksServices reports whether a bucket has services of which none can be shown. b may be nil.
func (b *bucket) lacksServices() bool {
	return b.isPartial() && len(b.shown.records) == 0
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

// Salvage ends the wait for the hosts that are still withheld. Their instances become a last resort.
func (s *members) Salvage() {
	s.finish()
	for _, h := range s.withheld {
		if !h.withheld || s.hosts.byKey[h.key] != h {
			continue
		}
		node := h.bucket(bucketOf(""))
		for _, b := range h.buckets {
			lacksNodeChecks := b.needsNodeChecks() && !node.received.hasNodeChecks()
			if b.lacksServices() && !lacksNodeChecks {
				b.shown = b.salvaged()
			}
		}
		h.salvaged = true
		s.hosts.set(h.key, h.node, h.reachFor(h.memberReach))
		h.withheld = false
		s.hosts.renew(h, false)
	}
	s.withheld = nil
}

// salvaged returns the received services with the received results. A check that has no result among them is critical.
func (b *bucket) salvaged() *content {
	c := &content{records: b.received.records, output: b.received.output}
	for _, r := range c.records {
		for _, k := range r.Checks {
			m, marked := b.received.marks.get(k.ID)
			if !marked || m.since < k.Created {
				m = mark{status: Critical, since: k.Created}
			}
			c.marks.set(k.ID, m)
		}
	}
	return c
}

// reachFor returns the reach of a host, given that of its member.
func (h *host) reachFor(ofMember reach) reach {
	if h.restart.showsFormer {
		ofMember = max(ofMember, h.restart.reach)
	}
	if h.salvaged {
		return max(ofMember, doubtful)
	}
	return ofMember
}

// release shows a host that was withheld or salvaged as any other, if all of it is here.
func (s *members) release(h *host) {
	switch {
	case h.withheld && !h.lacksServices():
		h.withheld = false
		s.hosts.renew(h, false)
	case h.salvaged && !slices.ContainsFunc(h.buckets[:], (*bucket).isPartial):
		h.salvaged = false
		s.hosts.set(h.key, h.node, h.memberReach)
	}
}
