package browser

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"testing"

	"github.com/chromedp/chromedp"
)

func TestTheDashboardWorksBehindAProxyWithAPassword(t *testing.T) {
	const token = "the-management-token"
	binary, file := program(t), filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(file, []byte(token), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, protection := range []string{"--acl=enforce", "--require-token"} {
		t.Run(protection, func(t *testing.T) {
			a := &agent{name: "n1", args: []string{
				binary, "agent", "--dev", "--name", "n1", "--dns", "off", "--bind", "127.0.0.1:0", "--http", "127.0.0.1:0", protection, "--token-file", file,
			}}
			a.start(t)
			forward := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: a.http})
			proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if _, password, _ := r.BasicAuth(); password != "test" {
					w.Header().Set("WWW-Authenticate", `Basic realm="ops"`)
					w.WriteHeader(http.StatusUnauthorized)
					return
				}
				forward.ServeHTTP(w, r)
			}))
			t.Cleanup(proxy.Close)
			p := open(t, &agent{http: "ops:test@" + proxy.Listener.Addr().String()})
			p.wait("the page asks for a token", `!!document.querySelector("#token[open]")`)
			do(p, "enter the token", chromedp.Evaluate[bool](`document.querySelector("#token input").value = `+quote(token)+`; document.querySelector("#token button").click(); true`))
			p.shows("n1 sees 1 live member")
		})
	}
}
