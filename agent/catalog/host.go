package catalog

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// host is a node with its services and checks, as this node knows it. The nodes, records and checks
// that it refers to are never changed, only replaced.
type host struct {
	node *Node
	// version is the release that its agent publishes.
	version string
	// names is set if its agent answers DNS queries from other hosts.
	names bool
	// shown is set while the instances are offered to clients.
	shown bool
	// buckets are what the node has published, as it was read.
	buckets [buckets]*bucket
	offers  map[string]*offer // by service ID; the key "" has the checks of the node
	// own are the checks of this node by ID, as it runs them; nil for all others.
	own map[string]*ownCheck
}

// bucket is the services of a node whose IDs have the same hash.
type bucket struct {
	records []*record
	health  map[string]mark   // by check ID
	output  map[string]string // the same
	late    bool              // output is not shown yet; see holdOutput
}

// offer is a service on a host, with its own checks.
type offer struct {
	host   *host
	record *record
	checks []*Check // by ID
	// turned is when the service became critical. The field before holds its checks as they were
	// until then. See guard.
	turned time.Time
	before []*Check
}

// shown reports whether answers about the service contain the instance.
func (o *offer) shown() bool {
	return o.host.shown || o.host.dead() && o.record.Service.Meta[KeepMeta] == "true"
}

func newHost(n *Node) *host {
	return &host{node: n, offers: make(map[string]*offer)}
}

func (h *host) bucket(i int) *bucket {
	if h.buckets[i] == nil {
		h.buckets[i] = &bucket{}
	}
	return h.buckets[i]
}

// dead reports whether the node is dead or has left.
func (h *host) dead() bool { return h.node.State.Gone() }

// offer makes what the catalogue shows of a record.
func (h *host) offer(r *record, b *bucket) *offer {
	o := &offer{host: h, record: r}
	for i := range r.Checks {
		o.checks = append(o.checks, h.check(r, &r.Checks[i], b))
	}
	slices.SortFunc(o.checks, func(a, b *Check) int { return strings.Compare(a.ID, b.ID) })
	return o
}

func (h *host) check(r *record, d *checkRecord, b *bucket) *Check {
	c := &Check{
		Node: h.node.Name, ID: d.ID, Name: d.Name, Type: string(d.Type), Notes: d.Notes, Status: Passing, Output: b.output[d.ID],
		ServiceID: r.Service.ID, ServiceName: r.Service.Name, ServiceTags: r.Service.Tags,
		Created: d.Created, Changed: d.Created,
	}
	if m, marked := b.health[d.ID]; marked {
		c.Status, c.Changed = m.status, max(m.since, d.Created)
	}
	if d.Type == KindMaintenance {
		c.Status = Critical
	}
	if h.dead() {
		c.Status, c.Output = Critical, deadOutput(h.node)
	}
	c.told = c.Output
	if k := h.own[d.ID]; k != nil {
		c.Output = k.output
	}
	return c
}

// deadOutput returns the output of the checks of a dead node.
func deadOutput(n *Node) string {
	return fmt.Sprintf("Node %s is dead: no member has reached it since %s", n.Name, n.Since.UTC().Format(time.RFC3339))
}

// The check that every member has. Clients of Consul know it by these names.
const (
	memberCheckID   = "serfHealth"
	memberCheckName = "Serf Health Status"
)

// memberCheck says whether the member lives.
func (h *host) memberCheck() *Check {
	c := &Check{
		Node: h.node.Name, ID: memberCheckID, Name: memberCheckName, Status: Passing, Output: "Member is alive and reachable",
		Created: h.node.Created, Changed: h.node.Changed,
	}
	if h.dead() {
		c.Status, c.Output = Critical, deadOutput(h.node)
	}
	return c
}

// nodeChecks returns the checks of the node itself, by ID.
func (h *host) nodeChecks() []*Check {
	var checks []*Check
	if o := h.offers[""]; o != nil {
		checks = slices.Clone(o.checks)
	}
	if !h.node.Member.IsZero() {
		checks = append(checks, h.memberCheck())
	}
	slices.SortFunc(checks, func(a, b *Check) int { return strings.Compare(a.ID, b.ID) })
	return checks
}

// services returns the offers ordered by ID, without the one that holds the node's own checks.
func (h *host) services() []*offer {
	all := make([]*offer, 0, len(h.offers))
	for id, o := range h.offers {
		if id != "" {
			all = append(all, o)
		}
	}
	slices.SortFunc(all, func(a, b *offer) int { return strings.Compare(a.record.Service.ID, b.record.Service.ID) })
	return all
}

// sameChecks reports whether two lists of checks are equal in all that other nodes see.
func sameChecks(a, b []*Check) bool {
	return slices.EqualFunc(a, b, func(a, b *Check) bool {
		return a.ID == b.ID && a.Status == b.Status && a.Changed == b.Changed && a.told == b.told &&
			a.Name == b.Name && a.Notes == b.Notes && a.Type == b.Type && a.Node == b.Node
	})
}

// sameNode reports whether two views of a node look the same in the catalogue.
func sameNode(a, b *Node) bool {
	return a.ID == b.ID && a.Name == b.Name && a.Address == b.Address && a.Datacenter == b.Datacenter &&
		a.State.Gone() == b.State.Gone() && maps.Equal(a.Tagged, b.Tagged) && maps.Equal(a.Meta, b.Meta)
}

// aggregate returns the worst status of checks, and the reason in words.
func aggregate(checks []*Check) (Status, string) {
	worst, reason := Passing, ""
	for _, c := range checks {
		s := c.Status
		if c.Type == string(KindMaintenance) {
			s = Maintenance
		}
		if s.Worse(worst) {
			worst, reason = s, fmt.Sprintf("%s: %s", cmp.Or(c.Name, c.ID), firstLine(cmp.Or(c.Output, c.Notes, string(c.Status))))
		}
	}
	return worst, reason
}

func firstLine(s string) string {
	s, _, _ = strings.Cut(strings.TrimSpace(s), "\n")
	return s
}
