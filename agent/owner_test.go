package agent

import (
	"context"
	"errors"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/door"
)

func TestInstallationsThatShareADirectoryEachFindTheirOwnData(t *testing.T) {
	data, first, second := t.TempDir(), secret(t), secret(t)
	known := make(map[string]string) // the node of each ID
	for i, c := range []struct{ secret, owner, node string }{
		{first, "", "old"},
		{second, "one", "new secret"},
		{first, "one", "old"}, // an upgrade
		{first, "../two", "second release"},
		{second, "one", "new secret"},
		{first, "", "old"}, // the way back
		{first, "../two", "second release"},
	} {
		cfg := config("a", c.secret)
		cfg.DataDir, cfg.DataOwner = data, c.owner
		a := start(t, cfg)
		id := a.node.Self().ID.String()
		if was, is := known[id]; is && was != c.node {
			t.Fatalf("start %d has the data of %q, want %q", i, was, c.node)
		}
		known[id] = c.node
		stop(t, a)
	}
	if len(known) != 3 {
		t.Errorf("some have lost their data: %v", known)
	}
}

func TestAStrictAgentIsNotReadyWhileItsSeedHasNoAddress(t *testing.T) {
	cfg := config("a", secret(t))
	cfg.Seeds, cfg.StrictReady = []string{"seed.example"}, true
	cfg.Prepare = func(c *hearsay.Config) { c.Resolver = noNames{} }
	a := start(t, cfg)
	end := time.Now().Add(patience)
	for range time.Tick(time.Millisecond) {
		err := surface{a}.Ready()
		if errors.Is(err, door.ErrNoName) {
			return
		}
		if err == nil || time.Now().After(end) {
			t.Fatalf("ready: %v", err)
		}
	}
}

// clusterDNS has the error for each Service that may exist.
type clusterDNS struct {
	hearsay.Resolver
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
		if got := isServiceGone(t.Context(), dns, names[0], names[1]); got != want {
			t.Errorf("%v: %v", names, got)
		}
	}
}
