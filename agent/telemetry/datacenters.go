package telemetry

import "github.com/hearsay-gossip/hearsay/client/api"

// Datacenters are the numbers about other datacenters.
type Datacenters struct {
	Links []api.Link // of all gateways of the cluster
	// Requests counts what this gateway has sent, by datacenter, and Refused the callers that it has
	// refused. Requests is nil unless the agent is a gateway.
	Requests map[string]uint64
	Refused  uint64
}

var (
	linksUp        = desc("links_up", "Gateways of this cluster that have a working link to a datacenter; 0 if the datacenter is unreachable.", "datacenter")
	linksDown      = desc("links_down", "Gateways of this cluster that have no working link to a datacenter, including dead gateways.", "datacenter")
	linkRTT        = desc("link_rtt_seconds", "Round-trip time of the fastest link to a datacenter.", "datacenter")
	linkRequests   = desc("link_requests_total", "Requests that this gateway has sent to a datacenter, excluding probes.", "datacenter")
	gatewayRefused = desc("gateway_refused_total", "Handshakes and requests that this gateway has refused.")
)

func (d *Datacenters) collect(p page) {
	type sum struct{ up, down, rtt float64 }
	sums := make(map[string]sum)
	for _, l := range d.Links {
		s := sums[l.Datacenter]
		if l.State != api.LinkUp {
			s.down++
		} else if s.up++; s.up == 1 || l.RTTSeconds < s.rtt {
			s.rtt = l.RTTSeconds
		}
		sums[l.Datacenter] = s
	}
	for name, s := range sums {
		p.add(linksUp, s.up, name)
		p.add(linksDown, s.down, name)
		if s.up > 0 {
			p.add(linkRTT, s.rtt, name)
		}
	}
	addCounts(p, linkRequests, d.Requests)
	if d.Requests != nil {
		p.add(gatewayRefused, float64(d.Refused))
	}
}
