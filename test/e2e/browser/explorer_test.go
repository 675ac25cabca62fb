package browser

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

// TestExplorer uses the explorer of an agent, and the one that "hearsay sim page" writes.
func TestExplorer(t *testing.T) {
	dir := t.TempDir()
	binary := program(t)
	t.Run("of an agent", func(t *testing.T) {
		a := &agent{name: "n1", args: []string{binary, "agent", "--dev", "--name", "n1", "--dns", "off", "--bind", "127.0.0.1:0", "--http", "127.0.0.1:0"}}
		a.start(t)
		p := open(t, a)
		p.shows("n1 sees 1 live member")
		p.wait("the dashboard leads to the explorer", `document.querySelector("nav a:last-child").href === "`+p.origin+`/ui/sim/"`)
		p.explore("/ui/sim")
		p.wait("the explorer leads to the dashboard", `document.querySelector("nav a").href === "`+p.origin+`/ui/"`)
	})
	t.Run("as files", func(t *testing.T) {
		run(t, dir, binary, "sim", "page", "site")
		server := httptest.NewServer(http.FileServer(http.Dir(filepath.Join(dir, "site"))))
		t.Cleanup(server.Close)
		p := open(t, &agent{http: strings.TrimPrefix(server.URL, "http://")})
		p.explore("/")
		words := strings.Fields(do(p, "read the command", chromedp.Evaluate[string](`document.getElementById("command").textContent`)))
		run(t, dir, binary, words[1:]...)
	})
}

// explore does what a reader may do with the explorer at a path.
func (p *page) explore(path string) {
	p.t.Helper()
	at := func(query string) {
		do(p, "open "+query, chromedp.Navigate(p.origin+path+query))
	}
	key := func(on, keys string) {
		do(p, "focus "+on, chromedp.Focus(on))
		do(p, "press a key", chromedp.KeyEvent(keys))
	}

	at("")
	p.shows("Seven people stand in a circle")
	p.shows("Nobody else knows it yet.")
	p.playsAsEpidemic()
	do(p, "press the button", chromedp.Click("#next"))
	p.shows("Dan heard it. 2 of 7 know it now.")
	p.shows("Ada told Dan.")
	p.accessible("explorer")
	key("#next", kb.Enter)
	p.shows("4 of 7 know it now.")
	key("#slider", kb.ArrowRight)
	p.shows("Ada told Eva, who knew already.")
	p.wait("the address has the round", `location.search === "?round=3"`)
	key("#slider", kb.End)
	p.shows("Now all know it!")
	key("#slider", kb.Home)
	p.shows("Before the first round")

	first := p.story()
	if again := p.story(); again != first {
		p.t.Errorf("the replay differs from the first run:\n%s\nwas\n%s", again, first)
	}
	at("?round=3")
	p.shows("Dan told Finn.")
	p.wait("the settings and the picture are on one screen", `["settings", "picture"].every((id) => document.getElementById(id).getBoundingClientRect().bottom < innerHeight)`)
	p.photograph("explorer.png")
	at("?nodes=26&fanout=20&round=1")
	p.shows("… and 6 more, 6 of them with news.")
	at("?seed=2")
	if other := p.story(); other == first {
		p.t.Errorf("another random seed gives the same run:\n%s", first)
	}
	do(p, "press play", chromedp.Click("#play"))
	p.wait("rounds follow each other", `document.getElementById("slider").value > 1`)
	do(p, "press pause", chromedp.Click("#play"))

	at("?loss=33.3%25&dead=14.3%25")
	p.shows("--loss 0.333 --dead 0.143 ")

	at("?nodes=10000&round=14")
	p.shows("6,815 of 10,000 know it now.")
	p.accessible("explorer with 10,000 nodes")
	do(p, "choose 100 nodes", chromedp.Click("#sizes a:nth-child(2)"))
	p.shows("One of 100 computers")
	p.wait("the address has the nodes", `location.search === "?nodes=100"`)
	do(p, "go back", chromedp.Evaluate[chromedp.Void]("history.back()"))
	p.shows("6,815 of 10,000 know it now.")

	at("?nodes=1&fanout=x&loss=200%25&dead=-1&protocol=" + url.QueryEscape(hostile) + "&seed=1e9&round=-3")
	for _, text := range []string{
		"nodes=1, but it has to be a whole number from 2 to 10,000", "fanout=x", "loss=200%, but it has to be a share from 0 to 90 %", "dead=-1", hostile,
		"seed=1e9", "round=-3", "Seven people",
	} {
		p.shows(text)
	}
	p.accessible("explorer with a wrong address")
	do(p, "ask for too much", chromedp.Evaluate[chromedp.Void](`{
		const field = document.querySelector('[name="nodes"]');
		field.value = "20000";
		field.dispatchEvent(new Event("change", { bubbles: true }));
	}`))
	p.shows("“People or nodes” has to be a whole number from 2 to 10,000.")
	key(`[name="nodes"]`, kb.Backspace+kb.Backspace+kb.Backspace+kb.Backspace+kb.Tab)
	p.shows("Two people")
	p.wait("the next field has the focus", `document.activeElement.name === "fanout"`)
	p.blameless()

	p.usePhone()
	dark := []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: "dark"}, {Name: "prefers-reduced-motion", Value: "reduce"}}
	call(p, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{Features: dark})
	at("?nodes=26&fanout=20&loss=0.3&dead=0.3&protocol=push-pull")
	do(p, "press the button", chromedp.Click("#next"))
	p.shows("… and ")
	p.accessible("explorer on a phone")
	p.wait("the page fits the phone", "document.documentElement.scrollWidth <= innerWidth")
	p.wait("the text follows its picture", `((gap) => gap >= 0 && gap < 20)(
		document.getElementById("story").getBoundingClientRect().top - document.querySelector("figure").getBoundingClientRect().bottom)`)
	p.photograph("explorer-phone.png")
	p.wait("nothing moves", "document.getAnimations().length === 0")
	p.blameless()
}

// story steps through all rounds of the run with the button, and returns the text that the page shows.
func (p *page) story() string {
	p.t.Helper()
	return do(p, "play the run", chromedp.Evaluate[string](`(() => {
		const next = document.getElementById("next"), told = [];
		while (next.textContent !== "Start again") {
			next.click();
			told.push(document.getElementById("story").innerText);
		}
		next.click();
		return told.join("\n");
	})()`))
}

// playsAsEpidemic compares the runs of the page with those of package epidemic.
func (p *page) playsAsEpidemic() {
	p.t.Helper()
	compare, err := os.ReadFile(filepath.Join("testdata", "compare.js"))
	if err != nil {
		p.t.Fatal(err)
	}
	runs, err := os.ReadFile(filepath.Join("..", "..", "..", "internal", "agent", "ui", "testdata", "runs.json"))
	if err != nil {
		p.t.Fatal(err)
	}
	call := "(" + strings.TrimSuffix(strings.TrimSpace(string(compare)), ";") + `)(location.href.replace(/[^/]*$/, ""), ` + string(runs) + ")"
	for _, difference := range do(p, "play the runs of package epidemic", chromedp.Evaluate[[]string](call, chromedp.EvalAwaitPromise)) {
		p.t.Error(difference)
	}
}
