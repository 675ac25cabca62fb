//go:build unix

package browser

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/chromedp/chromedp"
)

// TestPagesDescribeEachHostTruly reads about failing checks, maintenance, nodes without an agent and a rebuilt host.
func TestPagesDescribeEachHostTruly(t *testing.T) {
	t.Parallel()
	all := few(t, 3)
	first := all[0]
	p := open(t, first)
	p.shows("n1 sees 3 live members")
	p.marksMaintenance(first)
	p.readsOutputs(first, all[1])
	p.followsLinksToNodes(first)
	p.seesARebuiltHost(all[2])
	p.cancelsAtAFrozenAgent(first)
	p.blameless()
}

func (p *page) marksMaintenance(a *agent) {
	p.t.Helper()
	a.put(p.t, "/v1/agent/service/register", `{"Name": "shop"}`)
	a.put(p.t, "/v1/agent/service/register", `{"Name": "cart", "Check": {"CheckID": "cart", "TTL": "1h", "Status": "passing"}}`)
	a.put(p.t, "/v1/agent/service/maintenance/shop?enable=true&reason=upgrade", "")
	p.shows("The instance shop on n1 is in maintenance: upgrade")
	p.shows("3 healthy")
	p.visit("member/n1", "shop is in maintenance")
	p.wait("the host is healthy", `document.querySelector(".head .badge").textContent === "healthy"`)
	a.put(p.t, "/v1/agent/service/maintenance/shop?enable=false", "")

	a.put(p.t, "/v1/agent/maintenance?enable=true", "")
	a.put(p.t, "/v1/agent/check/fail/cart?note=no+database", "")
	p.visit("", "The node is in maintenance. cart is critical: no database")
	p.photograph("maintenance.png")
	a.put(p.t, "/v1/agent/maintenance?enable=false", "")
}

func (p *page) readsOutputs(own, other *agent) {
	p.t.Helper()
	own.put(p.t, "/v1/agent/check/fail/cart?note=no+space", "")
	p.shows("cart is critical: no space")
	for _, page := range []string{"service/cart", "instance/cart/n1/cart", "member/n1"} {
		p.visit(page, "no space")
		p.lacks("no database")
		p.lacks("can be minutes old")
	}

	trace := "NullPointerException in Cart.total\n" + strings.Repeat("\tat com.example.shop.Cart.sum(Cart.java:42)\n", 100) + "Caused by: an empty cart"
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { http.Error(w, trace, http.StatusInternalServerError) }))
	p.t.Cleanup(server.Close)
	for _, a := range []*agent{own, other} {
		a.put(p.t, "/v1/agent/service/register", `{"Name": "java", "Check": {"HTTP": `+quote(server.URL)+`, "Interval": "1s", "Timeout": "1m", "Status": "passing"}}`)
	}
	p.visit("instance/java/n1/java", "Output: NullPointerException in Cart.total\n", "(Cart.java:42)\n[…]\n", "Caused by: an empty cart")
	p.visit("instance/java/n2/java", "Output: NullPointerException in Cart.total\n", " …\n", "can be minutes old")
	p.photograph("trace.png")

	// Two services have a critical instance, but one of them still works.
	other.put(p.t, "/v1/agent/service/register", `{"Name": "cart"}`)
	p.visit("", "Output: NullPointerException in Cart.total …")
	const tile = `.tile:nth-child(2) a.critical`
	p.wait("one service is critical", `document.querySelector(`+quote(tile)+`)?.textContent === "1 critical"`)
	p.click(tile)
	p.rows("java", 1)
	p.photograph("services.png")
	p.visit("services?status=critical")
	p.rows("cart", 2)
}

func (p *page) followsLinksToNodes(a *agent) {
	p.t.Helper()
	p.blameless()
	p.setAway(true) // the page first asks for a member of that name, and a refusal is an error on the console
	a.put(p.t, "/v1/catalog/register", `{"Node": "printer", "Address": "192.0.2.1", "NodeMeta": {"floor": "third"}, "Service": {"Service": "ipp", "Port": 631}}`)
	p.visit("service/ipp")
	p.click(`a[href="#/member/printer"]`)
	for _, text := range []string{"This is an external node", "192.0.2.1", "third", "631"} {
		p.shows(text)
	}
	p.accessible("an external node")
	p.photograph("external.png")
	p.visit("member/nobody", `knows no member or external node "nobody"`)
	p.visit("member/n1", "built in, for Consul's clients")
	p.wait("the service consul has no link", `!document.querySelector('a[href*="consul"]')`)
	p.setAway(false)
}

func (p *page) seesARebuiltHost(a *agent) {
	p.t.Helper()
	p.visit("member/n3", "Gossip", "alive for ")
	a.Kill()
	p.shows("dead for ")
	a.args[slices.Index(a.args, "--data")+1] = p.t.TempDir()
	a.start(p.t)
	p.shows("It was replaced by another member with the same name.")
	p.shows("See the new n3")
	p.lacks("Checks")
	p.photograph("replaced.png")
	p.click(".head a")
	p.shows("alive for ")
	p.visit("", "n1 sees 3 live members")
	p.wait("the old n3 is not on the map", `document.querySelector("canvas").ariaLabel?.startsWith("3 members") && !document.querySelector("figcaption .dead")`)
}

func (p *page) cancelsAtAFrozenAgent(a *agent) {
	p.t.Helper()
	long := "config/" + strings.Repeat("payments-gateway-", 4)
	for _, end := range []string{"primary", "replica"} {
		a.put(p.t, "/v1/kv/"+long+end, "before")
	}
	p.usePhone()
	p.visit("facts/"+long+"primary", "Written by n1", "replica")
	p.wait("no key is cut", `[...document.querySelectorAll(".rows b")].every((b) => b.scrollWidth <= b.clientWidth)`)
	p.fitsTheScreen("long keys")
	p.photograph("keys.png")
	p.click("[name=edit]")
	p.enter("#confirm [name=value]", "after")
	a.signal(p.t, syscall.SIGSTOP)
	do(p, "save and cancel", chromedp.Evaluate[chromedp.Void](`for (const name of ["confirm", "cancel"]) document.querySelector("#confirm [name=" + name + "]").click()`))
	p.shows("The change may still be made")
	a.signal(p.t, syscall.SIGCONT)
	p.accessible("a warning")
	p.photograph("warning.png")
	p.click("#warning button")

	// The page had only asked whether the key has changed, so it must not go on to write it.
	a.put(p.t, "/v1/kv/config/later", "")
	p.shows("later")
	if got := a.get(p.t, fmt.Sprintf("/v1/kv/%sprimary?raw", long)); got != "before" {
		p.t.Errorf("the cancelled edit has written %q", got)
	}
}

func (a *agent) signal(t *testing.T, s syscall.Signal) {
	t.Helper()
	if err := a.Signal(s); err != nil {
		t.Fatal(err)
	}
}
