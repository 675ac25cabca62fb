package main

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/client/api"
)

// runAt runs a command against an agent and returns its exit code and what it prints.
func runAt(t *testing.T, agent http.Handler, args ...string) (code int, stdout, stderr string) {
	t.Helper()
	server := httptest.NewServer(agent)
	defer server.Close()
	var out, errs bytes.Buffer
	code = run(&terminal{
		ctx: t.Context(), stdin: strings.NewReader(""), stdout: &out, stderr: &errs,
		args: append(args, "--http", server.Listener.Addr().String()),
	})
	return code, out.String(), errs.String()
}

// A survivor that has restarted is ready and stale, and knows the lost members only by their names.
func TestTheDeadOfAnEarlierRunAreRetiredToo(t *testing.T) {
	agent := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, "/retire") {
			fmt.Fprint(w, `{"dead": [{"member": "b", "id": "0b"}, {"member": "c"}]}`)
			return
		}
		fmt.Fprint(w, `{"ready": true, "stale_cause": "minority", "unmet": ["b", "c"]}`)
	})
	if code, _, stderr := runAt(t, agent, "info", "--current"); code != exitFailed || !strings.Contains(stderr, "stale: minority") {
		t.Errorf("info: code %d, %q", code, stderr)
	}
	if code, stdout, stderr := runAt(t, agent, "force-leave", "--all-dead"); code != exitDone || stdout != "marked as left: b\nmarked as left: c\n" {
		t.Errorf("force-leave: code %d, %q, %q", code, stdout, stderr)
	}
}

func TestAGoodbyeThatNobodyConfirmsIsAFailure(t *testing.T) {
	for _, tt := range []struct {
		report api.LeaveReport
		code   int
	}{
		{api.LeaveReport{}, exitDone}, // no other members
		{api.LeaveReport{Asked: 2, Acked: 1}, exitDone},
		{api.LeaveReport{Asked: 1}, exitFailed},
	} {
		code, stdout, stderr := runAt(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			fmt.Fprintf(w, `{"asked": %d, "acked": %d}`, tt.report.Asked, tt.report.Acked)
		}), "leave")
		want := fmt.Sprintf("left: %d of %d ", tt.report.Acked, tt.report.Asked)
		if code != tt.code || !strings.HasPrefix(stdout, want) || strings.Contains(stderr, "no member has confirmed it") != (code == exitFailed) {
			t.Errorf("%+v: code %d, %q, %q", tt.report, code, stdout, stderr)
		}
	}
}

func TestATimeoutNamesItsFlag(t *testing.T) {
	silent := http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body) // the server notices a disconnect only after this
		<-r.Context().Done()
	})
	for command, want := range map[string]string{
		"members": "hearsay: no answer in time: --timeout is 1ms\n",
		"leave":   "hearsay: no answer in time: --timeout is 1ms; if the agent got the request, it may still leave\n",
	} {
		if code, _, stderr := runAt(t, silent, command, "--timeout", "1ms"); code != exitFailed || stderr != want {
			t.Errorf("%s: code %d, %q", command, code, stderr)
		}
	}
}

func TestATimeInWhichNothingIsAnsweredIsRefused(t *testing.T) {
	for _, limit := range []string{"0s", "-1s"} {
		for _, command := range []string{"members", "leave", "query load", "kv watch"} {
			args := append(strings.Fields(command), "--timeout="+limit)
			code, _, stderr := runAt(t, http.NotFoundHandler(), args...)
			if code != exitUsage || !strings.Contains(stderr, "--timeout "+limit+": want more than 0s") {
				t.Errorf("%s: code %d, %q", args, code, stderr)
			}
		}
	}
}

func TestMembersFitOnAnOrdinaryLine(t *testing.T) {
	now := time.Now()
	member := api.Member{
		Name: "web-1", State: "suspect", Zone: "eu-west-1a", Address: "10.10.120.140:7946", ID: strings.Repeat("0", 32),
		Version: "v0.0.0-20261220071812-20e575e3003c+dirty", Since: now.Add(-47 * time.Hour), Unreachable: true,
	}
	for name, left := range map[string]string{
		"web-1": "NAME STATE ZONE ADDRESS VERSION FOR NOTE",
		"ip-10-10-120-140.eu-west-1.compute.internal": "NAME STATE ADDRESS NOTE",
	} {
		member.Name = name
		rows := memberRows([]api.Member{member}, now, false)
		if got := strings.Join(rows[0], " "); got != left || width(rows) > lineWidth && len(name) < 40 {
			t.Errorf("%s: %s, %d columns", name, got, width(rows))
		}
		if wide := memberRows([]api.Member{member}, now, true); len(wide[0]) != 10 {
			t.Errorf("%q", wide[0])
		}
	}
	for version, short := range map[string]string{member.Version: "20e575e3003c", "v1.2.3": "v1.2.3", "v1.3.0-rc.1": "v1.3.0-rc.1", "(devel)": "(devel)", "": ""} {
		if got := shortVersion(version); got != short {
			t.Errorf("%s is shown as %s, want %s", version, got, short)
		}
	}
}

func TestALivenessProbeFailsOnlyForAnAgentThatHangs(t *testing.T) {
	for status, want := range map[int]int{http.StatusOK: exitDone, http.StatusServiceUnavailable: exitFailed} {
		agent := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path != "/healthz" {
				http.Error(w, "needs a token", http.StatusUnauthorized)
				return
			}
			w.WriteHeader(status)
		})
		if code, stdout, stderr := runAt(t, agent, "info", "--alive"); code != want || stdout != "" {
			t.Errorf("status %d: code %d, %q, %q", status, code, stdout, stderr)
		}
	}
}
