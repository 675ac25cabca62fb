package browser

import (
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/seal"
	"github.com/hearsay-gossip/hearsay/shard"
)

// holdMap starts a program that holds a share of a small map, in the cluster of an agent with --dev.
func holdMap(t *testing.T, a *agent, name, zone string) (*hearsay.Node, *shard.Map[string]) {
	t.Helper()
	cfg := hearsay.LAN()
	cfg.Name, cfg.Zone, cfg.Bind, cfg.Seeds = name, zone, "127.0.0.1:0", []string{a.gossip}
	cfg.Ring, cfg.Logger = seal.DevRing("dev"), slog.New(slog.DiscardHandler)
	node, err := hearsay.Start(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { node.Close() })
	m, err := shard.Open(t.Context(), node, hostile, shard.Options[string]{Merge: shard.Later[string], MaxBytes: 256 << 10})
	if err == nil {
		err = m.WaitSettled(t.Context())
	}
	if err != nil {
		t.Fatal(err)
	}
	return node, m
}

// TestDashboardShowsMaps looks at a map that only programs hold, and whose name would do harm as markup.
func TestDashboardShowsMaps(t *testing.T) {
	a := &agent{name: "n1", args: []string{program(t), "agent", "--name", "n1", "--dev", "--dns", "off", "--bind", "127.0.0.1:0", "--http", "127.0.0.1:0"}}
	a.start(t)
	p := open(t, a)
	p.visit("maps", "No member holds a sharded map")

	_, m := holdMap(t, a, "app-1", "east")
	holdMap(t, a, "app-2", "north")
	last, _ := holdMap(t, a, "app-3", "west")
	p.shows("app-3")
	p.shows(hostile)
	p.shows("0 keys · 3 copies")

	const key = "secret/key &"
	p.wait("a key is located", `(() => {
		const form = document.querySelector(".locator"), answer = form.nextSibling.textContent;
		if (!answer.includes("(owner)")) {
			form.elements.key.value = `+quote(key)+`;
			if (answer || !form.dataset.isSent) {
				form.dataset.isSent = "yes";
				form.requestSubmit();
			}
		}
		return /^Shard \d+: app-\d \(owner\), app-\d/.test(answer);
	})()`)

	for k := 0; ; k++ {
		err := m.Put(t.Context(), fmt.Sprint(key, k), strings.Repeat("x", 4000))
		if errors.Is(err, shard.ErrFull) {
			break
		} else if err != nil {
			t.Fatal(err)
		}
	}
	p.shows("has reached its memory limit of 256 KiB")
	p.shows("Delete keys, add members")
	p.wait("a member is marked as full", `document.querySelector(".sharded .states .critical")?.textContent === "full"`)
	p.lacks("secret")

	last.Close()
	p.shows("have only 2 of their 3 copies; not running: app-3")
	p.wait("the member is marked as dead", `document.querySelector(".sharded .states .dead") !== null`)
	p.accessible("maps")
	p.visit("", "map-full") // the first page has the problems of programs, too
	p.blameless()
}

// A real hand-over may end between two looks, so the page gets a fixed answer.
func TestDashboardShowsAHandOverAndABusyMember(t *testing.T) {
	a := &agent{name: "n1", args: []string{program(t), "agent", "--name", "n1", "--dev", "--dns", "off", "--bind", "127.0.0.1:0", "--http", "127.0.0.1:0"}}
	a.start(t)
	p := open(t, a)
	p.shows("n1 sees 1 live member")
	answer, err := json.Marshal([]api.MapStatus{{
		Name: "carts", Summary: "56 of 256 shards are moving", Shards: 256, Moving: 56, Copies: 3, Problems: []api.MapProblem{},
		Members: []api.MapMember{
			{Name: "a", ID: "1", State: "serving", Reported: true, Busy: true, Bytes: 1536, MaxBytes: 1 << 30, CallsPerSecond: 1200},
			{Name: "b", ID: "2", State: "copying", Reported: true, MaxBytes: 1 << 30, Moving: 56},
			{Name: "c", ID: "3", State: "silent"},
			{Name: "d", ID: "4", State: "unopened"},
		},
	}})
	if err != nil {
		t.Fatal(err)
	}
	do(p, "fix the answer", chromedp.Evaluate[chromedp.Void](`{
		const real = fetch;
		window.fetch = async (url, options) => url.endsWith("/maps") ? new Response(`+quote(string(answer))+`) : real(url, options);
	}`))
	p.visit("maps", "56 of 256 shards are moving", "200 of 256 shards are in place", "busy", "1.5 KiB of 1 GiB", "1,200", "copying", "silent")
	p.wait("the bar shows the progress", `document.querySelector(".handover progress").position === 200 / 256`)
	p.wait("a member without the map has no numbers", `(() => {
		const cells = document.querySelector(".sharded tbody").lastChild.cells;
		return cells[1].textContent === "unopened" && cells[3].textContent === "";
	})()`)
	p.accessible("hand-over")
	p.blameless()
}
