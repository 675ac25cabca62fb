package seeding

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/catchup"
	"github.com/hearsay-gossip/hearsay/internal/node/resolve"
	"github.com/hearsay-gossip/hearsay/member"
)

// clusterDNS serves the headless Service "peers", and repeats the first answer to each question.
type clusterDNS struct {
	now, listed time.Duration // the pods are listed from then on
	pods        []string
	gone        []netip.Addr // the cached addresses of the Service
	cache       map[string][]*net.SRV
}

var errNoSuchHost = &net.DNSError{Err: "no such host", IsNotFound: true}

func (d *clusterDNS) LookupNetIP(_ context.Context, _, host string) ([]netip.Addr, error) {
	if host == "peers" && d.gone != nil {
		return d.gone, nil
	}
	var n byte
	if _, err := fmt.Sscanf(host, "pod%d.", &n); err != nil {
		return nil, errNoSuchHost
	}
	return []netip.Addr{netip.AddrFrom4([4]byte{10, 0, 0, n})}, nil
}

func (d *clusterDNS) LookupSRV(_ context.Context, _, _, name string) (string, []*net.SRV, error) {
	records, cached := d.cache[name]
	if !cached && d.now >= d.listed {
		for _, pod := range d.pods {
			records = append(records, &net.SRV{Target: pod, Port: 80}, &net.SRV{Target: pod, Port: 7946})
		}
	}
	d.cache[name] = records
	if records == nil {
		return "", nil, errNoSuchHost
	}
	return "", records, nil
}

func TestPodsFindEachOtherAlthoughDNSRepeatsThatTheirNameDoesNotExist(t *testing.T) {
	var many []string
	for i := range 65 {
		many = append(many, fmt.Sprintf("pod%d.peers.default.svc.cluster.local.", i+1))
	}
	for name, c := range map[string]struct {
		inPod  bool
		listed time.Duration
		pods   []string
		want   string
	}{
		"usually":              {true, time.Second, many[:2], "2s [10.0.0.1:7946 10.0.0.2:7946]"},
		"a slow control plane": {true, 4 * time.Second, many[:1], "5s [10.0.0.1:7946]"},
		"outside of pods":      {false, 0, many[:2], ""},
		"too many pods":        {true, 0, many, ""},
		"a part of the pods":   {true, 0, []string{many[0], "gone.peers.default.svc.cluster.local."}, ""},
		"no Service":           {true, 0, []string{"pod1.example.org."}, ""},
	} {
		s := search(t, Config{Seeds: []string{"peers"}, InPod: c.inPod})
		dns, got := &clusterDNS{listed: c.listed, pods: c.pods, cache: make(map[string][]*net.SRV)}, ""
		for got == "" && dns.now < 2*cacheMax {
			now := s.Next()
			dns.now = now.Sub(member.Time(0))
			if others, _, _ := s.Resolved(resolve.Seeds(t.Context(), dns, s.Begin())); len(others) > 0 {
				got = fmt.Sprint(dns.now, " ", others)
			}
			s.Asked(now, nil)
		}
		if got != c.want || (s.Found().Lookup == catchup.NameAbsent) != (c.want == "") {
			t.Errorf("%s: found %q with %+v, want %q", name, got, s.Found(), c.want)
		}
	}
}

func TestOnlyAPodWithDataDropsAListFromBeforeItsStart(t *testing.T) {
	for _, c := range []struct {
		own     string
		hasData bool
		want    string
	}{
		{"10.0.0.1:7946", true, "[]"},
		{"10.0.0.1:7946", false, "[10.0.0.9:7946]"},
		{"10.0.0.2:7946", true, "[10.0.0.1:7946 10.0.0.9:7946]"},
		{"10.0.0.9:7946", true, "[]"},
	} {
		s := search(t, Config{Seeds: []string{"peers"}, InPod: true, HasData: c.hasData, Own: map[netip.AddrPort]bool{addr(c.own): true}})
		dns := &clusterDNS{pods: []string{"pod1.peers."}, gone: []netip.Addr{netip.MustParseAddr("10.0.0.9")}, cache: make(map[string][]*net.SRV)}
		for now := s.Next(); now.Sub(0) <= 2*time.Second; now = s.Next() {
			s.Resolved(resolve.Seeds(t.Context(), dns, s.Begin()))
			s.Asked(now, nil)
		}
		if got := fmt.Sprint(s.Found().Addrs); got != c.want {
			t.Errorf("%+v: the seeds are %s", c, got)
		}
	}
}

func TestAPodAsksAgainWithoutWaitingForSilentAddressesUntilOneAnswers(t *testing.T) {
	s := search(t, Config{Seeds: []string{"peers"}, InPod: true})
	s.Begin()
	if s.Next() != member.Never {
		t.Error("a round begins during a lookup")
	}
	s.Resolved(found([]netip.AddrPort{addr("10.0.0.8:7946"), addr("10.0.0.9:7946")}))
	if after := s.Next().Sub(0); after != 2*time.Second {
		t.Errorf("the next question is due after %v", after)
	}
	s.LedOn(addr("10.0.0.8:7946"))
	if s.Next() != member.Never {
		t.Error("a pod that has joined asks another question")
	}
	s.Silent = func() []netip.AddrPort { return []netip.AddrPort{addr("10.0.0.9:7946")} }
	if s.Next() == member.Never {
		t.Error("a pod that waits for a silent seed asks no other question")
	}
}
