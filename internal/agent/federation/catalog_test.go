package federation

import (
	"testing"

	"github.com/hearsay-gossip/hearsay/client/api"
)

func TestInstancesOfOtherDatacentersKeepTheirNamedPorts(t *testing.T) {
	got := serviceOf(&api.AgentService{Ports: []api.ServicePort{{Name: "grpc", Port: 90}}}).Ports
	if len(got) != 1 || got[0].Name != "grpc" || got[0].Port != 90 {
		t.Errorf("ports: %v", got)
	}
}
