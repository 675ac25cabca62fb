package demo

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/frontend/trace"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/member"
)

func TestATrailSaysHowNewsSpread(t *testing.T) {
	type told struct {
		node, from int
		way        trace.Way
	}
	for name, c := range map[string]struct {
		kind    trace.Kind
		steps   []told
		lost    []loss
		missing int
		want    string
	}{
		"directly": {
			kind: trace.Fact, steps: []told{{0, nobody, trace.Own}, {1, 0, trace.Broadcast}, {2, 0, trace.Broadcast}, {1, 2, trace.Rumor}},
			want: "ada told all 2 other nodes directly, because a cluster this small needs no relays. The last node reached was cleo, after 2.00 ms: ada → cleo.",
		},
		"repaired": {
			kind: trace.Fact, steps: []told{{0, nobody, trace.Own}, {1, 0, trace.Broadcast}, {2, 1, trace.Pull}, {3, 2, trace.AntiEntropy}},
			lost: []loss{{from: 0, to: 1}, {from: 0, to: 4}}, missing: 1,
			want: "ada told 1 node. The other 2 received it from peer to peer, passed on by 2 nodes. 2 packets did not arrive. 1 node got it when it was sent again, " +
				"1 node got it by asking a peer for it, 1 node got it by comparing state with a peer (anti-entropy). " +
				"The last node reached was dan, after 3.00 ms: ada → bob → cleo → dan. 1 running node has not heard it.",
		},
		"a witness is no teller": {
			kind: trace.Suspicion, steps: []told{{0, 3, trace.Rumor}, {1, nobody, trace.Own}, {3, 0, trace.Piggyback}},
			want: "ada and 1 other node detected it first. 1 node heard it by gossip, from peer to peer. The last node reached was dan, after 2.00 ms: ada → dan.",
		},
	} {
		news := trail{news: trace.News{Kind: c.kind}, began: t0, lost: c.lost, at: make(map[int]int)}
		for i, s := range c.steps {
			news.add(s.node, s.from, s.way, t0.Add(time.Duration(i)*time.Millisecond))
		}
		if got := strings.Join(news.describe(nameOf, outlook{missing: make([]int, c.missing)}), " "); got != c.want {
			t.Errorf("%s:\n got %s\nwant %s", name, got, c.want)
		}
	}
}

func TestDeathsDoNotPushUpdatesOut(t *testing.T) {
	var ts trails
	ts.learnt(0, nobody, 0, &trace.Report{News: trace.News{Kind: trace.Fact}, Key: "k", Way: trace.Own}, "ada")
	for i := range 3 * trailsMax {
		ts.learnt(0, nobody, 1, &trace.Report{News: trace.News{Kind: trace.Death, Seq: uint64(i)}, Way: trace.Own}, "bob")
	}
	if len(ts.all) != trailsMax+1 || len(ts.by) != len(ts.all) || ts.all[0].news.Kind != trace.Fact {
		t.Errorf("%d trails, %d in the index, the oldest is %+v", len(ts.all), len(ts.by), ts.all[0])
	}
}

// awaitTrail returns the first trail of a kind about a node, once it has reached some nodes.
func awaitTrail(ctx context.Context, t *testing.T, c *cluster, kind trace.Kind, subject, nodes int) *trailBody {
	t.Helper()
	id, reached := c.trails.await(ctx, 0, kind, c.places[subject].identity.ID(), nodes)
	if reached < nodes {
		t.Fatalf("%s of %s came to %d of %d nodes", kind, c.nameAt(subject), reached, nodes)
	}
	body, has := c.body(id), make(map[string]bool)
	for _, s := range body.Steps {
		if has[s.To] || s.From != "" && !has[s.From] {
			t.Errorf("%s is told twice, or by a node that does not know: %+v", s.To, body.Steps)
		}
		has[s.To] = true
	}
	return body
}

// The hops that the protocol counts in its packets are a witness that shares no code with the trails.
func TestThePathOfAMessageHasTheHopsThatTheProtocolCounted(t *testing.T) {
	ctx, c := up(t)
	var inboxes []<-chan hearsay.Message
	for i := range NodesMin {
		inboxes = append(inboxes, c.node(i).MessageChannel(ctx, topic))
	}
	if _, err := c.node(2).Broadcast(ctx, hearsay.Message{Topic: topic, Payload: []byte("x")}); err != nil {
		t.Fatal(err)
	}
	awaitTrail(ctx, t, c, trace.Message, 2, NodesMin)
	for i, inbox := range inboxes {
		m := <-inbox
		c.trails.read(func(all []*trail) {
			news := all[slices.IndexFunc(all, func(t *trail) bool { return t.news.Kind == trace.Message })]
			if path := news.path(i); len(path)-1 != m.Hops || path[0] != 2 {
				t.Errorf("path %v for a message that took %d hops", path, m.Hops)
			}
		})
	}
}

func TestATrailShowsTheRepairAfterAPartition(t *testing.T) {
	ctx, c := up(t)
	c.cut() // ada, bob and cleo; dan and eve
	if _, err := c.node(0).Facts("").Put(ctx, "k", "v"); err != nil {
		t.Fatal(err)
	}
	if body := awaitTrail(ctx, t, c, trace.Fact, 0, 3); !slices.Equal(body.Missing, []string{"dan", "eve"}) {
		t.Errorf("during the partition: %+v", body)
	}
	c.heal()
	body := awaitTrail(ctx, t, c, trace.Fact, 0, NodesMin)
	if len(body.Missing) > 0 || len(body.Losses) == 0 || slices.ContainsFunc(body.Losses, func(l trailStep) bool { return l.To != "dan" && l.To != "eve" }) {
		t.Errorf("after the partition: %+v", body)
	}
}

func TestADeathHasATrail(t *testing.T) {
	testsize.Slow(t)
	ctx, c := up(t)
	gone := c.journal.expect([]int{0, 1, 3, 4}, seesDead([]member.NodeID{c.places[2].identity.ID()}))
	if err := c.kill(2); err != nil {
		t.Fatal(err)
	}
	awaitGoal(ctx, t, gone)
	if body := awaitTrail(ctx, t, c, trace.Death, 2, NodesMin-1); body.Title != "cleo is declared dead" || body.Steps[0].Way != trace.Own || len(body.Missing) > 0 {
		t.Errorf("%+v", body)
	}
}
