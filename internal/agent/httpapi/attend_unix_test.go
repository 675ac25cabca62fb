//go:build unix

package httpapi

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/agent/acl"
	"github.com/hearsay-gossip/hearsay/internal/agent/audit"
	"github.com/hearsay-gossip/hearsay/internal/agent/catalog"
	"github.com/hearsay-gossip/hearsay/internal/agent/tokens"
	"github.com/hearsay-gossip/hearsay/seal"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func cpuTime() time.Duration {
	var u syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &u) // cannot fail with these arguments
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// BenchmarkReadsWithRules reads over TCP, in turns from a server without rules and from one that
// enforces 300. It reports the CPU time of a request with its client, which other load on the
// machine changes little, and the rate with rules as a share of that without.
func BenchmarkReadsWithRules(b *testing.B) {
	ctx, cfg := b.Context(), hearsay.Local()
	cfg.Name, cfg.Ring, cfg.Logger = "a", seal.DevRing(b.Name()), discard
	node := must(hearsay.Start(ctx, cfg))
	defer node.Close()
	c := must(catalog.Start(catalog.Config{Node: node, Logger: discard}))
	defer c.Close()
	for i := range 20 {
		must(0, c.Register(catalog.Registration{Service: catalog.Service{Name: "web", ID: fmt.Sprint("web-", i), Port: 80}}, false))
		must(node.Facts("").Put(ctx, fmt.Sprint("app/", i), strings.Repeat("v", 100)))
	}
	store := tokens.New(tokens.Config{Node: node, Mode: tokens.Enforce, Logger: discard, Loaded: c.Loading, Save: func(context.Context) error { return nil }})
	c.WaitSynced(ctx)
	token := acl.Token{Accessor: someID, Hash: acl.HashOf(someSecret)}
	for _, word := range []string{"key", "service", "node"} {
		p := acl.Policy{Name: word, Rules: word + `_prefix "" { policy = "read" }`}
		for i := range 99 {
			p.Rules += fmt.Sprintf("\n%s_prefix \"other-%d\" { policy = \"deny\" }", word, i)
		}
		must(store.PutPolicy(ctx, &p))
		token.Policies = append(token.Policies, p.ID)
	}
	must(store.CreateToken(ctx, &token))
	var conns [2]*bufio.ReadWriter
	for i := range conns {
		_, addr := start(b, newFake(), func(cfg *Config) {
			if cfg.Node, cfg.Catalog = node, c; i == 1 {
				cfg.Tokens, cfg.Audit = store, audit.To(discard.Handler())
			}
		})
		conn := must(net.Dial("tcp", addr))
		defer conn.Close()
		conns[i] = bufio.NewReadWriter(bufio.NewReader(conn), bufio.NewWriter(conn))
	}
	for name, path := range map[string]string{"health": "health/service/web?passing", "key": "kv/app/1", "keys": "kv/app/?recurse"} {
		b.Run(name, func(b *testing.B) {
			const turn = 200
			var spent [2]time.Duration
			for b.Loop() {
				for i, conn := range conns {
					begun := cpuTime()
					for range turn {
						must(conn.WriteString("GET /v1/" + path + " HTTP/1.1\r\nHost: localhost\r\nX-Consul-Token: " + someSecret + "\r\n\r\n"))
						must(0, conn.Flush())
						resp := must(http.ReadResponse(conn.Reader, nil)) //nolint:bodyclose // in the next line
						if n := must(io.Copy(io.Discard, resp.Body)); resp.Body.Close() != nil || resp.StatusCode != http.StatusOK || n < 100 {
							b.Fatalf("%s with %d bytes", resp.Status, n)
						}
					}
					spent[i] += cpuTime() - begun
				}
			}
			b.ReportMetric(float64(spent[0].Microseconds())/float64(b.N*turn), "µs/off")
			b.ReportMetric(float64(spent[1].Microseconds())/float64(b.N*turn), "µs/enforce")
			b.ReportMetric(100*spent[0].Seconds()/spent[1].Seconds(), "%rate")
		})
	}
}
