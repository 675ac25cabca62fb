package agent

import (
	"path/filepath"
	"slices"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/agent/tokens"
	"github.com/hearsay-gossip/hearsay/internal/datadir"
	"github.com/hearsay-gossip/hearsay/snapshot"
)

// The last release would publish a saved mark for ever: nobody would load from it, and it would seem to know roles.
func TestTheMarksOfLoadingAndOfRolesAreNotSaved(t *testing.T) {
	cfg := config("a", secret(t))
	cfg.Seeds, cfg.DataDir = []string{"127.0.0.1:9"}, filepath.Join(t.TempDir(), "data")
	cfg.ACL = ACLLog
	a := start(t, cfg)
	const syncKey = "hearsay/loading"
	marked := a.node.Meta().Set(t.Context(), syncKey, []byte("\xffstarting")) == nil // as beside a member of 0.6
	_, hasRoles := a.node.Meta().Get(tokens.RolesKey)
	if shown := a.catalog.NodeNamed("a").Meta; shown[tokens.RolesKey] != "" {
		t.Errorf("the catalog shows %q", shown)
	}
	stop(t, a)
	dir, err := datadir.Open(cfg.DataDir, snapshot.Identity{Cluster: a.Cluster(), Node: a.node.Self().ID}, a.cfg.Logger)
	if err != nil {
		t.Fatal(err)
	}
	defer dir.Close(nil) //nolint:errcheck // only unlocks
	isMark := func(f datadir.Fact) bool { return f.Key == syncKey || f.Key == tokens.RolesKey }
	if saved := dir.Kept.Facts; !marked || !hasRoles || slices.ContainsFunc(saved, isMark) {
		t.Errorf("marked: %v and %v, saved: %v", marked, hasRoles, saved)
	}
}
