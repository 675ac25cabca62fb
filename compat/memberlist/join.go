package memberlist

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/member"
)

const (
	// joinsMax is how many addresses are joined at a time.
	joinsMax = 16
	// upgradeWait is how long to wait for hearsay's members after a push/pull has succeeded.
	upgradeWait = time.Second
)

// contact is an address to join, with the name of its node if the program has given one.
type contact struct {
	addr netip.AddrPort
	name string
}

// Join joins the clusters at the given addresses. Each is "host:port", or "host" for
// [Config.BindPort], and may be prefixed with the name of a node and a slash. If a host has several
// addresses, all are joined. Join returns how many addresses it has joined, counting this node's
// own, and an error if all have failed.
func (m *Memberlist) Join(existing []string) (int, error) {
	if m.reread(); m.lateKey.Load() && !m.dual {
		return 0, fmt.Errorf("join: %w", errPlain)
	}
	if m.size() == 1 {
		m.entering.Add(1)
		defer m.entering.Add(-1)
	}
	m.seeded.Add(1)
	m.inbox.hold()
	defer m.inbox.release()
	contacts, errs := m.resolve(existing)
	results := make([]error, len(contacts))
	var running sync.WaitGroup
	turns := make(chan struct{}, joinsMax)
	for i, c := range contacts {
		turns <- struct{}{}
		running.Go(func() {
			results[i] = m.joinAt(c)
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
		m.log.Debug("not joined", "addr", contacts[i].addr, "err", err)
		errs = append(errs, fmt.Errorf("join %s: %w", contacts[i].addr, err))
	}
	if len(errs) == 0 && len(m.node.Members()) == 1 && m.size() == 1 { // its only seed is itself
		m.seeded.Add(-1)
	}
	if joined > 0 {
		return joined, nil
	}
	return 0, errors.Join(errs...)
}

// isEntering reports whether a Join of a lone node has only just found members. It knows them for longer before it
// returns than memberlist's does, and many programs make their queue only afterwards. The lock is held.
func (m *Memberlist) isEntering() bool {
	return m.entering.Load() > 0 && time.Since(m.aloneAt) < 2*upgradeWait
}

// resolve returns the contacts that texts stand for.
func (m *Memberlist) resolve(existing []string) (contacts []contact, errs []error) {
	for _, text := range existing {
		name, host, named := strings.Cut(text, "/")
		if !named {
			name, host = "", text
		}
		addrs, err := m.lookup(host)
		if err == nil && name == "" && m.config.RequireNodeNames {
			addrs, err = nil, errNoName
		}
		if err != nil {
			errs = append(errs, fmt.Errorf("resolve %s: %w", text, err))
		}
		for _, addr := range addrs {
			contacts = append(contacts, contact{addr, name})
		}
	}
	return contacts, errs
}

// lookup returns the addresses of "host:port" or "host".
func (m *Memberlist) lookup(text string) (addrs []netip.AddrPort, err error) {
	host, digits, err := net.SplitHostPort(text)
	if err != nil { // there is no port
		host, digits = strings.Trim(text, "[]"), strconv.Itoa(m.config.BindPort)
	}
	port, err := strconv.ParseUint(digits, 10, 16)
	if err != nil {
		return nil, fmt.Errorf("port %q: %w", digits, err)
	}
	ip, err := netip.ParseAddr(host)
	ips := []netip.Addr{ip}
	if err != nil {
		ips, err = net.DefaultResolver.LookupNetIP(m.ctx, "ip", host)
	}
	for _, ip := range ips {
		addrs = append(addrs, netip.AddrPortFrom(ip.Unmap(), uint16(port)))
	}
	return addrs, err
}

// joinAt joins one node. It does not know which protocols that node speaks, and tries them in turn
// for as long as the node closes the stream without an answer.
func (m *Memberlist) joinAt(c contact) error {
	own := &legacyMessage{Join: true}
	var errs []error
	if m.dual {
		answer, err := m.pushPull(m.ctx, c.addr, c.name, overLegacy, own)
		if err == nil {
			m.mergeState(answer.Payload, true)
			go m.upgrade(c, answer.Greeting)
		}
		if !errors.Is(err, errClosed) || m.held || m.lateKey.Load() {
			return err
		}
		errs = append(errs, err)
	}
	answer, err := m.pushPull(m.ctx, c.addr, c.name, overHearsay, own)
	ctx, cancel := m.within(m.patience())
	defer cancel()
	switch {
	case err == nil:
		if err = m.joinHearsay(ctx, c, answer.Greeting, answer.Members); err == nil {
			m.mergeState(answer.Payload, true)
		}
	case errors.Is(err, errClosed):
		err = fmt.Errorf("%w; check that both nodes have the same label, and are encrypted with the same key", err)
	}
	if err == nil {
		return nil
	}
	return errors.Join(append(errs, err)...)
}

// upgrade joins a node by hearsay's protocol, too, if it speaks that. The upkeep tries again later.
func (m *Memberlist) upgrade(c contact, g legacyGreeting) {
	if g.ID == "" || m.held || m.left.Load() {
		return
	}
	ctx, cancel := m.within(min(upgradeWait, m.patience()))
	defer cancel()
	if err := m.joinHearsay(ctx, c, g, nil); err != nil {
		m.log.Debug("not joined by hearsay's protocol", "addr", c.addr, "err", err)
	}
}

// joinHearsay joins the node that has sent a greeting, and waits until the program knows its cluster.
func (m *Memberlist) joinHearsay(ctx context.Context, c contact, g legacyGreeting, listed []legacyMember) error {
	id, err := member.ParseNodeID(g.ID)
	if err != nil || id == m.id {
		return err
	}
	if seen, known := m.node.LookupID(id); known && !seen.Live() {
		// Nodes that list each other as gone answer a join only by refuting that, which is enough.
		go m.enter(m.ctx, contact{c.addr, g.Name}) //nolint:errcheck // await fails, too
	} else if err := m.enter(ctx, contact{c.addr, g.Name}); err != nil {
		return err
	}
	m.awaitMembers(ctx, listed)
	return m.await(ctx, id)
}

// enter makes hearsay's node join another one, and takes the members that it learns.
func (m *Memberlist) enter(ctx context.Context, c contact) error {
	c.addr = reachable(c.addr)
	defer m.port.expect(c.addr, c.name)()
	if _, err := m.node.Join(ctx, c.addr.String()); err != nil && !errors.Is(err, hearsay.ErrSelf) {
		return err
	}
	until := time.Now().Add(2 * upgradeWait)
	m.unknown.Store(&until)
	m.updateAll()
	return nil
}

// awaitMembers waits a short time for members whose records follow the answer to a join: those of a
// push/pull, and those that hearsay lists. One that the program refuses never comes.
func (m *Memberlist) awaitMembers(ctx context.Context, listed []legacyMember) {
	ctx, cancel := context.WithTimeout(ctx, upgradeWait)
	defer cancel()
	members := m.node.Members()
	listed = slices.DeleteFunc(listed, func(each legacyMember) bool { return each.State != legacyAlive })
	m.until(ctx, func() bool { //nolint:errcheck // the others are announced when they come
		for len(listed) > 0 && (m.processes.holders[listed[0].Name] != nil || isAway(m.node.Lookup(listed[0].Name))) {
			listed = listed[1:]
		}
		for len(members) > 0 && (isAway(m.node.LookupID(members[0].ID)) || m.processes.known[members[0].ID] != nil || m.doubts[members[0].ID] != nil) {
			members = members[1:]
		}
		return len(listed)+len(members) == 0
	})
}

// isAway reports whether hearsay lists a member whose record will not come. It may have left during the join.
func isAway(seen hearsay.Member, listed bool) bool {
	return listed && (!seen.Live() || seen.Unreachable)
}

// meet joins the process that runs at the address of a member, if it has that member's name and
// hearsay does not list it. So a first node that restarts without seeds is taken back. It returns that process.
func (m *Memberlist) meet(ctx context.Context, g gap) (member.NodeID, error) {
	if m.port.isMuted(g.addr) {
		return noID, errOriginal
	}
	answer, err := m.pushPull(ctx, g.addr, g.name, overHearsay, &legacyMessage{Greeting: legacyGreeting{To: g.name, Bare: true}})
	if err != nil {
		return noID, err
	}
	id, err := member.ParseNodeID(answer.Greeting.ID)
	if seen, listed := m.node.LookupID(id); err != nil || listed && seen.Live() {
		return id, err
	}
	if err := m.enter(ctx, contact{g.addr, g.name}); err != nil {
		return id, err
	}
	if err := m.await(ctx, id); err != nil {
		return id, err
	}
	m.change(func(time.Time) {
		for _, d := range m.doubts {
			if p := m.processes.known[id]; p != nil && d.about.node.Name == g.name { // it has restarted
				m.exchanges.soon(p.node)
			}
		}
	})
	return id, nil
}
