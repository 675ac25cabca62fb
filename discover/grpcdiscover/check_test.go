package grpcdiscover_test

import (
	"net"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/health"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"

	"github.com/hearsay-gossip/hearsay/internal/agent/catalog"
	"github.com/hearsay-gossip/hearsay/internal/agent/check"
)

// The agent implements the health protocol without the gRPC library. This tests it against
// a real server.
func TestChecksUnderstandServersOfGRPC(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server, state := grpc.NewServer(), health.NewServer()
	state.SetServingStatus("down", healthpb.HealthCheckResponse_NOT_SERVING)
	healthpb.RegisterHealthServer(server, state)
	go func() { _ = server.Serve(listener) }()
	defer server.Stop()

	type result struct {
		status catalog.Status
		output string
	}
	results := make(chan result, 1)
	for target, want := range map[string]result{
		"": {catalog.Passing, "SERVING"}, "/down": {catalog.Critical, "NOT_SERVING"}, "/unknown": {catalog.Critical, "unknown service"},
	} {
		observe := func(s catalog.Status, output string) {
			select {
			case results <- result{s, output}:
			default: // drop the results of later runs
			}
		}
		runner := check.New(check.Config{})
		d := catalog.Definition{ID: "x", GRPC: listener.Addr().String() + target, Interval: time.Nanosecond, Timeout: time.Minute}
		runner.StartJob(catalog.Job{Definition: d, Observe: observe})
		got := <-results
		runner.Close()
		select {
		case <-results:
		default:
		}
		if got.status != want.status || !strings.Contains(got.output, want.output) {
			t.Errorf("%q: %s, %s", target, got.status, got.output)
		}
	}
}
