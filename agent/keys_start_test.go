package agent

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/problem"
	"github.com/hearsay-gossip/hearsay/internal/disk/ringfiles"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/rotation"
	"github.com/hearsay-gossip/hearsay/seal"
)

func TestARepairBringsBackTheKeysThatWereSavedLast(t *testing.T) {
	cfg := config("a", secret(t))
	cfg.DataDir = filepath.Join(t.TempDir(), "data")
	a := start(t, cfg)
	step, err := a.keys.Install(t.Context(), rotation.KeyID{}, nil)
	must(t, err)
	_, err = a.keys.Use(t.Context(), step.Key, nil)
	must(t, err)
	saved := make(map[string]string)
	for _, name := range []string{seal.RingFile, ringfiles.MemoFile, keySinceFile} {
		text, err := os.ReadFile(filepath.Join(cfg.DataDir, name))
		must(t, err)
		saved[name] = string(text)
	}
	must(t, os.RemoveAll(cfg.DataDir), os.Mkdir(cfg.DataDir, 0o700), a.disk.probe())
	for name, want := range saved {
		if text, err := os.ReadFile(filepath.Join(cfg.DataDir, name)); string(text) != want {
			t.Errorf("%s is not what was saved last: %v", name, err)
		}
	}
}

func TestAnAgentThatWaitsForAMemberSaysSo(t *testing.T) {
	cfg := config("away", secret(t))
	cfg.DataDir = t.TempDir()
	stop(t, start(t, cfg))
	other := config("expelled", t.TempDir())
	must(t, seal.ReplaceRing(other.SecretDir, load(t, cfg.SecretDir)))
	first := start(t, config("first", cfg.SecretDir)) // without a data directory, it writes the new key to that directory
	other.Seeds = []string{first.node.Self().Addr.String()}
	expelled := start(t, other)
	must(t, expelled.node.WaitReady(t.Context()))
	stop(t, expelled)
	_, err := first.keys.Expel(t.Context(), rotation.Order{Members: rotation.Members{"expelled"}})
	must(t, err)
	stop(t, first)

	check := func(want bool) {
		a := start(t, cfg)
		defer stop(t, a)
		w := httptest.NewRecorder()
		r := httptest.NewRequestWithContext(t.Context(), http.MethodPut, "http://127.0.0.1/v1/kv/k", strings.NewReader("v"))
		r.RemoteAddr = "127.0.0.1:1"
		a.http.ServeHTTP(w, r)
		warned := strings.Contains(strings.Join(w.Header().Values(api.ProblemHeader), ""), "may be given up")
		if got := a.sight().KeyUnconfirmed; got != want || warned != want || w.Code != http.StatusOK {
			t.Errorf("unconfirmed: %t, want %t; a write gets %d with %v", got, want, w.Code, w.Header())
		}
	}
	check(true)
	must(t, os.Remove(filepath.Join(cfg.DataDir, ringfiles.MemoFile))) // the remedy
	check(false)
}

func TestMembersThatMissedARotationTogetherReportTheKey(t *testing.T) {
	testsize.Slow(t)
	testsize.Medium(t)
	first := start(t, config("first", secret(t)))
	without := rotation.Members{"b", "c"}
	var skipped []Config
	for _, name := range []string{"second", "third", "b", "c"} {
		cfg := config(name, t.TempDir())
		cfg.DataDir, cfg.Seeds = t.TempDir(), []string{first.node.Self().Addr.String()}
		must(t, seal.ReplaceRing(cfg.SecretDir, first.keys.Ring()))
		a := start(t, cfg)
		must(t, a.node.WaitReady(t.Context()))
		awaitSight(t, first, func(*problem.Sight) bool { // a rotation covers the members that this agent lists
			_, listed := first.node.LookupID(a.node.Self().ID)
			return listed
		})
		if slices.Contains(without, name) {
			stop(t, a)
			skipped = append(skipped, cfg)
		}
	}
	old := first.keys.Ring().Primary()
	step, err := first.keys.Install(t.Context(), rotation.KeyID{}, without)
	must(t, err)
	_, err = first.keys.Use(t.Context(), step.Key, without)
	must(t, err)
	_, err = first.keys.Remove(t.Context(), old, without)
	must(t, err)

	b := start(t, skipped[0])
	skipped[1].Seeds = append(skipped[1].Seeds, b.node.Self().Addr.String())
	start(t, skipped[1])
	awaitSight(t, b, func(s *problem.Sight) bool {
		return len(b.node.AvailableMembers()) == 2 && s.LackedKey == step.Key.String()
	})
}
