package simulated

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/ring"
	"github.com/hearsay-gossip/hearsay/sim"
)

// These tests use the nodes of a lab, which drive an observer. internal/lab/views also covers real nodes.

// cluster is a lab of which some nodes have started.
type cluster struct {
	*sim.Lab
	writes, deletions int   // of lists of dropped members
	authors           []int // of those writes
}

func start(t *testing.T, running, spare int) *cluster {
	t.Helper()
	c := new(cluster)
	c.Lab = sim.Prepare(t, sim.Options{Nodes: running + spare, Seed: 1, Observe: func(node int, _ time.Duration, e *core.Event) {
		if e.Key != wire.DroppedKey || e.ID != c.Node(node).ID() {
			return
		}
		if e.Kind == effect.MetaSet {
			c.writes++
			c.authors = append(c.authors, node)
		} else {
			c.deletions++
		}
	}})
	for i := range running {
		c.Start(i)
	}
	c.AdvanceUntil(time.Minute, "a formed cluster", c.Converged)
	c.Advance(10 * time.Second)
	return c
}

// lose kills some nodes at once, and waits until all other nodes list them as dead.
func (c *cluster) lose(nodes ...int) {
	for _, i := range nodes {
		c.Kill(i)
	}
	c.AdvanceUntil(time.Minute, "the deaths", func() bool {
		return !slices.ContainsFunc(c.Running(), func(n *sim.Node) bool { return len(n.AvailableMembers()) != len(c.Running()) })
	})
}

func (c *cluster) requireHeld(t *testing.T, want ...string) {
	t.Helper()
	for _, n := range c.Running() {
		var held []string
		for _, m := range n.Members() {
			if m.Held {
				held = append(held, m.Name)
			}
		}
		if slices.Sort(held); !slices.Equal(held, want) {
			t.Fatalf("after %v, %s holds %v, want %v", c.Now(), n.Name(), held, want)
		}
	}
}

func TestANewNodeHoldsWhomTheOthersHoldForAsLongAsTheyDo(t *testing.T) {
	c := start(t, 6, 1)
	c.lose(4, 5)
	c.Advance(5 * time.Minute)
	if err := c.Start(6).WaitReady(t.Context()); err != nil {
		t.Fatal(err)
	}
	c.requireHeld(t, "n4", "n5")
	c.Advance(4 * time.Minute)
	c.requireHeld(t, "n4", "n5")
	if c.writes > 0 {
		t.Errorf("nobody was dropped, but %d lists were published", c.writes)
	}
	c.Advance(time.Minute + 10*time.Second)
	c.requireHeld(t)
}

func TestANewNodeDoesNotHoldWhomTheOthersHaveDropped(t *testing.T) {
	c := start(t, 6, 1)
	c.lose(4)
	c.Advance(20 * time.Second)
	c.lose(5)
	c.Advance(time.Minute)
	c.requireHeld(t, "n5")
	newcomer := c.Start(6)
	if err := newcomer.WaitReady(t.Context()); err != nil {
		t.Fatal(err)
	}
	c.requireHeld(t, "n5")
	for _, m := range newcomer.Members() {
		if meta := newcomer.MetaOf(m.ID); len(meta) > 0 {
			t.Errorf("programs see %q in the metadata of %s", meta, m.Name)
		}
	}
	if i := slices.IndexFunc(newcomer.Events(), func(e sim.Event) bool { return e.Kind == sim.MetaSet }); i >= 0 {
		t.Error("programs get an event about a list")
	}
	c.Advance(15 * time.Minute)
	if c.writes > 2 || c.deletions == 0 {
		t.Errorf("%d lists were published and %d deleted, want one for each drop, and a deletion", c.writes, c.deletions)
	}
}

// No list names the first member until the others have died, and a node starts just then.
func TestAnOldDeathDoesNotShortenTheHoldOfANewNode(t *testing.T) {
	testsize.Medium(t)
	for _, after := range []time.Duration{5500 * time.Millisecond, 6 * time.Second, 6500 * time.Millisecond} {
		c := start(t, 12, 1)
		c.lose(11)
		c.Advance(9 * time.Minute)
		for i := 7; i < 11; i++ {
			c.Kill(i)
		}
		c.Advance(after)
		c.Start(12)
		c.Advance(40 * time.Second)
		held := c.Node(0).Discovery().Held()
		c.Advance(2 * time.Minute)
		if now := c.Node(0).Discovery().Held(); now != held {
			t.Errorf("a node has started %v after the failure, and then %d of %d members are still held", after, now, held)
		}
	}
}

// After the return, the member list looks like that after two single failures.
func TestAStartThatEndsAHoldLeavesTheLastResorts(t *testing.T) {
	c := start(t, 8, 0)
	c.lose(5, 6)
	c.Advance(2 * time.Minute)
	c.lose(7)
	c.requireHeld(t, "n5", "n6", "n7")
	c.Restart(5)
	c.Advance(45 * time.Second)
	c.requireHeld(t)
	for i := range 5 {
		for _, m := range c.Node(i).Members() {
			if !m.Live() && !m.LastResort {
				t.Errorf("%s is no last resort at n%d", m.Name, i)
			}
		}
	}
}

func TestAListOutlastsItsAuthor(t *testing.T) {
	c := start(t, 5, 1)
	c.lose(3)
	c.Advance(20 * time.Second)
	c.lose(4)
	for i := range 3 {
		c.Advance(10 * time.Second)
		c.Restart(i)
	}
	c.Advance(10 * time.Second)
	if err := c.Start(5).WaitReady(t.Context()); err != nil {
		t.Fatal(err)
	}
	c.requireHeld(t, "n4")
}

func TestOnlyAMemberThatWasDeadHasItsMetadataRepeated(t *testing.T) {
	c := start(t, 8, 0)
	away, watcher := c.Node(7), c.Node(0)
	set := func(key, value string) {
		if err := away.SetMeta(t.Context(), key, []byte(value)); err != nil {
			t.Fatal(err)
		}
	}
	reported := map[string]int{}
	// cutUntil partitions the member until the watcher lists it in a state, and counts the events that follow.
	cutUntil := func(state member.State, meanwhile func()) {
		c.Advance(5 * time.Second)
		watcher.Events()
		c.Cut([]int{7}, sim.Span(0, 7))
		c.AdvanceUntil(time.Minute, state.String(), func() bool { m, _ := watcher.LookupID(away.ID()); return m.State == state })
		meanwhile()
		c.Heal()
		c.AdvanceUntil(time.Minute, "the return", c.Converged)
		for _, e := range watcher.Events() {
			if e.Kind == sim.MetaSet {
				reported[e.Key+"="+string(e.Value)]++
			}
		}
	}
	set("port", "80")
	cutUntil(member.Suspect, func() {})
	if len(reported) > 0 {
		t.Errorf("a suspect has recovered, and events repeat %v", reported)
	}
	cutUntil(member.Dead, func() { set("role", "primary") })
	if want := map[string]int{"port=80": 1, "role=primary": 1}; !maps.Equal(reported, want) {
		t.Errorf("a dead member has returned, and events report %v, want %v", reported, want)
	}
}

func TestARestartedMemberKeepsItsWeightOnlyForAMoment(t *testing.T) {
	c := start(t, 3, 0)
	if err := c.Node(2).SetMeta(t.Context(), "weight", []byte("0")); err != nil {
		t.Fatal(err)
	}
	c.Advance(time.Second)
	var sizes []int
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	keeper, err := ring.Of(ctx, c.Node(0), ring.Options{}, func(_, after *ring.Ring) { sizes = append(sizes, after.Len()) })
	if err != nil {
		t.Fatal(err)
	}
	client := c.Restart(2)
	c.Advance(100 * time.Millisecond)
	if err := client.SetMeta(t.Context(), "weight", []byte("0")); err != nil {
		t.Fatal(err)
	}
	c.Advance(10 * time.Second)
	if len(sizes) > 0 {
		t.Errorf("a client has set its weight just after its restart, and the ring had the sizes %v", sizes)
	}
	c.Restart(2)
	c.Advance(10 * time.Second)
	if !slices.Equal(sizes, []int{3}) {
		t.Errorf("a member has restarted without a weight, and the ring had the sizes %v, want 3", sizes)
	}
	cancel()
	c.lose(1)
	if keeper.Ring().Len() != 3 {
		t.Error("the ring has changed after the end of its context")
	}
}

func TestARestartedMemberKeepsItsZoneUntilItPublishesItAgain(t *testing.T) {
	c := start(t, 3, 0)
	publish := func(n *sim.Node) {
		if err := n.SetMeta(t.Context(), "zone", []byte("north")); err != nil {
			t.Fatal(err)
		}
	}
	publish(c.Node(2))
	c.Advance(time.Second)
	var zones []string
	_, err := ring.Of(t.Context(), c.Node(0), ring.Options{}, func(_, after *ring.Ring) {
		m, _ := after.Member(c.Node(2).ID())
		zones = append(zones, m.Zone)
	})
	if err != nil {
		t.Fatal(err)
	}
	restarted := c.Restart(2)
	c.Advance(100 * time.Millisecond)
	publish(restarted)
	c.Advance(10 * time.Second)
	if !slices.Equal(slices.Compact(zones), []string{"north"}) {
		t.Errorf("the member was in the zones %q", zones)
	}
}

// The list outlives the death that it names, because its author dies before it can delete the list.
func TestAnOldListDoesNotPreventALaterHold(t *testing.T) {
	for name, comeBack := range map[string]func(*cluster){
		"in a new epoch":       func(c *cluster) { c.Restart(6); c.Restart(7) },
		"in a new incarnation": func(c *cluster) { c.Resume(6); c.Resume(7) },
	} {
		t.Run(name, func(t *testing.T) {
			c := start(t, 8, 0)
			for _, i := range []int{6, 7} {
				c.Pause(i)
				c.Advance(30 * time.Second)
			}
			if c.writes == 0 {
				t.Fatal("no list was published")
			}
			for _, i := range c.authors {
				c.Kill(i)
			}
			comeBack(c)
			c.Advance(15 * time.Minute)
			c.lose(6, 7)
			c.requireHeld(t, "n6", "n7")
		})
	}
}

func TestOnlyTheOldestMemberReplacesAListAtOnce(t *testing.T) {
	c := start(t, 8, 0)
	c.lose(6)
	c.Advance(20 * time.Second)
	c.lose(7)
	c.Advance(10 * time.Second)
	author := c.authors[len(c.authors)-1]
	others := slices.DeleteFunc(sim.Span(0, 6), func(i int) bool { return i == author })
	oldest := slices.MinFunc(others, func(a, b int) int {
		x, y := c.Node(a).Self(), c.Node(b).Self()
		return cmp.Or(cmp.Compare(x.Epoch, y.Epoch), x.ID.Compare(y.ID))
	})
	c.authors = nil
	c.Restart(author)
	c.Advance(900 * time.Millisecond) // less than the first turn
	if !slices.Equal(c.authors, []int{oldest}) {
		t.Errorf("the nodes %v have replaced the list of node %d, want node %d", c.authors, author, oldest)
	}
}
