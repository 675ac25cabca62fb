package api

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay/hearsaytest"
	"github.com/hearsay-gossip/hearsay/member"
)

// The list of members is published at a bounded rate, so it lags when many leave together.
func TestAMemberThatHasLostItsMetadataIsListedAsLeft(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const nodes = 10
		c := hearsaytest.New(t, hearsaytest.Options{Nodes: nodes})
		reader := c.Node(0)
		waiting := map[member.NodeID]bool{}
		for i := 1; i < nodes; i++ {
			if err := c.Node(i).SetMeta(t.Context(), "role", []byte("web")); err != nil {
				t.Fatal(err)
			}
			id := c.Node(i).Self().ID
			c.Await("the role arrives", func() bool { return reader.LastMetaOf(id)["role"] != nil })
			waiting[id] = true
		}
		var leavers sync.WaitGroup
		defer leavers.Wait()
		for i := 1; i < nodes; i++ {
			leavers.Go(func() {
				time.Sleep(time.Duration(i) * time.Millisecond)
				if _, err := c.Node(i).Leave(t.Context()); err != nil {
					t.Error(err)
				}
			})
		}
		for end := time.Now().Add(10 * time.Second); len(waiting) > 0; time.Sleep(time.Millisecond) {
			if time.Now().After(end) {
				t.Fatalf("%d members keep their metadata", len(waiting))
			}
			for id := range waiting {
				if reader.LastMetaOf(id) != nil {
					continue
				}
				delete(waiting, id)
				if m, _ := reader.LookupID(id); m.State != member.Left {
					t.Errorf("%s has no metadata, and is %s", m.Name, m.State)
				}
			}
		}
	})
}
