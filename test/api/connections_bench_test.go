package api

import (
	"bytes"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"runtime"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/lab/certs"
)

type dialFunc = func(ctx context.Context, network, address string) (net.Conn, error)

// BenchmarkHTTP compares HTTP/1.1 between two members with the same over TLS. Sixteen clients post a body, and get
// as many bytes back.
func BenchmarkHTTP(b *testing.B) {
	for _, size := range []int{100, 60_000} {
		b.Run(fmt.Sprintf("size=%d/over=tls", size), func(b *testing.B) {
			ca := certs.CA(b, "ca")
			listener, err := tls.Listen("tcp", "127.0.0.1:0", &tls.Config{Certificates: ca.Issue(b, "server").Pair()})
			if err != nil {
				b.Fatal(err)
			}
			dialer := &tls.Dialer{Config: &tls.Config{RootCAs: ca.Pool()}}
			benchmarkHTTP(b, size, listener, func(ctx context.Context, _, _ string) (net.Conn, error) {
				return dialer.DialContext(ctx, "tcp", listener.Addr().String())
			})
		})
		b.Run(fmt.Sprintf("size=%d/over=hearsay", size), func(b *testing.B) {
			nodes := sockets(b, 2)
			benchmarkHTTP(b, size, listenOn(b, nodes[1], "api"), func(ctx context.Context, _, _ string) (net.Conn, error) {
				return nodes[0].Dial(ctx, nodes[1].Self().ID, "api")
			})
		})
	}
}

func benchmarkHTTP(b *testing.B, size int, listener net.Listener, dial dialFunc) {
	const clients = 16
	body := make([]byte, size)
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body) // the client notices a failure
		_, _ = w.Write(body)
	})}
	go func() { _ = server.Serve(listener) }()
	defer server.Close()
	client := &http.Client{Transport: &http.Transport{DialContext: dial, MaxIdleConnsPerHost: 2 * clients}}
	defer client.CloseIdleConnections()
	b.SetParallelism(max(1, clients/runtime.GOMAXPROCS(0)))
	b.ResetTimer()
	b.RunParallel(func(pb *testing.PB) {
		for pb.Next() {
			if err := postBody(b.Context(), client, body); err != nil {
				b.Error(err)
				return
			}
		}
	})
}

func postBody(ctx context.Context, client *http.Client, body []byte) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://server/", bytes.NewReader(body))
	if err != nil {
		return err
	}
	response, err := client.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	_, err = io.CopyN(io.Discard, response.Body, int64(len(body)))
	if err == nil {
		_, err = io.Copy(io.Discard, response.Body)
	}
	return err
}
