package resolve

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"
)

// podsMax bounds the lookups that the SRV records of a Service may cause. A longer list is ignored, since
// nodes that each took a part of it might not meet.
const podsMax = 64

// InPod reports whether r asks the DNS of a Kubernetes cluster.
func InPod(r Resolver) bool {
	_, isSystem := r.(System)
	return isSystem && os.Getenv("KUBERNETES_SERVICE_HOST") != ""
}

// AsService returns a seed whose host name, if it is that of a headless Service, also stands for the pods
// in its SRV records. Each prefix, such as "" or "_gossip._tcp.", makes one name of such records. A list with
// one of the addresses own replaces one without.
func (s Seed) AsService(prefixes []string, own []netip.AddrPort) Seed {
	if _, err := netip.ParseAddr(s.host); err != nil {
		s.prefixes = prefixes
		s.own = own
	}
	return s
}

// addresses resolves the host of a seed. Its error is never that of SRV records, which most names lack.
func (s Seed) addresses(ctx context.Context, r Resolver) ([]netip.AddrPort, error) {
	addrs, err := at(ctx, r, s.host, s.port)
	if err != nil && !errors.Is(err, ErrNoAddress) {
		return nil, err
	}
	for _, prefix := range s.prefixes {
		addrs = s.newer(addrs, s.pods(ctx, r, prefix+s.host))
	}
	if len(addrs) == 0 {
		return nil, err
	}
	return addrs, nil
}

// newer returns the later of two lists of pods, or both if it cannot tell. A list that lacks this pod is from before its start.
func (s Seed) newer(a, b []netip.AddrPort) []netip.AddrPort {
	isOwn := func(addr netip.AddrPort) bool { return slices.Contains(s.own, addr) }
	switch inA, inB := slices.ContainsFunc(a, isOwn), slices.ContainsFunc(b, isOwn); {
	case inA == inB:
		return append(a, b...)
	case inA:
		return a
	}
	return b
}

// pods returns all pods in the SRV records of a name, or none. A node that found only itself in a part of the list would
// take itself for the first of its cluster.
func (s Seed) pods(ctx context.Context, r Resolver, name string) []netip.AddrPort {
	_, records, err := r.LookupSRV(ctx, "", "", name)
	if err != nil {
		return nil
	}
	var pods []*net.SRV
	for _, rec := range records { // one for each port of each pod
		_, service, _ := strings.Cut(rec.Target, ".")
		if !strings.HasPrefix(service, strings.TrimSuffix(s.host, ".")+".") {
			return nil // no headless Service
		}
		if !slices.ContainsFunc(pods, func(p *net.SRV) bool { return p.Target == rec.Target }) {
			pods = append(pods, &net.SRV{Target: rec.Target, Port: s.port})
		}
		if len(pods) > podsMax {
			return nil
		}
	}
	found, errs := targets(ctx, r, pods)
	if errors.Join(errs...) != nil {
		return nil
	}
	return slices.Concat(found...)
}
