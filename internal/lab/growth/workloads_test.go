package growth

import (
	"fmt"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/discover"
)

// workload is something that programs do again and again. What it leaves alive has a fixed size.
type workload struct {
	name string
	rate int // calls of do in each second
	// work is how much the watchers may get for each call.
	work int64
	do   func(c *cluster, i int) error
	// kept is how many bytes of each call may outlast the test, at all nodes together.
	kept int64
}

func (w workload) callsIn(d time.Duration) int64 { return int64(w.rate) * int64(d/time.Second) }

// value is large enough that the disk is compacted several times in a run.
var value = strings.Repeat("v", 200)

// alive is for how many calls a key, an element or a service lives. It is even, so that the node that has
// made something also ends it.
const alive = 20

func keyOf(i int) string { return fmt.Sprintf("%032d", i) }

// facts returns the KV store at the node that makes call i. A sync of a real disk for each call would take most of the
// test's time, so only the first workload, which sets its own terms, waits for the disk.
func (c *cluster) facts(i int) hearsay.Facts {
	return c.nodes[i%2].Facts("app").On(hearsay.Terms{NoSync: true})
}

func errorOf(_ hearsay.Dot, err error) error { return err }

// putAndDelete returns a workload that writes new keys on some terms, and soon deletes them.
func putAndDelete(terms hearsay.Terms) func(*cluster, int) error {
	return func(c *cluster, i int) error {
		c.check(errorOf(c.facts(i).On(terms).Put(c.ctx, keyOf(i+alive), value)))
		return errorOf(c.facts(i).Delete(c.ctx, keyOf(i)))
	}
}

// The rates are high enough that each period ends more keys than a store keeps for a dead member.
var workloads = []workload{
	{name: "keys with a TTL", rate: 100, work: 2, do: func(c *cluster, i int) error {
		return errorOf(c.facts(i).On(hearsay.Terms{TTL: 10 * time.Second}).Put(c.ctx, keyOf(i), value))
	}},
	{name: "deleted keys", rate: 100, work: 2, do: putAndDelete(hearsay.Terms{NoSync: true})},
	{name: "leases", rate: 100, work: 2, do: putAndDelete(hearsay.Terms{Lease: true})},
	{name: "counters", rate: 100, work: 1, do: func(c *cluster, i int) error {
		return errorOf(c.facts(i).Counter(keyOf(i%7)).Add(c.ctx, 1))
	}},
	{name: "sets", rate: 100, work: 2, do: func(c *cluster, i int) error {
		set := c.facts(i).Set("set")
		c.check(errorOf(set.Add(c.ctx, keyOf(i+alive))))
		return errorOf(set.Remove(c.ctx, keyOf(i)))
	}},
	{name: "metadata", rate: 10, work: 2, do: func(c *cluster, i int) error {
		c.check(c.nodes[i%2].SetMeta(c.ctx, keyOf(i+alive), []byte("value")))
		if i < alive {
			return nil
		}
		return c.nodes[i%2].DeleteMeta(c.ctx, keyOf(i))
	}},
	{name: "services", rate: 8, work: alive, do: func(c *cluster, i int) error {
		services := c.services[i%2]
		name := "web"
		if i%4 < 2 { // names come and go as well
			name = keyOf(i)
		}
		c.check(services.Register(discover.Service{ID: keyOf(i + alive), Name: name, Port: 80}))
		if i < alive {
			return nil
		}
		return services.Deregister(keyOf(i))
	}},
}

// hosts starts hosts with new names, of which one half leaves and the other half crashes. They write no keys,
// because the list of writers is documented to grow. To refuse replayed packets, each of the three nodes keeps short
// records of the last 16,384 peers, which are more than a test can start.
var hosts = workload{name: "hosts", rate: 1, work: 5, kept: 3 * 400, do: func(c *cluster, i int) error {
	n := c.start(fmt.Sprint("brief-", i), "")
	c.check(n.SetMeta(c.ctx, "role", []byte("brief")))
	if i%2 == 0 {
		return n.Shutdown(c.ctx)
	}
	return n.Close()
}}
