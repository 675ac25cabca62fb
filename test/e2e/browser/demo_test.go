package browser

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	cdppage "github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"

	"github.com/hearsay-gossip/hearsay/internal/lab/launch"
	"github.com/hearsay-gossip/hearsay/internal/lab/ports"
)

var pictures = flag.String("pictures", "", "write the pictures of the documentation to this folder")

var pageAddress = regexp.MustCompile(`http://(\S+)/ui/`)

// startDemo runs a demonstration at an address, until stop is called or the test ends. It returns the address of its page.
func startDemo(t *testing.T, binary, address string, args ...string) (http string, stop func()) {
	t.Helper()
	demo := launch.ForTest(t, exec.Command(binary, append([]string{"demo", "--http", address}, args...)...))
	stop = sync.OnceFunc(func() {
		if err := demo.Signal(os.Interrupt); err != nil {
			t.Error(err)
		}
		if err := demo.Wait(); err != nil {
			t.Errorf("an interrupted demo ends with %v", err)
		}
	})
	t.Cleanup(stop)
	line, err := demo.FirstLine(t.Context())
	found := pageAddress.FindStringSubmatch(line)
	if err != nil || found == nil {
		t.Fatalf("%q, %v: no address", line, err)
	}
	return found[1], stop
}

// TestDemo presses each button of a demonstration, and waits for what follows on the page.
func TestDemo(t *testing.T) {
	binary := program(t)
	began := time.Now()
	address, _ := startDemo(t, binary, "127.0.0.1:0")
	t.Logf("address after %v", time.Since(began).Round(time.Millisecond))

	p := open(t, &agent{http: address})
	call(p, emulation.SetDeviceMetricsOverride, emulation.SetDeviceMetricsOverrideParams{Width: 1360, Height: 820, DeviceScaleFactor: 1})
	p.shows("ada sees 30 live members")
	t.Logf("30 members after %v", time.Since(began).Round(time.Millisecond))
	p.shows("with no leader")
	p.drawn(`sets the key "demo/greeting" to "hello 1"`, 30) // without a click
	p.shows("from peer to peer")
	p.accessible("demo")
	still := []*emulation.MediaFeature{{Name: "prefers-reduced-motion", Value: "reduce"}} // paths appear at once
	call(p, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{Features: still})

	p.readsEverythingBack()
	p.visit("services", "carts", "payments", "web", "3 passing")
	p.visit("facts/config/", "currency")
	p.visit("events", "offers the service payments")
	p.visit("gossip", "Last in sync")
	p.visit("maps", "carts", "3 copies", "zoe", "The load of the demo")
	p.accessible("the maps of the demo")
	p.visit("")

	p.press("event", "nodes have it")
	p.drawn(`sends the message "hello 2"`, 30)
	p.choose("bob")
	p.press("service", "bob offers the service web")
	p.visit("services", "web", "4 passing")
	p.enabled("kill pause")
	p.visit("member/bob", "Identity")
	p.reload()
	p.wait("the buttons act on the member of the page", `document.getElementById("demo-node")?.selectedOptions[0]?.text === "bob (holds the map)"`)
	p.press("kill", "bob has crashed")
	p.enabled("restart")
	p.visit("services", "1 lost")
	p.visit("maps")
	p.wait("the move is listed", `/shards moved from bob to .* Every shard has 3 copies again/.test(document.getElementById("moves")?.innerText)`)
	p.readsEverythingBack()
	p.visit("", "ada sees 29 live members")
	p.shows("It is not responding to any member.")
	p.drawn("bob is declared dead", 29)
	p.press("event", "bob is not running, so ")
	p.press("restart", "bob is back")
	p.shows(" to bob. Every shard has 3 copies again.")
	p.shows("ada sees 30 live members")
	p.choose("cleo")
	p.press("pause", "cleo is paused")
	p.wait("cleo needs attention", `document.querySelector(".troubles").innerText.includes("cleo")`)
	p.shows("ada sees 29 live members")
	p.enabled("kill resume")
	p.press("resume", "cleo has resumed")
	p.shows("ada sees 30 live members")
	p.pathSays("cleo is ", "This was refuted")
	p.choose("dan")
	p.press("kill", "dan has crashed")
	p.shows("ada sees 29 live members")
	const crash = `[...document.querySelectorAll(".troubles b")].some((b) => b.textContent === "dan")`
	p.wait("dan is dead", crash+` && document.querySelector(".troubles").innerText.includes("It is not responding to any member.")`)
	const place = `JSON.stringify(document.querySelector("#demo [name=heal]").getBoundingClientRect())`
	before := do(p, "find a button", chromedp.Evaluate[string](place))
	p.press("cut", "The network is partitioned")
	p.shows("The network may be partitioned")
	p.choose("ada")
	p.enabled("")
	// Members that die before the agent suspects a partition may share a line with the crash.
	const silent = `[...document.querySelectorAll(".troubles li")].some((li) => /\bdan\b/.test(li.innerText) && li.innerText.includes("not responding"))`
	p.wait("the crash is no part of the partition", silent+` && /^\d+ members[^]*at the same time/m.test(document.querySelector(".troubles").innerText)`)
	p.press("fact", "of 29 nodes have it so far")
	p.press("fact", `"hello 6"`)
	p.pathSays(`"hello 5"`, `Replaced by a later update: ada sets the key "demo/greeting" to "hello 6".`)
	const lacking = `(document.querySelector("#trail > .quiet").textContent.match(/\w+[,.]/g) ?? [])`
	p.awaitPath(`"hello 5"`, lacking+".length === 0")
	p.awaitPath(`"hello 6"`, lacking+".length === 15")
	victim := do(p, "find a node of the other side", chromedp.Evaluate[string](`[...document.getElementById("demo-node").options].at(-1).text`))
	p.choose(victim)
	p.press("pause", victim+" is paused")
	p.awaitPath(`"hello 6"`, lacking+".length === 14") // a node that does not run is not awaited
	p.press("resume", victim+" has resumed")
	p.shows("partition, critical, since ")
	p.lacks("force-leave")
	p.wait("the buttons have not moved", place+" === "+quote(before))
	p.shows("shards moved from pia, uma, zoe to bob, finn, kim.")
	p.photograph("partition.png")
	p.visit("facts/demo/greeting", "Members that may not have this value: ")
	p.visit("")
	p.press("heal", "The partition has healed")
	p.wait("the page ends on the healed write",
		`document.querySelector("#trail h2").textContent.includes("hello 6") && document.querySelectorAll(".tree .played .knows").length === 29`)
	p.wait("the repair is drawn", `document.querySelector(".tree .edge.repair") !== null`)
	p.wait("all holders own shards again", `document.querySelectorAll("#carts .shares .alive").length === 6`)
	p.shows("Every shard has 3 copies again.")
	p.readsEverythingBack()
	p.photograph("healed.png")
	p.choose("dan")
	p.press("restart", "dan is back")
	p.choose("ada")
	p.shows("ada sees 30 live members")
	p.press("overload", "Another program saturates the link")
	p.shows("30 of 30 nodes are overloaded")
	p.shows("All nodes have recovered")
	p.shows("ada sees 30 live members")
	p.press("lose", "30 % of all packets are lost")
	p.press("fact", `"hello 7"`)
	p.drawn(`"hello 7"`, 30)
	p.photograph("demo.png")
	p.visit("events", `"demo": hello`, "ada set the key demo/greeting", "bob offers the service web")
	p.blameless()
}

// TestTheDemosPageIsNeverAboutOtherNodes keeps a page open while nodes, and then the whole demo, are replaced.
func TestTheDemosPageIsNeverAboutOtherNodes(t *testing.T) {
	binary := program(t)
	address, stop := startDemo(t, binary, ports.Addr(t), "--nodes", "5")
	p := open(t, &agent{http: address})
	p.drawn(`"hello 1"`, 5)

	p.press("cut", "is partitioned")
	p.choose("dan")
	p.press("fact", `"hello 2". 2 of 5 nodes`)
	p.awaitPath(`"hello 2"`, `document.body.innerText.includes("Not reached yet: ada, bob, cleo.")`)
	for _, name := range []string{"dan", "eve"} {
		p.choose(name)
		p.press("kill", name+" has crashed")
	}
	for _, name := range []string{"dan", "eve"} {
		p.choose(name)
		p.press("restart", name+" is back")
	}
	p.press("heal", "has healed")
	p.shows("ada sees 5 live members")
	p.pathSays(`"hello 2"`, "Lost with the nodes that had it")
	p.lacks("Not reached yet")

	p.choose("any")
	p.enabled("kill pause")
	do(p, "hold back the member", chromedp.Evaluate[chromedp.Void](`{
		const real = fetch, held = new Promise((resolve) => { globalThis.release = resolve; });
		window.fetch = async (url, options) => (url.includes("/hearsay/members/") && await held, real(url, options));
	}`))
	p.visit("member/bob")
	p.enabled("")
	p.visit("services")
	p.enabled("kill pause")
	p.visit("member/cleo")
	do(p, "let the member load", chromedp.Evaluate[chromedp.Void]("release()"))
	p.enabled("kill pause")
	p.wait("the buttons act on cleo", `document.getElementById("demo-node").selectedOptions[0].text.startsWith("cleo")`)
	p.blameless()

	p.setAway(true)
	p.visit("member/"+do(p, "read the ID", chromedp.Evaluate[string](`document.getElementById("demo-node").value`)), "Identity")
	stop()
	p.press("cut", "The demo is not responding.")
	reloaded := make(chan struct{}, 1)
	if err := chromedp.Listen(p.ctx, func(event any) {
		if _, isLoad := event.(*cdppage.EventLoadEventFired); isLoad && len(reloaded) == 0 {
			reloaded <- struct{}{}
		}
	}); err != nil {
		t.Fatal(err)
	}
	startDemo(t, binary, address, "--nodes", "6")
	select {
	case <-reloaded:
	case <-time.After(pageTimeout):
		t.Fatal("the page has not noticed the new demo")
	}
	p.shows("ada sees 6 live members")
	p.shows("with no leader")
	p.visit("")
	p.drawn(`"hello 1"`, 6)
	p.lacks("hello 2")
	p.back()
	p.wait("the page of a member shows the new node of its name", `document.querySelector("h1")?.textContent === "cleo" && document.body.innerText.includes("alive for")`)
}

// readsEverythingBack waits until the map has acknowledged some writes, and all of them have been read back.
func (p *page) readsEverythingBack() {
	p.t.Helper()
	p.wait("all writes are read back", `/^([\d,]{2,}) writes acknowledged, \1 read back, 0 missing/.test(document.querySelector("#carts .writes").textContent)`)
}

// drawn chooses the news whose title has a text, and waits until its path to some nodes has been played.
func (p *page) drawn(title string, nodes int) {
	p.t.Helper()
	p.awaitPath(title, fmt.Sprintf(`document.querySelectorAll(".tree .played .knows").length === %d`, nodes))
}

// pathSays chooses the news whose title has a text, and waits until its summary has another.
func (p *page) pathSays(title, text string) {
	p.t.Helper()
	p.awaitPath(title, `document.querySelector("#trail .summary").textContent.includes(`+quote(text)+`)`)
}

// awaitPath keeps the news whose title has a text on the page until a condition holds.
func (p *page) awaitPath(title, condition string) {
	p.t.Helper()
	p.wait("the path of "+title, fmt.Sprintf(`((title) => {
		const choice = document.querySelector("#trail select");
		const option = [...choice?.options ?? []].find((o) => o.text.includes(title));
		if (option && !document.querySelector("#trail h2").textContent.includes(title)) {
			if (globalThis.chosenPath !== option.value) { // another choice would discard the response to this one
				globalThis.chosenPath = choice.value = option.value;
				choice.dispatchEvent(new Event("change"));
			}
			return false;
		}
		globalThis.chosenPath = "";
		return Boolean(option) && %s;
	})(%s)`, condition, quote(title)))
}

// enabled waits until some of the buttons that act on one node are the only ones that can be pressed.
func (p *page) enabled(buttons string) {
	p.t.Helper()
	p.wait("the enabled buttons are: "+buttons,
		`["kill", "restart", "pause", "resume"].filter((name) => !document.querySelector("#demo [name=" + name + "]").disabled).join(" ") === `+quote(buttons))
}

// press presses a button of the demonstration, or chooses what share of packets is lost.
func (p *page) press(button, said string) {
	p.t.Helper()
	if button == "lose" {
		const script = `{ const loss = document.getElementById("demo-loss"); loss.value = "0.3"; loss.dispatchEvent(new Event("change")); }`
		do(p, "press "+button, chromedp.Evaluate[chromedp.Void](script))
	} else {
		p.click("#demo button[name=" + button + "]")
	}
	p.wait(button+" says "+said, `document.getElementById("said").textContent.includes(`+quote(said)+`)`)
}

// choose selects the node that the buttons act on.
func (p *page) choose(name string) {
	p.t.Helper()
	p.wait("choose "+name, `(() => {
		const node = document.getElementById("demo-node");
		const option = [...node.options].find((o) => o.text.split(" ")[0] === `+quote(name)+`);
		node.value = option?.value ?? "";
		node.dispatchEvent(new Event("change"));
		return option !== undefined;
	})()`)
}
