package services

import (
	"iter"
	"slices"
	"strings"

	"github.com/hearsay-gossip/hearsay/member"
)

// reader answers questions about the whole catalogue. Callers must not change what it returns. The
// methods are described with those of package internal/agent/catalog.
//
// Changes wait for readers. So no method does work for each instance of the cluster: callers ask for one service
// at a time.
type reader struct {
	indexes  *indexes
	listings *listings
	hosts    *hosts
}

// Answer is the instances of a service, ordered by the names of their nodes and then by their
// IDs.
type Answer struct {
	Instances []Instance
	// Index is the index of [TopicService].
	Index uint64
	// Held is how many instances are a last resort; see [Instance.Held].
	Held int
}

// Index returns the present index of a topic.
func (r *reader) Index(t Topic) uint64 { return r.indexes.Index(t) }

// Service returns the instances of a service. It returns the same answer until they change.
func (r *reader) Service(name string) *Answer {
	l := r.listings.byName[fold(name)]
	if l == nil {
		return &Answer{Index: r.Index(TopicService(name))}
	}
	a := l.answer.Load()
	if a == nil {
		a = &Answer{Instances: l.instances(false), Index: r.Index(TopicService(name)), Held: l.held()}
		l.answer.Store(a)
	}
	return a
}

// instances returns either the instances that are lost, or all others.
func (l *listing) instances(areLost bool) (found []Instance) {
	supply := l.supply()
	offers := make([]*offer, 0, len(l.offers))
	for o := range l.offers { //purity:ok sorted below
		if (o.verdicts[supply] == lost) == areLost {
			offers = append(offers, o)
		}
	}
	slices.SortFunc(offers, compareOffers)
	found = slices.Grow(found, len(offers))
	for _, o := range offers {
		found = append(found, o.instance(o.verdicts[supply]))
	}
	return found
}

// compareOffers gives the order of an [Answer]. It avoids cmp.Or, which would make all three comparisons every time.
func compareOffers(a, b *offer) int {
	if by := strings.Compare(a.host.node.Name, b.host.node.Name); by != 0 {
		return by
	}
	if by := strings.Compare(a.record.Service.ID, b.record.Service.ID); by != 0 {
		return by
	}
	return strings.Compare(a.host.node.ID, b.host.node.ID)
}

// Services returns the folded names of all services with instances, lost ones included, in order.
func (r *reader) Services() []string { return sortedKeys(r.listings.byName) }

// Lost returns the instances that Service leaves out.
func (r *reader) Lost(name string) []Instance {
	if l := r.listings.byName[fold(name)]; l != nil && l.count[l.side()] < len(l.offers) {
		return l.instances(true)
	}
	return nil
}

// Tallies has how many instances of each service are passing, warning or critical.
type Tallies map[string]map[Status]int

// Add counts an instance.
func (t Tallies) Add(service string, s Status) {
	if t[service] == nil {
		t[service] = make(map[Status]int)
	}
	t[service][s]++
}

// Tally counts the instances of a service, lost ones included.
func (r *reader) Tally(name string, t Tallies) {
	if l := r.listings.byName[fold(name)]; l != nil {
		for o := range l.offers { //purity:ok sums
			t.Add(o.record.Service.Name, o.tally(l.supply()))
		}
	}
}

func (o *offer) tally(s supply) Status {
	switch {
	case o.verdicts[s] != asChecked || !o.usable:
		return Critical
	case o.warns:
		return Warning
	}
	return Passing
}

// Held returns how many instances of all services are a last resort.
func (r *reader) Held() (held int) {
	for _, l := range r.listings.byName { //purity:ok a sum
		held += l.held()
	}
	return held
}

// Doubts returns how many members may be on the other side of a partition, or have news that does not arrive.
func (r *reader) Doubts() int { return r.hosts.doubts }

// Changed returns the names of the services whose index is above one that was seen.
func (r *reader) Changed(seen uint64, known map[string]bool) (names []string) {
	for _, l := range r.listings.byName { //purity:ok sorted below
		if r.Index(TopicService(l.name)) <= seen {
			continue
		}
		for name, sp := range l.spellings { //purity:ok sorted below
			if sp.count[l.side()] > 0 && !known[name] {
				names = append(names, name)
			}
		}
	}
	for name, is := range known { //purity:ok sorted below
		if is && r.Index(TopicService(name)) > seen {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// Versions returns the releases of the agents of all members that publish them.
func (r *reader) Versions() map[member.NodeID]string {
	all := make(map[member.NodeID]string, len(r.hosts.byKey))
	for _, h := range r.hosts.byKey { //purity:ok fills a map
		if h.version != "" {
			all[h.node.Member] = h.version
		}
	}
	return all
}

// NameServers returns the reachable nodes whose agents answer DNS to other hosts, by name.
func (r *reader) NameServers() (nodes []*Node) {
	for _, h := range r.hosts.sorted() {
		if h.names && h.reach == reachable {
			nodes = append(nodes, h.node)
		}
	}
	return nodes
}

// Names returns the names of all services that have instances, with the sorted tags of these.
func (r *reader) Names() map[string][]string {
	names := make(map[string][]string, len(r.listings.byName))
	for _, l := range r.listings.byName { //purity:ok fills a map
		for name, sp := range l.spellings { //purity:ok fills a map
			if side := l.side(); sp.count[side] > 0 {
				names[name] = slices.DeleteFunc(sortedKeys(sp.tags), func(t string) bool { return sp.tags[t][side] == 0 })
			}
		}
	}
	return names
}

// Nodes returns all nodes by name.
func (r *reader) Nodes() []*Node {
	nodes := make([]*Node, 0, len(r.hosts.byKey))
	for _, h := range r.hosts.sorted() {
		nodes = append(nodes, h.node)
	}
	return nodes
}

// NodeView is a node with all that runs on it, by ID. The services of a dead node are
// there until their lease ends.
type NodeView struct {
	Node     *Node
	Services []*Service
	Checks   []*Check // the node's first, then those of the services
}

// Node returns a node by name or ID; nil if there is none.
func (r *reader) Node(nameOrID string) *NodeView {
	if h := r.hosts.find(nameOrID); h != nil {
		return h.view()
	}
	return nil
}

// NodeNamed returns the node with a name; nil if there is none.
func (r *reader) NodeNamed(name string) *Node {
	if h := r.hosts.named(name); h != nil {
		return h.node
	}
	return nil
}

func (h *appearance) view() *NodeView {
	v := &NodeView{Node: h.node, Checks: h.nodeChecks()}
	for _, o := range h.services() {
		v.Services = append(v.Services, &o.record.Service)
		v.Checks = append(v.Checks, o.checks...)
	}
	v.Checks = h.present(v.Checks)
	return v
}

// Checks returns all checks of all nodes as they are now, ordered by node, service and ID. Nearly all the work is
// left to the sequence, which may be used while the machine goes on.
func (r *reader) Checks() iter.Seq[*Check] {
	all := make([]appearance, len(r.hosts.sorted()))
	for i, h := range r.hosts.sorted() {
		all[i] = h.appearance
		all[i].offers = slices.Clone(h.offers)
	}
	return func(yield func(*Check) bool) {
		for i := range all {
			for _, k := range all[i].view().Checks {
				if !yield(k) {
					return
				}
			}
		}
	}
}
