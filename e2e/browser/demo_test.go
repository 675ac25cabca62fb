package browser

import (
	"bufio"
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
)

var pictures = flag.String("pictures", "", "write the pictures of the documentation to this folder")

var pageAddress = regexp.MustCompile(`http://(\S+)/ui/`)

// TestDemo presses each button of a demonstration, and waits for what follows on the page.
func TestDemo(t *testing.T) {
	binary := filepath.Join(t.TempDir(), "hearsay")
	run(t, filepath.Join("..", ".."), "go", "build", "-o", binary, "./cmd/hearsay")
	demo := exec.Command(binary, "demo", "--http", "127.0.0.1:0")
	demo.Stderr = os.Stderr
	out, err := demo.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	began := time.Now()
	if err := demo.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := demo.Process.Signal(os.Interrupt); err != nil {
			t.Error(err)
		}
		if err := demo.Wait(); err != nil {
			t.Errorf("an interrupted demo ends with %v", err)
		}
	})
	lines := bufio.NewReader(out)
	line, err := lines.ReadString('\n')
	found := pageAddress.FindStringSubmatch(line)
	if err != nil || found == nil {
		t.Fatalf("%q, %v: no address", line, err)
	}
	t.Logf("address after %v", time.Since(began).Round(time.Millisecond))
	go func() { _, _ = lines.WriteTo(os.Stderr) }() // ends with the process

	p := open(t, &agent{http: found[1]})
	p.shows("ada sees 25 living members")
	t.Logf("25 members after %v", time.Since(began).Round(time.Millisecond))
	p.shows("Nobody is in charge")
	p.accessible("demo")

	p.press("fact", "All 25 nodes have it after")
	p.press("event", "All 25 nodes have it after")
	p.choose("bob")
	p.press("service", "bob offers the service web")
	p.visit("services", "web", "1 passing")
	p.press("kill", "bob has crashed")
	p.shows("1 lost")
	p.visit("", "ada sees 24 living members")
	p.shows("It does not answer any member.")
	p.press("restart", "bob is back")
	p.shows("ada sees 25 living members")
	p.choose("cleo")
	p.press("pause", "cleo is paused")
	p.wait("cleo is suspected", `document.querySelector(".troubles .suspect") !== null`)
	p.shows("ada sees 24 living members")
	p.press("resume", "cleo goes on")
	p.shows("ada sees 25 living members")
	p.press("cut", "The network is cut in two")
	p.shows("The network may be cut")
	p.photograph("demo.png")
	p.press("heal", "The network is whole again")
	p.shows("ada sees 25 living members")
	p.choose("ada")
	p.press("lose", "30 % of all packets are lost")
	p.press("event", "nodes have it after")
	p.setAway(true) // a refusal is an error on the console
	p.press("kill", "it serves this page")
	p.setAway(false)
	p.visit("events", `"demo": hello`)
	p.blameless()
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
