package resolvers

import (
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// startHAProxy runs the example with some additional configuration.
func (h host) startHAProxy(more string) {
	const runtimeAPI = "global\n maxconn 100\n stats socket 127.0.0.1:9999\n"
	h.spawn("haproxy", "-db", "-f", h.file(runtimeAPI+projectFile(h.t, "examples/discovery/haproxy.cfg")+more))
}

// askHAProxy sends a command to the runtime API. The response is empty until HAProxy has started.
func (h host) askHAProxy(command string) string {
	conn, err := h.DialContext(h.t.Context(), "tcp", "127.0.0.1:9999")
	if err != nil {
		return ""
	}
	defer conn.Close()
	fmt.Fprintln(conn, command)
	text, err := io.ReadAll(conn)
	must(h.t, err)
	return string(text)
}

func (h host) servers() []string {
	return regexp.MustCompile(`web\d+ 127\.0\.1\.\d+`).FindAllString(h.askHAProxy("show servers state web"), -1)
}

func (h host) queriesSent() int {
	_, rest, _ := strings.Cut(h.askHAProxy("show resolvers"), "sent:")
	line, _, _ := strings.Cut(rest, "\n")
	count, err := strconv.Atoi(strings.TrimSpace(line))
	must(h.t, err)
	return count
}

func TestHAProxyKeepsItsServers(t *testing.T) {
	for _, flag := range []string{"--dns-truncate=true", "--dns-truncate=false"} {
		t.Run(flag, func(t *testing.T) {
			t.Parallel()
			h := newHost(t, flag)
			h.startHAProxy("")
			var first []string
			h.await(func() error {
				if first = h.servers(); len(first) != 10 {
					return fmt.Errorf("HAProxy has the servers %v, want 10", first)
				}
				return nil
			})
			enough := h.queriesSent() + 12
			h.await(func() error {
				if now := h.servers(); !slices.Equal(now, first) {
					t.Fatalf("the servers have changed from %v to %v", first, now)
				}
				if sent := h.queriesSent(); sent < enough {
					return fmt.Errorf("HAProxy has sent %d queries, want %d", sent, enough)
				}
				return nil
			})
		})
	}
}

func TestHAProxyCanCheckTheAgent(t *testing.T) {
	h := newHost(t)
	checks := []string{"", "/readyz", "GET /readyz", "HEAD /healthz", "/v1/status/leader", "GET /v1/status/leader"}
	var config strings.Builder
	for i, check := range checks {
		fmt.Fprintf(&config, "backend agent%d\n option httpchk %s\n server agent 127.0.0.1:8500 check\n", i, check)
	}
	h.startHAProxy(config.String())
	h.await(func() error {
		if stats := h.askHAProxy("show stat"); strings.Count(stats, "L7OK") != len(checks) {
			return fmt.Errorf("not all checks pass:\n%s", stats)
		}
		return nil
	})
}
