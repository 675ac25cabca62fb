package clients

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/lab/launch"
)

// This runs the discovery example and kills one of its three services. HAProxy moves the traffic to
// the others, and from then on no request fails.
func TestTrafficMovesFromAKilledService(t *testing.T) {
	haproxy := tool(t, "haproxy")
	path, err := binary()
	must(t, err)
	dir := t.TempDir()
	secret, service := filepath.Join(dir, "secret"), filepath.Join(dir, "discovery")
	must(t, exec.Command(path, "init", "--dir", secret).Run())
	build := exec.Command("go", "build", "-o", service, "./examples/discovery")
	build.Dir = filepath.Join("..", "..", "..")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	a := &agent{t: t, name: "n1", args: []string{
		"--secret", secret, "--bind", "127.0.0.36:7953", "--http", "127.0.0.36:8553", "--dns", "127.0.0.36:8653",
	}}
	a.start()
	defer a.kill()
	var services []*launch.Process
	for port := 8081; port <= 8083; port++ {
		services = append(services, spawn(t, service, "-listen", fmt.Sprintf("127.0.0.36:%d", port), "-agent", a.http))
	}
	a.waitForWeb(3)
	text, err := os.ReadFile(filepath.Join("..", "..", "..", "examples", "discovery", "haproxy.cfg"))
	must(t, err)
	const front = "127.0.0.36:8080"
	config := strings.NewReplacer("127.0.0.1:8600", "127.0.0.36:8653", "127.0.0.1:8080", front).Replace(string(text))
	file := filepath.Join(dir, "haproxy.cfg")
	must(t, os.WriteFile(file, []byte(config), 0o600))
	spawn(t, haproxy, "-db", "-f", file)
	client := http.Client{Timeout: 20 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}
	ask := func() (string, error) {
		resp, err := client.Get("http://" + front)
		if err != nil {
			return "", err
		}
		defer resp.Body.Close()
		text, err := io.ReadAll(resp.Body)
		if err == nil && resp.StatusCode != http.StatusOK {
			err = fmt.Errorf("%s", resp.Status)
		}
		return strings.TrimSpace(string(text)), err
	}
	// answering sends requests, and returns how many services answered and how many requests failed.
	answering := func(requests int) (int, int) {
		from, failed := make(map[string]bool), 0
		for range requests {
			if text, err := ask(); err != nil {
				failed++
			} else {
				from[text] = true
			}
		}
		return len(from), failed
	}
	state := func() string { from, failed := answering(12); return fmt.Sprint(from, " answer, ", failed, " fail") }
	await(t, "behind the proxy", "3 answer, 0 fail", state)
	must(t, services[2].Signal(os.Kill))
	a.waitForWeb(2)
	await(t, "after the crash", "2 answer, 0 fail", state)
	if from, failed := answering(300); from != 2 || failed > 0 {
		t.Errorf("after the traffic has moved %d services answer, and %d of 300 requests fail", from, failed)
	}
}
