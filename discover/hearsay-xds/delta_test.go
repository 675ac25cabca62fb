package main

import (
	"testing"

	discovery "github.com/envoyproxy/go-control-plane/envoy/service/discovery/v3"
	"github.com/envoyproxy/go-control-plane/pkg/resource/v3"
)

func TestASecondSubscriptionGetsItsResourceAgain(t *testing.T) {
	from := newCatalogue(t)
	conn := served(t, from.addr())
	from.tell(resync, service("web", "80 passing"), service("db", "90 passing"), current)
	for _, kind := range []string{resource.EndpointType, resource.ClusterType} {
		stream, err := discovery.NewAggregatedDiscoveryServiceClient(conn).DeltaAggregatedResources(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		for _, names := range [][]string{{"db", "web"}, {"web"}, {"db"}} {
			if err := stream.Send(&discovery.DeltaDiscoveryRequest{Node: node(1), TypeUrl: kind, ResourceNamesSubscribe: names}); err != nil {
				t.Fatal(err)
			}
			answer, err := stream.Recv()
			if err != nil {
				t.Fatal(err)
			}
			got := answer.GetResources()
			if len(got) != len(names) || (len(names) == 1 && got[0].GetName() != names[0]) {
				t.Fatalf("%s: a subscription to %q gets %v", kind, names, answer)
			}
			if err := stream.Send(&discovery.DeltaDiscoveryRequest{TypeUrl: kind, ResponseNonce: answer.GetNonce()}); err != nil {
				t.Fatal(err)
			}
		}
	}
}
