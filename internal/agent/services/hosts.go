package services

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

// hosts are all nodes with what they offer.
type hosts struct {
	*step
	indexes  *indexes
	listings *listings
	guard    bool // see Config
	reports  bool // Config.ReportsChanges

	byKey   map[string]*host
	byName  map[string][]*host // folded
	byID    map[string][]*host // folded
	byAddr  map[netip.AddrPort][]*host
	self    *host
	doubts  int // hosts that are doubtful, hidden ones too
	members int // that are reachable

	ordered atomic.Pointer[[]*host] // set by readers; nil after a change

	namesakes value // what this node publishes under namesakesKey
}

// show makes content what a host offers in a bucket.
func (s *hosts) show(h *host, i int, c *content) {
	b := h.bucket(i)
	old := b.shown.records
	b.shown = c
	stays := make(map[string]bool, len(c.records))
	for _, r := range c.records {
		stays[r.Service.ID] = true
	}
	s.update(h, b.shown, slices.DeleteFunc(slices.Clone(old), func(r *record) bool { return stays[r.Service.ID] }), c.records)
}

// update removes the offers of records that are gone from what a bucket shows, and renews those of records
// that may have changed.
func (s *hosts) update(h *host, c *content, gone, changed []*record) {
	nodeChecks := h.checksOf("")
	for _, r := range gone {
		s.place(h, r.Service.ID, nil, false)
	}
	for _, r := range changed {
		if o := h.offerOf(r.Service.ID); o == nil || !o.has(r, c) {
			s.offer(h, r, c, false)
		}
	}
	if now := h.checksOf(""); !slices.Equal(nodeChecks, now) {
		s.renew(h, !sameChecks(nodeChecks, now))
	}
}

// has reports whether an offer was made from a record, and has the results that content has for it.
func (o *offer) has(r *record, c *content) bool {
	return o.record == r && !slices.ContainsFunc(o.checks, func(k *Check) bool {
		output, _ := c.output.get(k.ID)
		if m, marked := c.marks.get(k.ID); marked {
			return k.Output != output || m != mark{k.Status, k.Changed, k.lapsed}
		}
		return k.Output != output || k.Status != Passing
	})
}

// offer shows a record, unless its host is hidden or its lease has ended. The services of a host that
// returns are shown again. changed is that of place.
func (s *hosts) offer(h *host, r *record, c *content, changed bool) {
	var end time.Time
	if lease := r.lease(); h.reach == missing && r.Service.ID != "" && lease > 0 {
		end = h.node.Since.Add(lease)
		if h.isOutdated() {
			end = h.since.Add(lease)
		}
	}
	if h.hidden || h.withheld || s.due(end) {
		s.place(h, r.Service.ID, nil, changed)
		return
	}
	s.place(h, r.Service.ID, h.offer(r, c, s.guard), changed)
	if !end.IsZero() {
		s.timers.set(&h.timer, Earliest(h.timer.at, end))
	}
}

// renew makes all offers of a host again, after a change of what they have in common. changed says
// whether that change shows in answers.
func (s *hosts) renew(h *host, changed bool) {
	s.timers.set(&h.timer, time.Time{})
	if h.reach == doubtful {
		s.timers.set(&h.timer, h.since.Add(LastResortMax))
	}
	for _, nodeChecks := range []bool{true, false} { // services depend on the checks of their node
		for _, b := range h.buckets {
			if b == nil {
				continue
			}
			for _, r := range b.shown.records {
				if (r.Service.ID == "") == nodeChecks {
					s.offer(h, r, b.shown, changed)
				}
			}
		}
	}
}

// place sets the service of a host with an ID, or removes it if now is nil. It raises the index of all
// that may look different then; changed says that the instance does for another reason.
func (s *hosts) place(h *host, id string, now *offer, changed bool) {
	was, checks := h.offerOf(id), h.checksOf(id)
	switch at, _ := h.search(id); {
	case was == nil && now == nil:
		return
	case was == nil:
		h.offers = slices.Insert(h.offers, at, now)
	case now == nil:
		h.offers = slices.Delete(h.offers, at, at+1)
	default:
		h.offers[at] = now
	}
	registered := was == nil || now == nil || !sameService(&was.record.Service, &now.record.Service)
	checked := !sameChecks(checks, h.checksOf(id))
	if registered || checked {
		s.touchNode(h.node)
		s.report(h, id, was, now)
	}
	if checked || (registered && len(checks) > 0) { // Fabio learns of a new address only from this index
		s.indexes.touch(TopicChecks())
	}
	if id == "" {
		return
	}
	if registered || (was.verdicts[noneUsable] == lost) != (now.verdicts[noneUsable] == lost) {
		s.indexes.touch(TopicInstances())
	}
	s.listings.replace(was, now, changed || registered || checked || was.verdicts != now.verdicts)
}

// touchNode raises the index of a node, which readers ask for by its name or its ID.
func (s *hosts) touchNode(n *Node) { s.indexes.touch(TopicNode(n.Name), TopicNode(n.ID)) }

// set adds a host, or gives one another description or reach.
func (s *hosts) set(key string, n *Node, r reach) *host {
	h := s.byKey[key]
	if h == nil {
		h = &host{key: key}
		h.timer.fire = func() {
			s.set(key, h.node, h.reach)
			s.renew(h, false)
		}
		s.byKey[key] = h
	}
	if r == reachable {
		h.since, h.displaced = time.Time{}, false
	} else if h.since.IsZero() {
		h.since = s.now
	}
	if r == doubtful && (h.displaced || s.due(h.since.Add(LastResortMax))) {
		r = missing
	}
	if h.node != nil && h.reach == r && sameNode(h.node, n) && (r == reachable || h.node.State == n.State) {
		return h
	}
	s.unlist(h)
	if h.node != nil && h.node.Name != n.Name {
		s.settleName(h.node.Name)
	}
	yielded := h.hidden && h.node.role != withheld && h.node.Created == n.Created // see settleName
	gone := r != reachable && (n.State == member.Left || n.replaced || yielded)
	h.hidden = gone || n.role == withheld
	var leaving []*offer
	if h.reach == reachable && n.State == member.Left {
		leaving = slices.Clone(h.services())
	}
	h.describe(n)
	h.reach = r
	s.reportMove(h)
	s.list(h)
	s.settleName(n.Name)
	s.renew(h, true)
	s.listings.noteDeparted(leaving)
	return h
}

// suspect says whether a host is suspected. That shows only in answers about its services.
func (s *hosts) suspect(h *host, suspected bool) {
	if h.suspected != suspected {
		h.suspected = suspected
		s.renew(h, false)
	}
}

// setAddr gives a host the address of its member, and ends the doubt about those that do not answer
// at an address where another member does: they are not behind a partition, and clients would reach
// a stranger. The port counts, since one machine may run several agents.
func (s *hosts) setAddr(h *host, addr netip.AddrPort) {
	if h.addr != addr {
		if s.byAddr[h.addr] = slices.DeleteFunc(s.byAddr[h.addr], func(o *host) bool { return o == h }); len(s.byAddr[h.addr]) == 0 {
			delete(s.byAddr, h.addr)
		}
		h.addr = addr
		if addr.IsValid() {
			s.byAddr[addr] = append(s.byAddr[addr], h)
		}
	}
	if !slices.ContainsFunc(s.byAddr[addr], (*host).answers) {
		return
	}
	for _, other := range s.byAddr[addr] {
		if other.reach == doubtful && !other.answers() {
			other.displaced = true
			s.set(other.key, other.node, other.reach)
		}
	}
}

// answers reports whether the member of a host is alive, and not suspected.
func (h *host) answers() bool { return h.claim.name != "" && !h.claim.suspect }

// settleName decides between a member and a node from outside that have one name. The member is hidden
// until it is reachable again, the other node only while the member is reachable. It also hides a dead member
// whose successor spells the name in another case, which the member table does not count as the same name.
func (s *hosts) settleName(name string) {
	all := s.byName[fold(name)]
	outside := slices.DeleteFunc(slices.Clone(all), func(h *host) bool { return !h.node.Member.IsZero() })
	var latest *host // the reachable member that has started last
	for _, h := range all {
		runs := h.reach == reachable && !h.node.Member.IsZero()
		if runs && (latest == nil || h.node.Created > latest.node.Created) {
			latest = h
		}
	}
	for _, h := range all {
		others := outside // members do not yield to each other, and there may be thousands with one name
		if h.node.Member.IsZero() {
			others = all
		}
		hidden := slices.ContainsFunc(others, h.yieldsTo) || h.isRespelledBy(latest)
		if hidden != h.hidden && (hidden || h.node.Member.IsZero()) {
			h.hidden = hidden
			s.touchHost(h)
			s.renew(h, true)
		}
	}
}

// isRespelledBy reports whether h is dead, and a member with another case of its name has started after it. That
// member may be nil. A host that may be behind a partition stays, so no instance that is offered gets lost.
func (h *host) isRespelledBy(other *host) bool {
	dead := h.node.State == member.Dead && h.reach == missing
	return dead && other != nil && other.node.Name != h.node.Name && other.node.Created > h.node.Created
}

// yieldsTo reports whether another host takes the name of h. Between two members their standing decides.
// Names that differ in case are different, since earlier releases took them for different nodes.
func (h *host) yieldsTo(other *host) bool {
	switch {
	case h == other || h.node.Name != other.node.Name:
		return false
	case h.node.Member.IsZero():
		return other.reach == reachable
	}
	return h.reach != reachable && other.node.Member.IsZero()
}

// list makes a host known by its name and its ID.
func (s *hosts) list(h *host) {
	s.enter(s.byName, h.node.Name, h)
	s.enter(s.byID, h.node.ID, h)
	s.count(h, 1)
	s.touchHost(h)
}

// unlist undoes list.
func (s *hosts) unlist(h *host) {
	if h.node == nil {
		return
	}
	s.touchHost(h)
	s.count(h, -1)
	s.strike(s.byName, h.node.Name, h)
	s.strike(s.byID, h.node.ID, h)
}

func (s *hosts) count(h *host, by int) {
	switch {
	case h.reach == doubtful:
		s.doubts += by
	case h.reach == reachable && !h.node.Member.IsZero():
		s.members += by
	}
}

func (s *hosts) enter(by map[string][]*host, key string, h *host) {
	key = fold(key)
	by[key] = append(by[key], h)
	s.indexes.filled(TopicNode(key))
}

func (s *hosts) strike(by map[string][]*host, key string, h *host) {
	key = fold(key)
	if by[key] = slices.DeleteFunc(by[key], func(o *host) bool { return o == h }); len(by[key]) == 0 {
		delete(by, key)
		s.indexes.emptied(TopicNode(key))
	}
}

// touchHost raises the indexes of the lists that show the description of a host.
func (s *hosts) touchHost(h *host) {
	s.ordered.Store(nil)
	s.touchNode(h.node)
	s.indexes.touch(TopicNodes(), TopicChecks())
	if len(h.offers) > 0 {
		s.indexes.touch(TopicInstances())
	}
}

// drop removes a host with all that it offers.
func (s *hosts) drop(key string) {
	if h := s.byKey[key]; h != nil {
		h.hidden = true
		s.renew(h, true)
		s.timers.set(&h.timer, time.Time{})
		s.timers.set(&h.restart.limit, time.Time{})
		s.unlist(h)
		delete(s.byKey, key)
		s.settleName(h.node.Name)
		s.setClaim(h, claim{})
		s.setAddr(h, netip.AddrPort{})
	}
}

// find returns the host of a name or an ID; nil if there is none.
func (s *hosts) find(nameOrID string) *host {
	if h := s.named(nameOrID); h != nil {
		return h
	}
	return first(s.byID[fold(nameOrID)], func(*host) bool { return true })
}

// named returns the host of a name; nil if there is none. One that is spelled exactly so comes first,
// unless it is a member that is gone. Of live namesakes it is the one that is listed under the name.
func (s *hosts) named(name string) *host {
	all := s.byName[fold(name)]
	exact := func(h *host) bool { return h.node.Name == name }
	present := func(h *host) bool { return h.reach == reachable || h.node.Member.IsZero() }
	there := func(h *host) bool { return present(h) && h.node.role == bearer }
	return cmp.Or(first(all, func(h *host) bool { return exact(h) && there(h) }), first(all, there), first(all, exact), first(all, func(*host) bool { return true }))
}

// first returns the first by compareHosts of the hosts that are wanted and not hidden; nil if there is none.
func first(all []*host, wanted func(*host) bool) (found *host) {
	for _, h := range all {
		if !h.hidden && wanted(h) && (found == nil || compareHosts(h, found) < 0) {
			found = h
		}
	}
	return found
}

// sorted returns the hosts that are not hidden, ordered by name. The slice is shared.
func (s *hosts) sorted() []*host {
	if all := s.ordered.Load(); all != nil {
		return *all
	}
	all := make([]*host, 0, len(s.byKey))
	for _, h := range s.byKey { //purity:ok sorted below
		if !h.hidden {
			all = append(all, h)
		}
	}
	slices.SortFunc(all, compareHosts)
	s.ordered.Store(&all)
	return all
}

func compareHosts(a, b *host) int {
	if by := strings.Compare(a.node.Name, b.node.Name); by != 0 {
		return by
	}
	return cmp.Or(strings.Compare(a.node.ID, b.node.ID), strings.Compare(a.key, b.key))
}
