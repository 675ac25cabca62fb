package rotation

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay/seal"
)

// Members that get each key file through a restart, one by one, never see a Use of the new key. The
// old key is still retired, and is removed once the file lacks it.
func TestAKeyThatRestartsReplacedCanBeRemoved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 4)
		first := c.nodes[0].Ring()
		both, err := first.With(seal.Key{7})
		if err != nil {
			t.Fatal(err)
		}
		old, fresh := both.KeyIDs()[0], both.KeyIDs()[1]
		used, err := both.Use(fresh)
		if err != nil {
			t.Fatal(err)
		}
		alone, err := used.Without(old)
		if err != nil {
			t.Fatal(err)
		}
		for _, file := range []*seal.Ring{both, used} {
			for i, n := range c.nodes {
				c.crash(i)
				n.write(file)
				c.start(i)
				c.await("its return", func() bool { return c.nodes[0].Stats().Alive == 4 && c.nodes[3].Stats().Alive == 4 })
			}
		}
		c.await("the old key to be retired", func() bool {
			for _, n := range c.nodes {
				if keys := n.Keys(); keys[0].ID != fresh || keys[1].State != Retiring {
					return false
				}
			}
			return true
		})
		for _, n := range c.nodes {
			n.write(alone)
		}
		c.await("the removal", c.all(fresh))
		time.Sleep(time.Minute)
		if !c.all(fresh)() {
			t.Error("the old key came back")
		}
	})
}

// Half of the members were started with a file that names another primary key. A use of either
// makes all seal with it, also where it is the primary one already.
func TestAUseBringsMembersWithDifferentFilesTogether(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 4)
		both, err := c.nodes[0].Ring().With(seal.Key{7})
		if err != nil {
			t.Fatal(err)
		}
		fresh := both.KeyIDs()[1]
		used, err := both.Use(fresh)
		if err != nil {
			t.Fatal(err)
		}
		for i, file := range []*seal.Ring{both, both, both, used} {
			c.crash(i)
			c.nodes[i].write(file)
			c.start(i)
			c.await("its return", func() bool { return c.nodes[0].Stats().Alive == 4 && c.nodes[3].Stats().Alive == 4 })
		}
		time.Sleep(time.Minute)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if step, err := c.nodes[3].Use(ctx, fresh, nil); err != nil || len(step.Missing) != 0 {
			t.Errorf("use: %+v, %v", step, err)
		}
	})
}

func TestAnInstallGoesOnWithTheKeyOfAFile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 2)
		both, err := c.nodes[0].Ring().With(seal.Key{7})
		if err != nil {
			t.Fatal(err)
		}
		c.nodes[0].write(both)
		c.await("the key of the file", func() bool { return len(c.nodes[0].Keys()) == 2 })
		if step, err := c.nodes[0].Install(t.Context(), seal.KeyID{}, nil); err != nil || step.Key != both.KeyIDs()[1] || len(step.Missing) != 0 {
			t.Errorf("install: %+v, %v; want key %s", step, err, both.KeyIDs()[1])
		}
	})
}

// A node crashes as soon as it has saved a step, so that its metadata is lost. It starts with an older
// file of the operator, and has no member that could tell it the plan.
func TestAnOlderFileUndoesNoStepAfterACrash(t *testing.T) {
	for name, removes := range map[string]bool{"use": false, "remove": true} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newCluster(t, 1)
				n := c.nodes[0]
				first := n.Ring()
				var memo []byte // what was on disk when the last ring was saved
				n.Keyring.mu.Lock()
				n.cfg.Save = func(ring *seal.Ring) error {
					memo = n.memo
					return n.save(ring)
				}
				n.Keyring.mu.Unlock()
				step, err := n.Install(t.Context(), seal.KeyID{}, nil)
				if err == nil {
					_, err = n.Use(t.Context(), step.Key, nil)
				}
				if err == nil && removes {
					_, err = n.Remove(t.Context(), first.Primary(), nil)
				}
				if err != nil {
					t.Fatal(err)
				}
				want := n.Ring().KeyIDs()
				c.crash(0)
				synctest.Wait()
				n.memo, n.file = memo, first
				c.start(0)
				time.Sleep(time.Minute)
				if !c.all(want...)() {
					t.Errorf("keys %v, want %v", n.Ring().KeyIDs(), want)
				}
			})
		})
	}
}
