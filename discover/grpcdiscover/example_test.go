package grpcdiscover_test

import (
	"context"
	"fmt"
	"log"
	"log/slog"
	"net"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/health"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/discover"
	"github.com/hearsay-gossip/hearsay/discover/grpcdiscover"
	"github.com/hearsay-gossip/hearsay/seal"
)

// A server registers itself under a name, and a client calls it by that name.
func Example() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	cfg := hearsay.Local()
	cfg.Name, cfg.Ring, cfg.Logger = "one", seal.DevRing("example"), slog.New(slog.DiscardHandler)
	node, err := hearsay.Start(ctx, cfg)
	if err != nil {
		log.Fatal(err)
	}
	defer node.Close()
	services, err := discover.New(node)
	if err != nil {
		log.Fatal(err)
	}
	defer services.Close()

	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		log.Fatal(err)
	}
	server := grpc.NewServer()
	healthpb.RegisterHealthServer(server, health.NewServer())
	go func() { _ = server.Serve(listener) }()
	defer server.Stop()
	if err := services.Register(discover.Service{Name: "web", Port: listener.Addr().(*net.TCPAddr).Port}); err != nil {
		log.Fatal(err)
	}

	conn, err := grpc.NewClient("hearsay:///web", grpc.WithResolvers(grpcdiscover.New(services)),
		grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		log.Fatal(err)
	}
	defer conn.Close()
	answer, err := healthpb.NewHealthClient(conn).Check(ctx, &healthpb.HealthCheckRequest{}, grpc.WaitForReady(true))
	fmt.Println(answer.GetStatus(), err)

	// The client stops calling a server that is no longer registered.
	if err := services.Deregister("web"); err != nil {
		log.Fatal(err)
	}
	for err == nil {
		_, err = healthpb.NewHealthClient(conn).Check(ctx, &healthpb.HealthCheckRequest{})
	}
	fmt.Println(status.Code(err))
	// Output:
	// SERVING <nil>
	// Unavailable
}
