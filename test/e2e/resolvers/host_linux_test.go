package resolvers

import (
	"flag"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/lab/launch"
	"github.com/hearsay-gossip/hearsay/internal/lab/netlab"
)

var program = flag.String("hearsay", "", "the hearsay binary; without it, the tests are skipped")

// instances is more than BIND accepts by default, and more than fit into HAProxy's largest response.
const instances = 150

// host is a network namespace with an agent that offers the service web.
type host struct {
	*netlab.Host
	t *testing.T
}

func newHost(t *testing.T, flags ...string) host {
	t.Helper()
	if *program == "" {
		t.Skip("needs -hearsay, which .ci/run resolvers passes")
	}
	lab, err := netlab.New(t, 1)
	must(t, err)
	h := host{lab.Host(0), t}
	h.spawn(*program, append([]string{"agent", "--dev", "--log-level", "warn", "--name", "one"}, flags...)...)
	h.await(func() error {
		_, err := h.request(http.MethodGet, "8500/readyz", "")
		return err
	})
	for i := 1; i <= instances; i++ {
		service := fmt.Sprintf(`{"Name": "web", "ID": "web-%d", "Address": "127.0.1.%[1]d", "Port": 80}`, i)
		_, err := h.request(http.MethodPut, "8500/v1/agent/service/register", service)
		must(t, err)
	}
	return h
}

func (h host) spawn(name string, args ...string) {
	launch.ForTest(h.t, h.Command(h.t.Context(), name, args...))
}

func (h host) await(condition func() error) {
	h.t.Helper()
	must(h.t, launch.Await(h.t.Context(), 2*time.Minute, 200*time.Millisecond, condition))
}

// request returns the body of a successful response. The target is a loopback port, followed by a path.
func (h host) request(method, target, body string) (string, error) {
	req, err := http.NewRequestWithContext(h.t.Context(), method, "http://127.0.0.1:"+target, strings.NewReader(body))
	must(h.t, err)
	resp, err := h.HTTPClient().Do(req)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if resp.StatusCode != http.StatusOK {
		return "", fmt.Errorf("%s: %s", resp.Status, text)
	}
	return string(text), err
}

// file writes a temporary file, and returns its path.
func (h host) file(text string) string {
	path := filepath.Join(h.t.TempDir(), "config")
	must(h.t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

func projectFile(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("..", "..", "..", path))
	must(t, err)
	return string(text)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
