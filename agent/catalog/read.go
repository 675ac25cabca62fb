package catalog

import (
	"cmp"
	"iter"
	"slices"
	"strings"

	"github.com/hearsay-gossip/hearsay/member"
)

// Reader answers questions about the whole catalogue.
type Reader struct {
	*indexes // its exported methods are those of a Reader, too
	listings *listings
	hosts    *hosts
}

// Answer is the instances of a service, ordered by the names of their nodes and then by their
// IDs.
type Answer struct {
	Instances []Instance
	// Index is the index of [TopicService].
	Index uint64
	// Held is how many instances are shown with the status that they had before a mass failure.
	Held int
}

// Service returns the instances of a service, none if the name is unknown. Those on dead nodes are
// missing unless they have [KeepMeta].
func (r *Reader) Service(name string) *Answer {
	r.mu.RLock()
	defer r.mu.RUnlock()
	l := r.listings.byName[name]
	if l == nil {
		return &Answer{Index: r.index(TopicService(name))}
	}
	if a := l.answer.Load(); a != nil {
		return a
	}
	a := &Answer{Index: r.index(TopicService(name))}
	for _, o := range l.offers {
		if !o.shown() {
			continue
		}
		held := !l.guard.began.IsZero() && o.guarded(l.guard.began.Add(-guardTime))
		if held {
			a.Held++
		}
		a.Instances = append(a.Instances, o.instance(held))
	}
	slices.SortFunc(a.Instances, compareInstances)
	l.answer.Store(a)
	return a
}

func compareInstances(a, b Instance) int {
	return cmp.Or(strings.Compare(a.Node.Name, b.Node.Name), strings.Compare(a.Service.ID, b.Service.ID),
		strings.Compare(a.Node.ID, b.Node.ID))
}

// instance returns a service as it is shown. If held is set, it has the status that it had before a
// mass failure.
func (o *offer) instance(held bool) Instance {
	own := o.checks
	if held {
		own = o.before
	}
	checks := append(o.host.nodeChecks(), own...)
	status, reason := aggregate(checks)
	return Instance{Node: o.host.node, Service: &o.record.Service, Checks: checks, Status: status, Reason: reason, Held: held}
}

// Held returns how many instances of all services are shown as they were before a mass failure.
func (r *Reader) Held() int {
	r.mu.RLock()
	defer r.mu.RUnlock()
	held := 0
	for _, l := range r.listings.byName {
		if l.guard.began.IsZero() {
			continue
		}
		for _, o := range l.offers {
			if o.shown() && o.guarded(l.guard.began.Add(-guardTime)) {
				held++
			}
		}
	}
	return held
}

// Changed returns the names of the services whose index is above one that was seen, and the index
// of [TopicServices]. A service that has lost its last instance is among them if known has it.
func (r *Reader) Changed(seen uint64, known map[string]bool) (names []string, index uint64) {
	r.mu.RLock()
	defer r.mu.RUnlock()
	add := func(name string) {
		if r.index(TopicService(name)) > seen {
			names = append(names, name)
		}
	}
	for name, l := range r.listings.byName {
		if l.count > 0 || known[name] {
			add(name)
		}
	}
	for name := range known {
		if r.listings.byName[name] == nil {
			add(name)
		}
	}
	slices.Sort(names)
	return names, r.index(TopicServices)
}

// Versions returns the releases of the agents of all members that publish them.
func (r *Reader) Versions() map[member.NodeID]string {
	r.mu.RLock()
	defer r.mu.RUnlock()
	all := make(map[member.NodeID]string, len(r.hosts.byKey))
	for _, h := range r.hosts.byKey {
		if h.version != "" {
			all[h.node.Member] = h.version
		}
	}
	return all
}

// NameServers returns the live nodes whose agents answer DNS to other hosts, by name.
func (r *Reader) NameServers() (nodes []*Node) {
	r.mu.RLock()
	defer r.mu.RUnlock()
	for _, h := range r.hosts.sorted() {
		if h.names && h.shown {
			nodes = append(nodes, h.node)
		}
	}
	return nodes
}

// Names returns the names of all services that have instances, with the tags of these,
// and the index of [TopicNames].
func (r *Reader) Names() (tags map[string][]string, index uint64) {
	r.mu.RLock()
	defer r.mu.RUnlock()
	tags = make(map[string][]string, len(r.listings.byName))
	for name, l := range r.listings.byName {
		if l.count > 0 {
			tags[name] = l.tags
		}
	}
	return tags, r.index(TopicNames)
}

// Instances returns the instances of all services, ordered by the name of the service, and then as
// by [Reader.Service].
func (r *Reader) Instances() iter.Seq[Instance] {
	return func(yield func(Instance) bool) {
		names, _ := r.Names()
		for _, name := range sortedKeys(names) {
			for _, i := range r.Service(name).Instances {
				if !yield(i) {
					return
				}
			}
		}
	}
}

// Nodes returns all nodes by name, the dead included, and the index of [TopicNodes].
func (r *Reader) Nodes() ([]*Node, uint64) {
	r.mu.RLock()
	defer r.mu.RUnlock()
	nodes := make([]*Node, 0, len(r.hosts.byKey))
	for _, h := range r.hosts.sorted() {
		nodes = append(nodes, h.node)
	}
	return nodes, r.index(TopicNodes)
}

// NodeView is a node with all that runs on it, by ID. The services of a dead node are
// there until their lease ends.
type NodeView struct {
	Node     *Node
	Services []*Service
	Checks   []*Check // the node's first, then those of the services
}

// Node returns a node by name or ID, nil if there is none, and the index of [TopicNode] for the
// name.
func (r *Reader) Node(nameOrID string) (*NodeView, uint64) {
	r.mu.RLock()
	defer r.mu.RUnlock()
	h := r.hosts.find(nameOrID)
	if h == nil {
		return nil, r.index(TopicNode(nameOrID))
	}
	v := &NodeView{Node: h.node, Checks: h.nodeChecks()}
	for _, o := range h.services() {
		v.Services = append(v.Services, &o.record.Service)
		v.Checks = append(v.Checks, o.checks...)
	}
	return v, r.index(TopicNode(h.node.Name))
}

// Checks returns all checks of all nodes, ordered by node, service and ID, and the index of
// [TopicChecks].
func (r *Reader) Checks() ([]*Check, uint64) {
	r.mu.RLock()
	defer r.mu.RUnlock()
	var checks []*Check
	for _, h := range r.hosts.sorted() {
		checks = append(checks, h.nodeChecks()...)
		for _, o := range h.services() {
			checks = append(checks, o.checks...)
		}
	}
	return checks, r.index(TopicChecks)
}

// ServiceChecks returns the checks of the instances of a service, but not those of their
// nodes, in the order of [Reader.Service], and the index of [TopicServiceChecks].
func (r *Reader) ServiceChecks(name string) ([]*Check, uint64) {
	index := r.Index(TopicServiceChecks(name)) // read first, so that a watcher misses no change
	var checks []*Check
	for _, i := range r.Service(name).Instances {
		for _, check := range i.Checks {
			if check.ServiceID != "" {
				checks = append(checks, check)
			}
		}
	}
	return checks, index
}

// Lost returns the instances of a service that [Reader.Service] leaves out because their nodes are
// dead or unreachable, in the same order. They are critical. The name "" stands for all services,
// ordered by name.
func (r *Reader) Lost(name string) (lost []Instance) {
	r.mu.RLock()
	defer r.mu.RUnlock()
	for _, each := range sortedKeys(r.listings.byName) {
		if name != "" && each != name {
			continue
		}
		from := len(lost)
		for _, o := range r.listings.byName[each].offers {
			if !o.shown() && o.host.dead() {
				lost = append(lost, o.instance(false))
			}
		}
		slices.SortFunc(lost[from:], compareInstances)
	}
	return lost
}
