package api

import (
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	. "github.com/hearsay-gossip/hearsay"
)

// withDisks starts nodes, of which those have a data directory whose entry is true.
func withDisks(t *testing.T, disks ...bool) (nodes []*Node, dirs []string) {
	for range disks {
		dirs = append(dirs, t.TempDir())
	}
	v := newVirtual(t)
	for i, has := range disks {
		var changes []func(*Config)
		if has {
			changes = append(changes, onDisk(dirs[i]))
		}
		nodes = append(nodes, v.start(i+1, changes...))
	}
	time.Sleep(10 * time.Second)
	return nodes, dirs
}

func putWithCopies(t *testing.T, n *Node, key string, members int) (disks int, err error) {
	dot, err := n.Facts("app").Put(t.Context(), key, "v")
	if err == nil {
		err = n.WaitReplicated(t.Context(), dot, members)
	}
	return n.Saved(dot), err
}

func TestEachCopyIsOnItsDiskWhenTheWaitEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes, dirs := withDisks(t, true, true, true)
		const writers = 20
		var group sync.WaitGroup
		for i := range writers {
			group.Go(func() {
				if disks, err := putWithCopies(t, nodes[0], strconv.Itoa(i), Everybody); err != nil || disks != 3 {
					t.Errorf("on %d disks: %v", disks, err)
				}
			})
		}
		group.Wait()
		for i, dir := range dirs {
			n, err := Start(t.Context(), alone(onDisk(crashed(t, dir))))
			mustSucceed(t, err)
			if count := countFacts(n); count != writers {
				t.Errorf("disk %d has %d of %d writes", i, count, writers)
			}
			mustSucceed(t, n.Close())
		}
	})
}

func TestCopiesTakeTheDisksThatThereAreAndFailIfTheyAreTooFew(t *testing.T) {
	for _, c := range []struct {
		disks         []bool
		members, want int
	}{
		{[]bool{true, false, false, false, true}, 2, 2},
		{[]bool{true, false, false, false, true}, 3, 2},
		{[]bool{false, false, false, false, false, true, true}, 2, 2},
		{[]bool{true, false, false}, Everybody, 1},
		{[]bool{false, false}, Everybody, 0},
		{[]bool{false, true, true}, 2, 2},
		{[]bool{false, true, true}, 1, 0},
		{[]bool{false, false}, 2, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			nodes, _ := withDisks(t, c.disks...)
			var want error
			if c.want < c.members {
				want = ErrUnsaved
			}
			if disks, err := putWithCopies(t, nodes[0], "key", c.members); !errors.Is(err, want) || disks != c.want {
				t.Errorf("%+v: on %d disks: %v", c, disks, err)
			}
		})
	}
}

func TestADiskThatFailsIsNoCopy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes, dirs := withDisks(t, true, true, true)
		facts := filepath.Join(dirs[2], "facts")
		mustSucceed(t, os.Rename(facts, facts+".away"))
		if disks, err := putWithCopies(t, nodes[0], "all", Everybody); !errors.Is(err, ErrUnsaved) || disks != 2 {
			t.Errorf("all copies: on %d disks: %v", disks, err)
		}
		if disks, err := putWithCopies(t, nodes[0], "two", 2); err != nil || disks != 2 {
			t.Errorf("two copies: on %d disks: %v", disks, err)
		}
		if _, err := putWithCopies(t, nodes[2], "own", 2); !errors.Is(err, ErrUnsaved) {
			t.Errorf("two copies at the node of that disk: %v", err)
		}
		mustSucceed(t, os.Rename(facts+".away", facts))
		time.Sleep(2 * time.Second)
		if disks, err := putWithCopies(t, nodes[0], "again", Everybody); err != nil || disks != 3 {
			t.Errorf("after the repair: on %d disks: %v", disks, err)
		}
	})
}
