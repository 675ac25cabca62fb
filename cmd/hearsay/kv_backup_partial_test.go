package main

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/backup"
)

func TestAnIncompleteBackupFailsUnlessAFlagExcusesAllThatItLacks(t *testing.T) {
	const (
		content = `{"hearsay_backup":1,"entries":[]}`
		stale   = backup.Lacks + " guarantee of being current"
		etcd    = backup.LacksEtcd + ` "vault/", which are stored in etcd`
	)
	for _, c := range []struct {
		warnings []string
		flags    string
		succeeds bool
	}{
		{[]string{"the certificate expires soon"}, "", true},
		{[]string{stale}, "", false},
		{[]string{etcd}, "", false},
		{[]string{etcd}, "--without-etcd", true},
		{[]string{etcd, stale}, "--without-etcd", false},
		{[]string{etcd, stale}, "--partial", true},
	} {
		agent := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header()[api.ProblemHeader] = c.warnings
			w.Header().Set("Content-Type", "application/json")
			fmt.Fprint(w, content)
		}))
		var out strings.Builder
		code := run(&terminal{
			ctx: t.Context(), stdout: &out, stderr: io.Discard, args: strings.Fields("kv backup --http " + agent.Listener.Addr().String() + " " + c.flags),
		})
		agent.Close()
		if (code == exitDone) != c.succeeds || (out.String() == content) != c.succeeds {
			t.Errorf("%q with the flags %q: exit code %d, output %q", c.warnings, c.flags, code, out.String())
		}
	}
}
