package demo

import (
	"bufio"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/agent"
	"github.com/hearsay-gossip/hearsay/internal/agent/httpapi"
	"github.com/hearsay-gossip/hearsay/internal/base/sleep"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/seal"
)

// served returns a cluster with a page, all of whose nodes see each other.
func served(t *testing.T) (context.Context, *cluster) {
	t.Helper()
	t.Cleanup(http.DefaultClient.CloseIdleConnections)
	return upAfter(t, func(ctx context.Context, c *cluster) error {
		c.ring = seal.DevRing(agent.Dev.String())
		return c.serve(ctx, "127.0.0.1:0", "test")
	})
}

// send presses a button, and returns the status and the answer.
func send(t *testing.T, c *cluster, action, body string, header ...string) (int, outcome, string) {
	t.Helper()
	url := strings.Replace(c.page.url(), "/ui/", httpapi.DemoPath, 1) + action
	req, err := http.NewRequestWithContext(t.Context(), http.MethodPost, url, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	if len(header) == 2 {
		req.Header.Set(header[0], header[1])
	}
	answer, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	if err != nil {
		t.Fatal(err)
	}
	var out outcome
	if answer.StatusCode == http.StatusOK {
		if err := json.Unmarshal(text, &out); err != nil {
			t.Fatal(err)
		}
	}
	return answer.StatusCode, out, string(text)
}

// idOf returns the body that names a node.
func idOf(c *cluster, i int) string { return `{"node": "` + c.places[i].identity.ID().String() + `"}` }

func TestEachButtonDoesWhatItSays(t *testing.T) {
	testsize.Slow(t)
	ctx, c := served(t)
	do := func(action, body, said string) outcome {
		t.Helper()
		status, out, text := send(t, c, action, body)
		if status != http.StatusOK || !strings.Contains(out.Said, said) {
			t.Fatalf("%s: %d, %s, want %q", action, status, text, said)
		}
		return out
	}
	all, others := []int{0, 1, 2, 3, 4}, []int{0, 1, 3, 4}
	if out := do("fact", idOf(c, 3), "dan set the key"); c.body(out.Trail).Reached != NodesMin {
		t.Errorf("a fact came to %+v", c.body(out.Trail))
	}
	if out := do("event", "{}", "sent the message"); c.body(out.Trail).Reached != NodesMin {
		t.Errorf("a message came to %+v", c.body(out.Trail))
	}
	do("service", idOf(c, 2), "cleo offers")

	gone := c.journal.expect(others, seesDead([]member.NodeID{c.places[2].identity.ID()}))
	do("kill", idOf(c, 2), "cleo has crashed")
	awaitGoal(ctx, t, gone)
	do("fact", idOf(c, 2), "cleo is not running, so ")
	back := c.journal.expect(all, c.seesAlive(all))
	do("restart", "{}", "cleo is back")
	awaitGoal(ctx, t, back)

	gone = c.journal.expect([]int{0, 1, 2, 4}, seesDead([]member.NodeID{c.places[3].identity.ID()}))
	if out := do("pause", idOf(c, 3), "dan is paused"); !out.State.Nodes[3].Paused {
		t.Errorf("state %+v", out.State)
	}
	awaitGoal(ctx, t, gone)
	back = c.journal.expect(all, c.seesAlive(all))
	do("resume", "{}", "dan has resumed")
	awaitGoal(ctx, t, back)

	if out := do("cut", "{}", "is partitioned"); !out.State.Cut {
		t.Errorf("state %+v", out.State)
	}
	if out := do("event", "{}", "of 5 nodes have it"); c.body(out.Trail).Reached >= NodesMin {
		t.Errorf("across a partition a message came to %+v", c.body(out.Trail))
	}
	do("heal", "{}", "has healed")
	if out := do("lose", `{"loss": 0.3}`, "30 % of all packets"); out.State.Loss != 0.3 {
		t.Errorf("state %+v", out.State)
	}
	do("lose", `{"loss": 0}`, "Packet loss is turned off")
	do("pause", idOf(c, 1), "bob is paused") // a paused node can be killed, and the cluster closed
	do("pause", idOf(c, 4), "eve is paused")
	do("kill", idOf(c, 4), "eve has crashed")
}

func TestAButtonThatCannotDoItsWorkSaysWhy(t *testing.T) {
	_, c := served(t)
	for _, bad := range []struct {
		action, body string
		status       int
		says         string
	}{
		{"kill", idOf(c, server), http.StatusConflict, "ada: it serves this page"},
		{"explode", "{}", http.StatusNotFound, "no such button"},
		{"kill", `{"node": "x"}`, http.StatusNotFound, "no such node"},
		{"kill", `{`, http.StatusBadRequest, "order"},
		{"heal", "{}", http.StatusConflict, errWhole.Error()},
		{"restart", "{}", http.StatusConflict, errNone.Error()},
		{"restart", idOf(c, 1), http.StatusConflict, errRuns.Error()},
		{"resume", idOf(c, 1), http.StatusConflict, "bob: it is not paused"},
		{"lose", `{"loss": 1}`, http.StatusBadRequest, errLoss.Error()},
	} {
		if status, _, text := send(t, c, bad.action, bad.body); status != bad.status || !strings.Contains(text, bad.says) {
			t.Errorf("%s %s: %d %s, want %d with %q", bad.action, bad.body, status, text, bad.status, bad.says)
		}
	}
	if status, _, text := send(t, c, "kill", "{}", "Origin", "https://example.org"); status != http.StatusForbidden {
		t.Errorf("a page of another site gets %d %s", status, text)
	}
	if len(c.running()) != NodesMin {
		t.Errorf("running: %v", c.running())
	}
}

func TestThePageStaysOnThisHost(t *testing.T) {
	c, err := newCluster(NodesMin)
	if err != nil {
		t.Fatal(err)
	}
	if err := c.serve(t.Context(), "0.0.0.0:0", "test"); err == nil || !strings.Contains(err.Error(), "loopback") {
		t.Errorf("served for other hosts: %v", err)
	}
	if err := c.close(); err != nil {
		t.Error(err)
	}
}

func TestWithoutATerminalADemoWritesLines(t *testing.T) {
	if testing.Short() {
		t.Skip("real sockets")
	}
	ctx, cancel := context.WithTimeout(t.Context(), stuckAfter)
	defer cancel()
	r, w := io.Pipe()
	ended := make(chan error, 1)
	go func() { ended <- Live(ctx, Options{Nodes: NodesMin, HTTP: "127.0.0.1:0"}, nil, w) }()
	lines := bufio.NewScanner(r)
	for _, want := range []string{"http://127.0.0.1:", "all 5 nodes know each other"} {
		if !lines.Scan() || !strings.Contains(lines.Text(), want) {
			t.Fatalf("line %q lacks %q", lines.Text(), want)
		}
	}
	cancel()
	if err := <-ended; err != nil {
		t.Errorf("an interrupted demo ends with %v", err)
	}
}

func TestNodesFallBackOnAnOverloadedLinkAndRecover(t *testing.T) {
	testsize.Slow(t)
	testsize.Medium(t)
	ctx, c := served(t)
	await := func(what string, holds func(load) bool) {
		t.Helper()
		for !holds(c.page.state().Load) {
			if !sleep.For(ctx, 20*time.Millisecond) {
				t.Fatalf("waited for %s: %+v", what, c.load())
			}
		}
	}
	// A delay that is there from the first packet is that of the route.
	await("some probes", func(load) bool { return c.node(server).Stats().Probes > 20 })
	if status, out, text := send(t, c, "overload", "{}"); status != http.StatusOK || !out.State.Load.Filled {
		t.Fatalf("%d, %s", status, text)
	}
	await("a fallback", func(l load) bool { return l.FallenBack > 0 && l.QueueMillis > 0 })
	c.network.link.fill(NodesMin, 0)
	await("the recovery", func(l load) bool { return l.FallenBack == 0 && l.QueueMillis == 0 })
}
