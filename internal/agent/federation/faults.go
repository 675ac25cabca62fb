package federation

import (
	"cmp"
	"fmt"

	"github.com/hearsay-gossip/hearsay/internal/agent/federation/watch"
	"github.com/hearsay-gossip/hearsay/member"
)

// Misnamed describes the live agents of this cluster that have another datacenter name, in no particular order.
func (f *Federation) Misnamed() (all []string) {
	for id, name := range f.misnamed.Range {
		m, known := f.node.LookupID(id.(member.NodeID))
		switch {
		case !known:
			f.misnamed.Delete(id)
		case m.Live():
			all = append(all, fmt.Sprintf("%s (%q)", m.Name, name))
		}
	}
	return all
}

// CopyFailure returns why this gateway cannot copy policies and tokens from the primary datacenter, or the empty string.
func (f *Federation) CopyFailure() string {
	if f.gateway == nil {
		return ""
	}
	return f.gateway.copy.Load().Problem
}

// LinkFaults describes the remote gateways that this gateway cannot use, or can use only with an outdated certificate.
// The keys of the result are the names of their datacenters.
func (f *Federation) LinkFaults() map[string][]string {
	if f.gateway == nil {
		return nil
	}
	all := make(map[string][]string)
	for name, l := range f.gateway.links {
		all[name] = l.faults()
	}
	return all
}

func (l *link) faults() (all []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, p := range l.peers {
		if fault := cmp.Or(p.problem, p.renewal); fault != "" && p.lane == watch.Urgent {
			all = append(all, fmt.Sprintf("%s in %s (%s)", p.addr, l.name, fault))
		}
	}
	return all
}
