package maps_test

import (
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay/hearsaytest"
	"github.com/hearsay-gossip/hearsay/internal/disk/snapshot"
	"github.com/hearsay-gossip/hearsay/internal/door"
	"github.com/hearsay-gossip/hearsay/shard"
)

// rollBack stops a node, and leaves its data directory as a run of release 0.11 does.
func (c cluster) rollBack(i int) {
	c.t.Helper()
	const recordLineage = 8 // see package datadir
	owner := door.Inside.ShardSite(c.Node(i)).Owner
	must(c.t, c.Stop(i))
	log, records, _, err := snapshot.OpenLog(snapshot.OS(), c.Dir(i), owner)
	must(c.t, err)
	known := slices.DeleteFunc(records, func(r snapshot.Record) bool { return r.Type == recordLineage })
	must(c.t, errors.Join(log.Save(slices.Values(known)), log.Close()))
}

func TestAMapOfAgentsOutlastsARollback(t *testing.T) {
	run(t, hearsaytest.Options{Nodes: 3, Disks: true}, func(t *testing.T, c cluster) {
		m := c.await(c.holders(3)[0], nil)
		must(t, m.Put(t.Context(), "deleted", []byte("v")))
		for i := range 3 { // the first to go misses the last changes
			c.rollBack(i)
			c.Start(i)
			if i == 0 {
				m = c.await(c.agent(0), nil)
				must(t, errors.Join(m.Put(t.Context(), "k", []byte("v")), m.Delete(t.Context(), "deleted")))
			}
		}

		first := c.agent(0, "m")
		synctest.Sleep(time.Minute)
		if _, found, err := c.await(first, nil).Get(t.Context(), "deleted"); !errors.Is(err, shard.ErrUnavailable) {
			t.Errorf("with only the outdated files, Get returns %t, %v", found, err)
		}
		c.agent(1, "m")
		m = c.await(c.agent(2, "m"), nil)
		synctest.Sleep(time.Minute)
		wantValue(t, m, "k", "v")
		wantValue(t, m, "deleted", "")
	})
}

// Release 0.11 holds a program's map in memory, so its keys may have been deleted meanwhile.
func TestAProgramsFilesAreNotReadAfterARollback(t *testing.T) {
	run(t, hearsaytest.Options{Nodes: 1, Disks: true}, func(t *testing.T, c cluster) {
		must(t, c.program(0, false).Put(t.Context(), "k", "v"))
		c.rollBack(0)
		c.Start(0)
		if _, found, err := c.program(0, false).Get(t.Context(), "k"); found || err != nil {
			t.Errorf("Get returns %t, %v", found, err)
		}
	})
}
