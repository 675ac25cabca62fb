package doctor

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/problem"
	"github.com/hearsay-gossip/hearsay/internal/base/plaintext"
	"github.com/hearsay-gossip/hearsay/rotation"
)

const (
	// namesMax is how many members a sentence names. [api.Finding].Members has all.
	namesMax = 5
	// causesMax is how many findings are made of the problems with one code.
	causesMax = 5
	// clockOff is the least difference at which a clock is wrong. Nodes use the same.
	clockOff = 2 * time.Second
)

func namesOf(members []hearsay.Member) (names []string) {
	for _, m := range members {
		names = append(names, m.Name)
	}
	return names
}

func sorted(names []string) []string { return slices.Sorted(slices.Values(names)) }

// list returns names for a sentence.
func list(names []string) string { return plaintext.Some(sorted(names), namesMax) }

// about returns a finding whose cause has a %s for the names, or none if there are no names.
func about(names []string, code api.ProblemCode, cause, remedy string) []api.Finding {
	if len(names) == 0 {
		return nil
	}
	return []api.Finding{{Code: code, Members: sorted(names), Cause: fmt.Sprintf(cause, list(names)), Remedy: remedy}}
}

// deadFindings names the dead members, but for those that a broken path explains.
func deadFindings(members []hearsay.Member, links []link) []api.Finding {
	explained := make(map[string]bool)
	for _, l := range links {
		explained[l.to.name] = explained[l.to.name] || l.path != path{}
	}
	dead := slices.DeleteFunc(slices.Clone(members), func(m hearsay.Member) bool { return m.Live() || m.Self || explained[m.Name] })
	return about(namesOf(dead), api.ProblemMembersDead, "the cluster lists %s as dead", "Start the agent there, or run hearsay force-leave if it is gone for good.")
}

// silentFindings names the agents without a report, but for those that no trial has reached either.
func silentFindings(names []string, links []link) []api.Finding {
	names = slices.DeleteFunc(names, func(name string) bool {
		return !slices.ContainsFunc(links, func(l link) bool { return l.to.name == name && (l.UDP == "" || l.TCP == "") })
	})
	return about(names, api.FindingNotTried, "no results came from %s, so the disks and the paths from there are untried",
		"Run hearsay doctor on these hosts.")
}

// startFindings names the agents that run, but would not start again, and those of which that is not known.
func startFindings(sample []hearsay.Member, reports []*report) (findings []api.Finding) {
	var untried []string
	for i, r := range reports {
		if r != nil && r.StartUntried {
			untried = append(untried, sample[i].Name)
		}
		if name := sample[i].Name; r != nil && r.Start != "" {
			findings = append(findings, api.Finding{
				Code: api.FindingCannotStart, Members: []string{name}, Cause: name + " would not start again: " + r.Start,
				Remedy: "Correct that before the next restart; hearsay validate on that host lists all mistakes.",
			})
		}
	}
	return append(findings, about(untried, api.FindingNotTried, "the settings of %s were not checked, because reading them took too long",
		"Run hearsay validate on these hosts.")...)
}

// etcdFindings joins the agents that have the same trouble with etcd.
func etcdFindings(sample []hearsay.Member, reports []*report) []api.Finding {
	var found []api.AgentProblem
	for i, r := range reports {
		if r == nil {
			continue
		}
		for code, cause := range r.Etcd {
			remedy := (&problem.Kind{Code: code}).Remedy()
			found = append(found, api.AgentProblem{Node: sample[i].Name, Code: code, Cause: cause, Remedy: remedy})
		}
	}
	findings := problemFindings(found)
	for i := range findings {
		findings[i].Reported = false
	}
	return findings
}

// etcdNotes names old versions of etcd. They are no finding, because locks work with them until a disk hangs.
func etcdNotes(reports []*report) []string {
	var versions []string
	for _, r := range reports {
		if r != nil {
			versions = append(versions, r.OldEtcd...)
		}
	}
	if len(versions) == 0 {
		return nil
	}
	return []string{"Etcd " + list(slices.Compact(sorted(versions))) + " can end sessions that are in use when the disk of its leader hangs. " +
		"That is fixed in versions 3.4.31, 3.5.13 and later."}
}

func diskFindings(sample []hearsay.Member, reports []*report) (findings []api.Finding) {
	for i, r := range reports {
		if r != nil {
			findings = append(findings, r.Disk.Findings(sample[i].Name)...)
		}
	}
	return findings
}

// clockFindings names the clocks that differ from the median. ahead says how far each is ahead of
// that of this host. Of two middle clocks, the one nearer to this host's counts.
func clockFindings(ahead map[string]time.Duration) (findings []api.Finding) {
	all := slices.Sorted(maps.Values(ahead))
	if len(all) == 0 {
		return nil
	}
	const remedy = "Synchronize the clocks with NTP."
	if len(all) == 2 && all[1]-all[0] >= clockOff { // either may be right
		names := slices.Sorted(maps.Keys(ahead))
		cause := fmt.Sprintf("the clocks of %s and %s are %v apart", names[0], names[1], (all[1] - all[0]).Round(100*time.Millisecond))
		return []api.Finding{{Code: api.ProblemClockWrong, Members: names, Cause: cause, Remedy: remedy}}
	}
	median := min(max(0, all[(len(all)-1)/2]), all[len(all)/2])
	for _, name := range slices.Sorted(maps.Keys(ahead)) {
		off, way := ahead[name]-median, "ahead of"
		if off < 0 {
			off, way = -off, "behind"
		}
		if off >= clockOff {
			cause := fmt.Sprintf("the clock of %%s is %v %s the others", off.Round(100*time.Millisecond), way)
			findings = append(findings, about([]string{name}, api.ProblemClockWrong, cause, remedy)...)
		}
	}
	return findings
}

// keyFindings names the live members whose ring keys are not in order.
func keyFindings(s rotation.Status) []api.Finding {
	self := s.Members[0]
	var lacking, differing, failing []string
	for _, m := range s.Members {
		switch {
		case !m.Member.Live() || len(m.Keys) == 0:
		case m.Problem != "":
			failing = append(failing, m.Member.Name)
		case !slices.Contains(m.Keys, self.Keys[0]):
			lacking = append(lacking, m.Member.Name)
		case m.Keys[0] != self.Keys[0] || len(m.Keys) != len(self.Keys):
			differing = append(differing, m.Member.Name)
		}
	}
	if s.Lacks != (rotation.KeyID{}) {
		lacking = []string{self.Member.Name}
	}
	const finish = "Run hearsay keys status, and finish the rotation."
	var expelling []string
	if s.Expelling {
		expelling = []string{self.Member.Name}
	}
	return slices.Concat(
		about(lacking, api.FindingKeysDiffer, "the ring key in use is missing on %s", "On a member that has the key, run hearsay keys install --to for each."),
		about(differing, api.FindingKeysDiffer, "the ring keys of %s differ from those of this agent", finish),
		about(failing, api.FindingKeysDiffer, "the last step of a key rotation has failed on %s", finish),
		about(expelling, api.FindingKeysDiffer, "%s knows of an expulsion that is not finished", "Repeat hearsay expel until it is done."),
	)
}

// versionFindings says which agents run which version, if there are several.
func versionFindings(names map[string][]string) []api.Finding {
	if len(names) < 2 {
		return nil
	}
	versions := slices.SortedFunc(maps.Keys(names), func(a, b string) int {
		return cmp.Or(cmp.Compare(len(names[b]), len(names[a])), cmp.Compare(a, b))
	})
	var parts, minority []string
	for i, version := range versions {
		parts = append(parts, version+" on "+list(names[version]))
		if i > 0 {
			minority = append(minority, names[version]...)
		}
	}
	return []api.Finding{{
		Code: api.FindingVersionsDiffer, Members: sorted(minority),
		Cause: "agents run different versions (" + strings.Join(parts, "; ") + ")", Remedy: "Finish the upgrade.",
	}}
}

// withoutRepeats omits the problems for which a trial of the same agent has a finding. Both come from the same check.
func withoutRepeats(problems []api.AgentProblem, findings []api.Finding) []api.AgentProblem {
	return slices.DeleteFunc(slices.Clone(problems), func(p api.AgentProblem) bool {
		isSame := func(f api.Finding) bool { return f.Code == p.Code && slices.Contains(f.Members, p.Node) }
		isTried := slices.Contains([]api.ProblemCode{
			api.FindingCannotStart, api.ProblemDataInMemory, api.ProblemEtcdFailing, api.ProblemEtcdSettingsDiffer, api.FindingEtcdURLUnusable,
		}, p.Code)
		return isTried && slices.ContainsFunc(findings, isSame)
	})
}

// problemFindings makes one finding of the problems that have the same code and cause, the critical
// ones first. Beyond causesMax causes of one code, it names only the agents.
func problemFindings(problems []api.AgentProblem) (findings []api.Finding) {
	problems = slices.Clone(problems)
	slices.SortStableFunc(problems, func(a, b api.AgentProblem) int {
		return cmp.Or(cmp.Compare(a.Severity, b.Severity), cmp.Compare(a.Code, b.Code)) // "critical" < "warning"
	})
	type kind struct {
		code  api.ProblemCode
		cause string
	}
	index, causes := make(map[kind]int), make(map[api.ProblemCode]int)
	for _, p := range problems {
		k := kind{p.Code, p.Cause}
		if _, known := index[k]; !known && causes[p.Code] >= causesMax {
			k.cause = "the same with other details, which hearsay info shows there"
		}
		if _, known := index[k]; !known {
			index[k] = len(findings)
			causes[p.Code]++
			findings = append(findings, api.Finding{Code: p.Code, Cause: k.cause, Remedy: p.Remedy, Reported: true})
		}
		f := &findings[index[k]]
		f.Members = append(f.Members, p.Node)
	}
	for i := range findings {
		f := &findings[i]
		f.Cause = "on " + list(f.Members) + ", " + f.Cause
	}
	return findings
}
