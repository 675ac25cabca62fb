package mapstatus

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/hearsaytest"
	"github.com/hearsay-gossip/hearsay/internal/agent/problem"
	"github.com/hearsay-gossip/hearsay/internal/frontend/sharding"
	"github.com/hearsay-gossip/hearsay/internal/lab/testseed"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/shard"
)

// viewers is how many nodes hold no map. They come first, and keep the cluster on the larger side when holders crash.
const viewers = 3

// cluster has programs that hold the map "carts", and looks at them from node 0, as an agent would.
type cluster struct {
	*hearsaytest.Cluster
	t    *testing.T
	maps sync.Map // by node
	late sync.Map // the nodes that do not open the map when they start
}

func withCluster(t *testing.T, holders int, disks bool, opts shard.Options[string], test func(t *testing.T, c *cluster)) {
	testsize.Medium(t)
	synctest.Test(t, func(t *testing.T) {
		c := &cluster{t: t}
		opts.Merge = shard.Later[string]
		c.Cluster = hearsaytest.New(t, hearsaytest.Options{
			Nodes: viewers + holders, Disks: disks, Seed: testseed.Shift(uint64(0)),
			Config: func(i int, cfg *hearsay.Config) { cfg.Zone = fmt.Sprint("z", i%3) },
			Program: func(ctx context.Context, i int, node *hearsay.Node) {
				if _, isLate := c.late.Load(i); i < viewers || isLate {
					return
				}
				m, err := shard.Open(ctx, node, "carts", opts)
				if err != nil {
					t.Error(err)
				}
				c.maps.Store(i, m)
			},
		})
		c.await("the map has settled", func(s api.MapStatus) bool { return s.Settled && len(s.Members) == holders })
		test(t, c)
	})
}

func everybody(string) bool { return true }

func (c *cluster) reader() Reader { return Reader{Node: c.Node(0)} }

func (c *cluster) at(i int) *shard.Map[string] {
	m, _ := c.maps.Load(i)
	return m.(*shard.Map[string])
}

func (c *cluster) status() api.MapStatus {
	s, _ := c.reader().One(c.t.Context(), "carts", everybody)
	return s
}

func (c *cluster) await(what string, holds func(api.MapStatus) bool) (s api.MapStatus) {
	c.t.Helper()
	for range 300 {
		if s = c.status(); holds(s) {
			return s
		}
		time.Sleep(time.Second)
	}
	c.t.Fatalf("never: %s; the status is %+v", what, s)
	return s
}

// published returns the problems that the programs have told the cluster, each as "code: cause".
func (c *cluster) published() (all []string) {
	for id, value := range c.Node(0).MetaByMember(problem.Key) {
		m, _ := c.Node(0).LookupID(id)
		for _, p := range problem.Decode(&m, value) {
			all = append(all, string(p.Code)+": "+p.Cause)
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

func (c *cluster) awaitPublished(want ...string) {
	c.t.Helper()
	for range 100 {
		if slices.Equal(c.published(), want) {
			return
		}
		time.Sleep(time.Second)
	}
	c.t.Fatalf("the published problems are %q, want %q", c.published(), want)
}

func (c *cluster) fill(keys, size int) (refused int) {
	for k := range keys {
		err := c.at(viewers).Put(c.t.Context(), fmt.Sprint("secret-", k), strings.Repeat("x", size))
		if errors.Is(err, shard.ErrFull) {
			refused++
		} else if err != nil {
			c.t.Fatal(err)
		}
	}
	return refused
}

func states(s api.MapStatus) string {
	var all []string
	for _, m := range s.Members {
		all = append(all, m.Name+" "+m.State)
	}
	return strings.Join(all, ", ")
}

func TestANodeOutsideAMapSeesItsNumbersAndLocatesKeys(t *testing.T) {
	withCluster(t, 4, false, shard.Options[string]{}, func(t *testing.T, c *cluster) {
		c.fill(100, 10)
		time.Sleep(time.Second)
		s := c.status()
		var keys, owned int
		for i, m := range s.Members {
			keys, owned = keys+m.Keys, owned+m.Owned
			if m.Zone != fmt.Sprint("z", i%3) || m.Bytes != c.at(viewers+i).Stats().Bytes || m.MaxBytes != 1<<30 || !m.Reported {
				t.Errorf("member %+v", m)
			}
		}
		if s.Keys != 100 || keys != 300 || owned != 256 || s.FewestCopies != 3 || s.Partial || len(s.Problems) > 0 {
			t.Errorf("%d copies in %d shards, and %+v", keys, owned, s)
		}
		for _, key := range []string{"", "a", "b/c", "\xff"} {
			at, err := c.reader().Locate(t.Context(), "carts", key, everybody)
			want := c.at(viewers).Locate(key)
			if err != nil || len(at.Members) != len(want) {
				t.Fatalf("%q is at %+v, %v", key, at, err)
			}
			for i, m := range at.Members {
				if m.ID != want[i].String() || m.Owner != (i == 0) {
					t.Errorf("%q is at %+v, want %v", key, at, want)
				}
			}
		}
		if _, err := c.reader().One(t.Context(), "cart", everybody); !errors.Is(err, ErrUnknown) {
			t.Errorf("another name: %v", err)
		}
	})
}

func TestTheOwnerOfAHotKeyIsBusyWhileTheCallsLast(t *testing.T) {
	withCluster(t, 3, false, shard.Options[string]{}, func(t *testing.T, c *cluster) {
		ticks := time.Tick(5 * time.Millisecond)
		for range 2000 {
			<-ticks
			if _, _, err := c.at(viewers).Get(t.Context(), "hot"); err != nil {
				t.Fatal(err)
			}
		}
		owner := c.at(viewers).Locate("hot")[0].String()
		for _, m := range c.status().Members {
			isNear := m.CallsPerSecond > 190 && m.CallsPerSecond < 210
			if isOwner := m.ID == owner; m.Busy != isOwner || isNear != isOwner {
				t.Errorf("%+v, and the owner is %s", m, owner)
			}
		}
		time.Sleep(15 * time.Second)
		if s := c.status(); s.CallsPerSecond != 0 {
			t.Errorf("an idle map has %v calls a second", s.CallsPerSecond)
		}
	})
}

func TestAFullMapIsAProblemUntilKeysAreDeleted(t *testing.T) {
	withCluster(t, 3, false, shard.Options[string]{MaxBytes: 256 << 10}, func(t *testing.T, c *cluster) {
		if c.fill(100, 4000) == 0 {
			t.Fatal("no write was refused")
		}
		c.awaitPublished(`map-full: the map "carts" has reached its memory limit of 256 KiB, and refuses writes that add data`)
		s := c.status()
		if len(s.Problems) != 1 || !strings.Contains(s.Problems[0].Remedy, "MaxBytes") || !slices.ContainsFunc(s.Members, func(m api.MapMember) bool { return m.Full }) {
			t.Errorf("%+v", s)
		}
		remove := func(keys int) {
			for k := range keys {
				if err := c.at(viewers).Delete(t.Context(), fmt.Sprint("secret-", k)); err != nil {
					t.Fatal(err)
				}
			}
		}
		remove(5)
		c.awaitPublished(`map-nearly-full: the map "carts" uses more than 80 % of its memory limit of 256 KiB`)
		remove(50)
		c.awaitPublished()
	})
}

func TestAFullCacheAndASmallMapAreNoProblem(t *testing.T) {
	withCluster(t, 2, false, shard.Options[string]{Cache: true, MaxBytes: 256 << 10}, func(t *testing.T, c *cluster) {
		c.fill(200, 4000)
		time.Sleep(time.Minute)
		c.awaitPublished()
	})
	withCluster(t, 2, false, shard.Options[string]{}, func(t *testing.T, c *cluster) {
		time.Sleep(time.Minute)
		c.awaitPublished()
		if s := c.status(); s.FewestCopies != 2 || s.Copies != 3 {
			t.Errorf("%+v", s)
		}
	})
}

func TestALostHostLeavesTooFewCopiesUntilAnotherJoins(t *testing.T) {
	withCluster(t, 3, false, shard.Options[string]{}, func(t *testing.T, c *cluster) {
		c.fill(20, 10)
		c.Partition([]int{0, 1, 2, 3, 4}, []int{5})
		if s := c.status(); s.Settled || !s.Partial || states(s) != "n3 serving, n4 serving, n5 silent" {
			t.Errorf("right after the loss: %+v", s)
		}
		c.Crash(5)
		c.awaitPublished(`map-copies-low: keys of the map "carts" have only 2 of their 3 copies; not running: n5`)
		if s := c.status(); !s.Settled || s.Keys != 20 || states(s) != "n3 serving, n4 serving, n5 dead" {
			t.Errorf("later: %+v", s)
		}
		c.Heal()
		c.Add()
		c.awaitPublished()
	})
}

func TestUnavailableKeysNameTheirMembersAndBecomeALoss(t *testing.T) {
	withCluster(t, 4, true, shard.Options[string]{Copies: 2}, func(t *testing.T, c *cluster) {
		c.fill(50, 10)
		c.Crash(4)
		c.Crash(5)
		s := c.await("shards are unavailable", func(s api.MapStatus) bool { return s.Unavailable > 0 && s.Moving == 0 && !s.Partial })
		if s.Settled || !strings.HasSuffix(s.Summary, "of 256 shards are unavailable") {
			t.Errorf("%+v", s)
		}
		c.awaitPublished(`map-unavailable: keys of the map "carts" are unavailable, and it waits for "n4", "n5"`)

		hidden, _ := c.reader().One(t.Context(), "carts", func(name string) bool { return name == "n3" })
		if text := fmt.Sprintf("%+v", hidden); len(hidden.Problems) == 0 || strings.Contains(text, "n4") || strings.Contains(text, "n6") {
			t.Errorf("a token for n3 sees %s", text)
		}
		if all := c.reader().All(t.Context(), func(name string) bool { return name == "n0" }); len(all) > 0 {
			t.Errorf("a token for n0 sees %+v", all)
		}

		if err := errors.Join(c.Node(0).Retire(t.Context(), "n4"), c.Node(0).Retire(t.Context(), "n5")); err != nil {
			t.Fatal(err)
		}
		c.awaitPublished(`map-keys-lost: keys of the map "carts" are lost or outdated, because the members that had them are gone`)
		after := c.await("the map has settled", func(s api.MapStatus) bool { return s.Settled })
		if after.Lost != s.Unavailable || states(after) != "n3 serving, n6 serving" {
			t.Errorf("%d shards were unavailable, and now: %+v", s.Unavailable, after)
		}
	})
}

func TestAMapWithoutRunningMembersIsDown(t *testing.T) {
	withCluster(t, 2, false, shard.Options[string]{}, func(t *testing.T, c *cluster) {
		down := func() []string { return Down(c.Node(0), c.Node(0).Stats().Down) }
		c.Crash(3)
		c.await("one is dead", func(s api.MapStatus) bool { return states(s) == "n3 dead, n4 serving" })
		if causes := down(); len(causes) > 0 {
			t.Errorf("with one member left: %q", causes)
		}
		c.Crash(4)
		s := c.await("both are dead", func(s api.MapStatus) bool { return states(s) == "n3 dead, n4 dead" })
		want := `no member of the map "carts" is running; missing: n3, n4`
		if !slices.Equal(down(), []string{want}) || s.Settled || len(s.Problems) != 1 || s.Problems[0].Cause != want {
			t.Errorf("%q, and %+v", down(), s)
		}
		if _, err := c.reader().Locate(t.Context(), "carts", "k", everybody); !errors.Is(err, ErrNoAnswer) {
			t.Errorf("locate: %v", err)
		}
	})
}

func TestAMapWhoseMembersHaveAllStoppedIsDownUntilTheyAreRetired(t *testing.T) {
	withCluster(t, 2, true, shard.Options[string]{}, func(t *testing.T, c *cluster) {
		down := func() []string {
			time.Sleep(10 * time.Second)
			return Down(c.Node(0), c.Node(0).Stats().Down)
		}
		c.fill(20, 10)
		if causes := down(); len(causes) > 0 {
			t.Errorf("while all run: %q", causes)
		}
		if err := c.Stop(3); err != nil {
			t.Fatal(err)
		}
		if causes := down(); len(causes) > 0 {
			t.Errorf("with one member left: %q", causes)
		}
		if err := c.Stop(4); err != nil {
			t.Fatal(err)
		}
		want := `no member of the map "carts" is running; missing: n3, n4`
		if causes := down(); !slices.Equal(causes, []string{want}) {
			t.Errorf("after both have stopped: %q", causes)
		}
		if s := c.status(); s.Settled || states(s) != "n3 stopped, n4 stopped" || len(s.Problems) != 1 {
			t.Errorf("after both have stopped: %+v", s)
		}
		if err := errors.Join(c.Node(1).Retire(t.Context(), "n3"), c.Node(1).Retire(t.Context(), "n4")); err != nil {
			t.Fatal(err)
		}
		if causes := down(); len(causes) > 0 {
			t.Errorf("after both were retired: %q", causes)
		}
	})
}

func TestAMapThatARunningMemberHasClosedIsNotDown(t *testing.T) {
	withCluster(t, 2, true, shard.Options[string]{}, func(t *testing.T, c *cluster) {
		c.fill(20, 10)
		time.Sleep(10 * time.Second)
		if err := errors.Join(c.Stop(3), c.at(4).Close(t.Context())); err != nil {
			t.Fatal(err)
		}
		time.Sleep(10 * time.Second)
		if causes := Down(c.Node(0), c.Node(0).Stats().Down); len(causes) > 0 {
			t.Errorf("%q", causes)
		}
	})
}

func TestAHandOverShowsItsProgress(t *testing.T) {
	withCluster(t, 3, true, shard.Options[string]{}, func(t *testing.T, c *cluster) {
		c.fill(300, 10)
		c.SetLatency(50 * time.Millisecond)
		c.Add()
		s := c.await("shards move", func(s api.MapStatus) bool { return s.Moving > 0 })
		if s.Settled || s.Summary != fmt.Sprint(s.Moving, " of 256 shards are moving") || s.Members[3].Moving == 0 {
			t.Errorf("%+v", s)
		}
		c.await("the map has settled", func(s api.MapStatus) bool { return s.Settled && s.Keys == 300 && s.Members[3].Owned > 0 })
		if err := c.Stop(3); err != nil {
			t.Fatal(err)
		}
		c.await("the stopped member is listed", func(s api.MapStatus) bool { return s.Settled && strings.HasPrefix(states(s), "n3 stopped, n4 serving") })
	})
}

func TestAMemberThatDoesNotAnswerIsListedWithoutNumbers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := &cluster{t: t, Cluster: hearsaytest.New(t, hearsaytest.Options{Nodes: 2})}
		status := fmt.Sprintf(`{"Epoch":%d,"Phase":3}`, c.Node(1).Self().Epoch)
		err := errors.Join(c.Node(1).SetMeta(t.Context(), "shard/carts", []byte(status)), c.Node(1).SetMeta(t.Context(), "shard/other", []byte("no member status")))
		if err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		all := c.reader().All(t.Context(), everybody)
		if len(all) != 1 || all[0].Settled || !all[0].Partial || states(all[0]) != "n1 silent" || all[0].Members[0].Reported {
			t.Errorf("%+v", all)
		}
		if _, err := c.reader().Locate(t.Context(), "carts", "k", everybody); !errors.Is(err, ErrNoAnswer) {
			t.Errorf("locate: %v", err)
		}
	})
}

func TestAMapThatTheAgentStillReadsIsNotSettled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := hearsaytest.New(t, hearsaytest.Options{Nodes: 1})
		all := Reader{Node: c.Node(0), Opening: func() []string { return []string{"carts"} }}.All(t.Context(), everybody)
		if len(all) != 1 || all[0].Settled || !all[0].Uncounted || all[0].Members[0].Reported || states(all[0]) != "n0 opening" {
			t.Errorf("%+v", all)
		}
	})
}

func TestARunningMemberWithoutItsMapIsNotCalledStopped(t *testing.T) {
	withCluster(t, 2, true, shard.Options[string]{}, func(t *testing.T, c *cluster) {
		if err := c.at(4).Close(t.Context()); err != nil {
			t.Fatal(err)
		}
		c.await("the member runs without the map", func(s api.MapStatus) bool { return states(s) == "n3 serving, n4 unopened" })
		if err := c.Stop(4); err != nil {
			t.Fatal(err)
		}
		c.await("the member has stopped", func(s api.MapStatus) bool { return states(s) == "n3 serving, n4 stopped" })
	})
}

func TestTheStateOfAnAbsentMemberFollowsItsNode(t *testing.T) {
	holders := []holder{{status: &sharding.Status{Absent: []sharding.Absent{{ID: member.NodeID{1}, Name: "n1"}}}}}
	for state, want := range map[member.State]string{
		member.Alive: "unopened", member.Suspect: "silent", member.Dead: "dead", member.Left: "stopped",
		0: "stopped", // this agent has never met it
	} {
		rows := withAbsent(nil, holders, func(member.NodeID) (hearsay.Member, bool) { return hearsay.Member{State: state}, state != 0 })
		if len(rows) != 1 || rows[0].State != want {
			t.Errorf("%v: got %+v, want %s", state, rows, want)
		}
	}
}

// restartLate restarts a holder, which then does not open the map.
func (c *cluster) restartLate(i int) {
	c.late.Store(i, true)
	if err := c.Stop(i); err != nil && !errors.Is(err, shard.ErrLastCopy) {
		c.t.Fatal(err)
	}
	if err := c.Restart(i); err != nil {
		c.t.Fatal(err)
	}
	time.Sleep(5 * time.Second)
}

func TestAMapIsNotSettledWhileARestartedMemberOpensIt(t *testing.T) {
	for name, test := range map[string]struct {
		agent          *Reader // nil for a program
		atFirst, later string
	}{
		"a program":                         {nil, "opening", "unopened"},
		"an agent that reads its files":     {&Reader{Shares: []Share{{Name: "carts"}}}, "opening", "opening"},
		"an agent that has dropped the map": {&Reader{Shares: []Share{{Name: "other"}}}, "unopened", "unopened"},
		"an agent that has failed": {
			&Reader{Shares: []Share{{Name: "carts"}}, NotHeld: func() map[string]string { return map[string]string{"carts": "no disk"} }},
			"unopened", "unopened",
		},
	} {
		t.Run(name, func(t *testing.T) {
			withCluster(t, 2, true, shard.Options[string]{}, func(t *testing.T, c *cluster) {
				c.restartLate(4)
				if test.agent != nil {
					test.agent.Node = c.Node(4)
					test.agent.Answer(t.Context())
				}
				for _, want := range []string{test.atFirst, test.later} {
					if s := c.status(); states(s) != "n3 serving, n4 "+want || s.Settled != (want == "unopened") || s.Partial {
						t.Errorf("want %s: %+v", want, s)
					}
					time.Sleep(openingMax + time.Minute)
				}
			})
		})
	}
}

func TestAMapWhoseMembersAreAllOpeningItHasUnavailableKeys(t *testing.T) {
	withCluster(t, 1, true, shard.Options[string]{}, func(t *testing.T, c *cluster) {
		c.fill(20, 10)
		time.Sleep(10 * time.Second)
		c.restartLate(3)
		if s := c.status(); states(s) != "n3 opening" || s.Settled || !s.Uncounted || !strings.HasPrefix(s.Summary, "all keys are unavailable") {
			t.Errorf("%+v", s)
		}
	})
}

func TestTheFirstMemberToReturnSaysWhomTheKeysWaitFor(t *testing.T) {
	withCluster(t, 3, true, shard.Options[string]{}, func(t *testing.T, c *cluster) {
		c.fill(20, 10)
		time.Sleep(10 * time.Second)
		for i := range viewers + 3 {
			c.Crash(i)
		}
		if err := c.Restart(3); err != nil {
			t.Fatal(err)
		}
		for range 2 { // a wait of this length would also be a stall
			time.Sleep(10 * time.Second)
			s, err := Reader{Node: c.Node(3)}.One(t.Context(), "carts", everybody)
			if err != nil || s.Summary != "all keys are unavailable" || !s.Uncounted || len(s.Problems) != 1 {
				t.Fatalf("%+v, %v", s, err)
			}
			if p := s.Problems[0]; p.Code != api.ProblemMapUnavailable || !strings.Contains(p.Cause, "n4") || !strings.Contains(p.Remedy, "Start") {
				t.Errorf("%+v", p)
			}
			time.Sleep(2 * time.Minute)
		}
	})
}

func TestAMapNearItsLimitIsFullForFiveMinutesAfterARefusal(t *testing.T) {
	withCluster(t, 2, false, shard.Options[string]{MaxBytes: 256 << 10}, func(t *testing.T, c *cluster) {
		if c.fill(300, 1000) == 0 {
			t.Fatal("no write was refused")
		}
		time.Sleep(10 * time.Second)
		for k := 0; c.at(viewers).Stats().Bytes > 250<<10; k++ {
			if err := c.at(viewers).Delete(t.Context(), fmt.Sprint("secret-", k)); err != nil {
				t.Fatal(err)
			}
		}
		for _, want := range []api.ProblemCode{api.ProblemMapFull, api.ProblemMapNearlyFull} {
			time.Sleep(4 * time.Minute)
			if s := c.status(); len(s.Problems) != 1 || s.Problems[0].Code != want || s.Members[0].Full {
				t.Errorf("want %s: %+v", want, s)
			}
		}
	})
}

func TestACacheReportsItsLoads(t *testing.T) {
	load := func(_ context.Context, key string) (string, bool, error) {
		if key == "large" {
			return strings.Repeat("v", shard.ValueMax+1), true, nil
		}
		return "v", true, nil
	}
	withCluster(t, 1, false, shard.Options[string]{Cache: true, Load: load}, func(t *testing.T, c *cluster) {
		for _, key := range []string{"a", "b", "a", "large"} {
			if _, _, err := c.at(viewers).Get(t.Context(), key); err != nil {
				t.Fatal(err)
			}
		}
		s := c.status()
		if m := s.Members[0]; s.Loads != 3 || s.Bypasses != 1 || m.Loads != 3 || m.Bypasses != 1 {
			t.Errorf("got %+v, want 3 loads, of which 1 has bypassed the cache", s)
		}
	})
}
