package browser

import (
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"strconv"
	"testing"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
)

// hostile is text that would do harm if a page took it for markup.
const hostile = `<img src=x onerror=throw(1)>"'&`

// TestDashboard opens each page in a cluster in which something happens.
func TestDashboard(t *testing.T) {
	all := cluster(t)
	first, victim := all[0], all[3]
	first.put(t, "/v1/agent/service/register", `{"Name": "web", "Port": 80, "Tags": [`+quote(hostile)+`], "Check": {"CheckID": "c", "TTL": "1h", "Status": "critical", "Notes": `+quote(hostile)+`}}`)
	first.put(t, "/v1/agent/check/fail/c?note="+url.QueryEscape(hostile), "")
	first.put(t, "/v1/kv/config/"+escaped(hostile), hostile)
	first.put(t, "/v1/hearsay/meta/owner", `{"value": `+quote(hostile)+`}`)
	for _, a := range []*agent{all[1], victim} {
		a.put(t, "/v1/agent/service/register", `{"Name": "db", "Port": 5432}`)
	}
	victim.put(t, "/v1/agent/service/register", `{"Name": "backup", "Tags": ["nightly"]}`)

	p := open(t, first)
	p.shows("n1 sees 25 live members")
	p.shows("web is critical: " + hostile)
	p.accessible("cluster")
	p.visit("services", "web", "1 critical", hostile, "2 passing", "backup")
	p.accessible("services")
	p.visit("service/web", hostile, "critical")
	p.accessible("service")
	p.visit("facts/config/", hostile)
	p.visit("facts/config/"+escaped(hostile), "Written by n1")
	p.accessible("facts")
	p.visit("member/n1", hostile, "This agent has not suspected this member since its own start.")
	p.accessible("member")
	p.visit("gossip", "Packets sent per second")
	p.accessible("gossip")
	p.visit("events", "n1 set the key config/"+hostile)
	first.put(t, "/v1/hearsay/messages/deploy", hostile)
	p.shows(`n1 sent the message "deploy": ` + hostile)
	first.put(t, "/v1/agent/service/register", `{"Name": "mail", "ID": `+quote(hostile)+`}`)
	p.shows("n1 offers the service mail (" + hostile + ")")
	p.accessible("events")
	p.followsLinksToEvents()
	p.keepsTheResultsOfASearch(first)
	p.findsTrouble(all[2])
	p.setsMaintenance(first)
	p.editsKeys(first)
	p.blameless()

	for i := range 12 {
		victim.put(t, "/v1/agent/check/register", `{"Name": "disk`+strconv.Itoa(i)+`", "TTL": "1h"}`)
	}
	p.visit("", "and 11 other checks")
	victim.Kill()
	p.shows("It is not responding to any member.")
	p.shows("This service has no healthy instance left: 1 lost.")
	p.wait("a dead host is one line, and so is its service backup", `document.querySelectorAll(".troubles li").length === 4 && !document.querySelector(".troubles").innerText.includes("disk")`)
	p.visit("member/"+victim.name, "It is dead", "disk11")
	p.wait("all times have the format of the pages", `/since \d{4}-\d\d-\d\d \d\d:/.test(document.body.innerText) && !/\dT\d\d:/.test(document.body.innerText)`)
	p.visit("services", "1 passing, 1 lost", "backup", "nightly")
	p.accessible("services with lost instances")
	p.visit("service/db", "2 instances, 1 lost with its node", victim.name)
	p.accessible("a service with a lost instance")
	p.blameless()

	// An open page keeps working after its agent restarts.
	p.visit("")
	p.setAway(true)
	first.Kill()
	p.shows("The agent is not responding")
	for i, arg := range first.args {
		if arg == "--http" {
			first.args[i+1] = first.http
		}
	}
	first.args = append(first.args, "--join", all[1].gossip)
	first.start(t)
	p.shows("n1 sees 24 live members")
	p.setAway(false)
	p.blameless()

	p.usePhone()
	dark := []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: "dark"}}
	call(p, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{Features: dark})
	for name, text := range map[string]string{
		"": "payments is critical", "services": "payments", "service/db": "instance", "instance/payments/n3/pay-777": "owner",
		"facts/config/" + escaped(hostile): "Written by", "events": "n1", "gossip": "Packets", "member/n2": "Identity",
	} {
		p.visit(name, text)
		p.accessible("on a phone, " + name)
		p.fitsTheScreen(name)
	}
	p.blameless()
	p.frames(1000)
}

func (p *page) followsLinksToEvents() {
	p.t.Helper()
	for path, want := range map[string]map[string]string{
		"service/web":                          {"service": "web"},
		"instance/mail/n1/" + escaped(hostile): {"service": hostile, "node": "n1"},
		"member/n2":                            {"node": "n2"},
		"facts/config/":                        {"key": "config/"},
		"facts/config/" + escaped(hostile):     {"key": "config/" + hostile},
	} {
		p.visit(path, "Show its events")
		p.click("main a.events")
		p.wait("the page of events is open", `document.querySelector("h1")?.textContent === "Events"`)
		got := do(p, "read the address", chromedp.Evaluate[map[string]string](`Object.fromEntries(new URLSearchParams(location.hash.split("?")[1]))`))
		if !maps.Equal(got, want) {
			p.t.Errorf("%s links to the events of %v, want %v", path, got, want)
		}
	}
}

func (p *page) keepsTheResultsOfASearch(a *agent) {
	p.t.Helper()
	for _, key := range []string{"shop/east/limit", "shop/west/limit", "other/limit"} {
		a.put(p.t, "/v1/kv/"+key, "value of "+key)
	}
	for folder, results := range map[string]int{"": 3, "shop/": 2} {
		listed := fmt.Sprintf(`document.querySelectorAll("main .rows a[href*=limit]").length === %d`, results)
		p.visit("facts/" + folder + "?search=limit")
		p.wait("the search has results", listed)
		p.click(`main .rows a[href*="west"]`)
		p.shows("value of shop/west/limit")
		p.wait("the results are still listed", listed)
		p.reload()
		p.shows("value of shop/west/limit")
		p.wait("the address has the results", listed)
	}
	a.send(p.t, http.MethodDelete, "/v1/kv/shop/?recurse", "")
	a.send(p.t, http.MethodDelete, "/v1/kv/other/limit", "")
}

// frames reports how fast the picture is drawn with a number of members.
func (p *page) frames(members int) {
	p.t.Helper()
	const draw = `(async (count) => {
		const { Picture } = await import("/ui/picture.js");
		const canvas = document.createElement("canvas");
		canvas.style.cssText = "width: 1000px; height: 700px";
		document.body.append(canvas);
		const end = new AbortController();
		const picture = new Picture(canvas, end.signal);
		const members = Array.from({ length: count }, (_, i) => ({ id: String(i), name: "n" + i, state: "alive", zone: "z" + i % 3 }));
		picture.show(members, false, (m) => m.state);
		const began = performance.now();
		let frames = 0;
		while (performance.now() - began < 2000) {
			picture.wave(String(frames % count));
			await new Promise(requestAnimationFrame);
			frames++;
		}
		end.abort();
		canvas.remove();
		return Math.round(frames / (performance.now() - began) * 1000);
	})`
	rate := do(p, "draw", chromedp.Evaluate[int](draw+"("+strconv.Itoa(members)+")", chromedp.EvalAwaitPromise))
	p.t.Logf("%d members: %d frames a second", members, rate)
}
