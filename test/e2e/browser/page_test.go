package browser

import (
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/log"
	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"
)

// pageTimeout is for how long a test waits until a page shows something.
const pageTimeout = time.Minute

// page is a tab that watches what the browser does.
type page struct {
	t      *testing.T
	ctx    context.Context
	origin string
	mu     sync.Mutex
	// complaints are console messages and requests to other hosts.
	complaints []string
	// away is set while the agent is down. Requests are then expected to fail.
	away bool
}

// open starts a browser with the dashboard of an agent.
func open(t *testing.T, a *agent) *page {
	t.Helper()
	options := append(chromedp.DefaultExecAllocatorOptions[:], // with a new user-data-dir
		chromedp.WindowSize(1360, 820), chromedp.Flag("disable-quic", true), chromedp.Flag("disable-component-update", true))
	if os.Geteuid() == 0 {
		options = append(options, chromedp.NoSandbox) // the sandbox does not start for root
	}
	allocator, cancel := chromedp.NewExecAllocator(context.Background(), options...)
	t.Cleanup(cancel)
	ctx, cancel := chromedp.NewContext(allocator)
	t.Cleanup(cancel)
	p := &page{t: t, ctx: ctx, origin: "http://" + a.http}
	if err := chromedp.Listen(ctx, p.hear); err != nil {
		t.Fatal(err)
	}
	call(p, network.Enable, network.EnableParams{})
	call(p, log.Enable, cdp.Empty{})
	do(p, "open the dashboard", chromedp.Navigate(p.origin+"/"))
	return p
}

// window opens the dashboard in another window of the same browser. Both are visible.
func (p *page) window() *page {
	p.t.Helper()
	ctx, cancel := chromedp.NewContext(p.ctx)
	p.t.Cleanup(cancel)
	other := &page{t: p.t, ctx: ctx, origin: p.origin}
	if _, err := chromedp.Run(ctx, chromedp.Navigate(p.origin+"/")); err != nil { // the window lives as long as this context
		p.t.Fatal(err)
	}
	for _, each := range []*page{p, other} {
		call(each, emulation.SetFocusEmulationEnabled, emulation.SetFocusEmulationEnabledParams{Enabled: true})
	}
	return other
}

// hear records the browser events that no page should cause.
func (p *page) hear(event any) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch e := event.(type) {
	case *runtime.EventExceptionThrown:
		p.complaints = append(p.complaints, fmt.Sprintf("exception: %+v", e.ExceptionDetails))
	case *log.EventEntryAdded:
		// The demo keeps few paths, so one can be gone by the time the page asks for it. The page then skips it.
		isOldPath := strings.Contains(e.Entry.URL, "/demo/trails/") && strings.Contains(e.Entry.Text, "404")
		if e.Entry.Level == log.EntryLevelError && !p.away && !isOldPath {
			p.complaints = append(p.complaints, "console: "+e.Entry.Text+" "+e.Entry.URL)
		}
	case *network.EventRequestWillBeSent:
		if to := e.Request.URL; !strings.HasPrefix(to, p.origin+"/") && !strings.HasPrefix(to, "data:") && !strings.HasPrefix(to, "about:") {
			p.complaints = append(p.complaints, "request to "+to)
		}
	}
}

func (p *page) setAway(away bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.away = away
}

// blameless fails the test if there are any complaints.
func (p *page) blameless() {
	p.t.Helper()
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, c := range p.complaints {
		p.t.Error(c)
	}
	p.complaints = nil
}

// do runs an action and returns its value.
func do[T any](p *page, what string, action chromedp.Action[T]) T {
	p.t.Helper()
	ctx, cancel := context.WithTimeout(p.ctx, pageTimeout)
	defer cancel()
	value, err := chromedp.Run(ctx, action)
	if err != nil {
		p.t.Fatalf("%s: %v", what, err)
	}
	return value
}

// call runs a command of the browser.
func call[P, R any](p *page, command cdp.Command[P, R], params P) {
	p.t.Helper()
	if _, err := chromedp.Call(p.ctx, command, params); err != nil {
		p.t.Fatal(err)
	}
}

// visit opens a page of the dashboard by its address, and waits until it shows some texts.
func (p *page) visit(path string, texts ...string) {
	p.t.Helper()
	const visit = `(hash) => new Promise((done) => { // until the page before is gone
		addEventListener("hashchange", () => done(hash), { once: true });
		location.hash === hash ? done(hash) : location.hash = hash;
	})`
	do(p, "visit "+path, chromedp.Evaluate[string]("("+visit+")("+quote("#/"+path)+")", chromedp.EvalAwaitPromise))
	for _, text := range texts {
		p.shows(text)
	}
}

// shows waits until the page has a text.
func (p *page) shows(text string) {
	p.t.Helper()
	p.wait(fmt.Sprintf("the page shows %q", text), "document.body.innerText.includes("+quote(text)+")")
}

// lacks fails the test if the page has a text now.
func (p *page) lacks(text string) {
	p.t.Helper()
	if all := do(p, "read the page", chromedp.Evaluate[string]("document.body.innerText")); strings.Contains(all, text) {
		p.t.Errorf("the page shows %q:\n%s", text, all)
	}
}

func (p *page) reload() {
	p.t.Helper()
	do(p, "reload", chromedp.Reload())
}

func (p *page) back() {
	p.t.Helper()
	do(p, "go back", chromedp.Evaluate[chromedp.Void]("history.back()"))
}

// wait waits until an expression is true.
func (p *page) wait(what, expression string) {
	p.t.Helper()
	poll := chromedp.Poll[bool](expression, chromedp.WithPollingInterval(100*time.Millisecond), chromedp.WithPollingTimeout(pageTimeout))
	if _, err := chromedp.Run(p.ctx, poll); err != nil {
		text, _ := chromedp.Run(p.ctx, chromedp.Evaluate[string]("document.body.innerText")) // only for the failure message
		p.t.Fatalf("%s: %v; it is:\n%s", what, err, text)
	}
}

func quote(text string) string {
	b, err := json.Marshal(text)
	if err != nil {
		panic(err) // a string always encodes
	}
	return string(b)
}

// accessible checks the page by the rules of axe.
func (p *page) accessible(name string) {
	p.t.Helper()
	axe, err := os.ReadFile(filepath.Join("node_modules", "axe-core", "axe.min.js"))
	if err != nil {
		p.t.Fatalf("%v: run npm ci", err)
	}
	type violation struct {
		ID, Help string
		Nodes    []struct{ HTML, FailureSummary string }
	}
	do(p, "load axe", chromedp.Evaluate[chromedp.Void](string(axe)))
	violations := do(p, "check "+name, chromedp.Evaluate[[]violation]("axe.run().then((r) => r.violations)", chromedp.EvalAwaitPromise))
	for _, v := range violations {
		p.t.Errorf("%s: %s: %s: %+v", name, v.ID, v.Help, v.Nodes[0])
	}
}

func escaped(text string) string { return url.PathEscape(text) }

// photograph saves a screenshot for the documentation, if screenshots were requested.
func (p *page) photograph(file string) {
	p.t.Helper()
	if *pictures == "" {
		return
	}
	<-time.After(2 * time.Second) // until animations have finished
	if err := os.WriteFile(filepath.Join(*pictures, file), do(p, "take a picture", chromedp.CaptureScreenshot()), 0o644); err != nil {
		p.t.Fatal(err)
	}
}

// usePhone gives the page the screen of a phone.
func (p *page) usePhone() {
	p.t.Helper()
	call(p, emulation.SetDeviceMetricsOverride, emulation.SetDeviceMetricsOverrideParams{Width: 390, Height: 800, DeviceScaleFactor: 2, Mobile: true})
}
