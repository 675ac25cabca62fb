package demo

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/frontend/trace"
	"github.com/hearsay-gossip/hearsay/member"
)

func TestATrailWaitsOnlyForNodesThatCanStillGetItsNews(t *testing.T) {
	ada, bob := member.NodeID{1}, member.NodeID{2}
	before, after := t0.Add(-time.Second), t0.Add(time.Second)
	// All news is about bob or from him, and only ada has it.
	news := func(id int, kind trace.Kind, key string) *trail {
		return &trail{id: id, news: trace.News{Kind: kind, Subject: bob, Epoch: 5, Seq: 2}, title: fmt.Sprint("news ", id), entry: entry{bob, key}, began: t0, at: map[int]int{0: 0}, heard: map[int]time.Time{0: t0}}
	}
	// only returns news that only one node has had, most recently at some time.
	only := func(id int, kind trace.Kind, node int, at time.Time) *trail {
		n := news(id, kind, "k")
		n.at, n.heard = map[int]int{node: 0}, map[int]time.Time{node: at}
		return n
	}
	const lost = "Lost with the nodes that had it"
	byAda := news(2, trace.Fact, "k")
	byAda.entry.owner = ada
	for name, c := range map[string]struct {
		trails    []*trail // the first is examined
		alive     claim    // of bob
		restarted int      // a node other than ada, or 0
		ending    string
		missing   string
	}{
		"a write of a node that is down": {trails: []*trail{only(1, trace.Fact, 4, t0)}, ending: lost},
		"a write of a restarted node":    {trails: []*trail{only(1, trace.Fact, 2, t0)}, restarted: 2, ending: lost},
		"a write that was fetched again": {trails: []*trail{only(1, trace.Fact, 2, after)}, restarted: 2, missing: "[0 3]"},
		"a message of a restarted node":  {trails: []*trail{only(1, trace.Message, 2, t0)}, restarted: 2, ending: lost},
		"a value before a lost one":      {trails: []*trail{news(1, trace.Fact, "k"), only(2, trace.Fact, 4, t0)}, missing: "[2 3]"},
		"a write":                        {trails: []*trail{news(1, trace.Fact, "k"), news(2, trace.Fact, "other")}, restarted: 2, missing: "[2 3]"},
		"an overwritten value":           {trails: []*trail{news(1, trace.Fact, "k"), byAda}, ending: "Replaced by a later update: news 2."},
		"the value that overwrites":      {trails: []*trail{byAda, news(1, trace.Fact, "k")}, missing: "[2 3]"},
		"overwritten metadata":           {trails: []*trail{news(1, trace.Metadata, "k"), news(2, trace.Metadata, "k")}, ending: "Replaced by"},
		"metadata of an earlier run":     {trails: []*trail{news(1, trace.Metadata, "k")}, restarted: 1, ending: "has stopped"},
		"a message":                      {trails: []*trail{news(1, trace.Message, "k"), news(2, trace.Message, "k")}, restarted: 2, missing: "[3]"},
		"a suspicion":                    {trails: []*trail{news(1, trace.Suspicion, "")}, alive: claim{5, 2}, missing: "[2 3]"},
		"a suspicion before a death":     {trails: []*trail{news(1, trace.Suspicion, ""), news(2, trace.Death, "")}, ending: "Replaced by"},
		"a refuted suspicion":            {trails: []*trail{news(1, trace.Suspicion, ""), news(2, trace.Death, "")}, alive: claim{5, 3}, ending: "refuted"},
		"the death of a restarted node":  {trails: []*trail{news(1, trace.Death, "")}, alive: claim{6, 0}, ending: "restarted"},
	} {
		now := circumstances{
			index: map[member.NodeID]int{ada: 0, bob: 1}, running: []int{0, 1, 2, 3},
			began: []time.Time{before, before, before, before, {}}, alive: map[member.NodeID]claim{bob: c.alive},
		}
		if c.restarted > 0 {
			now.began[c.restarted] = after
		}
		got := now.outlookOf(c.trails[0], c.trails)
		if c.ending != "" {
			c.missing = "[]"
		}
		if (got.ending == "") != (c.ending == "") || !strings.Contains(got.ending, c.ending) || fmt.Sprint(got.missing) != c.missing {
			t.Errorf("%s: %+v, want %q and %s", name, got, c.ending, c.missing)
		}
	}
}
