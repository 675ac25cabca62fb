package agent

import (
	"cmp"
	"context"
	"log/slog"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/agent/telemetry"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/problem"
	"github.com/hearsay-gossip/hearsay/internal/base/sleep"
)

// problems drives the list of an agent's problems.
type problems struct {
	sight func() *problem.Sight
	log   *slog.Logger

	mu    sync.Mutex // held during a look, so that sights reach the list in their order
	list  problem.List
	last  atomic.Pointer[problem.Sight] // of the last look
	begun atomic.Uint64                 // counts the looks
}

// look returns the problems as they are now, and logs those that have begun or ended.
func (p *problems) look() []api.AgentProblem { return p.lookAfter(p.begun.Load()) }

// lookAfter returns the result of a look that follows a number of earlier ones. A look can take long on a busy agent, so all
// callers that have waited for one share the next. Otherwise probes would queue up, and each would be answered too late.
func (p *problems) lookAfter(earlier uint64) []api.AgentProblem {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.begun.Load() > earlier {
		return p.list.Problems()
	}
	p.begun.Add(1)
	sight := p.sight()
	changes := p.list.Step(sight)
	p.last.Store(sight)
	for _, one := range changes.Ended {
		p.log.Info("problem ended", "code", one.Code, "lasted", sight.Now.Sub(one.Since).Truncate(time.Second))
	}
	for _, one := range changes.Began {
		p.log.Warn("problem began", "code", one.Code, "severity", one.Severity, "cause", one.Cause, "remedy", one.Remedy)
	}
	return p.list.Problems()
}

// metrics returns each kind of problem, and whether the agent has it.
func (p *problems) metrics() []telemetry.Problem {
	now := p.look()
	all := make([]telemetry.Problem, len(problem.Kinds))
	for i, k := range problem.Kinds {
		present := slices.ContainsFunc(now, func(one api.AgentProblem) bool { return one.Code == k.Code })
		all[i] = telemetry.Problem{Code: string(k.Code), Severity: k.Severity, Present: present}
	}
	return all
}

// culprits yields the members that caused problems at the last look.
func (p *problems) culprits(yield func(member, code string) bool) {
	for _, c := range p.last.Load().Culprits() {
		if !yield(c.Member, string(c.Code)) {
			return
		}
	}
}

// watchProblems keeps the list current, and tells the other members, until the agent is closed.
func (a *Agent) watchProblems() {
	var publisher problem.Publisher
	share := rand.Float64()
	a.problems.look() // patience counts from here
	sleep.Every(a.ctx, problem.Every, func() {
		a.disk.probeIfDue(&a.running)
		a.audit.Retry()
		list := a.problems.look()
		all := slices.Concat(list, a.reads.published())
		a.disk.history.step(all, a.isSilent)
		a.timeline.NoteProblems(all, a.isSilent)
		a.timeline.Review()
		publisher.Spread(share, len(a.node.Members()))
		// A write fails only if the node hangs, has left, or has no room. The next one may work.
		_ = publisher.Publish(time.Now(), list, a.problems.last.Load().OwnPaths(), func(value []byte) error { return a.publishOwn(problem.Key, value) })
	})
}

// publishOwn writes a key of the metadata that is true only of this run, or deletes it if the value is nil.
func (a *Agent) publishOwn(key string, value []byte) error {
	ctx, cancel := context.WithTimeout(a.ctx, problem.Every)
	defer cancel()
	if value == nil {
		return a.node.Meta().Delete(ctx, key)
	}
	return a.node.Meta().Set(ctx, key, value)
}

// listProblems returns the problems of this agent. With all, it adds those that the other live members
// have published.
func (a *Agent) listProblems(all bool) []api.AgentProblem {
	if a.locks != nil {
		a.locks.Refresh()
	}
	list := a.problems.look()
	if !all {
		return list
	}
	list = append(list, a.reads.published()...)
	slices.SortStableFunc(list, func(p, q api.AgentProblem) int {
		return cmp.Or(strings.Compare(p.Node, q.Node), strings.Compare(p.NodeID, q.NodeID))
	})
	return list
}

// publishedProblems returns what the other live members have published.
func publishedProblems(node *hearsay.Node) (all []api.AgentProblem) {
	for id, value := range node.MetaByMember(problem.Key) {
		if m, known := node.LookupID(id); known && !m.Self {
			all = append(all, problem.Decode(&m, value)...)
		}
	}
	return all
}

// reportedPaths returns the broken paths that the other live members have published.
func reportedPaths(node *hearsay.Node) (all []problem.Path) {
	self := node.Self().ID
	for id, value := range node.MetaByMember(problem.Key) {
		if id != self {
			all = append(all, problem.DecodePaths(id, value)...)
		}
	}
	return all
}
