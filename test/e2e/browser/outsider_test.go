package browser

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
)

// The browser is on the agent's host, so a proxy refuses what the agent refuses to another host.
func TestTheDashboardAsksForATokenOnlyOnPagesThatNeedOne(t *testing.T) {
	const token, refusal = "the-token", "other hosts may read only services"
	a := &agent{name: "n1", args: []string{program(t), "agent", "--dev", "--name", "n1", "--dns", "off", "--bind", "127.0.0.1:0", "--http", "127.0.0.1:0"}}
	a.start(t)
	a.put(t, "/v1/agent/service/register", `{"Name": "web"}`)
	a.put(t, "/v1/kv/private", "1")
	forward := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: a.http})
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch strings.TrimPrefix(r.URL.Path, "/v1/hearsay/") {
		case "kv/keys", "conflicts", "watch", "events", "journal":
			if r.Header.Get("X-Consul-Token") != token {
				http.Error(w, `{"reason": "token_required", "error": `+quote(refusal)+`}`, http.StatusForbidden)
				return
			}
		}
		forward.ServeHTTP(w, r)
	}))
	t.Cleanup(proxy.Close)

	p := open(t, &agent{http: proxy.Listener.Addr().String()})
	p.shows("n1 sees 1 live member")
	const asks = `document.querySelector("#token").open`
	for page, title := range map[string]string{"events": "Events", "facts": "KV store"} {
		p.visit(page, title)
		p.wait("the page asks for a token", asks)
		p.click("#token [name=cancel]")
		p.shows(refusal)
		p.visit("services", "web")
		p.wait("the page does not ask", "!"+asks)
	}
	p.visit("facts", "KV store")
	p.wait("the page asks for a token", asks)
	do(p, "enter the token", chromedp.Evaluate[bool](`document.querySelector("#token input").value = `+quote(token)+`; document.querySelector("#token button").click(); true`))
	p.shows("private")
}
