package api

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	. "github.com/hearsay-gossip/hearsay"
)

// BenchmarkQuery has one node ask all members of its cluster, itself included, and
// take the answers of each before it cancels the query; 256 queries are under way
// at a time.
func BenchmarkQuery(b *testing.B) {
	for _, size := range []int{3, 16} {
		b.Run(fmt.Sprintf("%dnodes", size), func(b *testing.B) { benchmarkQuery(b, size) })
	}
}

func benchmarkQuery(b *testing.B, size int) {
	nodes := sockets(b, size)
	for _, n := range nodes {
		n.HandleQueries(b.Context(), "bench", func(_ context.Context, q Question) ([]byte, error) { return q.Payload, nil })
	}
	var left, refused, lost atomic.Int64
	left.Store(int64(b.N))
	begun := time.Now()
	b.ResetTimer()
	var askers sync.WaitGroup
	for range 256 {
		askers.Go(func() {
			for left.Add(-1) >= 0 {
				lost.Add(int64(size - ask(b, nodes[0], size, &refused)))
			}
		})
	}
	askers.Wait()
	b.StopTimer()
	b.ReportMetric(float64(b.N)/time.Since(begun).Seconds(), "queries/s")
	b.ReportMetric(float64(lost.Load()), "lost")
	b.ReportMetric(float64(refused.Load()), "refused")
}

// ask asks one question and returns how many answers came, up to want.
func ask(b *testing.B, n *Node, want int, refused *atomic.Int64) (got int) {
	ctx, cancel := context.WithCancel(b.Context())
	defer cancel()
	for {
		answers, err := n.Query(ctx, Query{Topic: "bench", Payload: []byte("?")})
		switch {
		case errors.Is(err, ErrBackpressure):
			refused.Add(1)
			runtime.Gosched()
			continue
		case err != nil:
			b.Error(err)
			return 0
		}
		for range answers.All() {
			if got++; got == want {
				break
			}
		}
		return got
	}
}
