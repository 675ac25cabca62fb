package demo

import (
	"context"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/member"
)

// stage is the cluster behind the live view: a [cluster], or a mock in tests.
type stage interface {
	// look returns the cluster at this moment, and how the entry f spread.
	look(f entry) frame
	// since returns what was noticed; see journal.
	since(first int) ([]notice, int)
	// traffic asks every node for its numbers.
	traffic() traffic
	// find returns the node of an identity.
	find(id member.NodeID) (int, bool)

	start(ctx context.Context, i int) error
	kill(i int) error
	leave(ctx context.Context, i int) (hearsay.LeaveReport, error)
	set(ctx context.Context, i int, key, value string) (entry, error)
	cut()
	heal()
}

// frame is a cluster at one moment.
type frame struct {
	at       time.Time
	page     string // where a browser shows the nodes
	nodes    []seen
	cut      bool
	arrivals map[int]arrival // of the entry that was asked for, at nodes that run
	news     account         // the newest; zero if there is none
	sharded  mapView         // zero without a page
}

// seen is a node as the others see it.
type seen struct {
	name    string
	running bool
	frozen  bool
	serves  bool      // the page: it cannot be ended
	holds   bool      // a share of the map
	began   time.Time // when it was started last
	ended   time.Time // when it was ended last; zero if it never was
	side    int       // 0 or 1 while the cluster is cut
	// votes counts, by state, the running nodes on its side that know it,
	// itself not included.
	votes [member.Left + 1]int
	// lost is how many running nodes on the other side list it as gone.
	lost int
}

// state returns the state in which most nodes see this one; of equally frequent ones the
// worse. It reports false if no node knows it.
func (s *seen) state() (member.State, bool) {
	var most member.State
	known := false
	for state, votes := range s.votes {
		if votes > 0 && votes >= s.votes[most] {
			most, known = member.State(state), true
		}
	}
	return most, known
}

// holdersSpared is how many holders of the map a random choice leaves running, if it can: one for each copy.
const holdersSpared = 3

// victimsAmong narrows down the nodes of which a random one is to be ended or paused. It prefers the holders of the map, so
// that shards move, but spares the last ones.
func (f *frame) victimsAmong(candidates []int) []int {
	var holders, others []int
	for _, i := range candidates {
		if f.nodes[i].holds {
			holders = append(holders, i)
		} else {
			others = append(others, i)
		}
	}
	if len(holders) > holdersSpared || len(others) == 0 {
		return holders
	}
	return others
}

func (c *cluster) look(f entry) frame {
	running := c.running()
	out := frame{at: time.Now(), nodes: make([]seen, len(c.places)), arrivals: c.trails.arrivals(f, running)}
	c.mu.Lock()
	out.cut = c.side != nil
	for i, p := range c.places {
		out.nodes[i] = seen{
			name: p.name, running: p.node != nil, frozen: p.frozen, serves: c.page != nil && i == server, began: p.began, ended: p.ended,
		}
		if out.cut {
			out.nodes[i].side = c.side[i]
		}
	}
	c.mu.Unlock()
	if c.page != nil {
		out.page, out.sharded = c.page.url(), c.page.mapView()
		for _, i := range c.page.holders() {
			out.nodes[i].holds = true
		}
	}
	latest := c.trails.latest()
	if found := c.accounts(func(t *trail) bool { return t.id == latest }); len(found) > 0 {
		out.news = found[0]
	}
	c.journal.read(func(views []view) {
		for _, i := range running {
			for id, state := range views[i].states {
				subject, ours := c.index[id]
				switch {
				case !ours || subject == i:
				case out.nodes[subject].side == out.nodes[i].side:
					out.nodes[subject].votes[state]++
				case state.Gone():
					out.nodes[subject].lost++
				}
			}
		}
	})
	return out
}

func (c *cluster) since(first int) ([]notice, int) { return c.journal.since(first) }

func (c *cluster) find(id member.NodeID) (int, bool) {
	i, ours := c.index[id]
	return i, ours
}

// traffic is what the nodes have sent, and whether they agree.
type traffic struct {
	at    time.Time
	sent  map[int]sent // by node that runs
	agree int          // how many have the most common view
}

// sent is what a node has sent since it was started.
type sent struct{ packets, bytes uint64 }

func (c *cluster) traffic() traffic {
	out := traffic{at: time.Now(), sent: make(map[int]sent)}
	roots := make(map[uint64]int)
	for _, i := range c.running() {
		node := c.node(i)
		if node == nil {
			continue // ended in between
		}
		s := node.Stats()
		out.sent[i] = sent{s.DatagramsSent + s.FramesSent, s.DatagramBytesSent + s.StreamBytesSent}
		roots[s.Root]++
		out.agree = max(out.agree, roots[s.Root])
	}
	return out
}

// rate is what one node sends in a second, on average over the nodes.
type rate struct{ packets, bytes float64 }

// rateBetween compares two readings. Only nodes that ran at both count.
func rateBetween(old, now traffic) rate {
	var packets, bytes float64
	nodes := 0
	for i, n := range now.sent {
		o, ok := old.sent[i]
		if !ok || n.packets < o.packets { // started in between
			continue
		}
		nodes++
		packets += float64(n.packets - o.packets)
		bytes += float64(n.bytes - o.bytes)
	}
	elapsed := now.at.Sub(old.at).Seconds()
	if nodes == 0 || elapsed <= 0 {
		return rate{}
	}
	per := elapsed * float64(nodes)
	return rate{packets / per, bytes / per}
}
