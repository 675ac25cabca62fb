package datadir

import (
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/disk/snapshot"
	"github.com/hearsay-gossip/hearsay/seal"
)

func TestAnAgentWithoutAnOwnerLeavesItsDataOnlyToASuccessor(t *testing.T) {
	for runs, inherits := range map[time.Duration]bool{35 * time.Second: true, time.Hour: false} {
		synctest.Test(t, func(t *testing.T) {
			share := Share{Root: t.TempDir(), Owner: "a", Cluster: seal.ClusterID{1}}
			running, _, _, err := snapshot.OpenLog(snapshot.OS(), share.Root, snapshot.Identity{Cluster: share.Cluster})
			if err != nil {
				t.Fatal(err)
			}
			time.AfterFunc(runs, func() { _ = running.Close() })
			dir, err := share.Claim(t.Context(), slog.New(slog.DiscardHandler))
			if err != nil || (dir == share.Root) != inherits {
				t.Errorf("beside an agent that runs for %v: %s, %v", runs, dir, err)
			}
			time.Sleep(runs)
		})
	}
}

func TestAnInstallationSucceedsOnlyOneOfItsClusterThatIsGone(t *testing.T) {
	root := t.TempDir()
	for i, c := range []struct {
		owner, gone string
		cluster     byte
		inherits    bool
	}{
		{"old.ns", "", 1, true},
		{"second.ns", "", 1, false},
		{"second.ns", "old.ns", 1, false}, // it has data of its own
		{"stranger.ns", "old.ns", 2, false},
		{"new.ns", "old.ns", 1, true},
		{"new.ns", "", 1, true},
		{"old.ns", "", 1, false},
	} {
		share := Share{Root: root, Owner: c.owner, Cluster: seal.ClusterID{c.cluster}, IsGone: func(owner string) bool { return owner == c.gone }}
		dir, err := share.Claim(t.Context(), slog.New(slog.DiscardHandler))
		if err != nil || (dir == root) != c.inherits {
			t.Fatalf("start %d: %s, %v", i, dir, err)
		}
		if err := snapshot.OS().MkdirAll(dir); err != nil {
			t.Fatal(err)
		}
	}
}

func TestAnOwnerIsLookedUpByItsCurrentAlias(t *testing.T) {
	root := t.TempDir()
	for i, c := range []struct {
		owner, alias, gone string
		inherits           bool
	}{
		{"old", "first", "", true},
		{"new", "", "old", false},
		{"old", "second", "", true},
		{"new", "", "first", false},
		{"old", "", "", true},
		{"new", "", "second", false},
		{"new", "third", "old", true},
		{"last", "", "third", true},
		{"old", "", "third", false}, // the alias of a former owner
	} {
		share := Share{Root: root, Owner: c.owner, Alias: c.alias, Cluster: seal.ClusterID{1}, IsGone: func(name string) bool { return name == c.gone }}
		dir, err := share.Claim(t.Context(), slog.New(slog.DiscardHandler))
		if err != nil || (dir == root) != c.inherits {
			t.Fatalf("start %d: %s, %v", i, dir, err)
		}
	}
}
