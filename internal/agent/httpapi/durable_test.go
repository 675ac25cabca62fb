package httpapi

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/catalog"
	"github.com/hearsay-gossip/hearsay/internal/agent/tokens"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/seal"
	"github.com/hearsay-gossip/hearsay/transport/mem"
)

// agentsWithDisks starts an agent for each letter: d for one with a data directory. It returns them with their directories.
func agentsWithDisks(t *testing.T, kinds string) (all []*Server, dirs []string) {
	t.Helper()
	network := mem.NewNetwork(mem.Options{})
	for i, kind := range kinds {
		transport, err := network.Listen(netip.MustParseAddrPort(fmt.Sprintf("10.0.0.%d:7946", i+1)))
		check(t, err)
		cfg := hearsay.Config{Name: fmt.Sprint("n", i), Ring: seal.DevRing("test"), Logger: discard, Transport: transport}
		if i > 0 {
			cfg.Seeds = []string{"10.0.0.1"}
		}
		if kind == 'd' {
			cfg.DataDir = t.TempDir()
		}
		n, err := hearsay.Start(t.Context(), cfg)
		check(t, err)
		t.Cleanup(func() { n.Close() })
		c, err := catalog.Start(catalog.Config{Node: n, Logger: discard})
		check(t, err)
		t.Cleanup(c.Close)
		all = append(all, New(Config{Node: n, Agent: newFake(), Catalog: c, Logger: discard, Metrics: http.NotFoundHandler()}))
		dirs = append(dirs, cfg.DataDir)
	}
	time.Sleep(10 * time.Second)
	return all, dirs
}

// breakDisk makes all saves of shared facts in a data directory fail.
func breakDisk(t *testing.T, dir string) {
	t.Helper()
	facts := filepath.Join(dir, "facts")
	check(t, errors.Join(os.RemoveAll(facts), os.WriteFile(facts, nil, 0o600)))
}

// disksWith counts the data directories whose files contain a text.
func disksWith(t *testing.T, dirs []string, text string) (count int) {
	t.Helper()
	for _, dir := range dirs {
		names, err := filepath.Glob(filepath.Join(dir, "facts", "*"))
		check(t, err)
		for _, name := range names {
			if content, _ := os.ReadFile(name); strings.Contains(string(content), text) { // a compaction may remove it
				count++
				break
			}
		}
	}
	return count
}

// lastingWrites are requests that store the text MARK.
var lastingWrites = [][2]string{
	{"PUT /v1/kv/MARK", "v"},
	{"POST /v1/hearsay/kv", `[{"key": "MARK"}]`},
	{"PUT /v1/catalog/register", `{"Node": "MARK", "Address": "192.0.2.1"}`},
}

func TestAnAnsweredWriteIsOnTwoDisksOrSaysWhyNot(t *testing.T) {
	testsize.Slow(t)
	for _, c := range []struct {
		kinds         string
		broken        []int
		status, disks int
		said          string
	}{
		{"d", nil, 200, 1, ""},
		{"--", nil, 200, 0, ""},
		{"ddd", nil, 200, 2, ""},
		{"----d-d", nil, 200, 2, ""},
		{"d-", nil, 200, 1, "only one disk"},
		{"ddd", []int{0}, 200, 2, ""},
		{"ddd", []int{0, 1}, 200, 1, "only one disk"},
		{"dd", []int{1}, 200, 1, "only one disk"},
		{"d", []int{0}, 500, 0, "may still take effect"},
		{"-dd", []int{1, 2}, 500, 0, "may still take effect"},
	} {
		t.Run(fmt.Sprint(c.kinds, c.broken), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				all, dirs := agentsWithDisks(t, c.kinds)
				for _, i := range c.broken {
					breakDisk(t, dirs[i])
				}
				for i, write := range lastingWrites {
					mark := fmt.Sprint("marked", i)
					w, said, took := timed(t, all[0], strings.Replace(write[0], "MARK", mark, 1), strings.Replace(write[1], "MARK", mark, 1))
					if w.Code != http.StatusOK {
						said = w.Body.String()
					}
					disks := min(disksWith(t, dirs, mark), 2)
					if w.Code != c.status || disks != c.disks || !strings.Contains(said, c.said) || (said == "") != (c.said == "") || took > 100*time.Millisecond {
						t.Errorf("%s: %d after %v, on %d disks: %q", write[0], w.Code, took, disks, said)
					}
				}
			})
		})
	}
}

func TestARepeatedDeletionFailsWhileTheFirstIsOnNoDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all, dirs := agentsWithDisks(t, "d")
		timed(t, all[0], "PUT /v1/kv/k", "v")
		breakDisk(t, dirs[0])
		for request, status := range map[string]int{
			"DELETE /v1/kv/k": 500, "DELETE /v1/kv/k?recurse": 500, "DELETE /v1/kv/k?copies=1": 202, "DELETE /v1/kv/k?copies=0": 200,
		} {
			if w, warnings, _ := timed(t, all[0], request, ""); w.Code != status {
				t.Errorf("%s: %d %q %s", request, w.Code, warnings, w.Body)
			}
		}
	})
}

func TestARepeatedDeletionOfARecordFailsWhileTheFirstIsOnNoDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all, dirs := agentsWithDisks(t, "d")
		cfg := all[0].cfg
		node := cfg.Node.(*hearsay.Node)
		cfg.Queries = withFallback(node, cfg.Catalog)
		cfg.Tokens = tokens.New(tokens.Config{
			Node: node, Mode: tokens.Enforce, Logger: discard, Loaded: func() error { return nil }, Save: func(context.Context) error { return nil },
		})
		go cfg.Tokens.Run(t.Context())
		s := New(cfg)
		defer func() { check(t, s.Shutdown(t.Context())) }()
		s.SetToken(master)
		time.Sleep(time.Second)
		var token api.ACLToken
		var query struct{ ID string }
		w, _, _ := timed(t, s, "PUT /v1/acl/token?token="+master, "{}")
		check(t, json.Unmarshal(w.Body.Bytes(), &token))
		w, _, _ = timed(t, s, "POST /v1/query?token="+master, `{"Name": "q", "Service": {"Service": "web"}}`)
		check(t, json.Unmarshal(w.Body.Bytes(), &query))
		breakDisk(t, dirs[0])
		for _, path := range slices.Repeat([]string{"/v1/acl/token/" + token.AccessorID, "/v1/query/" + query.ID}, 2) {
			if w, _, _ := timed(t, s, "DELETE "+path+"?token="+master, ""); w.Header().Get(api.ReasonHeader) != string(api.ReasonUnsaved) {
				t.Errorf("%s: %d %s", path, w.Code, w.Body)
			}
		}
	})
}

func TestARegistrationThatCannotBeSavedFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all, _ := agentsWithDisks(t, "-")
		var failure error
		cfg := all[0].cfg
		cfg.SaveServices = func(context.Context) error { return failure }
		s := New(cfg)
		timed(t, s, "PUT /v1/agent/service/register", `{"Name": "db", "Check": {"TTL": "1m", "Status": "passing"}}`)
		failure = errors.New("the disk is full")
		for _, c := range []struct {
			request, body string
			status        int
		}{
			{"PUT /v1/agent/service/register", `{"Name": "web"}`, 500},
			{"PUT /v1/agent/service/register", `{"Name": "web"}`, 500},
			{"PUT /v1/agent/check/pass/service:db", "", 200}, // it only renews the TTL
			{"PUT /v1/agent/check/fail/service:db", "", 500},
			{"PUT /v1/agent/service/maintenance/db?enable=true", "", 500},
			{"PUT /v1/agent/service/deregister/db", "", 500},
			{"PUT /v1/agent/service/deregister/db", "", 500},
			{"PUT /v1/agent/check/deregister/service:db", "", 500},
		} {
			w, warnings, _ := timed(t, s, c.request, c.body)
			isUnsaved := w.Header().Get(api.ReasonHeader) == string(api.ReasonUnsaved)
			if w.Code != c.status || isUnsaved != (c.status == 500) || !strings.Contains(warnings+w.Body.String(), failure.Error()) {
				t.Errorf("%s: %d %v %s", c.request, w.Code, w.Header(), w.Body)
			}
		}
	})
}
