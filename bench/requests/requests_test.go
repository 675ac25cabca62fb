// Package requests compares Node.Request and typed.Method with net/http over TLS. The server of each system has its own process.
//
//	go test ./requests -bench . -count 5
package requests

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"log"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/seal"
	"github.com/hearsay-gossip/hearsay/typed"
)

// serverVariable makes the test binary a server of the named system.
const serverVariable = "REQUESTS_SERVER"

// echoMethod sends the same bytes as the other systems.
var echoMethod = typed.Method[[]byte, []byte]{Topic: "call", InCodec: raw{}, OutCodec: raw{}}

type raw struct{}

func (raw) Encode(b []byte) ([]byte, error) { return b, nil }
func (raw) Decode(b []byte) ([]byte, error) { return b, nil }

func TestMain(m *testing.M) {
	switch os.Getenv(serverVariable) {
	case "":
		os.Exit(m.Run())
	case "hearsay":
		node := must(hearsay.Start(context.Background(), config("server")))
		node.HandleQueries(context.Background(), "echo", func(_ context.Context, q hearsay.Question) ([]byte, error) { return q.Payload, nil })
		echoMethod.Handle(context.Background(), node, func(_ context.Context, in []byte) ([]byte, error) { return in, nil })
		fmt.Println(node.Self().Addr)
	default:
		echo := func(w http.ResponseWriter, r *http.Request) { must(w.Write(must(io.ReadAll(r.Body)))) }
		fmt.Println(httptest.NewTLSServer(http.HandlerFunc(echo)).URL)
	}
	must(io.Copy(io.Discard, os.Stdin)) // until the benchmark has ended
}

func must[T any](v T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return v
}

func config(name string, seeds ...string) hearsay.Config {
	cfg := hearsay.LAN()
	cfg.Name, cfg.Bind, cfg.Seeds = name, "127.0.0.1:0", seeds
	cfg.Ring, cfg.Logger = seal.DevRing("requests"), slog.New(slog.DiscardHandler)
	return cfg
}

// serve starts the server of a system, and returns its address.
func serve(b *testing.B, system string) string {
	cmd := exec.CommandContext(b.Context(), os.Args[0])
	cmd.Env, cmd.Stderr = append(os.Environ(), serverVariable+"="+system), os.Stderr
	in, out := must(cmd.StdinPipe()), bufio.NewScanner(must(cmd.StdoutPipe()))
	if err := cmd.Start(); err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() {
		in.Close()
		_ = cmd.Wait() // the context has killed it
	})
	out.Scan()
	return out.Text()
}

// A caller sends a payload to the server, and returns the response.
type caller func(payload []byte) ([]byte, error)

// connect starts a server, and a node in its cluster.
func connect(b *testing.B) (*hearsay.Node, member.NodeID) {
	node := must(hearsay.Start(b.Context(), config("client", serve(b, "hearsay"))))
	b.Cleanup(func() { node.Close() })
	if err := node.WaitReady(b.Context()); err != nil {
		b.Fatal(err)
	}
	server, _ := node.Lookup("server")
	return node, server.ID
}

func requestCaller(b *testing.B) caller {
	node, server := connect(b)
	return func(payload []byte) ([]byte, error) { return node.Request(b.Context(), server, "echo", payload) }
}

func methodCaller(b *testing.B) caller {
	node, server := connect(b)
	return func(payload []byte) ([]byte, error) { return echoMethod.Call(b.Context(), node, server, payload) }
}

// httpCaller uses HTTP/1.1, with one kept connection for each caller.
func httpCaller(b *testing.B) caller {
	url := serve(b, "http")
	client := &http.Client{Transport: &http.Transport{
		MaxIdleConnsPerHost: 64, DisableCompression: true,
		TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, //nolint:gosec // the server is our own child
	}}
	b.Cleanup(client.CloseIdleConnections)
	return func(payload []byte) ([]byte, error) {
		resp, err := client.Do(must(http.NewRequestWithContext(b.Context(), http.MethodPost, url, bytes.NewReader(payload))))
		if err != nil {
			return nil, err
		}
		defer resp.Body.Close()
		return io.ReadAll(resp.Body)
	}
}

func BenchmarkEcho(b *testing.B) {
	for _, size := range []int{100, 10_000} {
		for _, callers := range []int{1, 64} {
			b.Run(fmt.Sprintf("%dB/%d/request", size, callers), func(b *testing.B) { measure(b, requestCaller(b), size, callers) })
			b.Run(fmt.Sprintf("%dB/%d/method", size, callers), func(b *testing.B) { measure(b, methodCaller(b), size, callers) })
			b.Run(fmt.Sprintf("%dB/%d/http", size, callers), func(b *testing.B) { measure(b, httpCaller(b), size, callers) })
		}
	}
}

func measure(b *testing.B, call caller, size, callers int) {
	payload := make([]byte, size)
	run := func(calls int) []time.Duration {
		took := make([]time.Duration, calls)
		var next atomic.Int64
		var running sync.WaitGroup
		for range callers {
			running.Go(func() {
				for i := int(next.Add(1)); i <= calls; i = int(next.Add(1)) {
					begun := time.Now()
					if answer, err := call(payload); err != nil || len(answer) != size {
						b.Errorf("%d bytes, %v", len(answer), err)
						return
					}
					took[i-1] = time.Since(begun)
				}
			})
		}
		running.Wait()
		return took
	}
	run(20 * callers) // opens the connections
	b.ResetTimer()
	took := run(b.N)
	b.StopTimer()
	slices.Sort(took)
	b.ReportMetric(float64(took[b.N/2].Nanoseconds())/1000, "median-µs")
	b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "requests/s")
}
