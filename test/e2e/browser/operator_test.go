package browser

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
)

// findsTrouble has 1,000 instances of which one fails, and finds that one.
func (p *page) findsTrouble(a *agent) {
	p.t.Helper()
	for i := range 1000 {
		a.put(p.t, "/v1/agent/service/register", fmt.Sprintf(`{"Name": "payments", "ID": "pay-%d", "Port": %d, "Meta": {"rack": "r%d"}}`, i, 1000+i, i))
	}
	a.put(p.t, "/v1/agent/service/register", `{"Name": "payments", "ID": "pay-777", "Meta": {"owner": `+quote(hostile)+`}, "Check": {"CheckID": "db", "TTL": "1h"}}`)
	a.put(p.t, "/v1/agent/check/fail/db?note="+url.QueryEscape("no database "+hostile), "")

	p.visit("", "payments is critical: no database "+hostile)
	p.wait("nothing that needs attention is green", `document.querySelector(".troubles .alive, .troubles .passing") === null`)
	p.wait("the legend has the colour that the map draws", `document.querySelector("figcaption .critical")?.textContent === "critical"`)
	p.click(`.troubles a.critical[href*="pay-777"]`)
	p.shows("owner")
	p.shows("no database " + hostile)
	p.accessible("instance")

	p.visit("service/payments", "1,000 instances", "800 more are not shown")
	p.rows("pay-777", 200)
	p.click(".finder [name=critical]")
	p.rows("pay-777", 1)
	p.click(".finder [name=all]")
	p.enter(".finder input", "RACK=r912")
	p.rows("pay-912", 1)
	p.visit("services?status=passing", "backup")
	p.click(".finder [name=critical]")
	p.rows("payments", 2)
	p.visit("members?status=critical")
	p.rows("n1", 2)
	p.shows(a.gossip)
	p.wait("members have versions", `document.querySelector("tbody td:nth-child(4)").textContent !== ""`)
	p.accessible("members")
}

// setsMaintenance turns maintenance mode on and off, for the agent of the page and for an instance of it.
func (p *page) setsMaintenance(a *agent) {
	p.t.Helper()
	for _, page := range []string{"instance/web/n1/web", "member/n1"} {
		p.visit(page, "Start maintenance")
		p.click("[name=maintenance]")
		p.enter("#confirm [name=reason]", hostile+"&enable=false")
		p.accessible("a confirmation")
		p.confirm()
		p.shows(hostile + "&enable=false")
		p.shows("End maintenance")
		p.click("[name=maintenance]")
		p.confirm()
		p.shows("Start maintenance")
		if checks := a.get(p.t, "/v1/agent/checks"); strings.Contains(checks, "_maintenance") {
			p.t.Errorf("%s: maintenance mode has not ended: %s", page, checks)
		}
	}
	p.visit("member/n2", "use the dashboard of the node's own agent")
}

// editsKeys creates, finds, edits and deletes keys whose names a path could get wrong.
func (p *page) editsKeys(a *agent) {
	p.t.Helper()
	holds := func(key string, want ...string) {
		p.t.Helper()
		var entries []struct {
			Key   string
			Value []byte
			Flags int
		}
		text := a.get(p.t, "/v1/hearsay/kv?prefix=new")
		if err := json.Unmarshal([]byte(text), &entries); err != nil {
			p.t.Fatal(err)
		}
		var got []string
		for _, e := range entries {
			got = append(got, fmt.Sprintf("%s=%s %d", e.Key, e.Value, e.Flags))
		}
		for i := range want {
			want[i] = key + "=" + want[i]
		}
		if fmt.Sprint(got) != fmt.Sprint(want) {
			p.t.Fatalf("the agent has %q, want %q", got, want)
		}
	}
	for _, key := range []string{"new/../a b?#%2F" + hostile, "new/folder/"} {
		p.visit("facts", "config/")
		p.click("[name=create]")
		p.enter("#confirm [name=key]", key)
		p.enter("#confirm [name=value]", hostile+"\n")
		p.confirm()
		p.shows("Written by n1")
		holds(key, hostile+"\n 0")

		a.put(p.t, "/v1/kv/"+escaped(key)+"?flags=7", "flagged")
		p.shows("flagged")
		p.click("[name=edit]")
		p.enter("#confirm [name=value]", "edited")
		a.put(p.t, "/v1/kv/"+escaped(key)+"?flags=7", "meanwhile")
		p.click("#confirm [name=confirm]")
		p.shows("The key has changed since")
		p.confirm()
		holds(key, "edited 7")

		p.click("[name=delete]")
		p.click("#confirm [name=cancel]")
		p.wait("the dialog is gone", `!document.querySelector("#confirm")`)
		holds(key, "edited 7")
		p.click("[name=delete]")
		p.confirm()
		p.shows("This key has no value.")
		holds(key)
	}
	a.send(p.t, http.MethodPost, "/v1/hearsay/kv/restore?keep-others", `{"hearsay_backup": 1, "entries": [{"key": "totals/deep/Hits", "type": "counter", "value": "50"}]}`)
	p.visit("facts", "totals/")
	p.enter(".search input", "hits")
	p.click(`a[href^="#/facts/totals/deep/Hits?"]`)
	p.shows("counter: 50")
}

// click clicks on an element once it can be seen.
func (p *page) click(selector string) {
	p.t.Helper()
	p.wait("click on "+selector, `(() => {
		const e = document.querySelector(`+quote(selector)+`);
		return Boolean(e?.checkVisibility() && !e.disabled) && (e.click(), true);
	})()`)
}

// enter puts a text into a field.
func (p *page) enter(selector, text string) {
	p.t.Helper()
	p.wait("enter a text into "+selector, `(() => {
		const e = document.querySelector(`+quote(selector)+`);
		return Boolean(e) && (e.value = `+quote(text)+`, e.dispatchEvent(new Event("input")));
	})()`)
}

// confirm confirms a change, and waits until it is made.
func (p *page) confirm() {
	p.t.Helper()
	p.click("#confirm [name=confirm]")
	p.wait("the change is made", `!document.querySelector("#confirm")`)
}

// rows waits until the table has a number of rows, the first of which begins with a text.
func (p *page) rows(first string, count int) {
	p.t.Helper()
	p.wait(fmt.Sprintf("%d rows, %s first", count, first),
		fmt.Sprintf(`((rows) => rows.length === %d && rows[0].textContent.startsWith(%s))(document.querySelectorAll("tbody tr"))`, count, quote(first)))
}

// fitsTheScreen fails if a link or a control is to the left or the right of the screen.
func (p *page) fitsTheScreen(name string) {
	p.t.Helper()
	const beyond = `[...document.querySelectorAll("a:not(.skip), button, input, select")].filter((e) => {
		const box = e.getBoundingClientRect();
		return box.left < 0 || box.right > document.documentElement.clientWidth;
	}).map((e) => e.outerHTML)`
	if off := do(p, "measure "+name, chromedp.Evaluate[[]string](beyond)); len(off) > 0 {
		p.t.Errorf("%s: %d are off the screen, such as %s", name, len(off), off[0])
	}
	p.wait("the page fits the screen", "document.documentElement.scrollWidth <= document.documentElement.clientWidth")
}

func (a *agent) get(t *testing.T, path string) string {
	t.Helper()
	answer, err := http.Get("http://" + a.http + path)
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
