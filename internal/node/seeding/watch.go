package seeding

import (
	"math/rand/v2"
	"net/netip"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/node/resolve"
	"github.com/hearsay-gossip/hearsay/member"
)

// Seeds that are rebuilt together wait only 15 s for their cluster, and may have new addresses. So a running cluster keeps
// resolving its seeds, and contacts each address at which it knows no member. It does so even while all seeds are alive, because
// the new seeds may start before the old ones stop.
//
// The members take turns, in the order of their IDs and by the wall clock, so the load on DNS and on a cloud's API does not grow
// with the cluster. A fixed choice of members would fail for good if those members had no seeds, or ran an earlier release.
const (
	// turnLength is the time between two lookups of names by the cluster, and lookers is how many members make each.
	turnLength = 5 * time.Second
	lookers    = 2
	// One member runs a command in every commandTurns turns. For eagerFor after the command has ceased to yield a live
	// member, one does in every eagerTurns turns.
	commandTurns = int64(time.Minute / turnLength)
	eagerTurns   = int64(10 * time.Second / turnLength)
	eagerFor     = time.Hour
)

// watch is a node's share of that work.
type watch struct {
	next       member.Time // when the next turn begins; member.Never if no seed is a name or a command
	hasNames   bool
	commands   []command
	hadMembers bool // until then, the node resolves its seeds for each attempt to join

	isDue, isOn bool             // the next round is a turn of this node, and the present round is
	known       []netip.AddrPort // the addresses of the seeds before the present round
}

// command is a seed that is a command.
type command struct {
	seed        int         // its place among the seeds
	lost        member.Time // since when it has yielded no live member; member.Never while it does
	isDue, isOn bool        // it runs in the next round, and in the present round
}

func newWatch(configured []resolve.Seed) watch {
	w := watch{next: member.Never, hasNames: slices.ContainsFunc(configured, resolve.Seed.IsName)}
	for i, seed := range configured {
		if seed.IsCommand() {
			w.commands = append(w.commands, command{seed: i, lost: member.Never})
		}
	}
	if w.hasNames || len(w.commands) > 0 {
		w.next = 0
	}
	return w
}

// begin notes that a round begins.
func (w *watch) begin() {
	w.isOn, w.isDue = w.isDue, false
	for i := range w.commands {
		c := &w.commands[i]
		c.isOn, c.isDue = c.isDue, false
	}
}

// runs reports whether the present round runs the command of a seed.
func (w *watch) runs(seed int) bool {
	return slices.ContainsFunc(w.commands, func(c command) bool { return c.seed == seed && c.isOn })
}

// NextTurn returns when to call [Search.Turn].
func (s *Search) NextTurn() member.Time { return s.watch.next }

// Turn makes a round due if it is this node's turn to resolve the seeds for its cluster. If a round is under way, the turn is left out.
func (s *Search) Turn(now member.Time) {
	w := &s.watch
	if now < w.next {
		return
	}
	wall := time.Duration(max(s.Start.UnixNano(), 0)) + now.Sub(0)
	w.next = now.Add(turnLength - wall%turnLength)
	w.hadMembers = w.hadMembers || s.joined || s.Machine.Live() > 1
	if s.next == member.Never || !w.hadMembers {
		return
	}
	turn, live, rank := int64(wall/turnLength), int64(s.Machine.Live()), int64(s.Machine.Rank())
	for k := range int64(lookers) {
		w.isDue = w.isDue || (w.hasNames && (turn*lookers+k)%live == rank)
	}
	for i := range w.commands {
		c := &w.commands[i]
		every := s.turnsBetweenRuns(now, c)
		c.isDue = turn%every == 0 && (turn/every)%live == rank
		w.isDue = w.isDue || c.isDue
	}
	if w.isDue {
		s.next = min(s.next, now)
	}
}

// turnsBetweenRuns returns how often the cluster runs a command, by what that command has last printed at this node.
func (s *Search) turnsBetweenRuns(now member.Time, c *command) int64 {
	printed := resolve.Distinct(s.found[c.seed : c.seed+1])
	if len(s.Machine.StrangeAddrs(printed)) < len(printed) {
		c.lost = member.Never
		return commandTurns
	}
	c.lost = min(c.lost, now)
	if now.Sub(c.lost) < eagerFor {
		return eagerTurns
	}
	return commandTurns
}

// Strangers returns the addresses to contact after [Search.Resolved]. There are none unless the round is this node's turn. They
// are a few addresses of seeds at which no member is known to be. fresh are those of them that this round has found first.
func (s *Search) Strangers() (all, fresh []netip.AddrPort) {
	if !s.watch.isOn || s.stopped {
		return nil, nil
	}
	strange := s.Machine.StrangeAddrs(s.others(s.found[:len(s.Seeds)]))
	rand.Shuffle(len(strange), func(i, j int) { strange[i], strange[j] = strange[j], strange[i] })
	var known []netip.AddrPort
	for _, addr := range strange {
		if _, isKnown := slices.BinarySearchFunc(s.watch.known, addr, netip.AddrPort.Compare); isKnown {
			known = append(known, addr)
		} else if len(fresh) < contactsMax {
			fresh = append(fresh, addr)
		}
	}
	all = slices.Concat(fresh, known)
	return all[:min(len(all), contactsMax)], fresh
}
