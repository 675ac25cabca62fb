package demo

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/frontend/sharding"
	"github.com/hearsay-gossip/hearsay/internal/frontend/trace"
	"github.com/hearsay-gossip/hearsay/member"
)

const (
	// trailsMax is how many updates are kept, and how many suspicions and deaths. They are counted
	// apart, since a partition causes two of the latter for each node.
	trailsMax = 24
	// lossesMax bounds the lost copies that a trail keeps for one node: a sender retries for seconds.
	lossesMax = 12
	// servicesKey begins the keys of metadata under which a node publishes its services.
	servicesKey = "hearsay/services/"
)

// trails puts the reports of all nodes together. It is safe for concurrent use.
type trails struct {
	mu      sync.Mutex
	all     []*trail // the oldest first
	by      map[trace.News]*trail
	count   int
	changed chan struct{} // closed at the next change; nil if nobody waits
}

// hooks returns the hooks of node i, whose packets leave through a port.
func (c *cluster) hooks(i int, out *port) *trace.Hooks {
	index := func(id member.NodeID) int {
		if i, ours := c.index[id]; ours {
			return i
		}
		return nobody
	}
	return &trace.Hooks{
		Learnt: func(r trace.Report) {
			subject := index(r.Subject)
			isPreset := subject == i && isAboutServices(&r) && c.places[i].presetOnly.Load()
			if !isPreset {
				c.trails.learnt(i, index(r.From), subject, &r, c.name(r.Subject))
			}
		},
		Sent: func(news trace.News, to member.NodeID) {
			if peer := index(to); peer != nobody && (out.droppedLast.Load() || c.places[peer].away.Load()) {
				c.trails.lost(news, i, peer)
			}
		},
	}
}

// learnt takes the report of a node. The first report of its origin begins the trail of an update,
// and that of any node the trail of a suspicion or death.
func (ts *trails) learnt(node, from, subject int, r *trace.Report, subjectName string) {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	t := ts.by[r.News]
	if r.Kind.Update() && node == subject && r.Way == trace.Own || !r.Kind.Update() && t == nil {
		t = ts.begin(r, titleOf(r, subjectName))
	}
	if t == nil {
		return
	}
	t.add(node, from, r.Way, r.Time)
	t.heard[node] = time.Now() // by the clock that times the starts of nodes
	if ts.changed != nil {
		close(ts.changed)
		ts.changed = nil
	}
}

// begin returns a new trail, or nil for news without a title.
func (ts *trails) begin(r *trace.Report, title string) *trail {
	if title == "" {
		return nil
	}
	alike := slices.DeleteFunc(slices.Clone(ts.all), func(t *trail) bool { return t.news.Kind.Update() != r.Kind.Update() })
	if len(alike) == trailsMax {
		oldest := alike[0]
		ts.all = slices.DeleteFunc(ts.all, func(t *trail) bool { return t == oldest })
		if ts.by[oldest.news] == oldest {
			delete(ts.by, oldest.news)
		}
	}
	if ts.by == nil {
		ts.by = make(map[trace.News]*trail)
	}
	ts.count++
	t := &trail{id: ts.count, news: r.News, title: title, entry: entry{r.Subject, r.Key}, began: r.Time, at: make(map[int]int), heard: make(map[int]time.Time)}
	ts.all, ts.by[r.News] = append(ts.all, t), t
	return t
}

func isAboutServices(r *trace.Report) bool {
	return r.Kind == trace.Metadata && strings.HasPrefix(r.Key, servicesKey)
}

// titleOf says what some news is. It is empty for what nodes tell each other about their own work.
func titleOf(r *trace.Report, subject string) string {
	switch {
	case r.Kind == trace.Suspicion:
		return subject + " is suspected"
	case r.Kind == trace.Death:
		return subject + " is declared dead"
	case isAboutServices(r):
		return subject + " publishes its services"
	case strings.HasPrefix(r.Key, "hearsay/"), strings.Contains(r.Key, "\x00"), r.Kind != trace.Fact && strings.HasPrefix(r.Key, sharding.KeyPrefix):
		return ""
	case r.Kind == trace.Metadata:
		return fmt.Sprintf("%s publishes %.40s = %.40q", subject, r.Key, r.Value)
	case r.Kind == trace.Message:
		return fmt.Sprintf("%s sends the message %.40q", subject, r.Value)
	case r.Deleted:
		return fmt.Sprintf("%s deletes the key %.40q", subject, r.Key)
	}
	return fmt.Sprintf("%s sets the key %.40q to %.40q", subject, r.Key, r.Value)
}

// lost notes a copy that will not arrive.
func (ts *trails) lost(news trace.News, from, to int) {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	t := ts.by[news]
	if t == nil || t.has(to) || !t.has(from) {
		return
	}
	earlier := 0
	for _, l := range t.lost {
		if l.to == to {
			earlier++
		}
	}
	if earlier < lossesMax {
		t.lost = append(t.lost, loss{from, to, time.Since(t.began)})
	}
}

// clear forgets all trails.
func (ts *trails) clear() {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	ts.all, ts.by = nil, nil
}

// read calls see with all trails, the oldest first. They are valid during the call.
func (ts *trails) read(see func(all []*trail)) {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	see(ts.all)
}

// latest returns the ID of the newest trail; 0 if there is none.
func (ts *trails) latest() int {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	return ts.count
}

// await waits until the first trail after some ID that is of a kind and a subject has come to a number of
// nodes, or ctx ends. It returns the ID of that trail, or 0, and how many nodes it has.
func (ts *trails) await(ctx context.Context, after int, kind trace.Kind, subject member.NodeID, nodes int) (id, reached int) {
	for {
		ts.mu.Lock()
		if k := slices.IndexFunc(ts.all, func(t *trail) bool { return t.id > after && t.news.Kind == kind && t.news.Subject == subject }); k >= 0 {
			id, reached = ts.all[k].id, len(ts.all[k].steps)
		}
		if ts.changed == nil {
			ts.changed = make(chan struct{})
		}
		changed := ts.changed
		ts.mu.Unlock()
		if reached >= nodes || ctx.Err() != nil {
			return id, reached
		}
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
}

// arrival is when and over how many members an entry reached a node.
type arrival struct {
	at   time.Time
	hops int // 0 at its owner; compared if it came otherwise than as a rumor
}

// compared takes the place of hops when a node got a key by comparing with another one.
// Hops are not counted then.
const compared = -1

// arrivals returns when the last write of an entry reached each of some nodes.
func (ts *trails) arrivals(of entry, nodes []int) map[int]arrival {
	found := make(map[int]arrival)
	ts.read(func(all []*trail) {
		for _, t := range slices.Backward(all) {
			if t.entry != of {
				continue
			}
			for _, s := range t.steps {
				a := arrival{t.began.Add(s.after), s.hops}
				if s.way == trace.AntiEntropy {
					a.hops = compared
				}
				if slices.Contains(nodes, s.node) {
					found[s.node] = a
				}
			}
			return
		}
	})
	return found
}

// account is a trail in words.
type account struct {
	title     string
	began     time.Time
	sentences []string
	tellers   []line
}

// accounts returns the trails that a function chooses, in words.
func (c *cluster) accounts(choose func(*trail) bool) (found []account) {
	now := c.circumstances()
	c.trails.read(func(all []*trail) {
		for _, t := range all {
			if choose(t) {
				found = append(found, account{t.title, t.began, t.describe(c.nameAt, now.outlookOf(t, all)), t.tellers(c.nameAt)})
			}
		}
	})
	return found
}

func (c *cluster) nameAt(i int) string { return c.places[i].name }
