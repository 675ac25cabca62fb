package agent

import (
	"context"
	"errors"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/door"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

// bodyOf returns the body of an agent's response to a request without one.
func bodyOf(ctx context.Context, t *testing.T, a *Agent, method, path string) string {
	t.Helper()
	req, err := http.NewRequestWithContext(ctx, method, "http://"+a.HTTPAddr().String()+path, http.NoBody)
	if err != nil {
		t.Fatal(err)
	}
	req.Close = true
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return strings.TrimSpace(string(body))
}

func TestAPeerThatDoesNotReturnIsShownLikeADeadMemberUntilItIsRetired(t *testing.T) {
	testsize.Slow(t)
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	cfg := config("a", secret(t))
	cfg.DataDir = t.TempDir()
	a := start(t, cfg)
	peerCfg := config("lost-host", cfg.SecretDir)
	peerCfg.Seeds = []string{gossipOf(a)}
	peer := start(t, peerCfg)
	pollUntil(ctx, t, func() bool { return peer.node.Ready() == nil && a.hasPeers() })
	stop(t, a)
	stop(t, peer)

	a = start(t, cfg)
	if leader := bodyOf(ctx, t, a, "GET", "/v1/status/leader"); leader != `""` {
		t.Errorf("while the agent waits for its peer, the leader is %s", leader)
	}
	if err := clientOf(t, a).Bootstrap(ctx); err != nil {
		t.Fatal(err)
	}
	pollUntil(ctx, t, func() bool { return bodyOf(ctx, t, a, "GET", "/v1/status/leader") == `"`+gossipOf(a)+`"` })

	places := []string{
		"/v1/hearsay/members?state=dead", "/v1/agent/members", "/v1/catalog/nodes", "/v1/health/state/critical", "/metrics",
	}
	shows := func(path string) bool { return strings.Contains(bodyOf(ctx, t, a, "GET", path), "lost-host") }
	for _, path := range places {
		t.Log(path)
		pollUntil(ctx, t, func() bool { return shows(path) })
	}
	if metrics := bodyOf(ctx, t, a, "GET", "/metrics"); !strings.Contains(metrics, `hearsay_members{state="dead"} 1`) {
		t.Error("the metrics count no dead member")
	}
	if x, err := clientOf(t, a).Explain(ctx, "lost-host"); err != nil || len(x.Steps) != 1 {
		t.Errorf("Explain = %+v, %v", x, err)
	}
	diagnosis, err := a.doctor.Diagnose(ctx)
	if err != nil || len(diagnosis.Findings) == 0 || diagnosis.Findings[0].Members[0] != "lost-host" {
		t.Errorf("Diagnose = %+v, %v", diagnosis, err)
	}

	if refusal := bodyOf(ctx, t, a, "PUT", "/v1/agent/force-leave/lost-host"); refusal != "" {
		t.Fatal(refusal)
	}
	for _, path := range places {
		t.Log(path)
		pollUntil(ctx, t, func() bool { return !shows(path) })
	}
}

func TestANewMemberDoesNotEndTheWaitForRevokedTokens(t *testing.T) {
	testsize.Slow(t)
	for _, tt := range []struct{ newcomer, cure string }{
		{"d", "/v1/agent/force-leave/b"},
		{"b", "/v1/agent/force-leave/b"},
		{"b", "bootstrap"},
	} {
		t.Run(tt.newcomer+" "+tt.cure, func(t *testing.T) {
			t.Parallel()
			ctx, cancel := context.WithTimeout(t.Context(), patience)
			defer cancel()
			withTokens, token := sharingTokens(t)
			secretDir := secret(t)
			configOf := func(name string, seeds ...string) Config {
				cfg := config(name, secretDir)
				withTokens(&cfg)
				cfg.PrimaryDatacenter, cfg.DataDir, cfg.Seeds = "", t.TempDir(), seeds
				return cfg
			}
			cfg := configOf("a")
			a := start(t, cfg)
			b := start(t, configOf("b", gossipOf(a)))
			oldID := b.node.Self().ID
			pollUntil(ctx, t, func() bool { return b.node.Ready() == nil && a.hasPeers() })
			stop(t, a)
			stop(t, b)

			a = start(t, cfg)
			if leader := bodyOf(ctx, t, a, "GET", "/v1/status/leader"); leader != `""` {
				t.Errorf("while the agent waits for its peer, the leader is %s", leader)
			}
			newcomer := start(t, configOf(tt.newcomer, gossipOf(a)))
			for range 2 {
				if _, err := newcomer.node.Join(ctx, gossipOf(a)); err != nil {
					t.Fatal(err)
				}
				pollUntil(ctx, t, a.hasPeers)
				stop(t, a)
				a = start(t, cfg)
				if ids := a.disk.opened.Kept.Witnesses(); len(ids) != 1 || ids[0] != oldID {
					t.Fatalf("the witnesses are %v, want %v", ids, oldID)
				}
			}
			if _, err := newcomer.node.Join(ctx, gossipOf(a)); err != nil {
				t.Fatal(err)
			}
			pollUntil(ctx, t, func() bool { return errors.Is(a.node.Ready(), door.ErrUnconfirmed) && a.hasPeers() })

			if tt.cure == "bootstrap" {
				pollUntil(ctx, t, func() bool { return a.node.Bootstrap(ctx) == nil })
			} else if refusal := bodyOf(ctx, t, a, "PUT", tt.cure+token); refusal != "" {
				t.Fatal(refusal)
			}
			pollUntil(ctx, t, func() bool { return a.node.Ready() == nil })
			stop(t, a)
			a = start(t, cfg)
			if ids := a.disk.opened.Kept.Witnesses(); !slices.Contains(ids, newcomer.node.Self().ID) {
				t.Errorf("after the cure, the witnesses are %v", ids)
			}
		})
	}
}
