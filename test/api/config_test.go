package api

import (
	"context"
	"errors"
	"net/netip"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"

	. "github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/node/resolve"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/seal"
	"github.com/hearsay-gossip/hearsay/transport/mem"
)

func TestValidateReturnsEveryProblemAtOnce(t *testing.T) {
	cfg := Config{
		Name: "no spaces", Bind: "7946", Advertise: "0.0.0.0:1", MembersMax: -1,
		Seeds: []string{"host:70000", "good.example", "what?:1", "srv:", "[::]:1", "10.0.0.1:0"},
	}
	cfg.Timing = core.LAN()
	cfg.Timing.Fanout = 0
	err := cfg.Validate()
	for _, want := range []error{member.ErrName, ErrNoKey, resolve.ErrPort} {
		if !errors.Is(err, want) {
			t.Errorf("Validate does not say %q", want)
		}
	}
	for _, want := range []string{
		`bind "7946"`, `advertise "0.0.0.0:1"`, "members max -1", "fanout",
		`seed "host:70000"`, `seed "what?:1"`, `seed "srv:"`, `seed "[::]:1"`, `seed "10.0.0.1:0"`,
	} {
		if !strings.Contains(err.Error(), want) {
			t.Errorf("Validate does not mention %s:\n%v", want, err)
		}
	}
	if strings.Contains(err.Error(), "good.example") {
		t.Errorf("Validate complains about a good seed:\n%v", err)
	}
}

func TestKeysThatWereNotMadeAreRefused(t *testing.T) {
	for want, cfg := range map[string]Config{
		"the ring has no key":     {Name: "a", Ring: new(seal.Ring)},
		"the identity has no key": {Name: "a", Ring: seal.DevRing("test"), Identity: new(seal.Identity)},
	} {
		for _, cfg.Insecure = range []bool{false, true} {
			if err := cfg.Validate(); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%v, want %q", err, want)
			}
		}
	}
}

func TestPresetsAreValidOnceNamedAndKeyed(t *testing.T) {
	for name, cfg := range map[string]Config{"lan": LAN(), "wan": WAN(), "local": Local(), "zero": {}} {
		cfg.Name, cfg.Ring = "a", seal.DevRing("test")
		if err := cfg.Validate(); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestStartRefusesToRunWithoutAKey(t *testing.T) {
	tr, err := mem.NewNetwork(mem.Options{}).Listen(addrOf(1))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := Start(t.Context(), Config{Name: "a", Transport: tr}); !errors.Is(err, ErrNoKey) {
		t.Errorf("Start = %v, want ErrNoKey", err)
	}
	if err := tr.Send(addrOf(2), []byte("x")); err == nil {
		t.Error("the transport is open after a failed Start")
	}
}

func TestStartReportsAPortInUse(t *testing.T) {
	if testing.Short() {
		t.Skip("real sockets")
	}
	a := loopback(t, 1)
	cfg := Config{Name: "b", Ring: seal.DevRing("test"), Bind: a.Self().Addr.String()}
	for _, streamOnly := range []bool{false, true} {
		cfg.StreamOnly = streamOnly
		if _, err := Start(t.Context(), cfg); !errors.Is(err, syscall.EADDRINUSE) {
			t.Errorf("Start (stream only %v) = %v, want EADDRINUSE", streamOnly, err)
		}
	}
}

// Tests of applications close a node and start it again within a millisecond, or within no time at
// all in a bubble.
func TestANodeThatStartsRightAfterCloseHasALargerEpoch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVirtual(t)
		var last uint64
		for range 3 {
			n := v.start(1, func(c *Config) { c.Epoch = 0 })
			if epoch := n.Self().Epoch; epoch <= last {
				t.Errorf("epoch %d follows %d", epoch, last)
			}
			last = n.Self().Epoch
			closeNode(t, n)
		}
	})
}

// fakeResolver knows the addresses of some names; an SRV name lists host:port.
type fakeResolver map[string][]string

func (r fakeResolver) LookupNetIP(_ context.Context, _, host string) ([]netip.Addr, error) {
	var ips []netip.Addr
	for _, text := range r[host] {
		ips = append(ips, netip.MustParseAddr(text))
	}
	return ips, nil
}
