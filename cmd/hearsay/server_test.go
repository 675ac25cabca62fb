package main

import (
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"
)

func responding(status int, body string, header ...string) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		for i := 0; i < len(header); i += 2 {
			w.Header().Set(header[i], header[i+1])
		}
		w.WriteHeader(status)
		fmt.Fprint(w, body)
	})
}

func TestACommandSaysOnceThatItsServerIsNoAgent(t *testing.T) {
	told := regexp.MustCompile(`the server at 127\.0\.0\.1:\d+ is not a hearsay agent .* --http or HEARSAY_HTTP\n`)
	notFound, page := responding(http.StatusNotFound, ""), responding(http.StatusOK, "<html>")
	for _, c := range []struct {
		command string
		server  http.Handler
		code    int
		times   int
	}{
		{"members", notFound, exitFailed, 1},
		{"doctor", notFound, exitFailed, 1},
		{"kv get k", notFound, exitUndecided, 1},
		{"map get m k", notFound, exitUndecided, 1},
		{"kv watch", notFound, exitFailed, 1},
		{"kv delete k", responding(http.StatusOK, "true", "Vary", "Accept-Encoding"), exitDone, 1},
		{"acl token list", responding(http.StatusUnauthorized, "ACL support disabled"), exitFailed, 1},
		{"info", page, exitFailed, 1},
		{"info --wait 150ms", responding(http.StatusBadGateway, ""), exitFailed, 1},

		{"kv get k", withoutKeys("Content-Security-Policy", "default-src 'self'"), exitFailed, 0},
		{"kv get k", withoutKeys("Server", "proxy", "X-Content-Type-Options", "nosniff", "Cache-Control", "no-store"), exitFailed, 0},
		{"members", responding(http.StatusTooManyRequests, "too many", "X-Hearsay-Reason", "connections"), exitFailed, 0},
		{"members", responding(http.StatusBadRequest, "Client sent an HTTP request to an HTTPS server."), exitFailed, 0},
	} {
		code, _, stderr := runAt(t, c.server, strings.Fields(c.command)...)
		if code != c.code || len(told.FindAllString(stderr, -1)) != c.times || strings.Contains(stderr, "agent answered") {
			t.Errorf("%s: exit code %d, %q", c.command, code, stderr)
		}
		if c.command == "kv get k" && strings.Contains(stderr, "no such key") != (c.times == 0) {
			t.Errorf("only an agent can say that a key is missing: %q", stderr)
		}
	}
}

// withoutKeys is an agent with an empty KV store, which sends some headers.
func withoutKeys(header ...string) http.Handler {
	mux := http.NewServeMux()
	mux.Handle("/v1/kv/", responding(http.StatusNotFound, "", header...))
	mux.Handle("/", responding(http.StatusOK, `data: {"kind":"current"}`+"\n\n", header...))
	return mux
}

func TestAKeyThatMayBeACounterIsNotCalledMissing(t *testing.T) {
	const reasonHeader = "X-Hearsay-Reason"
	for reason, want := range map[string]int{"connections": exitUndecided, "bad_key": exitFailed} {
		mux := http.NewServeMux()
		mux.Handle("/v1/kv/", withoutKeys(reasonHeader, ""))
		mux.Handle("/", responding(http.StatusBadRequest, "no watch", reasonHeader, reason))
		if code, _, stderr := runAt(t, mux, "kv", "get", "k"); code != want {
			t.Errorf("after a watch was refused with %s: exit code %d, %q", reason, code, stderr)
		}
	}
}
