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
	"github.com/hearsay-gossip/hearsay/client"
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

// TestAFullMapGivesItsMemberOneVerdict fills a map that the agent of the page holds, and one of another agent.
func TestAFullMapGivesItsMemberOneVerdict(t *testing.T) {
	t.Parallel() // it mostly waits until the problems are listed
	binary := program(t)
	start := func(name string, more ...string) *agent {
		a := &agent{name: name, args: append([]string{binary, "agent", "--name", name, "--dev", "--dns", "off", "--bind", "127.0.0.1:0", "--http", "127.0.0.1:0"}, more...)}
		a.start(t)
		run(t, t.TempDir(), binary, "map", "status", name, "--wait", "--http", a.http)
		return a
	}
	first := start("n1", "--map", "n1:max-bytes=256KiB")
	second := start("n2", "--map", "n2:max-bytes=256KiB", "--join", first.gossip)
	p := open(t, first)
	p.shows("2 healthy")
	p.keepsTheLocatedKey()

	for _, a := range []*agent{first, second} {
		c, err := client.New(a.http, client.Options{})
		if err != nil {
			t.Fatal(err)
		}
		for k := range 100 {
			if _, err := c.Map(a.name).Put(t.Context(), fmt.Sprint(k), make([]byte, 4000), client.MapTerms{}); err != nil {
				break // the page shows whether the map is full
			}
		}
	}
	p.visit("", `map-full: the map "n2"`, "See this agent's problems at the top of the page.", "2 critical")
	p.wait("no member is healthy", `document.querySelectorAll(".members tbody .critical").length === 2`)
	p.lacks("healthy\n")
	p.wait("each member needs attention once", `document.querySelectorAll(".ill li").length === 2`)
	p.visit("member/n2", `map-full: the map "n2"`)
	p.wait("the member is critical", `document.querySelector(".head .badge").textContent === "critical"`)

	const times = `document.body.innerText.split('map "n1" has reached its memory limit').length - 1`
	p.visit("maps", "Locate a key", `map "n2" has reached its memory limit`)
	p.wait("the problem of this agent is shown once", times+` === 1 && document.querySelector("#note-map-full") === null`)
	p.visit("services")
	p.wait("other pages have it at the top", times+" === 1")
	p.blameless()
}

// keepsTheLocatedKey locates a key in the second map, which is named after its only member.
func (p *page) keepsTheLocatedKey() {
	p.t.Helper()
	const key = "a/b &c=?#"
	p.visit("maps", "Locate a key")
	p.wait("choose a map", `(() => {
		const choice = document.querySelector(".locator select");
		choice.value = "n2";
		choice.dispatchEvent(new Event("change"));
		return choice.value === "n2";
	})()`)
	p.enter(".locator input", key)
	p.click(".locator button")
	isSame := `document.querySelector(".locator select")?.value === "n2" && document.querySelector(".locator input").value === ` + quote(key) +
		` && document.querySelector(".locator + p").textContent.includes("n2 (owner)")`
	p.wait("the key is located", isSame)
	p.click(".locator + p a")
	p.shows("Identity")
	p.back()
	p.wait("going back shows the same", isSame)
	p.reload()
	p.wait("the address has the same", isSame)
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
		globalThis.answer = `+quote(string(answer))+`;
		window.fetch = async (url, options) => url.endsWith("/maps") ? new Response(answer) : real(url, options);
	}`))
	p.visit("maps", "56 of 256 shards are moving", "200 of 256 shards are in place", "busy", "1.5 KiB of 1 GiB", "1,200", "copying", "silent")
	p.wait("the bar shows the progress", `document.querySelector(".handover progress").position === 200 / 256`)
	p.wait("a member without the map has no numbers", `(() => {
		const cells = document.querySelector(".sharded tbody").lastChild.cells;
		return cells[1].textContent === "unopened" && cells[3].textContent === "Its numbers are unknown.";
	})()`)
	p.accessible("hand-over")

	const unavailable = `[{"name": "carts", "summary": "all keys are unavailable", "uncounted": true, "partial": true, "keys": 0, "copies": 3, "fewest_copies": 0,
		"calls_per_second": 0, "shards": 256, "moving": 0, "unavailable": 256, "members": [{"name": "a", "id": "1", "state": "opening"}], "problems": [
		{"code": "map-unavailable", "severity": "critical", "members": ["a"], "cause": "it waits for b", "remedy": "Start those members."},
		{"code": "map-unavailable", "severity": "critical", "members": ["c"], "cause": "it waits for d", "remedy": "Start those members."}]}]`
	do(p, "change the answer", chromedp.Evaluate[chromedp.Void]("globalThis.answer = "+quote(unavailable)))
	for _, text := range []string{"all keys are unavailable", "the numbers of keys and copies are unknown", "opening", "It waits for b", "At c: it waits for d"} {
		p.shows(text)
	}
	p.lacks("0 keys")
	p.lacks("3 copies")
	p.wait("a problem that several members report is shown once", `document.body.innerText.split("Start those members.").length === 2`)
	p.blameless()
}
