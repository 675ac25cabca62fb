package services

import (
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

// Absence says why the services of a node are not offered. It is empty while they are.
type Absence string

// The reasons for an absence.
const (
	NodeUnreachable Absence = "unreachable" // it is dead, or behind a partition
	NodeOutdated    Absence = "outdated"    // it is alive, but its changes do not arrive
	NodeDead        Absence = "dead"
	NodeLeft        Absence = "left"
)

// Change is a change of one service or one check of any node, or of the node's absence; see [Config.ReportsChanges].
// Either its services, its checks or Move are set. The earlier one is nil for an addition, and the later one for a removal.
type Change struct {
	Node    string        // its name
	Member  member.NodeID // zero for an external node
	Absence Absence
	Died    time.Time // set with NodeDead

	Move *Move

	OldService, NewService *Service
	OldCheck, NewCheck     *Check
	// WithOwner is set for a check that is removed together with its service or its node.
	WithOwner bool
	// OutputLags is set if the status of NewCheck has arrived before its output, which may therefore be an earlier one.
	OutputLags bool
}

// Move says that a member has become absent, is absent for another reason, or is back.
type Move struct {
	Services []*Service // those that it has offered so far
	// HasRestarted is set if the member is back in another run. Its services are then about to be replaced, and may be
	// removed for a moment.
	HasRestarted bool
}

// reported is what the changes have last said about a host.
type reported struct {
	absence Absence
	run     uint64 // the Created of its node while that was last present
}

func (h *host) whyAbsent() Absence {
	switch {
	case h.reach == reachable:
		return ""
	case h.node.State == member.Left:
		return NodeLeft
	case h.node.State == member.Dead && h.reach == missing:
		return NodeDead
	case h.isOutdated():
		return NodeOutdated
	}
	return NodeUnreachable
}

func (h *host) change() Change {
	c := Change{Node: h.node.Name, Member: h.node.Member, Absence: h.whyAbsent()}
	if c.Absence == NodeDead {
		c.Died = h.node.Since
	}
	return c
}

// reportMove adds a change of a host's absence to the output.
func (s *hosts) reportMove(h *host) {
	c := h.change()
	if s.reports && c.Absence != h.reported.absence {
		c.Move = &Move{HasRestarted: c.Absence == "" && h.reported.run != h.node.Created}
		for _, o := range h.services() {
			c.Move.Services = append(c.Move.Services, &o.record.Service)
		}
		s.out.Changes = append(s.out.Changes, c)
	}
	h.reported.absence = c.Absence
	if c.Absence == "" {
		h.reported.run = h.node.Created
	}
}

// report adds the differences between two offers of a service, of which one may be nil, to the output.
func (s *hosts) report(h *host, id string, was, now *offer) {
	if !s.reports {
		return
	}
	var old, next offer
	base := h.change()
	service := base
	if was != nil {
		old, service.OldService = *was, &was.record.Service
	}
	if now != nil {
		next, service.NewService = *now, &now.record.Service
	}
	if id != "" && (was == nil || now == nil || !sameRegistration(*service.OldService, *service.NewService)) {
		s.out.Changes = append(s.out.Changes, service)
	}
	base.WithOwner = now == nil && (id != "" || h.hidden || h.withheld)
	base.OutputLags = !h.bucket(bucketOf(id)).whole()
	for _, k := range old.checks {
		if checkByID(next.checks, k.ID) == nil {
			c := base
			c.OldCheck = k
			s.out.Changes = append(s.out.Changes, c)
		}
	}
	for _, k := range next.checks {
		c := base
		c.OldCheck, c.NewCheck = checkByID(old.checks, k.ID), k
		if o := c.OldCheck; o == nil || o.Status != k.Status || o.Changed != k.Changed || o.Output != k.Output {
			s.out.Changes = append(s.out.Changes, c)
		}
	}
}

// sameRegistration is sameService without the indexes, which each registration of an external service renews.
func sameRegistration(a, b Service) bool {
	a.Created, a.Changed = b.Created, b.Changed
	return sameService(&a, &b)
}

// TimeOf returns the time of an index, by the clock of the node that has assigned it. The true time may be earlier,
// because a node that has restarted continues above the indexes that it has reserved.
func TimeOf(index uint64) time.Time {
	return time.Unix(int64(index>>secondBits), int64(index&(1<<secondBits-1))*1000)
}

// FailsWithNode reports whether a check is critical only because its node is not reachable.
func FailsWithNode(k *Check) bool { return k.absent }

// IsMemberCheck reports whether a check is the one that stands for the state of a member.
func IsMemberCheck(k *Check) bool { return k.ID == memberCheckID && k.ServiceID == "" }
