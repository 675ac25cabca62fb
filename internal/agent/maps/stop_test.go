package maps_test

import (
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/hearsaytest"
	"github.com/hearsay-gossip/hearsay/internal/agent/maps"
	"github.com/hearsay-gossip/hearsay/shard"
)

const keys = 100

// holders makes some nodes hold the map m, and fills it.
func (c cluster) holders(count int) (all []*maps.Maps) {
	for i := range count {
		all = append(all, c.agent(i, "m"))
	}
	synctest.Sleep(time.Second)
	for _, s := range all {
		must(c.t, c.await(s, nil).WaitSettled(c.t.Context()))
	}
	m := c.await(all[0], nil)
	for k := range keys {
		must(c.t, m.Put(c.t.Context(), fmt.Sprint(k), []byte("v")))
	}
	return all
}

func TestALeaveRestoresAllCopiesAndAStopOnlyTwo(t *testing.T) {
	for _, isLeave := range []bool{true, false} {
		run(t, hearsaytest.Options{Nodes: 4, Disks: true}, func(t *testing.T, c cluster) {
			all := c.holders(4)
			if isLeave {
				must(t, all[3].CheckHeirs())
				_, err := all[3].HandOver()
				must(t, err)
			} else {
				must(t, all[3].Close())
			}
			copies := 0
			for _, s := range all[:3] {
				copies += c.await(s, nil).Stats().Keys
			}
			if (copies == 3*keys) != isLeave {
				t.Errorf("leave: %t; the others have %d copies of %d keys", isLeave, copies, keys)
			}
		})
	}
}

func TestNobodyWaitsForAnAgentThatHasHandedOver(t *testing.T) {
	run(t, hearsaytest.Options{Nodes: 2, Disks: true}, func(t *testing.T, c cluster) {
		_, err := c.holders(2)[1].HandOver()
		must(t, err)
		must(t, c.Stop(1))
		must(t, c.Restart(0))
		m := c.await(c.agent(0, "m"), nil)
		for k := range keys {
			wantValue(t, m, fmt.Sprint(k), "v")
		}
	})
}

func TestAHandOverWithoutAnHeirFailsAndKeepsTheKeys(t *testing.T) {
	run(t, hearsaytest.Options{Nodes: 2, Disks: true}, func(t *testing.T, c cluster) {
		s := c.holders(1)[0]
		if err := s.CheckHeirs(); !errors.Is(err, shard.ErrLastCopy) {
			t.Errorf("the check returns %v", err)
		}
		reopen, err := s.HandOver()
		if !errors.Is(err, shard.ErrLastCopy) {
			t.Errorf("the hand-over returns %v", err)
		}
		reopen()
		wantValue(t, c.await(s, nil), "0", "v")
	})
}

func TestTheOnlyDiskOfAMapHasNoHeir(t *testing.T) {
	withoutSecondDisk := func(i int, cfg *hearsay.Config) {
		if i == 1 {
			cfg.DataDir = ""
		}
	}
	run(t, hearsaytest.Options{Nodes: 2, Disks: true, Config: withoutSecondDisk}, func(t *testing.T, c cluster) {
		all := c.holders(2)
		if err := all[0].CheckHeirs(); !errors.Is(err, shard.ErrLastCopy) {
			t.Errorf("at the agent with the disk, the check returns %v", err)
		}
		must(t, all[1].CheckHeirs())
	})
}
