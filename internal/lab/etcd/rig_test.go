package etcd

import (
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/agent"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/locks"
	"github.com/hearsay-gossip/hearsay/internal/lab/launch"
)

var withEtcd = flag.Bool("etcd", false, "run the tests that need the program etcd")

// cluster starts an etcd for a test that runs beside the others.
func cluster(t *testing.T, o Options) *Cluster {
	if !*withEtcd {
		t.Skip("needs etcd and the flag -etcd")
	}
	t.Parallel()
	return Start(t, o)
}

// host is an agent with a client.
type host struct {
	*agent.Agent
	t     *testing.T
	token string
}

func config(name string, urls []string, seeds ...host) agent.Config {
	cfg := agent.Config{Name: name, Bind: "127.0.0.1:0", HTTP: "127.0.0.1:0", Security: agent.Insecure, Logger: slog.New(slog.DiscardHandler)}
	if urls != nil {
		cfg.Etcd, cfg.EtcdPrefixes = urls, []string{"l/"}
	}
	for _, seed := range seeds {
		cfg.Seeds = append(cfg.Seeds, seed.Node().Self().Addr.String())
	}
	return cfg
}

func start(t *testing.T, cfg agent.Config) host {
	t.Helper()
	a, err := agent.Start(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { a.Close() })
	h := host{Agent: a, t: t}
	h.await("GET /readyz", "", "^200")
	return h
}

type response struct{ body, index string }

// try sends a request such as "GET kv/a". The pattern must match the status, the body and the warnings, joined by spaces.
func (h host) try(request, body, pattern string) (response, error) {
	method, path, _ := strings.Cut(request, " ")
	if path[0] != '/' {
		path = "/v1/" + path
	}
	r, err := http.NewRequestWithContext(h.t.Context(), method, "http://"+h.HTTPAddr().String()+path, strings.NewReader(body))
	if err != nil {
		return response{}, err
	}
	r.Header.Set("Content-Type", "application/json")
	r.Header.Set(api.TokenHeader, h.token)
	resp, err := (&http.Client{Timeout: time.Minute}).Do(r)
	if err != nil {
		return response{}, err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	got := strings.TrimSpace(fmt.Sprintf("%d %s %s", resp.StatusCode, text, strings.Join(resp.Header.Values(api.ProblemHeader), " ")))
	if err == nil && !regexp.MustCompile("(?s)"+pattern).MatchString(got) {
		err = fmt.Errorf("%.100s: got %.600s, want %s", request, got, pattern)
	}
	return response{string(text), resp.Header.Get("X-Consul-Index")}, err
}

func (h host) want(request, body, pattern string) response {
	h.t.Helper()
	r, err := h.try(request, body, pattern)
	if err != nil {
		h.t.Fatal(err)
	}
	return r
}

func (h host) await(request, body, pattern string) {
	h.t.Helper()
	if err := launch.Await(h.t.Context(), time.Minute, 200*time.Millisecond, func() error {
		_, err := h.try(request, body, pattern)
		return err
	}); err != nil {
		h.t.Fatal(err)
	}
}

// wakes checks that a blocking query keeps its index while nothing changes, and returns after a change.
func (h host) wakes(request string, change func(), pattern string) {
	h.t.Helper()
	index := h.want(request, "", "").index
	request += "&index=" + index
	done := make(chan error, 1)
	go func() {
		_, err := h.try(request, "", pattern)
		done <- err
	}()
	if r := h.want(request+"&wait=200ms", "", ""); r.index != index {
		h.t.Fatalf("%s: the index is %s without a change", request, r.index)
	}
	change()
	if err := <-done; err != nil {
		h.t.Fatal(err)
	}
}

func decode[T any](t *testing.T, r response) (value T) {
	t.Helper()
	if err := json.Unmarshal([]byte(r.body), &value); err != nil {
		t.Fatal(err)
	}
	return value
}

func (h host) session(body string) string {
	h.t.Helper()
	return decode[locks.Session](h.t, h.want("PUT session/create", body, "^200")).ID
}

// txn returns a transaction with count operations, whose keys end with their numbers.
func txn(count int, op locks.Op) string {
	var ops []Object
	for i := range count {
		numbered := op
		numbered.Key += fmt.Sprint(i)
		ops = append(ops, Object{"KV": numbered})
	}
	text, _ := json.Marshal(ops)
	return string(text)
}

func secretFile(t *testing.T, text string) string {
	path := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

const yes, no, healthy = "^200 true$", "^200 false$", `hearsay_etcd_up 1\n`
