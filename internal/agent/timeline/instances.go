package timeline

import (
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/services"
	"github.com/hearsay-gossip/hearsay/member"
)

// When a dead node restarts, or another one takes its name, the catalog removes its instances and adds them again. To
// an operator they have only come back. So the removal of an instance that is down gets an entry only if it lasts.

const (
	// restartTime is how long after the news of a node's restart the instances of its former run are surely removed.
	restartTime = 2 * time.Second
	// removalTime is how long after such a removal the instance may still come back with its node.
	removalTime = 30 * time.Second
)

// instance is a service of a member, as the entries have last described it. Its JSON form is stored.
type instance struct {
	ID      string           `json:"id"`
	Service string           `json:"service"`
	Absence services.Absence `json:"absence,omitempty"`

	member member.NodeID // that offers it; zero until this run has seen it
}

type instanceKey struct{ node, id string }

// instance returns an instance of the record, or nil.
func (h *host) instance(id string) *instance {
	if i := slices.IndexFunc(h.Instances, func(in instance) bool { return in.ID == id }); i >= 0 {
		return &h.Instances[i]
	}
	return nil
}

// isOfAnother reports whether a later member with the same name has taken over the instance, which may be nil.
func (in *instance) isOfAnother(id member.NodeID) bool {
	return in != nil && !in.member.IsZero() && in.member != id
}

// put notes the state of an instance. The record is saved again only if a stored field changes.
func (s *hosts) put(node string, next instance) {
	switch old := s.of(node).instance(next.ID); {
	case old == nil:
		h := s.edit(node)
		h.Instances = append(h.Instances, next)
	case old.Service == next.Service && old.Absence == next.Absence:
		old.member = next.member
	default:
		*s.edit(node).instance(next.ID) = next
	}
}

func (t *Timeline) offerInstance(kind, node string, in *instance, at time.Time) {
	e := Entry{Time: at, Kind: kind, Member: node, Service: in.Service, Instance: in.ID}
	if kind == api.KindServiceDown || kind == api.KindServiceInDoubt {
		e.Detail = absences[in.Absence]
	}
	t.offer(&e, scopesOf(&e)...)
}

var absences = map[services.Absence]string{
	services.NodeDead:        "its node is dead",
	services.NodeUnreachable: "its node is unreachable",
	services.NodeOutdated:    "the latest changes of its node do not reach this agent",
}

// noteService takes the addition, the change or the removal of an instance.
func (t *Timeline) noteService(c *services.Change, now time.Time, isLoading bool) {
	old, next := c.OldService, c.NewService
	if old != nil && next != nil && old.Name == next.Name {
		t.offerInstance(api.KindServiceUpdated, c.Node, &instance{ID: next.ID, Service: next.Name}, now)
		return
	}
	if old != nil {
		t.noteRemoved(c, now, isLoading)
	}
	if next != nil {
		t.noteAdded(c, now, isLoading)
	}
}

func (t *Timeline) noteRemoved(c *services.Change, now time.Time, isLoading bool) {
	known := t.hosts.of(c.Node).instance(c.OldService.ID)
	mayReturn := known != nil && c.Absence != services.NodeLeft && (known.Absence != "" || isLoading)
	switch {
	case known.isOfAnother(c.Member) && c.Absence != "":
	case mayReturn:
		t.hosts.unlisted[instanceKey{c.Node, known.ID}] = now
	default:
		t.removeInstance(c.Node, instance{ID: c.OldService.ID, Service: c.OldService.Name}, now)
	}
}

func (t *Timeline) removeInstance(node string, in instance, at time.Time) {
	t.offerInstance(api.KindServiceRemoved, node, &in, at)
	delete(t.hosts.unlisted, instanceKey{node, in.ID})
	if t.hosts.of(node).instance(in.ID) != nil {
		h := t.hosts.edit(node)
		h.Instances = slices.DeleteFunc(h.Instances, func(other instance) bool { return other.ID == in.ID })
	}
}

// removeUnlisted records the removal of each instance of a node that the catalog lacks.
func (t *Timeline) removeUnlisted(node string) {
	for _, in := range slices.Clone(t.hosts.of(node).Instances) {
		if at, isUnlisted := t.hosts.unlisted[instanceKey{node, in.ID}]; isUnlisted {
			t.removeInstance(node, in, at)
		}
	}
}

func (t *Timeline) noteAdded(c *services.Change, now time.Time, isLoading bool) {
	in := instance{ID: c.NewService.ID, Service: c.NewService.Name, member: c.Member}
	old := t.hosts.of(c.Node)
	known := old.instance(in.ID)
	if known != nil && known.Service != in.Service {
		t.removeInstance(c.Node, *known, now)
		known = nil
	}
	delete(t.hosts.unlisted, instanceKey{c.Node, in.ID})
	registered := notAfter(services.TimeOf(c.NewService.Created), now)
	isSinceLastRun := old.Epoch != 0 && !t.lastRun.IsZero() && registered.After(t.lastRun)
	switch {
	case known != nil:
		in.Absence = known.Absence
	case !isLoading:
		t.offerInstance(api.KindServiceAdded, c.Node, &in, now)
	case isSinceLastRun:
		t.offerInstance(api.KindServiceAdded, c.Node, &in, registered)
	default:
		in.Absence = c.Absence // nothing has changed since the agent knows it
	}
	if !c.Member.IsZero() { // an external node is never absent
		t.hosts.put(c.Node, in)
		t.setAbsence(c.Node, in, c.Absence, notAfter(c.Died, now))
	}
}

// noteMove takes a node that has become absent, or is back.
func (t *Timeline) noteMove(c *services.Change, now time.Time) {
	delete(t.hosts.restarting, c.Node)
	if c.Move.HasRestarted {
		t.hosts.restarting[c.Node] = now
		return
	}
	for _, s := range c.Move.Services {
		in := instance{ID: s.ID, Service: s.Name, member: c.Member}
		known := t.hosts.of(c.Node).instance(s.ID)
		if known != nil {
			in.Absence = known.Absence
		}
		if !known.isOfAnother(c.Member) {
			t.setAbsence(c.Node, in, c.Absence, notAfter(c.Died, now))
		}
	}
}

// setAbsence records that an instance is down, in doubt or back, unless that is no news.
func (t *Timeline) setAbsence(node string, in instance, absence services.Absence, at time.Time) {
	var kind string
	switch {
	case absence == in.Absence, absence == services.NodeLeft: // a removal follows a leave
		return
	case absence == "":
		kind = api.KindServiceBack
	case absence == services.NodeDead:
		kind = api.KindServiceDown
	case in.Absence == "":
		kind = api.KindServiceInDoubt
	default:
		return
	}
	in.Absence = absence
	t.hosts.put(node, in)
	t.offerInstance(kind, node, &in, at)
}

// noteFormerInstances takes a member that has died or left since the last run, with the instances that it had then.
func (t *Timeline) noteFormerInstances(m *hearsay.Member, at time.Time) {
	for _, in := range slices.Clone(t.hosts.of(m.Name).Instances) {
		switch {
		case !in.member.IsZero(): // the catalog reports its changes
		case m.State == member.Left:
			t.removeInstance(m.Name, in, at)
		default:
			t.setAbsence(m.Name, in, services.NodeDead, at)
		}
	}
}

// reviewInstances records the instances that have stayed through the restart of their node, and those that have not returned.
func (t *Timeline) reviewInstances(members []hearsay.Member, now time.Time) {
	s := &t.hosts
	for node, at := range s.restarting {
		if now.Sub(at) < restartTime {
			continue
		}
		delete(s.restarting, node)
		for _, in := range slices.Clone(s.of(node).Instances) {
			if _, isUnlisted := s.unlisted[instanceKey{node, in.ID}]; !isUnlisted {
				t.setAbsence(node, in, "", at)
			}
		}
	}
	if len(s.unlisted) == 0 {
		return
	}
	isDead := make(map[string]bool)
	for i := range members {
		if m := &members[i]; m.State == member.Dead && m.Standing != member.Replaced {
			isDead[m.Name] = true
		}
	}
	for key, at := range s.unlisted {
		switch {
		case isDead[key.node]:
			s.unlisted[key] = now
		case now.Sub(at) >= removalTime:
			t.removeInstance(key.node, *s.of(key.node).instance(key.id), at)
		}
	}
}
