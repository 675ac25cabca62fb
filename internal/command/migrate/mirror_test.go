package migrate

import (
	"maps"
	"slices"
	"testing"

	"github.com/hearsay-gossip/hearsay/client/api"
)

func TestOnlyAReportToConsulIsAMoveBack(t *testing.T) {
	r := round{wasMoved: map[string]result{"written": {output: backMark}, "left": {"passing", "last"}}}
	for _, tt := range []struct {
		id, status, output string
		want               bool
	}{
		{"written", "passing", "", true},
		{"written", "critical", "", true},
		{"written", "critical", backMark + ". failed", false},
		{"left", "passing", "last", false},
		{"left", "critical", "TTL expired (last output before timeout follows): last", false},
		{"left", "critical", "last", true},
		{"just moved", "critical", "stopping", false},
	} {
		if r.hasMovedBack(&check{CheckID: tt.id, Status: tt.status, Output: tt.output}) != tt.want {
			t.Errorf("%+v", tt)
		}
	}
}

func TestFilesMayHaveChangedSinceConsulStarted(t *testing.T) {
	r := round{theirs: &side{services: map[string]service{"kept": {}, "added": {}, "http": {}}}}
	r.theirs.self.DebugConfig.Services = &[]fileService{{Name: "kept"}, {Name: "removed"}}
	r.info.FileServices = map[string][]string{"kept": nil, "added": {"replica"}, "only here": nil}
	r.findFiles()
	if got := slices.Sorted(maps.Keys(r.inFiles)); !slices.Equal(got, []string{"added", "kept"}) {
		t.Errorf("both have %q from files", got)
	} else if tags := r.inFiles["added"].Tags; !slices.Equal(tags, []string{"replica"}) {
		t.Errorf("the added file has the tags %q", tags)
	}
}

func TestConsulGetsEitherPortOrPorts(t *testing.T) {
	named := api.ServiceRegistration{Port: 80}
	named.Ports = slices.Grow(named.Ports, 2)[:2]
	for version, want := range map[string][2]int{"1.7.3": {80, 0}, "1.21.5+ent": {80, 0}, "1.22.0": {0, 2}, "2.0.0": {0, 2}, "": {0, 2}} {
		if got := withOneKindOfPort(named, version); got.Port != want[0] || len(got.Ports) != want[1] {
			t.Errorf("Consul %q gets the port %d and %d named ports, want %v", version, got.Port, len(got.Ports), want)
		}
		if got := withOneKindOfPort(api.ServiceRegistration{Port: 80}, version); got.Port != 80 {
			t.Errorf("Consul %q does not get the only port", version)
		}
	}
}
