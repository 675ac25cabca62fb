package grpcdiscover_test

import (
	"context"
	"log/slog"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/discover"
	"github.com/hearsay-gossip/hearsay/discover/grpcdiscover"
	"github.com/hearsay-gossip/hearsay/seal"
	"github.com/hearsay-gossip/hearsay/transport/mem"
)

func TestACallSaysWhyTheNodeCannotSync(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		must := func(err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}
		transport, err := mem.NewNetwork(mem.Options{}).Listen(netip.MustParseAddrPort("10.0.0.1:7946"))
		must(err)
		node, err := hearsay.Start(t.Context(), hearsay.Config{
			Name: "a", Ring: seal.DevRing("test"), Seeds: []string{"10.0.0.2"}, Logger: slog.New(slog.DiscardHandler), Transport: transport,
		})
		must(err)
		defer node.Close()
		services, err := discover.New(node)
		must(err)
		defer services.Close()
		conn, err := grpc.NewClient("hearsay:///web", grpc.WithResolvers(grpcdiscover.New(services)), grpc.WithTransportCredentials(insecure.NewCredentials()))
		must(err)
		defer conn.Close()
		expect := func(limit time.Duration, want string) {
			t.Helper()
			ctx, cancel := context.WithTimeout(t.Context(), limit)
			defer cancel()
			if err := conn.Invoke(ctx, "/web/Get", nil, nil); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%v, want %s", err, want)
			}
		}
		expect(10*time.Second, "DeadlineExceeded")
		expect(time.Minute, hearsay.ErrAlone.Error())
		must(node.Bootstrap(t.Context()))
		time.Sleep(time.Minute)
		expect(time.Second, "no usable instances")
	})
}
