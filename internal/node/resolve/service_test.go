package resolve

import (
	"context"
	"net"
	"strings"
	"testing"
)

// clusterDNS has the error for each Service that may exist.
type clusterDNS struct {
	Resolver
	services map[string]error
}

func (d clusterDNS) LookupSRV(_ context.Context, _, _, name string) (string, []*net.SRV, error) {
	const domain = ".svc.example."
	name = strings.TrimSuffix(name, domain)
	err, exists := d.services[name]
	if !exists {
		return "", nil, &net.DNSError{IsNotFound: true}
	}
	return "", []*net.SRV{{Target: name + domain}}, err
}

func TestAServiceIsGoneOnlyIfAWorkingDNSSaysSo(t *testing.T) {
	dns := clusterDNS{services: map[string]error{"own.a": nil, "other.b": nil, "slow.a": &net.DNSError{IsTimeout: true}}}
	for names, want := range map[[2]string]bool{
		{"old.b", "own.a"}: true, {"other.b", "own.a"}: false, {"slow.a", "own.a"}: false,
		{"blue", "own.a"}: false, {"old.b", "slow.a"}: false, {"old.b", "absent.a"}: false,
	} {
		if got := IsServiceGone(t.Context(), dns, names[0], names[1]); got != want {
			t.Errorf("%v: %v", names, got)
		}
	}
}
