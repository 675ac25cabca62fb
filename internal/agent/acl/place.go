package acl

import (
	"cmp"
	"slices"
)

// DefaultDatacenter is the datacenter of an agent that has not been given one.
const DefaultDatacenter = "dc1"

// Place is where a token is used. A policy or an identity that names datacenters applies only there.
//
// Up to release 0.10, an agent without the setting datacenter took its zone for its datacenter. Stored records may
// therefore name zones, and may mean by "dc1" only the agents without a zone. Such a record can deny as well as allow, so
// no token may gain a right either by its loss or by its spread to further agents.
type Place struct {
	Datacenter string
	// Zone is the zone of an agent whose Datacenter is the default, and otherwise empty. Records that name it apply too.
	Zone string
}

// reach says whether a policy applies at a place.
type reach uint8

const (
	elsewhere reach = iota
	// doubtful is for a record that names the default datacenter, and was written when that may have left out this zone.
	// An access must be allowed both with and without such records.
	doubtful
	here
)

func (at Place) reachOf(p *policy) reach {
	switch {
	case len(p.Zones) == 0, at.Zone != "" && slices.Contains(p.Zones, at.Zone):
		return here
	case !slices.Contains(p.Zones, at.Datacenter):
		return elsewhere
	case at.Zone != "" && !p.AllZones:
		return doubtful
	}
	return here
}

// rightsAt returns what policies allow together at a place.
func rightsAt(at Place, policies []*policy) Rights {
	sure := make([]*Rules, 0, len(policies))
	var unsure []*Rules
	for _, p := range policies {
		switch at.reachOf(p) {
		case here:
			sure = append(sure, p.rules)
			if p.withMaps != nil {
				unsure = append(unsure, p.withMaps)
			}
		case doubtful:
			unsure = append(unsure, cmp.Or(p.withMaps, p.rules))
		case elsewhere:
		}
	}
	rights := RightsOf(sure...)
	if len(unsure) > 0 {
		rights.restrict(RightsOf(slices.Concat(sure, unsure)...))
	}
	return rights
}

// markZones sets AllZones in a record that is about to be stored. own are the datacenters of a policy.
func (g *Grants) markZones(own []string) {
	namesDefault := func(p *policy) bool { return slices.Contains(p.Zones, DefaultDatacenter) }
	g.AllZones = slices.Contains(own, DefaultDatacenter) || slices.ContainsFunc(g.fixed(), namesDefault)
}
