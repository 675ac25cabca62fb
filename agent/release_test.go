package agent

import (
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/hearsay-gossip/hearsay/client/api"
)

// lastRelease copies the files that two agents of the last release left when they
// crashed, and returns their configurations. See testdata/release/make.go.
func lastRelease(t *testing.T) (a, b Config) {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "release")
	if err := os.CopyFS(dir, os.DirFS(filepath.Join("testdata", "release"))); err != nil {
		t.Fatal(err)
	}
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() {
			return os.Chmod(path, 0o700)
		}
		return os.Chmod(path, 0o600) // a checkout makes them readable for all
	})
	if err != nil {
		t.Fatal(err)
	}
	a, b = config("a", filepath.Join(dir, "secret")), config("b", filepath.Join(dir, "secret"))
	a.DataDir, b.DataDir = filepath.Join(dir, "a"), filepath.Join(dir, "b")
	return a, b
}

// A data directory of the last release is read completely: the node's identity, its
// metadata, the members that it knew, and the shared facts, deletions included.
func TestDataOfTheLastReleaseIsWhole(t *testing.T) {
	cfgA, cfgB := lastRelease(t)
	a := start(t, cfgA)
	if self := a.Node().Self(); !strings.HasPrefix(self.ID.String(), "9caed089") || self.Epoch <= 1 {
		t.Errorf("%s is in epoch %d, want node 9caed089 in one after the first", self.ID, self.Epoch)
	}
	if len(a.disk.known) != 1 || a.disk.known[0].Name != "b" {
		t.Errorf("it remembers %+v, want b", a.disk.known)
	}
	checkShared(t, a, "last/a")
	checkOwn(t, a, map[string]string{"role": "primary", "region": "region of a"})

	cfgB.Seeds = []string{gossipOf(a)}
	b := start(t, cfgB)
	await(t, a, has("b", "alive"))
	await(t, b, has("a", "alive"))
	checkShared(t, b, "last/a", "last/b")
	checkOwn(t, b, map[string]string{"role": "role of b", "region": "region of b"})
}

func checkOwn(t *testing.T, a *Agent, want map[string]string) {
	t.Helper()
	own, err := clientOf(t, a).Meta(t.Context())
	got := make(map[string]string)
	for _, fact := range own {
		got[fact.Key] = string(fact.Value)
	}
	if err != nil || !maps.Equal(got, want) {
		t.Errorf("metadata is %q, %v, want %q", got, err, want)
	}
}

// checkShared checks the facts that both agents knew when they crashed. Each key in
// last must also exist, with its last letter as its value.
func checkShared(t *testing.T, a *Agent, last ...string) {
	t.Helper()
	want := map[string]string{"config/mode": "dark", "config/bytes": "\x00\xff\n", "config/empty": ""}
	for _, key := range last {
		want[key] = key[len(key)-1:]
	}
	pairs, err := clientOf(t, a).Pairs(t.Context(), "")
	got := make(map[string]string)
	for _, p := range pairs {
		if !strings.HasPrefix(p.Key, "types") {
			got[p.Key] = string(p.Value)
		}
	}
	if err != nil || !maps.Equal(got, want) {
		t.Errorf("shared facts are %q, %v, want %q", got, err, want)
	}
	if i := slices.IndexFunc(pairs, func(p api.KVPair) bool { return p.Key == "config/bytes" }); i >= 0 && pairs[i].Flags != 42 {
		t.Errorf("flags are %d, want 42", pairs[i].Flags)
	}
	types := a.Node().Facts("types")
	tags, owners := slices.Sorted(types.Set("tags").All()), types.Register("owner").Values()
	if hits := types.Counter("hits").Value(); hits != 5 || !slices.Equal(tags, []string{"a", "b", "both"}) ||
		len(owners) != 1 || owners[0].Value != "b" {
		t.Errorf("counter %d, set %q, register %v, want 5, a, b and both, b", hits, tags, owners)
	}
}
