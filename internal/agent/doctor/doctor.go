// Package doctor tries what an operator would, and says what is wrong in sentences.
//
// The agent that is asked draws a sample of the members. Each agent in the sample tries
// its path to each other one, and its own disk (examine.go, disk.go). The other files make findings
// of the results, without I/O. seeds.go serves a host that is no member, too.
//
// Trials go only to members, configured seeds and the configured etcd, so that a client cannot make agents contact
// an arbitrary address. Seed commands are not run. Service files are not tested, because an agent reports a broken file as
// a problem by itself. Programs that embed a node respond to trials, but make none.
package doctor

import (
	"context"
	"fmt"
	"iter"
	"math/rand/v2"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/services"
	"github.com/hearsay-gossip/hearsay/internal/node/trial"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/rotation"
)

// timeMax bounds a diagnosis: five seconds to resolve a seed, and a trial of its address. It is
// below the default timeout of commands.
const timeMax = 6*time.Second + 2*trial.Patience

// Node is what this package needs of a [hearsay.Node].
type Node interface {
	Members() []hearsay.Member
	MetaOf(id member.NodeID) map[string][]byte
	Query(ctx context.Context, q hearsay.Query) (*hearsay.Answers, error)
	Questions(ctx context.Context, topics ...string) iter.Seq[hearsay.Question]
	Answer(ctx context.Context, q hearsay.Question, payload []byte) error
}

// Try is [trial.Config.Try] with the settings of an agent.
type Try func(ctx context.Context, addr netip.AddrPort, want member.NodeID) trial.Result

// Proof is the secret in a file of the data directory, with the absolute path of that. The zero value admits nobody.
type Proof struct{ File, Secret string }

// Doctor examines the cluster of an agent. It is safe for concurrent use.
type Doctor struct {
	Node     Node
	Try      Try
	Disk     *Disk                        // nil without a data directory
	Seeds    func(context.Context) []Seed // resolves the configured seeds
	Problems func() []api.AgentProblem    // of all agents
	Keys     func() rotation.Status       // nil if traffic is plaintext
	Ended    func() []api.EndedProblem    // may be nil
	// Ready returns why the node is not ready. It may be nil.
	Ready func() error
	// InMaintenance returns the reasons of the members in maintenance mode. It may be nil.
	InMaintenance func() map[member.NodeID]string
	// Recheck returns why the next start of this agent would fail. It may be nil.
	Recheck func() error
	// Etcd tries this agent's etcd, and returns the cause of each fault. An empty cause is no fault. It may be nil.
	Etcd func(context.Context) map[api.ProblemCode]string
	// OldEtcd returns the versions of this agent's etcd that can end sessions wrongly. It may be nil.
	OldEtcd func(context.Context) []string
}

// Diagnose makes the trials, and returns their findings with the problems that agents report. It
// fails only if ctx ends.
func (d *Doctor) Diagnose(ctx context.Context) (api.Diagnosis, error) {
	bounded, cancel := context.WithTimeout(ctx, timeMax)
	defer cancel()
	unready := d.readinessFindings() // before the members are read
	members, expelled := d.splitExpelled(listed(d.Node.Members()))
	sample := drawSample(members, d.Problems(), rand.Shuffle)
	var seeds []api.Finding
	var triedSeeds, seedNotes []string
	var others sync.WaitGroup
	others.Go(func() { seeds, triedSeeds, seedNotes = d.trySeeds(bounded, members) })
	reports := d.collect(bounded, sample)
	others.Wait()
	if err := ctx.Err(); err != nil {
		return api.Diagnosis{}, err
	}

	links := linksOf(sample, reports)
	silent, embedded := d.withoutReport(sample, reports)
	findings := slices.Concat(
		pathFindings(links), seeds, deadFindings(members, links), diskFindings(sample, reports), startFindings(sample, reports),
		etcdFindings(sample, reports), clockFindings(reports[0].clocks), expelledFindings(expelled), d.aclFindings(members),
	)
	if d.Keys != nil {
		findings = append(findings, keyFindings(d.Keys())...)
	}
	reported := problemFindings(withoutRepeats(d.Problems(), findings))
	findings = slices.Concat(findings, versionFindings(d.versions(members)), silentFindings(silent, links), reported)
	if len(findings) == 0 { // another finding is usually the cause of the wait
		findings = unready
	}

	notes := slices.Concat(d.maintenanceNotes(members), seedNotes, etcdNotes(reports))
	if len(sample) < len(members) {
		notes = append(notes, fmt.Sprintf("Paths, clocks and disks were tried among a sample of %d of the %d members. Each run draws another one.", len(sample), len(members)))
	}
	if len(embedded) > 0 {
		notes = append(notes, "Paths were tried only towards the members that are no agents: "+list(embedded)+".")
	}
	diagnosis := NewDiagnosis(findings, append(sorted(namesOf(sample)), triedSeeds...), notes)
	if d.Ended != nil {
		diagnosis.Ended = d.Ended()
	}
	return diagnosis, nil
}

// readinessFindings says if this agent is not ready. It may then know only a part of its cluster.
func (d *Doctor) readinessFindings() []api.Finding {
	if d.Ready == nil {
		return nil
	}
	err := d.Ready()
	if err == nil {
		return nil
	}
	return []api.Finding{{
		Code:   api.FindingNotTried,
		Cause:  fmt.Sprintf("this agent is not ready, so it may not know all members (%v)", err),
		Remedy: "Wait until it is ready, and run hearsay doctor again.",
	}}
}

// NewDiagnosis returns a diagnosis whose lists are not nil.
func NewDiagnosis(findings []api.Finding, tried, notes []string) api.Diagnosis {
	d := api.Diagnosis{Findings: append([]api.Finding{}, findings...), Tried: append([]string{}, tried...), Notes: append([]string{}, notes...)}
	for i := range d.Findings {
		d.Findings[i].Members = append([]string{}, d.Findings[i].Members...)
	}
	return d
}

// version returns the version of an agent, or "" for a member that is none.
func (d *Doctor) version(m *hearsay.Member) string {
	return string(d.Node.MetaOf(m.ID)[services.VersionKey])
}

// reports says whether a member is expected to make trials.
func (d *Doctor) reports(m *hearsay.Member) bool { return m.Live() && d.version(m) != "" }

// versions returns the names of the live agents by their versions.
func (d *Doctor) versions(members []hearsay.Member) map[string][]string {
	names := make(map[string][]string)
	for _, m := range members {
		if version := d.version(&m); m.Live() && version != "" {
			names[version] = append(names[version], m.Name)
		}
	}
	return names
}

// withoutReport returns the names of the live members of a sample that have made no trials: agents,
// and programs that embed a node.
func (d *Doctor) withoutReport(sample []hearsay.Member, reports []*report) (agents, embedded []string) {
	for i, m := range sample {
		switch {
		case reports[i] != nil || !m.Live():
		case d.reports(&m):
			agents = append(agents, m.Name)
		default:
			embedded = append(embedded, m.Name)
		}
	}
	return agents, embedded
}
