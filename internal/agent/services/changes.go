package services

import "time"

// Change is a change of one service or one check of any node; see [Config.ReportsChanges]. Either its services or its
// checks are set. The earlier one is nil for an addition, and the later one for a removal.
type Change struct {
	Node       string // its name
	IsExternal bool

	OldService, NewService *Service
	OldCheck, NewCheck     *Check
	// WithOwner is set for a check that is removed together with its service or its node.
	WithOwner bool
	// OutputLags is set if the status of NewCheck has arrived before its output, which may therefore be an earlier one.
	OutputLags bool
}

// report adds the differences between two offers of a service, of which one may be nil, to the output.
func (s *hosts) report(h *host, id string, was, now *offer) {
	if !s.reports {
		return
	}
	var old, next offer
	base := Change{Node: h.node.Name, IsExternal: h.node.Member.IsZero()}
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
