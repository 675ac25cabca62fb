package host

import (
	"errors"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/hearsay-gossip/hearsay/hearsaytest"
	"github.com/hearsay-gossip/hearsay/internal/disk/snapshot/snapshottest"
	"github.com/hearsay-gossip/hearsay/shard/internal/call"
)

// withHosts runs a test on settled members that have disks.
func withHosts(t *testing.T, members int, test func(*testing.T, []*Host)) {
	synctest.Test(t, func(t *testing.T) {
		c := hearsaytest.New(t, hearsaytest.Options{Nodes: members, Disks: true})
		var hosts []*Host
		for i := range members {
			h, err := Open(t.Context(), c.Node(i), Config{Name: "m", Shards: 4, Copies: 3, MaxBytes: 1 << 20, FS: snapshottest.NewDisk(1)})
			if err != nil {
				t.Fatal(err)
			}
			defer h.Stop()
			hosts = append(hosts, h)
		}
		for _, h := range hosts {
			if err := h.WaitSettled(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		c.Await("all members are in place", func() bool {
			for _, h := range hosts {
				if h.Reconsider(); !h.isPlaced(h.view.Load()) {
					return false
				}
			}
			return true
		})
		test(t, hosts)
	})
}

// Without the mark, the two would later serve their copies although the third has taken writes alone.
func TestMembersThatStopTogetherMarkTheOneThatGoesOn(t *testing.T) {
	withHosts(t, 3, func(t *testing.T, hosts []*Host) {
		var closing sync.WaitGroup
		for _, h := range hosts[:2] {
			isMarked := func() bool { return h.ledger.holders().Find(hosts[2].disk.id).Alone }
			if isMarked() {
				t.Fatal("one of three members is marked as alone")
			}
			closing.Go(func() {
				if err := h.Close(t.Context()); err != nil || !isMarked() {
					t.Errorf("Close returns %v, and leaves the holders %+v", err, h.ledger.holders())
				}
			})
		}
		closing.Wait()
	})
}

// Until those files name another holder, they would claim after a crash to be the only ones.
func TestTheFirstMemberKnowsThatItsFilesNameNoOtherHolder(t *testing.T) {
	withHosts(t, 1, func(t *testing.T, hosts []*Host) {
		if !hosts[0].disk.hasCopy.Load() {
			t.Error("the member has begun the map, and its files do not count as a copy")
		}
	})
}

func TestCloseFreesTheCopies(t *testing.T) {
	withHosts(t, 1, func(t *testing.T, hosts []*Host) {
		h := hosts[0]
		h.eachShard(func(s *shard) { put(s.Copy(), "k") })
		if err := h.CloseForGood(t.Context()); !errors.Is(err, ErrLastCopy) {
			t.Errorf("the only member leaves for good with the error %v", err)
		}
		if !h.allShards(func(s *shard) bool { return s.Copy().Len() == 0 }) {
			t.Error("a closed map still has keys in memory")
		}
	})
}

func TestABugEndsTheRunAndNotTheProgram(t *testing.T) {
	withHosts(t, 1, func(t *testing.T, hosts []*Host) {
		h := hosts[0]
		h.shards[0].locked(func() { h.shards[0].Violated("all is well") })
		_, err := h.Calls.Put(t.Context(), "k", nil, 0)
		err = h.Explain(err)
		if !errors.Is(err, call.ErrClosed) || !strings.Contains(err.Error(), "internal error in shard 0: expected that all is well") {
			t.Errorf("a Put returns %v", err)
		}
	})
}
