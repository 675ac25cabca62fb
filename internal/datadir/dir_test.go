package datadir

import (
	"log/slog"
	"testing"

	"github.com/hearsay-gossip/hearsay/core/catchup"
	"github.com/hearsay-gossip/hearsay/snapshot"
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
