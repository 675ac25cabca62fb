package api

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	. "github.com/hearsay-gossip/hearsay"
)

func TestSeedsThatResolveOnlyThemselvesWarnOfTwoClusters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVirtual(t)
		a, b := []string{addrOf(1).Addr().String()}, []string{addrOf(2).Addr().String()}
		resolvers := []*switchedResolver{new(switchedResolver), new(switchedResolver)}
		resolvers[0].use(fakeResolver{"a.example": a})
		resolvers[1].use(fakeResolver{"b.example": b})
		var nodes []*Node
		for i := range 4 {
			nodes = append(nodes, v.start(i+1, func(c *Config) { c.Seeds, c.Resolver = []string{"a.example", "b.example"}, resolvers[i%2] }))
		}
		want := func(members int, names ...string) {
			t.Helper()
			time.Sleep(time.Minute)
			for i, name := range names {
				s := nodes[i].Stats()
				if s.Alive != members || s.JoinProblem != "" || (s.SeedProblem == "") != (name == "") || !strings.Contains(s.SeedProblem, name) {
					t.Errorf("node %d has %d members, and the problems %q and %q", i, s.Alive, s.JoinProblem, s.SeedProblem)
				}
			}
		}
		want(2, "b.example", "a.example", "", "")
		for _, r := range resolvers {
			r.use(fakeResolver{"a.example": a, "b.example": b})
		}
		want(4, "", "", "", "")
		resolvers[0].use(fakeResolver{"a.example": a})
		want(4, "", "", "", "")
	})
}
