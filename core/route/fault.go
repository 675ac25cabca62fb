package route

import "github.com/hearsay-gossip/hearsay/member"

// Fault says what does not work between two members.
type Fault uint8

// The faults.
const (
	NoDatagrams Fault = iota
	NoStreams
	NoLargePackets
)

// Broken is a fault that tests have confirmed.
type Broken struct {
	Peer  member.NodeID
	Fault Fault
	Since member.Time
}

// Broken returns the faults of the paths to members that are alive.
func (r *Router) Broken() (all []Broken) {
	for _, p := range r.paths {
		if _, state, _ := r.cfg.Members.Reach(p.peer); state != member.Alive {
			continue
		}
		if d := &p.datagram; d.health == confirmed {
			all = append(all, Broken{p.peer, NoDatagrams, d.since})
		}
		switch s := &p.stream; {
		case s.health != confirmed && p.dials.failures == dialFailuresMax:
			all = append(all, Broken{p.peer, NoStreams, p.dials.since})
		case s.health != confirmed:
		case s.largeTests == largeTestsMax && !s.largeAnswered && p.datagram.health == working:
			all = append(all, Broken{p.peer, NoLargePackets, s.since})
		default:
			all = append(all, Broken{p.peer, NoStreams, s.since})
		}
	}
	return all
}
