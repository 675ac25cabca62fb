package hearsay_test

import (
	"context"
	"fmt"
	"io"
	"log"
	"log/slog"
	"net"
	"net/http"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/seal"
)

// A member serves HTTP on its gossip port. The client takes the host of a URL as the name of a member.
//
// A gRPC client dials in the same way, with grpc.WithContextDialer. Its target is "passthrough:///web-1", since gRPC would
// otherwise look the name up in DNS.
func ExampleNode_Listen() {
	ctx := context.Background()
	cfg := hearsay.Local()
	cfg.Name, cfg.Ring, cfg.Logger = "web-1", seal.DevRing("example"), slog.New(slog.DiscardHandler)
	node, err := hearsay.Start(ctx, cfg)
	if err != nil {
		log.Fatal(err)
	}
	defer node.Shutdown(ctx)

	listener, err := node.Listen("api")
	if err != nil {
		log.Print(err)
		return
	}
	server := &http.Server{ReadHeaderTimeout: 10 * time.Second, Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		caller, _, _ := net.SplitHostPort(r.RemoteAddr)
		fmt.Fprintln(w, "hello,", caller)
	})}
	go func() { log.Print(server.Serve(listener)) }()
	defer server.Shutdown(ctx)

	client := &http.Client{Transport: &http.Transport{
		// A listener takes 1,024 connections from one member. With this limit, further requests wait and do not fail.
		MaxConnsPerHost:     512,
		MaxIdleConnsPerHost: 512,
		DialContext: func(ctx context.Context, _, address string) (net.Conn, error) {
			name, _, _ := net.SplitHostPort(address)
			m, known := node.Lookup(name)
			if !known {
				return nil, hearsay.ErrUnknownMember
			}
			return node.Dial(ctx, m.ID, "api")
		},
	}}
	response, err := client.Get("http://web-1/") // any member will do, including this one
	if err != nil {
		log.Print(err)
		return
	}
	defer response.Body.Close()
	text, _ := io.ReadAll(response.Body)
	fmt.Print(string(text))
	// Output: hello, web-1
}
