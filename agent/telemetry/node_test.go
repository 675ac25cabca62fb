package telemetry

import (
	"context"
	"errors"
	"log/slog"
	"runtime/debug"
	"strings"
	"testing"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/agent/services"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/seal"
)

func TestAnEmbeddedNodeNamesDeadMembersAndCountsRequests(t *testing.T) {
	testsize.Slow(t)
	ring := seal.DevRing("telemetry")
	var nodes []*hearsay.Node
	for _, name := range []string{"a", "b", "c"} {
		cfg := hearsay.Local()
		cfg.Name, cfg.Ring, cfg.Logger = name, ring, slog.New(slog.DiscardHandler)
		if len(nodes) > 0 {
			cfg.Seeds = []string{nodes[0].Self().Addr.String()}
		}
		node, err := hearsay.Start(t.Context(), cfg)
		if err != nil {
			t.Fatal(err)
		}
		defer node.Close()
		if err := node.WaitJoined(t.Context()); err != nil {
			t.Fatal(err)
		}
		nodes = append(nodes, node)
	}
	a, c := nodes[0], nodes[2]
	whole, errWhole := Handler(ForNode(a))
	bare, errBare := Handler(Source{Stats: a.Stats})
	if err := errors.Join(errWhole, errBare); err != nil {
		t.Fatal(err)
	}
	if version, _ := a.Meta().Get(services.LibraryKey); len(version) == 0 {
		t.Error("the release is not published")
	}
	a.HandleQueries(t.Context(), "echo", func(_ context.Context, q hearsay.Question) ([]byte, error) { return q.Payload, nil })
	for _, topic := range []string{"echo", "echo", "none"} {
		if _, err := a.Request(t.Context(), a.Self().ID, topic, nil); (err == nil) != (topic == "echo") {
			t.Fatalf("%s: %v", topic, err)
		}
	}
	if page := get(t, whole); strings.Contains(page, "hearsay_member_problem{") {
		t.Errorf("a member has a problem before any has failed:\n%s", page)
	}

	events := a.Events(t.Context())
	c.Close()
	for e := range events {
		if e.Kind == hearsay.Died && e.Member.Name == "c" {
			break
		}
	}
	common := []string{`",member="c"} 1`, `hearsay_requests_total{result="answered"} 2`, `hearsay_requests_total{result="no_handler"} 1`, "hearsay_request_seconds_count 2"}
	for page, lines := range map[string][]string{
		get(t, bare): common,
		get(t, whole): append(common, `hearsay_agent_info{cluster_id="`+ring.Cluster().String()+`",dc="",member="a"} 1`, `sealed="true"`, "hearsay_members_replaced 0", "hearsay_data_age_seconds ",
			`hearsay_problem{code="disk-failing",severity="critical"} 0`),
	} {
		for _, line := range lines {
			if !strings.Contains(page, line) {
				t.Errorf("no line has %s", line)
			}
		}
	}
}

func TestTheReleaseIsThatOfTheLibrary(t *testing.T) {
	for want, dep := range map[string]debug.Module{
		"v0.11.0": {Path: modulePath, Version: "v0.11.0"},
		"v0.11.1": {Path: modulePath, Version: "v0.11.0", Replace: &debug.Module{Path: "example.org/fork", Version: "v0.11.1"}},
		"devel":   {Path: modulePath, Version: "v0.11.0", Replace: &debug.Module{Path: "../hearsay"}},
		"unknown": {Path: "example.org/other", Version: "v1.0.0"},
	} {
		info := &debug.BuildInfo{Main: debug.Module{Path: "example.org/app", Version: "v3.0.0"}, Deps: []*debug.Module{&dep}}
		if got := release(info, true); got != want {
			t.Errorf("%+v: %s, want %s", dep, got, want)
		}
	}
}
