// Package consul runs the real Consul, as a control for tests that state its behavior.
//
// The scripts in testdata are such tests; script_test.go describes their language. They run against
// hearsay in make test, and with the flag -consul, as in .ci/run consul, against Consul too.
package consul

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/lab/launch"
	"github.com/hearsay-gossip/hearsay/internal/lab/ports"
)

// Version is the release of Consul that [Path] installs.
const Version = "1.7.3"

// Path returns the path of Consul: that in $CONSUL, or else one that it installs from conda-forge.
func Path(t testing.TB) string {
	t.Helper()
	path, err := installed()
	if err != nil {
		t.Fatal(err)
	}
	return path
}

var installed = sync.OnceValues(func() (string, error) {
	if path := os.Getenv("CONSUL"); path != "" {
		return path, nil
	}
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	dir := filepath.Join(cache, "hearsay", "consul-"+Version)
	path := filepath.Join(dir, "bin", "consul")
	if _, err := os.Stat(path); err == nil {
		return path, nil
	}
	out, err := exec.Command("micromamba", "create", "-y", "-p", dir, "--override-channels", "-c", "conda-forge", "consul="+Version).CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("micromamba: %w: %s\ninstall it, or set CONSUL to the path of Consul %s", err, out, Version)
	}
	return path, nil
})

// Agent has the addresses of a running agent.
type Agent struct{ HTTP, DNS string }

// Start runs a cluster of one Consul agent on free ports of 127.0.0.1 until the test ends. It returns
// when the catalogue has the node. args are further arguments of consul agent.
func Start(t testing.TB, node string, args ...string) Agent {
	t.Helper()
	httpPort, dnsPort := ports.Reserve(t), ports.Reserve(t)
	settings := fmt.Sprintf(`disable_update_check = true, connect { enabled = false }
		ports { http = %d, dns = %d, grpc = -1, server = %d, serf_lan = %d, serf_wan = %d }`, httpPort, dnsPort, ports.Reserve(t), ports.Reserve(t), ports.Reserve(t))
	run := exec.Command(Path(t), append([]string{"agent", "-dev", "-node", node, "-log-level", "err", "-hcl", settings}, args...)...)
	p := launch.ForTest(t, run)
	a := Agent{HTTP: ports.Loopback(httpPort), DNS: ports.Loopback(dnsPort)}
	err := launch.Await(t.Context(), time.Minute, 20*time.Millisecond, func() error {
		if !p.Running() {
			t.Fatal("Consul has ended")
		}
		if !a.shows("/v1/health/node/"+node, "serfHealth") || !a.shows("/v1/catalog/nodes", `"wan"`) {
			return errors.New("the catalog of Consul lacks its node")
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return a
}

// shows reports whether the response to a request contains a text.
func (a Agent) shows(path, text string) bool {
	resp, err := http.Get("http://" + a.HTTP + path)
	if err != nil {
		return false
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	return err == nil && strings.Contains(string(body), text)
}
