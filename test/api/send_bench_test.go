package api

import (
	"fmt"
	"sync"
	"testing"
	"time"
)

// BenchmarkSend has one node send messages to another until the receiver has them all. The name of
// each sub-benchmark gives the number of sending goroutines.
func BenchmarkSend(b *testing.B) {
	for _, c := range []struct{ size, senders int }{{64, 1}, {64, 256}, {1024, 256}, {4 << 20, 1}} {
		b.Run(fmt.Sprintf("%dB/%d", c.size, c.senders), func(b *testing.B) { benchmarkSend(b, c.size, c.senders) })
	}
}

func benchmarkSend(b *testing.B, size, senders int) {
	nodes := sockets(b, 2)
	messages := nodes[1].Messages(b.Context())
	var running sync.WaitGroup
	running.Go(func() {
		got := 0
		for m := range messages {
			if got += max(1, m.Lagged); got == b.N {
				return
			}
		}
	})
	payload := make([]byte, size)
	turns := make(chan struct{}, b.N)
	for range b.N {
		turns <- struct{}{}
	}
	close(turns)
	b.SetBytes(int64(size))
	begun := time.Now()
	b.ResetTimer()
	for range senders {
		running.Go(func() {
			for range turns {
				if err := nodes[0].Send(b.Context(), nodes[1].Self().ID, "bench", payload); err != nil {
					b.Error(err)
				}
			}
		})
	}
	running.Wait()
	b.ReportMetric(float64(b.N)/time.Since(begun).Seconds(), "messages/s")
}
