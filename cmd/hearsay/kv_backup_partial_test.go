package main

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestTheFlagsOfABackupOrAnExportTellTheAgentWhatItMayLack(t *testing.T) {
	for command, want := range map[string]string{
		"kv backup":                          "",
		"kv backup --without-etcd":           "without-etcd",
		"kv backup --without-etcd --partial": "partial",
		"kv export":                          "",
		"kv export --without-etcd":           "without-etcd",
		"kv export --partial web":            "prefix=web&partial",
	} {
		queries := make(chan string, 1)
		agent := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if strings.HasPrefix(r.URL.Path, "/v1/hearsay/kv") {
				queries <- r.URL.RawQuery
			}
			http.Error(w, "it is not complete", http.StatusConflict)
		}))
		var out strings.Builder
		code := run(&terminal{
			ctx: t.Context(), stdout: &out, stderr: io.Discard, args: strings.Fields(command + " --http " + agent.Listener.Addr().String()),
		})
		agent.Close()
		close(queries)
		if got, asked := <-queries; !asked || got != want || code == exitDone || out.Len() > 0 {
			t.Errorf("%s: query %q, exit code %d, output %q", command, got, code, &out)
		}
	}
}
