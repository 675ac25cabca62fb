package dns

import (
	"iter"
	"net/netip"
	"slices"
	"strings"
	"sync"

	"github.com/hearsay-gossip/hearsay/internal/agent/catalog"
)

// names has the parts of names, in lower case, that the catalogue has no index for. It is safe for
// concurrent use. What it returns never changes.
type names struct {
	nodes     derived[*nodeNames]
	byTag     derived[map[string][]string]         // names of services
	instances derived[byAddress[catalog.Instance]] // that have addresses of their own; without their checks
}

// derived is made from a topic of the catalogue. Each has its own lock, so that a query waits only for what it needs.
type derived[T any] struct {
	mu    sync.Mutex
	index uint64 // of the topic, which is never 0
	value T
}

// get returns the value, which derive makes again if the topic has changed.
func (d *derived[T]) get(c *catalog.Reader, t catalog.Topic, derive func(*catalog.Reader) T) T {
	d.mu.Lock()
	defer d.mu.Unlock()
	if index := c.Index(t); d.index != index {
		d.index, d.value = index, derive(c)
	}
	return d.value
}

type nodeNames struct {
	bySuffix   map[string][]*catalog.Node // by what follows each dot of the name
	datacenter string                     // of all nodes
	byAddress  byAddress[*catalog.Node]
}

// byAddress has things by their IP addresses, in the order of these. One thing is there once for each.
type byAddress[T any] []addressed[T]

type addressed[T any] struct {
	ip    netip.Addr
	thing T
}

// add adds a thing. The list must be sorted afterwards.
func (all *byAddress[T]) add(thing T, addresses ...string) {
	first := len(*all)
	for _, text := range addresses {
		if text == "" {
			continue
		}
		ip, err := netip.ParseAddr(text)
		ip = ip.Unmap()
		if err == nil && ip.Zone() == "" && !slices.ContainsFunc((*all)[first:], func(a addressed[T]) bool { return a.ip == ip }) {
			*all = append(*all, addressed[T]{ip, thing})
		}
	}
}

func (all byAddress[T]) sort() {
	slices.SortStableFunc(all, func(a, b addressed[T]) int { return a.ip.Compare(b.ip) })
}

// within returns the things in a network.
func (all byAddress[T]) within(network netip.Prefix) iter.Seq[T] {
	return func(yield func(T) bool) {
		i, _ := slices.BinarySearchFunc(all, network.Addr(), func(a addressed[T], ip netip.Addr) int { return a.ip.Compare(ip) })
		for i < len(all) && network.Contains(all[i].ip) && yield(all[i].thing) {
			i++
		}
	}
}

func (n *names) ofNodes(c *catalog.Reader) *nodeNames {
	return n.nodes.get(c, catalog.TopicNodes, namesOfNodes)
}

func namesOfNodes(c *catalog.Reader) *nodeNames {
	all, _ := c.Nodes()
	of := &nodeNames{bySuffix: make(map[string][]*catalog.Node)}
	for _, node := range all {
		for _, rest, more := strings.Cut(strings.ToLower(node.Name), "."); more; _, rest, more = strings.Cut(rest, ".") {
			of.bySuffix[rest] = append(of.bySuffix[rest], node)
		}
		of.datacenter = strings.ToLower(node.Datacenter)
		of.byAddress.add(node, addressesOf(node)...)
	}
	of.byAddress.sort()
	return of
}

// ofInstances returns the instances that have addresses of their own.
func (n *names) ofInstances(c *catalog.Reader) byAddress[catalog.Instance] {
	return n.instances.get(c, catalog.TopicInstances, instancesByAddress)
}

func instancesByAddress(c *catalog.Reader) (all byAddress[catalog.Instance]) {
	for in := range c.Instances() {
		s := in.Service
		all.add(catalog.Instance{Node: in.Node, Service: s}, s.Address, s.Tagged[taggedV4].Address, s.Tagged[taggedV6].Address)
	}
	all.sort()
	return all
}

// withTag returns the services of which some instance has a tag.
func (n *names) withTag(c *catalog.Reader, tag string) []string {
	return n.byTag.get(c, catalog.TopicNames, servicesByTag)[tag]
}

func servicesByTag(c *catalog.Reader) map[string][]string {
	all, _ := c.Names()
	byTag := make(map[string][]string)
	for name, tags := range all {
		for _, t := range tags {
			t = strings.ToLower(t)
			byTag[t] = append(byTag[t], name)
		}
	}
	return byTag
}
