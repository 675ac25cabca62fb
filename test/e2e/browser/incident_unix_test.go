//go:build unix

package browser

import (
	"fmt"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/chromedp/chromedp"
)

// few starts agents named n1, n2 and so on, each with a data directory.
func few(t *testing.T, count int) (all []*agent) {
	t.Helper()
	dir, binary := t.TempDir(), program(t)
	run(t, dir, binary, "init", "--dir", "secret")
	for i := range count {
		a := &agent{name: fmt.Sprint("n", i+1)}
		a.args = []string{
			binary, "agent", "--name", a.name, "--secret", filepath.Join(dir, "secret"), "--data", filepath.Join(dir, a.name),
			"--network", "local", "--dns", "off", "--bind", "127.0.0.1:0", "--http", "127.0.0.1:0",
		}
		if i > 0 {
			a.args = append(a.args, "--join", all[0].gossip)
		}
		a.start(t)
		all = append(all, a)
	}
	return all
}

// TestNoPageGivesAFalseAllClear goes through a graceful stop, a crash, and the loss of the page's own agent.
func TestNoPageGivesAFalseAllClear(t *testing.T) {
	all := few(t, 5)
	first, sick, crashing, stopping := all[0], all[1], all[3], all[4]
	p := open(t, first)
	p.shows("n1 sees 5 live members")
	p.shows("Nothing. All members are alive, and all checks pass.")
	first.put(t, "/v1/kv/before", "1")
	p.visit("facts/before", "Written by n1 at ", "This value has reached all members.")

	p.visit("")
	if err := stopping.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	p.wait("the member that has left has a row", `[...document.querySelectorAll("tbody tr")].some((r) => /^n5.*left \d+ \w+ ago$/.test(r.textContent))`)
	p.shows("All other members are alive")
	p.lacks("All members are alive")
	p.accessible("a member that has left")
	p.photograph("left.png")
	p.click(".tile a.left")
	p.rows("n5", 1)

	crashing.Kill()
	p.shows("n1 sees 3 live members")
	first.put(t, "/v1/kv/after", "1")
	p.visit("facts/after", "Members that may not have this value: n4 (dead for ", "n5 (left ", "Dead members may lack writes: n4.")
	p.lacks("reached all members")
	p.photograph("key.png")
	p.visit("gossip", "unknown (dead for ")

	sick.put(t, "/v1/agent/service/register", `{"Name": "web", "Check": {"CheckID": "c", "TTL": "1h"}}`)
	first.send(t, "DELETE", "/v1/kv/before", "")
	lines := []string{"n4 is dead", "n5 has left", "n1 set the key before", "n1 deleted the key before", "n2 offers the service web"}
	p.visit("events", lines...)
	p.reload()
	p.visit("events", lines...)
	p.photograph("events.png")
	// A browser has six connections to a host, and each window holds one.
	for range 2 {
		window := p.window()
		window.visit("events", lines...)
	}

	p.visit("", "web is critical")
	p.blameless()
	p.setAway(true)
	first.Kill()
	p.shows("This page shows the last known state, of ")
	p.failsAgain("/v1/health/state/critical")
	for _, page := range []string{"", "members"} {
		p.visit(page, "web is critical")
		p.wait("n2 is not green", `[...document.querySelectorAll("tbody tr")].some((r) => r.textContent.startsWith("n2critical"))`)
	}
	p.visit("", "The present state is unknown")
	p.photograph("lost.png")
	p.blameless()
}

// TestMembersAreNotHealthyWhileTheirChecksAreUnknown loses the agent on a page that reads no checks.
func TestMembersAreNotHealthyWhileTheirChecksAreUnknown(t *testing.T) {
	a := few(t, 1)[0]
	p := open(t, a)
	p.shows("1 healthy")
	p.visit("gossip", "Packets sent per second")
	p.setAway(true)
	a.Kill()
	p.shows("This page shows the last known state, of ")
	p.visit("", "1 unknown")
	p.lacks("1 healthy")
	p.blameless()
}

// TestPagesKeepTheReadersPlace filters lists, leaves them and comes back, and reads long and odd entries.
func TestPagesKeepTheReadersPlace(t *testing.T) {
	all := few(t, 2)
	a := all[0]
	for i := range 60 {
		a.put(t, "/v1/agent/service/register", fmt.Sprintf(`{"Name": "shop-%02d"}`, i))
		a.put(t, fmt.Sprintf("/v1/kv/app/shop-%02d", i), "v")
	}
	output := strings.Repeat("a line of the output, of fifty characters in all.\n", 30) + "the end"
	for _, host := range all {
		host.put(t, "/v1/agent/service/register", `{"Name": "web", "Check": {"CheckID": "c", "TTL": "1h"}}`)
		host.put(t, "/v1/agent/check/update/c", `{"Status": "warning", "Output": `+quote(output)+`}`)
	}
	a.put(t, "/v1/kv/binary", "\xff")
	a.put(t, "/v1/kv/windows", "a\r\n")

	p := open(t, a)
	p.shows("n1 sees 2 live members")
	for _, list := range []struct{ page, filter, item, opened string }{
		{"services", ".finder [name=passing]", `a[href="#/service/shop-55"]`, "1 instance"},
		{"facts", "", `a[href^="#/facts/app/shop-55?"]`, "Written by n1"},
	} {
		p.visit(list.page)
		if list.filter != "" {
			p.click(list.filter)
		}
		p.enter("main [type=search]", "shop-")
		p.wait("scroll down", `document.querySelector(`+quote(list.item)+`) && (scrollTo(0, 700), scrollY === 700)`)
		const view = `[location.hash, scrollY, document.querySelector("main [type=search]")?.value, document.querySelector("[aria-pressed=true]")?.name, document.querySelectorAll("main a").length].join()`
		isAsBefore := view + " === " + quote(do(p, "read the view", chromedp.Evaluate[string](view)))
		p.click(list.item)
		p.shows(list.opened)
		p.wait("a new page begins at the top", "scrollY === 0")
		p.back()
		p.wait(list.page+" is the same after Back", isAsBefore)
		p.reload()
		p.wait(list.page+" is the same after a reload", isAsBefore)
	}

	p.visit("services?status=warning")
	p.rows("web", 1)
	p.click("#skip")
	p.wait("the link skips to the content", `document.activeElement.id === "main" && location.hash === "#/services?status=warning"`)

	p.visit("instance/web/n1/web", output)
	p.lacks("Only the first")
	p.lacks("127.0.0.1:0")
	p.photograph("output.png")
	p.visit("service/web", "127.0.0.1")
	p.lacks("127.0.0.1:0")
	p.visit("member/n1", output)
	p.visit("member/n2", output[:508]+" …", "Only the first 512 bytes are shared.")
	p.photograph("remote-output.png")

	p.visit("facts/binary", "cannot be edited here, because it is not text")
	p.visit("facts/windows", "because a browser would change its carriage returns")
	p.click("[name=delete]")
	p.wait("the dialog is open", `Boolean(document.querySelector("#confirm[open]"))`)
	p.back()
	p.wait("Back closes the dialog", `!document.querySelector("#confirm")`)
	p.blameless()
}

// failsAgain waits until the page has twice more asked for a path.
func (p *page) failsAgain(path string) {
	p.t.Helper()
	do(p, "count requests", chromedp.Evaluate[chromedp.Void](`{
		const original = fetch;
		globalThis.asked = 0;
		globalThis.fetch = (url, ...rest) => (asked += url.endsWith(`+quote(path)+`), original(url, ...rest));
	}`))
	p.wait("the page asks again", "asked >= 2")
}
