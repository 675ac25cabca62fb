package catchup

import (
	"iter"
	"maps"
	"net/netip"
	"slices"

	"github.com/hearsay-gossip/hearsay/internal/core/census"
	"github.com/hearsay-gossip/hearsay/member"
)

// Seeds are the addresses at which a node looks for its cluster, without its own.
type Seeds struct {
	Addrs []netip.AddrPort
	// Remembered are those of Addrs that are not configured, but belonged to members in an earlier epoch.
	Remembered []netip.AddrPort
	// Listed is set if the node is itself among the configured seeds.
	Listed bool
	// Local is set if it is there only as 127.0.0.1 or ::1, which no other host can have as its seed.
	Local bool
	// Remote is set if a configured seed is written as anything but a loopback address or localhost.
	Remote bool
	// Lookup is the worst result among the configured seeds.
	Lookup Lookup
}

// Lookup is the result of resolving a seed to its addresses.
type Lookup uint8

// The results, from the best to the worst. The worse a result is, the more likely it hides a running seed.
const (
	// Resolved means that the seed has an address.
	Resolved Lookup = iota
	// ListEmpty means that the seed is a command that has printed nothing.
	ListEmpty
	// NameAbsent means that the seed's name does not exist. It may be misspelled, or not be published yet.
	NameAbsent
	// Unresolved means that the lookup has failed, or has not finished.
	Unresolved
)

// isNameless reports whether the lookup has shown that a seed has no address.
func (l Lookup) isNameless() bool { return l == ListEmpty || l == NameAbsent }

// Found is what has become of the seeds and the former peers of a node.
type Found struct {
	// Listed, Local, Remote and Lookup: see [Seeds].
	Listed bool
	Local  bool
	Remote bool
	Lookup Lookup
	// Seeded: a configured seed other than the node has an address, or may have one.
	Seeded bool
	// Met: a seed or a former peer has answered. A member that has merely joined through this node is neither.
	Met bool
	// Silent: a configured seed has neither answered nor refused the connection.
	Silent bool
	// Missing: a former peer is neither present nor known to have ended.
	Missing bool
}

// outcome is what a seed has done last.
type outcome uint8

const (
	silent  outcome = iota
	refused         // no process listens there
	answered
)

// Search is whom a node that has just started has to look for: its seeds, and the members that it
// knew before. The member table does not have them yet, so without this the nodes that start on one
// side of a partition would take themselves for the whole cluster. The founding rule and the census both read it.
// Methods that return changed report whether either may get another result.
type Search struct {
	live     int  // members that are not gone, with this node
	company  bool // this node has known another one, or has decided that there is none
	met      bool // see Found.Met
	seeds    Seeds
	outcomes map[netip.AddrPort]outcome // of each seed

	former []member.Name // of an earlier epoch
	counts bool          // the census counts them
	until  member.Time   // when that ends at the latest
}

// Expect takes the members of an earlier epoch, which count as silent until a time.
func (s *Search) Expect(former []member.Name, until member.Time) {
	s.former, s.counts, s.until = former, former != nil, until
}

// Former returns the names of the members of the last run. The caller must not change the slice.
func (s *Search) Former() []member.Name { return s.former }

// HasFormer reports whether the node had members in its last run.
func (s *Search) HasFormer() bool { return len(s.former) > 0 }

// OnStep takes the number of members that are not gone.
func (s *Search) OnStep(now member.Time, live int) (changed bool) {
	s.live, s.company = live, s.company || live > 1
	return now >= s.until && s.OnSurePeer()
}

// OnSurePeer notes the answer of a member that is sure of its data. It knows better who belongs to the cluster.
func (s *Search) OnSurePeer() (changed bool) {
	changed, s.counts = s.counts, false
	return changed
}

// SetSeeds takes new seeds.
func (s *Search) SetSeeds(seeds Seeds) (changed bool) {
	outcomes := make(map[netip.AddrPort]outcome, len(seeds.Addrs))
	for _, addr := range seeds.Addrs {
		outcomes[addr] = s.outcomes[addr]
	}
	s.seeds, s.outcomes = seeds, outcomes
	return s.isLooking()
}

// OnAnswer notes that the node at an address has answered a join, or is a member.
func (s *Search) OnAnswer(addr netip.AddrPort) {
	if _, isSeed := s.outcomes[addr]; isSeed {
		s.outcomes[addr], s.met = answered, true
	}
}

// IsSeed reports whether an address is among the seeds.
func (s *Search) IsSeed(addr netip.AddrPort) bool {
	_, is := s.outcomes[addr]
	return is
}

// OnUnreachable notes that a stream has failed, or was refused by the host.
func (s *Search) OnUnreachable(addr netip.AddrPort, isRefused bool) (changed bool) {
	if _, isSeed := s.outcomes[addr]; !isSeed {
		return false
	}
	s.outcomes[addr] = silent
	if isRefused {
		s.outcomes[addr] = refused
	}
	return s.isLooking()
}

// Retire stops expecting a former member, and reports whether it was one.
func (s *Search) Retire(name member.Name) (changed bool) {
	i := slices.Index(s.former, name)
	if i < 0 || !s.counts {
		return false
	}
	s.former = slices.Delete(s.former, i, i+1)
	s.company = s.company || len(s.former) == 0
	return true
}

// End stops expecting anybody.
func (s *Search) End() (changed bool) {
	changed = s.isLooking()
	s.company, s.counts = true, false
	return changed
}

func (s *Search) isLooking() bool { return !s.company || s.counts }

// Found returns what the founding rule needs. It notes the live members among the seeds.
func (s *Search) Found(known iter.Seq[census.Member]) Found {
	open := 0
	for _, addr := range s.seeds.Addrs {
		if s.outcomes[addr] != answered {
			open++
		}
	}
	for m := range known {
		if open == 0 {
			break
		}
		if o, isSeed := s.outcomes[m.Addr]; isSeed && o != answered && m.Standing == member.Present {
			s.OnAnswer(m.Addr)
			open--
		}
	}
	unresolved := s.seeds.Lookup == Unresolved
	return Found{
		Listed:  s.seeds.Listed,
		Local:   s.seeds.Local,
		Remote:  s.seeds.Remote,
		Lookup:  s.seeds.Lookup,
		Seeded:  unresolved || len(s.seeds.Addrs) > len(s.seeds.Remembered),
		Met:     s.met,
		Silent:  unresolved || len(s.Silent()) > 0,
		Missing: len(s.unfound(known)) > 0,
	}
}

// Silent returns the configured seeds that have neither answered nor refused the connection.
func (s *Search) Silent() []netip.AddrPort {
	return slices.DeleteFunc(slices.Clone(s.seeds.Addrs), func(addr netip.AddrPort) bool {
		return s.outcomes[addr] != silent || slices.Contains(s.seeds.Remembered, addr)
	})
}

// Unanswered returns what [census.Count].Unanswered says, for a node that has saved some state.
func (s *Search) Unanswered(saved State) bool {
	mayRun := func(addr netip.AddrPort) bool { return s.outcomes[addr] != refused }
	mayExist := s.seeds.Lookup == Unresolved || (s.seeds.Lookup.isNameless() && saved != Loaded)
	return !s.company && (mayExist || slices.ContainsFunc(s.seeds.Addrs, mayRun))
}

// Unmet returns what [census.Count].Unmet says. Each seed that refuses streams stands for one former member
// that has crashed.
func (s *Search) Unmet(known iter.Seq[census.Member]) []member.Name {
	if !s.counts {
		return nil
	}
	unmet, crashed := s.unfound(known), maps.Clone(s.outcomes)
	maps.DeleteFunc(crashed, func(_ netip.AddrPort, o outcome) bool { return o != refused })
	for m := range known {
		if isFound(&m) {
			delete(crashed, m.Addr)
		}
	}
	if len(unmet)-len(crashed) < max(s.live, 1) {
		return nil
	}
	return unmet
}

// unfound returns the former members that are neither present nor known to have ended.
func (s *Search) unfound(known iter.Seq[census.Member]) []member.Name {
	missing := make(map[member.Name]bool)
	for _, name := range s.former {
		missing[name] = true
	}
	for m := range known {
		if len(missing) == 0 {
			break
		}
		if isFound(&m) {
			delete(missing, m.Name)
		}
	}
	return slices.DeleteFunc(slices.Clone(s.former), func(name member.Name) bool { return !missing[name] })
}

func isFound(m *census.Member) bool {
	return m.Standing == member.Present || m.Standing == member.Ended
}
