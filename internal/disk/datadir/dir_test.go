package datadir

import (
	"log/slog"
	"path/filepath"
	"strconv"
	"sync"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/core/catchup"
	"github.com/hearsay-gossip/hearsay/internal/disk/snapshot"
	"github.com/hearsay-gossip/hearsay/member"
)

func TestANodeThatGivesUpItsFactsIsNoLongerLoaded(t *testing.T) {
	log := slog.New(slog.DiscardHandler)
	for name, saved := range map[string]*catchup.Saved{"this release": {State: catchup.Loaded}, "release 0.5": nil} {
		dir, state := t.TempDir(), full()
		state.CatchUp = saved
		k, _, err := OpenState(Config{FS: snapshot.OS().(snapshot.AppendFS), Dir: dir, Owner: owner, Logger: log, Wall: wallClock})
		if err != nil {
			t.Fatal(err)
		}
		k.Run(func() State { return state })
		if err := k.Close(); err != nil {
			t.Fatal(err)
		}
		d, err := OpenAfresh(dir, owner, log)
		if err != nil {
			t.Fatal(err)
		}
		if got := d.Kept.CatchUp; got == nil || got.State != catchup.Syncing {
			t.Errorf("%s: the state is %+v", name, got)
		}
		if err := d.Close(nil); err != nil {
			t.Error(err)
		}
	}
}

func TestNodesCreateTheirKeysTogetherBelowANewParent(t *testing.T) {
	for range 5 {
		parent := filepath.Join(t.TempDir(), "volume", "cluster")
		var ids [8]member.NodeID
		var all sync.WaitGroup
		for i := range ids {
			all.Go(func() {
				key, err := Identity(filepath.Join(parent, strconv.Itoa(i/2)))
				if err != nil {
					t.Error(err)
					return
				}
				ids[i] = key.ID()
			})
		}
		all.Wait()
		for i := 0; i < len(ids); i += 2 {
			if ids[i] != ids[i+1] {
				t.Errorf("two starts in one directory have the keys %v and %v", ids[i], ids[i+1])
			}
		}
	}
}
