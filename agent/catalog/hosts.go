package catalog

import (
	"maps"
	"slices"
	"strings"
	"time"
)

// hosts are all nodes with what they offer, and what their metadata says of that. A change of a host
// gets one index, also if it touches several services.
type hosts struct {
	*common
	indexes  *indexes
	listings *listings

	byKey map[string]*host // by member ID, or "node/" and the name of one from outside
	self  *host
}

// setBucket replaces all that a host has in a bucket.
func (s *hosts) setBucket(h *host, i int, now *bucket) {
	b := h.bucket(i)
	b.health, b.output = now.health, now.output
	s.setRecords(h, i, now.records)
}

// setRecords replaces the services of a host in a bucket.
func (s *hosts) setRecords(h *host, i int, records []*record) {
	b, index := h.bucket(i), s.indexes.tick()
	old := b.records
	b.records = records
	for _, r := range old {
		if !slices.ContainsFunc(records, func(n *record) bool { return n.Service.ID == r.Service.ID }) {
			s.place(h, r.Service.ID, nil, index)
		}
	}
	for i, r := range records {
		// The edition of a node from outside is that of its newest fact, so it stays the same when
		// an older check is deleted.
		if o := h.offers[r.Service.ID]; o != nil && o.record.Edition == r.Edition && len(o.record.Checks) == len(r.Checks) {
			records[i] = o.record // one copy is enough
		} else {
			s.place(h, r.Service.ID, h.offer(r, b), index)
		}
	}
}

// setHealth replaces the results of the checks in a bucket.
func (s *hosts) setHealth(h *host, i int, marks map[string]mark) {
	b := h.bucket(i)
	old := b.health
	b.health = marks
	s.renew(h, b, func(id string) bool {
		was, now := old[id], marks[id]
		if now.status == "" && was.status == Passing {
			marks[id] = was // encodeHealth omits the oldest passing marks, so keep this one
			return false
		}
		return was != now
	})
}

// setOutput replaces the output of the checks in a bucket.
func (s *hosts) setOutput(h *host, i int, output map[string]string) {
	b := h.bucket(i)
	old := b.output
	b.output = output
	s.renew(h, b, func(id string) bool { return old[id] != output[id] })
}

// holdOutput keeps new output of the checks in a bucket of another node until their results arrive,
// which come right after it, so that readers get both at once. If none arrive, the output is shown
// alone.
func (s *hosts) holdOutput(h *host, i int, output map[string]string) {
	b := h.bucket(i)
	b.output = output
	if b.late {
		return
	}
	b.late = true
	time.AfterFunc(gatherTime, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.ctx.Err() == nil && s.byKey[string(h.node.Member[:])] == h {
			s.showHeld(h, b)
			s.indexes.settle()
		}
	})
}

// showHeld shows the output that is still held for a bucket. b may be nil.
func (s *hosts) showHeld(h *host, b *bucket) {
	if b == nil || !b.late {
		return
	}
	b.late = false
	index := s.indexes.tick()
	for _, r := range b.records {
		if was, now := h.offers[r.Service.ID], h.offer(r, b); was != nil && !sameChecks(was.checks, now.checks) {
			s.place(h, r.Service.ID, now, index)
		}
	}
}

// renew rebuilds each service in a bucket that has a changed check.
func (s *hosts) renew(h *host, b *bucket, changed func(checkID string) bool) {
	index := uint64(0)
	for _, r := range b.records {
		is := false
		for i := range r.Checks {
			is = changed(r.Checks[i].ID) || is
		}
		if is {
			if index == 0 {
				index = s.indexes.tick()
			}
			s.place(h, r.Service.ID, h.offer(r, b), index)
		}
	}
}

// place sets the service of a host with an ID, or removes it if now is nil.
func (s *hosts) place(h *host, id string, now *offer, index uint64) {
	was := h.offers[id]
	switch {
	case was == nil && now == nil:
		return
	case now == nil:
		delete(h.offers, id)
	default:
		now.turn(was)
		h.offers[id] = now
	}
	checked := was == nil || now == nil || !sameChecks(was.checks, now.checks)
	if was != nil && now != nil && !checked && was.record.Edition == now.record.Edition {
		s.redraw(h, id)
		return
	}
	s.indexes.touch(TopicNode(h.node.Name), index)
	if checked && (was != nil && len(was.checks) > 0 || now != nil && len(now.checks) > 0) {
		s.indexes.touch(TopicChecks, index)
	}
	if id == "" {
		s.touchServices(h, index)
		return
	}
	if was != nil && (now == nil || now.record.Service.Name != was.record.Service.Name) {
		s.listings.set(was.record.Service.Name, h, id, nil, index)
	}
	if now != nil {
		s.listings.set(now.record.Service.Name, h, id, now, index)
	}
}

// redraw shows new output of the checks of a service on a host, or of the host itself for "". It
// changes no index and wakes no reader.
func (s *hosts) redraw(h *host, id string) {
	ids := []string{id}
	if id == "" {
		ids = sortedKeys(h.offers)
	}
	for _, id := range ids {
		if id != "" {
			s.listings.redraw(h, id)
		}
	}
	s.indexes.redraw(TopicNode(h.node.Name), TopicChecks)
}

// touchServices gives new indexes to all services of a host.
func (s *hosts) touchServices(h *host, index uint64) {
	for id, o := range h.offers {
		if id != "" {
			s.listings.touch(o.record.Service.Name, index)
		}
	}
}

// setNode replaces the description of a host, and sets whether its instances are shown.
func (s *hosts) setNode(h *host, n *Node, shown bool) {
	same := sameNode(h.node, n)
	if same && h.shown == shown {
		return
	}
	index := s.indexes.tick()
	renamed, died := h.node.Name != n.Name, h.node.State.Gone() != n.State.Gone()
	if renamed {
		s.indexes.touch(TopicNode(h.node.Name), index)
	}
	h.node, h.shown = n, shown
	s.indexes.touch(TopicNode(n.Name), index)
	s.indexes.touch(TopicNodes, index)
	if renamed || died {
		s.indexes.touch(TopicChecks, index)
	}
	for id, o := range h.offers {
		now := o
		if renamed || died { // checks contain the node's name, and are critical if it is dead
			now = h.offer(o.record, h.bucket(bucketOf(id)))
			now.turned, now.before = o.turned, o.before
			h.offers[id] = now
		}
		if id != "" {
			s.listings.move(h, id, now, index)
		}
	}
}

// add adds a host that is not there yet.
func (s *hosts) add(key string, n *Node, shown bool) *host {
	h := newHost(n)
	h.shown = shown
	s.byKey[key] = h
	index := s.indexes.tick()
	s.indexes.filled(TopicNode(n.Name))
	for _, t := range []Topic{TopicNode(n.Name), TopicNodes, TopicChecks} {
		s.indexes.touch(t, index)
	}
	return h
}

// drop removes a host with all that it offers.
func (s *hosts) drop(key string) {
	h := s.byKey[key]
	if h == nil {
		return
	}
	index := s.indexes.tick()
	for id := range h.offers {
		if id != "" {
			s.place(h, id, nil, index)
		}
	}
	delete(s.byKey, key)
	for _, t := range []Topic{TopicNode(h.node.Name), TopicNodes, TopicChecks} {
		s.indexes.touch(t, index)
	}
	s.indexes.emptied(TopicNode(h.node.Name))
}

// endLeases removes the services of nodes that have been dead for long.
func (s *hosts) endLeases(now time.Time) {
	for _, h := range s.byKey {
		if !h.dead() || h.node.Member.IsZero() {
			continue
		}
		for id, o := range h.offers {
			if lease := o.record.lease(); id != "" && lease > 0 && now.Sub(h.node.Since) >= lease {
				s.place(h, id, nil, s.indexes.tick())
			}
		}
	}
}

// find returns the host of a name or an ID.
func (s *hosts) find(nameOrID string) (found *host) {
	for _, h := range s.byKey {
		if h.node.Name == nameOrID && (found == nil || compareHosts(h, found) < 0) {
			found = h
		}
	}
	if found != nil || nameOrID == "" {
		return found
	}
	for _, h := range s.byKey {
		if strings.EqualFold(h.node.ID, nameOrID) {
			return h
		}
	}
	return nil
}

// sorted returns all hosts ordered by name. If two have the same name, the live one comes first.
func (s *hosts) sorted() []*host {
	return slices.SortedFunc(maps.Values(s.byKey), compareHosts)
}

func compareHosts(a, b *host) int {
	if by := strings.Compare(a.node.Name, b.node.Name); by != 0 {
		return by
	}
	if a.dead() != b.dead() {
		if a.dead() {
			return 1
		}
		return -1
	}
	return strings.Compare(a.node.ID, b.node.ID)
}
