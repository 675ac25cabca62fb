package doctor

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/base/hang"
	"github.com/hearsay-gossip/hearsay/internal/node/trial"
	"github.com/hearsay-gossip/hearsay/member"
)

const (
	// topic is that of the query. Its payload is the IDs of the sample, one after another. An agent
	// looks them up in its own list of members, so a query cannot make it send to any other address.
	topic = "hearsay/doctor"
	// answerWait is how long members may take: the longest trial, and time for the query to travel.
	answerWait = 2*trial.Patience + 4*time.Second
	// examinationsMax is how many queries an agent works on at once.
	examinationsMax = 4
	// startMax bounds report.Start, in characters.
	startMax = 200
	// etcdMax bounds each text about etcd in a report.
	etcdMax = 400
)

// report is the answer of one agent. Its JSON is short, to fit into a datagram.
type report struct {
	// Paths has an entry for each member of the sample, in its order.
	Paths []path     `json:"paths"`
	Disk  DiskResult `json:"disk,omitzero"`
	// Start is the first reason why the agent would not start again.
	Start string `json:"start,omitempty"`
	// StartUntried is set if the settings could not be read in time, which says nothing about the next start.
	StartUntried bool `json:"start_untried,omitempty"`
	// Etcd has the cause of each fault of the agent's etcd.
	Etcd map[api.ProblemCode]string `json:"etcd,omitempty"`
	// OldEtcd has the versions of the agent's etcd that should be upgraded.
	OldEtcd []string `json:"old_etcd,omitempty"`

	clocks map[string]time.Duration // how far clocks are ahead of this agent's, by name; not sent
}

// path is the result of a trial from one member to another.
type path struct {
	UDP    trial.Fault `json:"u,omitempty"`
	TCP    trial.Fault `json:"t,omitempty"`
	Passes int         `json:"p,omitempty"`
}

func pathOf(r *trial.Result) path { return path{r.UDP, r.TCP, r.Passes} }

// Serve makes the trials that other agents ask for, until ctx ends.
func (d *Doctor) Serve(ctx context.Context, running *sync.WaitGroup) {
	questions := d.Node.Questions(ctx, topic)
	busy := make(chan struct{}, examinationsMax)
	running.Go(func() {
		for q := range questions {
			sample, asked := d.sampleOf(&q)
			if !asked {
				continue
			}
			busy <- struct{}{}
			running.Go(func() {
				defer func() { <-busy }()
				d.answer(ctx, &q, sample)
			})
		}
	})
}

// sampleOf returns the members that a query names; one that this node does not know has only its
// ID. It returns false unless another member asks this one.
func (d *Doctor) sampleOf(q *hearsay.Question) (sample []hearsay.Member, asked bool) {
	if len(q.Payload)%member.NodeIDSize != 0 || len(q.Payload) > sampleMax*member.NodeIDSize {
		return nil, false
	}
	members := d.Node.Members()
	for id := range slices.Chunk(q.Payload, member.NodeIDSize) {
		m := hearsay.Member{ID: member.NodeID(id)}
		if i := slices.IndexFunc(members, func(known hearsay.Member) bool { return known.ID == m.ID }); i >= 0 {
			m = members[i]
		}
		sample = append(sample, m)
		asked = asked || m.Self
	}
	return sample, asked && q.AskerID != members[0].ID
}

func (d *Doctor) answer(ctx context.Context, q *hearsay.Question, sample []hearsay.Member) {
	ctx, cancel := context.WithDeadline(ctx, q.Deadline)
	defer cancel()
	if ctx.Err() != nil {
		return
	}
	if payload, err := json.Marshal(d.examine(ctx, sample)); err == nil {
		_ = d.Node.Answer(ctx, *q, payload) // the asker reports a missing answer
	}
}

// examine tries the paths from this agent to the others of a sample, and its disk.
func (d *Doctor) examine(ctx context.Context, sample []hearsay.Member) *report {
	r := &report{Paths: make([]path, len(sample)), clocks: make(map[string]time.Duration)}
	results := make([]trial.Result, len(sample))
	var all sync.WaitGroup
	for i, m := range sample {
		switch {
		case m.Self:
			results[i].HasClock = true
		case !m.Addr.IsValid():
			results[i] = trial.Result{UDP: trial.Untried, TCP: trial.Untried}
		default:
			all.Go(func() { results[i] = d.Try(ctx, m.Addr, m.ID) })
		}
	}
	if d.Recheck != nil {
		all.Go(func() {
			err := d.Recheck()
			r.StartUntried = errors.Is(err, hang.ErrHung)
			if err != nil && !r.StartUntried {
				first, _, _ := strings.Cut(err.Error(), "\n")
				r.Start = fmt.Sprintf("%.*s", startMax, first)
			}
		})
	}
	if d.Etcd != nil {
		all.Go(func() {
			r.Etcd = make(map[api.ProblemCode]string)
			for code, cause := range d.Etcd(ctx) {
				if cause != "" {
					r.Etcd[code] = fmt.Sprintf("%.*s", etcdMax, strings.ReplaceAll(cause, "\n", "; "))
				}
			}
		})
	}
	if d.OldEtcd != nil {
		all.Go(func() { r.OldEtcd = d.OldEtcd(ctx) })
	}
	if d.Disk != nil {
		r.Disk = d.Disk.Try(ctx)
	}
	all.Wait()
	for i, result := range results {
		r.Paths[i] = pathOf(&result)
		if result.HasClock {
			r.clocks[sample[i].Name] = result.ClockAhead
		}
	}
	return r
}

// collect returns the reports of a sample, in its order; nil where none has come. The first is that
// of this agent.
func (d *Doctor) collect(ctx context.Context, sample []hearsay.Member) []*report {
	reports := make([]*report, len(sample))
	var own sync.WaitGroup
	own.Go(func() { reports[0] = d.examine(ctx, sample) })
	defer own.Wait()

	var ids []byte
	awaited := make(map[member.NodeID]int)
	for i, m := range sample {
		ids = append(ids, m.ID[:]...)
		if i > 0 && d.reports(&m) {
			awaited[m.ID] = i
		}
	}
	if len(awaited) == 0 {
		return reports
	}
	answers, err := d.Node.Query(ctx, hearsay.Query{Topic: topic, Payload: ids, Timeout: answerWait})
	if err != nil {
		return reports // each missing report is a finding
	}
	defer answers.Close()
	for a := range answers.All() {
		i, expected := awaited[a.ID]
		var r report
		if !expected || json.Unmarshal(a.Payload, &r) != nil || len(r.Paths) != len(sample) {
			continue
		}
		reports[i] = &r
		delete(awaited, a.ID)
		if len(awaited) == 0 {
			break
		}
	}
	return reports
}

// sampleMax is how many members take part in a diagnosis. Each tries all others, which makes 240
// TLS handshakes in all. The request and the answers then still fit into datagrams, so they also
// arrive where TCP is blocked.
const sampleMax = 16

// listed returns the members that should be running, this node first. It leaves out those that have
// left, or were replaced.
func listed(members []hearsay.Member) []hearsay.Member {
	return slices.DeleteFunc(slices.Clone(members), func(m hearsay.Member) bool {
		return !m.Self && (m.State == member.Left || m.Standing == member.Replaced)
	})
}

// drawSample returns the first member, which is this node, and others at random. Members that show
// signs of trouble get half of the places, so that they are tried against healthy ones.
func drawSample(members []hearsay.Member, problems []api.AgentProblem, shuffle func(n int, swap func(i, j int))) []hearsay.Member {
	hasProblem := make(map[string]bool)
	for _, p := range problems {
		hasProblem[p.NodeID] = true
	}
	others := slices.Clone(members[1:])
	shuffle(len(others), func(i, j int) { others[i], others[j] = others[j], others[i] })
	var troubled, dead, healthy []hearsay.Member
	for _, m := range others {
		switch {
		case !m.Live():
			dead = append(dead, m)
		case m.State != member.Alive || m.Degraded != "" || m.Flapping || hasProblem[m.ID.String()]:
			troubled = append(troubled, m)
		default:
			healthy = append(healthy, m)
		}
	}
	troubled = append(troubled, dead...)
	half := min(len(troubled), sampleMax/2)
	ranked := slices.Concat(members[:1], troubled[:half], healthy, troubled[half:])
	return ranked[:min(len(ranked), sampleMax)]
}
