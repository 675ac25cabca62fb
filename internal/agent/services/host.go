package services

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

// host is a node with its services and checks, as this node knows it. The nodes, offers, records and
// checks that it refers to are never changed, only replaced.
type host struct {
	appearance
	key     string // the ID of the member, or "node/" and the name of a node from outside
	version string // the release that its agent publishes
	names   bool   // its agent answers DNS queries from other hosts
	claim   claim  // zero for a node from outside

	addr      netip.AddrPort // of its member, also once that is gone
	displaced bool           // another member has answered at addr since it stopped being reachable
	// namesakes is what it publishes under namesakesKey.
	namesakes string
	// seenBy has the namesakes that have published its ID before. An entry ends when either host gives up the name.
	seenBy map[member.NodeID]bool

	suspected bool      // see situation
	since     time.Time // when it stopped being reachable; zero while it is
	// hidden is set if the member has left, or another node has taken its name. No answer shows it.
	hidden bool
	// withheld is set while its services are not shown, and salvaged while they are pieced together; see withheld.go.
	withheld, salvaged bool
	memberReach        reach // what its reach is unless it is salvaged
	timer              timer // for the end of the doubt, and of leases
	restart            restart
	reported           reported

	buckets [buckets]*bucket
}

// appearance is all that answers about a node need of its host.
type appearance struct {
	node   *Node
	alive  *Check // that of its member, as it is while that is reachable; nil for a node from outside
	reach  reach
	offers []*offer // by service ID; the ID "" has the checks of the node
}

// offer is a service on a host, with its own checks.
type offer struct {
	host   *host
	record *record
	checks []*Check // by ID, with the results that the node has told
	// usable is set if the instance is reachable, and passes or warns.
	usable bool
	warns  bool
	// verdicts has one for each supply of its service.
	verdicts [supplies]verdict
}

func (h *host) bucket(i int) *bucket {
	if h.buckets[i] == nil {
		empty := new(content)
		h.buckets[i] = &bucket{shown: empty, received: empty}
	}
	return h.buckets[i]
}

// offer makes what the catalogue shows of a record. guard is [Config.Guard].
func (h *host) offer(r *record, c *content, guard bool) *offer {
	o := &offer{host: h, record: r}
	for i := range r.Checks {
		o.checks = append(o.checks, h.check(r, &r.Checks[i], c))
	}
	sortChecks(o.checks)
	meta := r.Service.Meta
	s := situation{
		reach: h.reach, suspected: h.suspected && h.reach == reachable, status: Passing, lapsed: true,
		guard: meta[GuardMeta] == "true" || guard && meta[GuardMeta] != "false", keep: meta[KeepMeta] == "true",
	}
	for _, checks := range [][]*Check{h.checksOf(""), o.checks} {
		for _, k := range checks {
			if k.status().Worse(s.status) {
				s.status = k.status()
			}
			s.lapsed = s.lapsed && (k.Status != Critical || k.lapsed)
		}
	}
	o.usable, o.warns = s.usable(), s.status == Warning
	for s.supply = range supplies {
		o.verdicts[s.supply] = s.verdict()
	}
	return o
}

func (h *host) check(r *record, d *checkRecord, c *content) *Check {
	output, _ := c.output.get(d.ID)
	k := &Check{
		Node: h.node.Name, ID: d.ID, Name: d.Name, Type: string(d.Type), Notes: d.Notes, Status: Passing, Output: output,
		ServiceID: r.Service.ID, ServiceName: r.Service.Name, ServiceTags: r.Service.Tags,
		Created: d.Created, Changed: d.Created, Declared: d.declared, alias: h.node.alias(),
	}
	if m, marked := c.marks.get(d.ID); marked {
		k.Status, k.Changed, k.lapsed = m.status, max(m.since, d.Created), m.lapsed
	} else if was := checkByID(h.checksOf(r.Service.ID), d.ID); was != nil && was.Status == Passing {
		k.Changed = max(k.Changed, was.Changed) // encodeHealth omits the oldest passing marks
	}
	if d.Type == KindMaintenance {
		k.Status = Critical
	}
	return k
}

// search returns where the offer of a service is, or would be.
func (h *appearance) search(serviceID string) (int, bool) {
	return slices.BinarySearchFunc(h.offers, serviceID, func(o *offer, id string) int { return strings.Compare(o.record.Service.ID, id) })
}

// offerOf returns the offer of a service; nil if there is none.
func (h *appearance) offerOf(serviceID string) *offer {
	if i, found := h.search(serviceID); found {
		return h.offers[i]
	}
	return nil
}

// checksOf returns the checks of a service, or of the node for "", as the node has told them.
func (h *appearance) checksOf(serviceID string) []*Check {
	if o := h.offerOf(serviceID); o != nil {
		return o.checks
	}
	return nil
}

func sortChecks(checks []*Check) {
	slices.SortFunc(checks, func(a, b *Check) int { return strings.Compare(a.ID, b.ID) })
}

// checkByID finds a check among sorted ones; nil if it is not there.
func checkByID(checks []*Check, id string) *Check {
	if i, found := slices.BinarySearchFunc(checks, id, func(k *Check, id string) int { return strings.Compare(k.ID, id) }); found {
		return checks[i]
	}
	return nil
}

// The check that every member has. Clients of Consul know it by these names.
const (
	memberCheckID   = "serfHealth"
	memberCheckName = "Serf Health Status"
)

// describe gives a host another description.
func (h *host) describe(n *Node) {
	h.node = n
	if !n.Member.IsZero() {
		h.alive = &Check{
			Node: n.Name, ID: memberCheckID, Name: memberCheckName, Status: Passing, Output: "Member is alive and reachable",
			Created: n.Created, Changed: n.Changed, alias: n.alias(),
		}
	}
}

// nodeChecks returns the checks of the node itself, by ID, as they are if it is reachable.
// The checks in more follow them.
func (h *appearance) nodeChecks(more ...*Check) []*Check {
	own := h.checksOf("")
	if h.alive == nil {
		return slices.Concat(own, more)
	}
	checks := slices.Concat(own, []*Check{h.alive}, more)
	sortChecks(checks[:len(own)+1])
	return checks
}

// present returns checks of the host as they are now: critical, unless it is reachable.
func (h *appearance) present(checks []*Check) []*Check {
	if h.reach == reachable {
		return checks
	}
	out, why := make([]*Check, len(checks)), h.absence()
	for i, k := range checks {
		failed := *k
		failed.absent = k.Status != Critical
		failed.Status, failed.Output = Critical, why
		out[i] = &failed
	}
	return out
}

// isOutdated reports whether the host is in doubt only because its news does not arrive.
func (h *appearance) isOutdated() bool { return h.reach != reachable && h.node.State == member.Alive }

// absence says why the host is not reachable.
func (h *appearance) absence() string {
	if h.isOutdated() {
		return "Node " + h.node.Name + " is alive, but its latest changes do not reach this agent"
	}
	if h.node.State == member.Left {
		return "Node " + h.node.Name + " has left the cluster"
	}
	state := "unreachable"
	if h.node.State.Gone() {
		state = "dead"
	}
	return fmt.Sprintf("Node %s is %s: no member has reached it since %s", h.node.Name, state, h.node.Since.UTC().Format(time.RFC3339))
}

// instance returns the offer as answers show it.
func (o *offer) instance(v verdict) Instance {
	in := Instance{Node: o.host.node, Service: &o.record.Service, Checks: o.host.nodeChecks(o.checks...), Held: v.isLastResort()}
	doubt := ""
	switch v {
	case lost, asLost:
		in.Checks = o.host.present(in.Checks)
	case asSuspect:
		i := slices.IndexFunc(in.Checks, func(k *Check) bool { return k.ID == memberCheckID })
		failed := *in.Checks[i]
		failed.Status, failed.Output = Critical, "Node "+in.Node.Name+" is suspected: it does not answer other members"
		in.Checks[i] = &failed
	case resortPartition:
		doubt = "Node " + in.Node.Name + " may be on the other side of a network partition"
		if o.host.isOutdated() {
			doubt = o.host.absence()
		}
	case resortGuard:
		_, doubt = aggregate(in.Checks)
		for i, k := range in.Checks {
			if k.Status == Critical {
				excused := *k
				excused.Status = Passing
				in.Checks[i] = &excused
			}
		}
	}
	in.Status, in.Reason = aggregate(in.Checks)
	in.Reason = cmp.Or(doubt, in.Reason)
	return in
}

// services returns the offers without the one that holds the node's own checks.
func (h *appearance) services() []*offer {
	if h.offerOf("") != nil {
		return h.offers[1:]
	}
	return h.offers
}

// sameChecks reports whether two lists of checks look the same in answers.
func sameChecks(a, b []*Check) bool {
	return slices.EqualFunc(a, b, func(a, b *Check) bool {
		return a.ID == b.ID && a.Status == b.Status && a.Output == b.Output && a.Created == b.Created && a.Changed == b.Changed &&
			a.Name == b.Name && a.Notes == b.Notes && a.Type == b.Type && a.Node == b.Node && a.alias == b.alias && reflect.DeepEqual(a.Declared, b.Declared) &&
			a.ServiceName == b.ServiceName && slices.Equal(a.ServiceTags, b.ServiceTags)
	})
}

// sameService reports whether two services look the same in answers.
func sameService(a, b *Service) bool {
	return a == b || a.ID == b.ID && a.Name == b.Name && a.Address == b.Address && a.Port == b.Port && a.SocketPath == b.SocketPath &&
		a.Weights == b.Weights && a.EnableTagOverride == b.EnableTagOverride && a.Created == b.Created && a.Changed == b.Changed &&
		slices.Equal(a.Tags, b.Tags) && slices.Equal(a.Ports, b.Ports) && maps.Equal(a.Tagged, b.Tagged) && maps.Equal(a.Meta, b.Meta)
}

// sameNode reports whether two views of a node look the same in answers.
func sameNode(a, b *Node) bool {
	return a.ID == b.ID && a.Name == b.Name && a.Address == b.Address && a.Datacenter == b.Datacenter &&
		a.Created == b.Created && a.Changed == b.Changed && a.State.Gone() == b.State.Gone() && a.replaced == b.replaced && a.role == b.role &&
		maps.Equal(a.Tagged, b.Tagged) && maps.Equal(a.Meta, b.Meta)
}

// status returns the status that a check gives to an instance.
func (k *Check) status() Status {
	if k.Type == string(KindMaintenance) {
		return Maintenance
	}
	return k.Status
}

// aggregate returns the worst status of checks, and the reason in words.
func aggregate(checks []*Check) (Status, string) {
	worst, reason := Passing, ""
	for _, k := range checks {
		if s := k.status(); s.Worse(worst) {
			worst, reason = s, fmt.Sprintf("%s: %s", cmp.Or(k.Name, k.ID), firstLine(cmp.Or(k.Output, k.Notes, string(k.Status))))
		}
	}
	return worst, reason
}

// firstLine returns the first line of a text, with a mark if more lines follow.
func firstLine(s string) string {
	line, _, hasMore := strings.Cut(strings.TrimSpace(s), "\n")
	if hasMore {
		return strings.TrimSpace(line) + " …"
	}
	return line
}
