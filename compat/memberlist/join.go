package memberlist

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strconv"
	"strings"
	"sync"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/seal"
)

// joinsMax is how many addresses are joined at a time.
const joinsMax = 16

// errNoKey is a guess: a node that has a key closes a stream that is sealed without one.
var errNoKey = errors.New("the other node closed the stream: perhaps its traffic is encrypted, and this node has no key")

// Join joins the clusters at the given addresses. Each is "host:port", or "host" for
// [Config.BindPort], and may be prefixed with the name of a node and a slash. If a host has several
// addresses, all are joined. Join returns how many addresses it has joined, counting this node's
// own, and an error if all have failed.
func (m *Memberlist) Join(existing []string) (int, error) {
	m.inbox.hold()
	defer m.inbox.release()
	addrs, errs := m.resolve(m.ctx, existing)
	results := make([]error, len(addrs))
	var running sync.WaitGroup
	turns := make(chan struct{}, joinsMax)
	for i, addr := range addrs {
		turns <- struct{}{}
		running.Go(func() {
			results[i] = m.joinAt(m.ctx, addr)
			<-turns
		})
	}
	running.Wait()
	joined := 0
	for i, err := range results {
		if err == nil {
			joined++
			continue
		}
		m.log.Debug("not joined", "addr", addrs[i], "err", err)
		errs = append(errs, fmt.Errorf("join %s: %w", addrs[i], err))
	}
	if joined > 0 {
		return joined, nil
	}
	return 0, errors.Join(errs...)
}

// resolve returns the addresses that texts stand for.
func (m *Memberlist) resolve(ctx context.Context, existing []string) (addrs []netip.AddrPort, errs []error) {
	ctx, cancel := context.WithTimeout(ctx, m.patience())
	defer cancel()
	for _, text := range existing {
		if _, host, named := strings.Cut(text, "/"); named {
			text = host
		}
		found, err := m.lookup(ctx, text)
		if err != nil {
			errs = append(errs, fmt.Errorf("resolve %s: %w", text, err))
		}
		addrs = append(addrs, found...)
	}
	return addrs, errs
}

// lookup returns the addresses of "host:port" or "host".
func (m *Memberlist) lookup(ctx context.Context, text string) ([]netip.AddrPort, error) {
	host, digits, err := net.SplitHostPort(text)
	if err != nil { // there is no port
		host, digits = strings.Trim(text, "[]"), strconv.Itoa(m.config.BindPort)
	}
	port, err := strconv.ParseUint(digits, 10, 16)
	if err != nil {
		return nil, fmt.Errorf("port %q: %w", digits, err)
	}
	ips, err := net.DefaultResolver.LookupNetIP(ctx, "ip", host)
	if err != nil {
		return nil, err
	}
	addrs := make([]netip.AddrPort, 0, len(ips))
	for _, ip := range ips {
		addrs = append(addrs, netip.AddrPortFrom(ip.Unmap(), uint16(port)))
	}
	return addrs, nil
}

// joinAt joins the node at an address, and exchanges states with it.
func (m *Memberlist) joinAt(ctx context.Context, addr netip.AddrPort) error {
	if m.own(addr) {
		return nil
	}
	if _, err := m.node.Join(ctx, addr.String()); errors.Is(err, hearsay.ErrSelf) {
		return nil
	} else if errors.Is(err, seal.StreamClosed) && !m.sealed {
		return fmt.Errorf("%w: %w", errNoKey, err)
	} else if err != nil {
		return err
	}
	id, found := m.memberAt(addr)
	if !found {
		// It advertises another address. Any member has the state of the cluster.
		for _, p := range m.pick(1) {
			return m.exchanges.with(ctx, p, true)
		}
		return nil
	}
	limited, cancel := context.WithTimeout(ctx, m.patience())
	defer cancel()
	m.roster.settle(limited)
	p, err := m.roster.await(limited, id)
	if err != nil {
		return err
	}
	m.notifier.settle(limited)
	return m.exchanges.with(ctx, p, true)
}

// own reports whether an address belongs to this node.
func (m *Memberlist) own(addr netip.AddrPort) bool {
	return m.node.Self().Addr == addr
}

// memberAt returns the live member at an address.
func (m *Memberlist) memberAt(addr netip.AddrPort) (id member.NodeID, found bool) {
	var epoch uint64
	for _, other := range m.node.Members() {
		if other.Addr == addr && other.Live() && !other.Self && (!found || other.Epoch > epoch) {
			id, epoch, found = other.ID, other.Epoch, true
		}
	}
	return id, found
}
