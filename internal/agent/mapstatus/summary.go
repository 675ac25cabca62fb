package mapstatus

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/problem"
	"github.com/hearsay-gossip/hearsay/internal/frontend/fault"
	"github.com/hearsay-gossip/hearsay/internal/frontend/sharding"
	"github.com/hearsay-gossip/hearsay/member"
)

// A member is busy if it serves busyFactor times as many calls as the others on average. Below busyMin calls a second, that is chance.
const (
	busyFactor = 2
	busyMin    = 100
)

// hiddenCause takes the place of a cause, which may name any member of the map.
const hiddenCause = "the cause is hidden, because the token may not read all members of the map"

var phaseNames = [...]string{
	sharding.Waiting: "starting", sharding.Greeting: "starting", sharding.Copying: "copying", sharding.Serving: "serving",
	sharding.Draining: "draining", sharding.Leaving: "leaving", sharding.Gone: "leaving",
}

// summarize puts the answers of a map's holders together. It does no I/O.
func summarize(name string, holders []holder, lookup func(member.NodeID) (hearsay.Member, bool), sees func(name string) bool) api.MapStatus {
	slices.SortFunc(holders, func(a, b holder) int { return strings.Compare(a.Name, b.Name) })
	isServed := slices.ContainsFunc(holders, func(h holder) bool { return h.Live() && h.phase() >= sharding.Serving })
	for s := range statuses(holders) {
		if isServed && s.Phase == sharding.Waiting { // it has yet to hear of the others
			s.Unavailable = nil
		}
	}
	out := api.MapStatus{Name: name, Cache: isCache(holders), Problems: problemsOf(name, holders)}
	moving, unavailable := map[int]bool{}, map[int]bool{}
	owned := 0
	for s := range statuses(holders) {
		owned += s.Owned
		for _, shard := range s.Unavailable {
			unavailable[shard] = true
		}
	}
	for i := range holders {
		h := &holders[i]
		m := rowOf(h)
		out.OfAgents = out.OfAgents || h.published.Agent
		out.Partial = out.Partial || h.isSilent()
		if s := h.status; s != nil {
			add(&out, s)
			for _, shard := range s.Unsettled {
				if !unavailable[shard] && s.Phase >= sharding.Copying { // before that, it has no shards
					moving[shard] = true
					m.Moving++
				}
			}
		}
		out.Members = append(out.Members, m)
	}
	out.Moving, out.Unavailable = len(moving), len(unavailable)
	out.Partial = out.Partial || owned < out.Shards
	out.Uncounted = out.FewestCopies == 0
	markBusy(out.Members, out.CallsPerSecond)
	out.Summary, out.Settled = judge(&out, holders)
	out.Members = withAbsent(out.Members, holders, lookup)
	slices.SortFunc(out.Members, func(a, b api.MapMember) int {
		return cmp.Or(strings.Compare(a.Name, b.Name), strings.Compare(a.ID, b.ID))
	})
	hide(&out, sees)
	return out
}

// isCache reports whether all members that have said so hold a map as a cache. One that has stopped with files has said otherwise.
func isCache(holders []holder) (is bool) {
	for i := range holders {
		h := &holders[i]
		if h.failure == "" && !h.published.Cache {
			return false
		}
		is = is || h.published.Cache
	}
	return is
}

func statuses(holders []holder) func(yield func(*sharding.Status) bool) {
	return func(yield func(*sharding.Status) bool) {
		for i := range holders {
			if s := holders[i].status; s != nil && !yield(s) {
				return
			}
		}
	}
}

func add(out *api.MapStatus, s *sharding.Status) {
	out.Shards, out.Copies = max(out.Shards, s.Shards), max(out.Copies, s.Copies)
	out.Keys += s.OwnedKeys
	out.Bytes += s.Bytes
	out.Lost += s.LostLately
	out.Loads += s.Loads
	out.Bypasses += s.Bypasses
	out.CallsPerSecond += math.Round(s.CallsPerSecond)
	if s.FewestCopies > 0 {
		out.FewestCopies = min(cmp.Or(out.FewestCopies, s.FewestCopies), s.FewestCopies)
	}
}

func (h *holder) phase() sharding.Phase {
	if h.status != nil {
		return min(h.status.Phase, sharding.Gone)
	}
	return h.published.Phase
}

// isSilent reports whether a member may run, but has given no sign of it.
func (h *holder) isSilent() bool { return h.Live() && h.status == nil && !h.isOpening }

func rowOf(h *holder) api.MapMember {
	m := api.MapMember{Name: h.Name, ID: h.ID.String(), Zone: h.Zone, State: phaseNames[h.phase()]}
	switch s := h.status; {
	case s != nil:
		m.Reported, m.Full, m.Keys, m.Owned = true, s.Full, s.Keys, s.Owned
		m.Bytes, m.MaxBytes, m.DiskBytes = s.Bytes, s.MaxBytes, s.DiskBytes
		m.LimitCause = s.LimitCause
		m.CallsPerSecond = math.Round(s.CallsPerSecond)
		m.Loads, m.Bypasses = s.Loads, s.Bypasses
	case h.State == member.Dead:
		m.State = "dead"
	case !h.Live():
		m.State = "stopped"
	case h.isSilent():
		m.State = "silent"
	case h.isOpening:
		m.State = "opening"
	}
	return m
}

func markBusy(members []api.MapMember, total float64) {
	others := -1
	for _, m := range members {
		if m.Owned > 0 {
			others++
		}
	}
	for i := range members {
		m := &members[i]
		m.Busy = others > 0 && m.CallsPerSecond >= busyMin && m.CallsPerSecond > busyFactor*(total-m.CallsPerSecond)/float64(others)
	}
}

// judge says how far a map is. Its text names no member, so that any token may read it.
func judge(out *api.MapStatus, holders []holder) (summary string, isSettled bool) {
	var running, silent, opening, changing int
	layouts := map[uint64]bool{}
	for i := range holders {
		h := &holders[i]
		if h.failure != "" {
			return "this agent does not hold its share", false
		}
		if !h.Live() {
			continue
		}
		running++
		switch {
		case h.isSilent():
			silent++
		case h.isOpening:
			opening++
		case h.phase() != sharding.Serving:
			changing++
		default:
			layouts[h.status.Layout] = true
		}
	}
	switch {
	case running == 0:
		return "no member is running", false
	case opening == running:
		return "all keys are unavailable while its members are opening the map", false
	case out.Unavailable > 0 && out.Unavailable == out.Shards:
		return "all keys are unavailable", false
	case out.Unavailable > 0:
		return fmt.Sprintf("%d of %d shards are unavailable", out.Unavailable, out.Shards), false
	case silent > 0 && running == 1:
		return "no answer from its only running member", false
	case silent > 0:
		return fmt.Sprintf("no answer from %d of %d members", silent, running), false
	case opening > 0 && running == 1:
		return "still being opened by its only running member", false
	case opening > 0:
		return fmt.Sprintf("still being opened by %d of %d members", opening, running), false
	case out.Moving > 0:
		return fmt.Sprintf("%d of %d shards are moving", out.Moving, out.Shards), false
	case changing > 0:
		return "members are starting or stopping", false
	case len(layouts) > 1:
		return "members do not agree yet on who holds the map", false
	}
	return "settled", true
}

// withAbsent adds the members that the holders miss, and that have no member status any more.
func withAbsent(rows []api.MapMember, holders []holder, lookup func(member.NodeID) (hearsay.Member, bool)) []api.MapMember {
	for s := range statuses(holders) {
		for _, absent := range s.Absent {
			row := api.MapMember{Name: absent.Name, ID: absent.ID.String(), Zone: absent.Zone, State: "stopped"}
			switch m, _ := lookup(absent.ID); m.State {
			case member.Dead:
				row.State = "dead"
			case member.Alive:
				row.State = "unopened"
			case member.Suspect:
				row.State = "silent"
			case member.Left:
			}
			if !slices.ContainsFunc(rows, func(other api.MapMember) bool { return other.ID == row.ID }) {
				rows = append(rows, row)
			}
		}
	}
	return rows
}

// problemsOf joins the faults that have the same cause.
func problemsOf(name string, holders []holder) []api.MapProblem {
	all := []api.MapProblem{}
	note := func(code api.ProblemCode, severity, cause string, members ...string) {
		i := slices.IndexFunc(all, func(p api.MapProblem) bool { return p.Code == code && p.Cause == cause })
		if i < 0 {
			i = len(all)
			all = append(all, api.MapProblem{Code: code, Severity: severity, Members: []string{}, Cause: cause, Remedy: (&problem.Kind{Code: code}).Remedy()})
		}
		all[i].Members = append(all[i].Members, members...)
	}
	if cause := downCause(name, holders); cause != "" {
		note(api.ProblemMapDown, api.SeverityCritical, cause)
	}
	for i := range holders {
		h := &holders[i]
		if h.failure != "" {
			note(api.ProblemMapNotHeld, api.SeverityCritical, h.failure, h.Name)
		}
		if h.status == nil {
			continue
		}
		for _, p := range fault.OfMap(h.status) {
			note(api.ProblemCode(p.Code), p.Severity, p.Cause, h.Name)
		}
	}
	slices.SortStableFunc(all, func(a, b api.MapProblem) int { return strings.Compare(a.Severity, b.Severity) }) // "critical" < "warning"
	return all
}

// hide removes the members that a caller may not see, and all texts that could name them.
func hide(out *api.MapStatus, sees func(name string) bool) {
	count := len(out.Members)
	out.Members = slices.DeleteFunc(out.Members, func(m api.MapMember) bool { return !sees(m.Name) })
	if len(out.Members) == count {
		return
	}
	for i := range out.Problems {
		p := &out.Problems[i]
		p.Cause, p.Members = hiddenCause, slices.DeleteFunc(p.Members, func(name string) bool { return !sees(name) })
	}
}
