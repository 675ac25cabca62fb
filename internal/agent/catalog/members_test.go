package catalog

import (
	"log/slog"
	"slices"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/agent/services"
	"github.com/hearsay-gossip/hearsay/member"
)

// older is a node whose member list was made before another member joined.
type older struct {
	Source
	without member.NodeID
}

// Members implements Source.
func (o older) Members() []hearsay.Member {
	return slices.DeleteFunc(slices.Clone(o.Source.Members()), func(m hearsay.Member) bool { return m.ID == o.without })
}

// A member may join while the catalogue reads the member list, so the list may be out
// of date.
func TestMembersThatJoinWhileTheOthersAreReadStay(t *testing.T) {
	inCluster(t, 3, func(t *testing.T, c *cluster) {
		late := c.nodes[2].Self().ID
		one, err := Start(Config{Node: older{c.nodes[0], late}, Logger: slog.New(slog.DiscardHandler)})
		c.must(err)
		defer one.Close()
		c.pass(time.Second)
		one.step(func(m *services.Machine) { m.ReadMember(c.nodes[0], late) }) // the event comes while the list is read
		one.members.readAll()
		if view, _ := one.Node("node-3"); view == nil {
			t.Error("a member that has just joined is missing")
		}
	})
}

// A busy catalogue may get more events than the queue of a subscriber holds, as in a join, or than its own does.
func TestABusyCatalogueCatchesUp(t *testing.T) {
	for events, want := range map[int]string{10_000: "of the events", queueMax + 2*stepEvents: "of the node"} {
		inCluster(t, 2, func(t *testing.T, c *cluster) {
			one, other := &c.all[0].members, c.nodes[1].Self()
			c.must(c.nodes[1].Meta().Set(t.Context(), "key", []byte("of the node")))
			c.pass(time.Second)
			e := hearsay.Event{Kind: hearsay.MetaSet, Member: other, Key: "key", Value: []byte("of the events")}
			for range events {
				one.enqueue(&e)
			}
			one.catchUp()
			if got := c.all[0].NodeNamed(other.Name).Meta["key"]; got != want {
				t.Errorf("after %d events the value is that %s, want that %s", events, got, want)
			}
		})
	}
}
