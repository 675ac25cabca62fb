package agent

import (
	"net/http"
	"strings"
	"testing"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

func TestTheAnswerToAWriteCountsTheDisks(t *testing.T) {
	testsize.Slow(t)
	key, dir := secret(t), t.TempDir()
	first := config("a", key)
	first.DataDir = t.TempDir()
	a := start(t, first)
	join := func(name, dir string) {
		cfg := config(name, key)
		cfg.DataDir, cfg.Seeds = dir, []string{gossipOf(a)}
		start(t, cfg)
		await(t, a, has(name, "alive"))
	}
	expect := func(query string, status int, disks, warning string) {
		t.Helper()
		r, err := http.NewRequestWithContext(t.Context(), http.MethodPut, "http://"+a.HTTPAddr().String()+"/v1/kv/k"+query, strings.NewReader("v"))
		if err != nil {
			t.Fatal(err)
		}
		r.Close = true
		resp, err := http.DefaultClient.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		resp.Body.Close()
		said := strings.Join(resp.Header.Values(api.ProblemHeader), "; ")
		if resp.StatusCode != status || resp.Header.Get(api.DisksHeader) != disks || !strings.Contains(said, warning) || (warning == "" && strings.Contains(said, "disk")) {
			t.Errorf("%s: %d %v", query, resp.StatusCode, resp.Header)
		}
	}
	join("b", dir)
	expect("", http.StatusOK, "", "")
	expect("?copies=all", http.StatusOK, "2", "")
	join("c", "")
	expect("?copies=2", http.StatusOK, "2", "")
	expect("?copies=all", http.StatusOK, "2", "only 2 of 3 copies are known to be on a disk")
}
