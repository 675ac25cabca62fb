package browser

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"

	"github.com/hearsay-gossip/hearsay/internal/lab/launch"
)

var pictures = flag.String("pictures", "", "write the pictures of the documentation to this folder")

var pageAddress = regexp.MustCompile(`http://(\S+)/ui/`)

// TestDemo presses each button of a demonstration, and waits for what follows on the page.
func TestDemo(t *testing.T) {
	cmd := exec.Command(program(t), "demo", "--http", "127.0.0.1:0")
	began := time.Now()
	demo := launch.ForTest(t, cmd)
	t.Cleanup(func() {
		if err := demo.Signal(os.Interrupt); err != nil {
			t.Error(err)
		}
		if err := demo.Wait(); err != nil {
			t.Errorf("an interrupted demo ends with %v", err)
		}
	})
	line, err := demo.FirstLine(t.Context())
	found := pageAddress.FindStringSubmatch(line)
	if err != nil || found == nil {
		t.Fatalf("%q, %v: no address", line, err)
	}
	t.Logf("address after %v", time.Since(began).Round(time.Millisecond))

	p := open(t, &agent{http: found[1]})
	call(p, emulation.SetDeviceMetricsOverride, emulation.SetDeviceMetricsOverrideParams{Width: 1360, Height: 820, DeviceScaleFactor: 1})
	p.shows("ada sees 30 live members")
	t.Logf("30 members after %v", time.Since(began).Round(time.Millisecond))
	p.shows("with no leader")
	p.drawn(`sets the key "demo/greeting" to "hello 1"`, 30) // without a click
	p.shows("from peer to peer")
	p.accessible("demo")
	still := []*emulation.MediaFeature{{Name: "prefers-reduced-motion", Value: "reduce"}} // paths appear at once
	call(p, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{Features: still})

	p.press("event", "nodes have it")
	p.drawn(`sends the message "hello 2"`, 30)
	p.choose("bob")
	p.press("service", "bob offers the service web")
	p.visit("services", "web", "1 passing")
	p.press("kill", "bob has crashed")
	p.shows("1 lost")
	p.visit("", "ada sees 29 live members")
	p.shows("It is not responding to any member.")
	p.drawn("bob is declared dead", 29)
	p.press("event", "bob is not running, so ")
	p.press("restart", "bob is back")
	p.shows("ada sees 30 live members")
	p.choose("cleo")
	p.press("pause", "cleo is paused")
	p.wait("cleo needs attention", `document.querySelector(".troubles").innerText.includes("cleo")`)
	p.shows("ada sees 29 live members")
	p.press("resume", "cleo has resumed")
	p.shows("ada sees 30 live members")
	const place = `JSON.stringify(document.querySelector("#demo [name=heal]").getBoundingClientRect())`
	before := do(p, "find a button", chromedp.Evaluate[string](place))
	p.press("cut", "The network is partitioned")
	p.shows("The network may be partitioned")
	p.choose("ada")
	p.press("fact", "of 30 nodes have it so far")
	p.shows("Not reached yet: ")
	p.shows("partition, critical, since ")
	p.lacks("force-leave")
	p.wait("the buttons have not moved", place+" === "+quote(before))
	p.photograph("partition.png")
	p.visit("facts/demo/greeting", "Members that may not have this value: ")
	p.visit("")
	p.press("heal", "The partition has healed")
	p.drawn(`ada sets the key`, 30)
	p.wait("the repair is drawn", `document.querySelector(".tree .edge.repair") !== null`)
	p.shows("ada sees 30 live members")
	p.press("overload", "Another program saturates the link")
	p.shows("30 of 30 nodes are overloaded")
	p.shows("All nodes have recovered")
	p.shows("ada sees 30 live members")
	p.press("lose", "30 % of all packets are lost")
	p.press("fact", `"hello 6"`)
	p.drawn(`"hello 6"`, 30)
	p.photograph("demo.png")
	p.setAway(true) // a refusal is an error on the console
	p.press("kill", "it serves this page")
	p.setAway(false)
	p.visit("events", `"demo": hello`, "ada set the key demo/greeting = hello 6", "bob offers the service web")
	p.blameless()
}

// drawn chooses the news whose title has a text, and waits until its path to some nodes has been played.
func (p *page) drawn(title string, nodes int) {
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
		return Boolean(option) && document.querySelectorAll(".tree .played .knows").length === %d;
	})(%s)`, nodes, quote(title)))
}

// press presses a button of the demonstration, or chooses what share of packets is lost.
func (p *page) press(button, said string) {
	p.t.Helper()
	script := `document.querySelector("#demo button[name=` + button + `]").click()`
	if button == "lose" {
		script = `{ const loss = document.getElementById("demo-loss"); loss.value = "0.3"; loss.dispatchEvent(new Event("change")); }`
	}
	do(p, "press "+button, chromedp.Evaluate[chromedp.Void](script))
	p.wait(button+" says "+said, `document.getElementById("said").textContent.includes(`+quote(said)+`)`)
}

// choose selects the node that the buttons act on.
func (p *page) choose(name string) {
	p.t.Helper()
	p.wait("choose "+name, `(() => {
		const node = document.getElementById("demo-node");
		const option = [...node.options].find((o) => o.text.split(" ")[0] === `+quote(name)+`);
		node.value = option?.value ?? "";
		return option !== undefined;
	})()`)
}
