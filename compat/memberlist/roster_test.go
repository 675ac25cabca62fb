package memberlist

import (
	"errors"
	"net"
	"net/netip"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

func TestTheAddressDecidesWhoGetsAMessage(t *testing.T) {
	a, b, c := start(t, "a"), start(t, "b"), start(t, "c")
	b.join(a)
	c.join(a, b)
	at := b.list.LocalNode()
	misnamed := *at
	misnamed.Name = "c"
	addr, err := net.ResolveUDPAddr("udp", at.Address())
	if err != nil {
		t.Fatal(err)
	}
	for what, send := range map[string]func(message []byte) error{
		"SendToAddress":  func(m []byte) error { return a.list.SendToAddress(misnamed.FullAddress(), m) },
		"SendTo":         func(m []byte) error { return a.list.SendTo(addr, m) },
		"SendBestEffort": func(m []byte) error { return a.list.SendBestEffort(&misnamed, m) },
		"SendReliable":   func(m []byte) error { return a.list.SendReliable(&misnamed, m) },
	} {
		if err := send([]byte(what)); err != nil {
			t.Fatalf("%s: %v", what, err)
		}
		b.await(what, func() bool { return slices.Contains(b.heard, what) })
	}
	if _, err := a.list.Ping("c", addr); !errors.As(err, new(NoPingResponseError)) {
		t.Errorf("a ping of c at the address of b: %v", err)
	}
}

// A killed process stays a member until the others notice. A new process at the same address
// replaces it, whichever of the two becomes known first.
func TestTheNewerOfTwoProcessesAtAnAddressCounts(t *testing.T) {
	addr := netip.MustParseAddrPort("127.0.0.1:1")
	process := func(epoch uint64) *peer {
		p := &peer{id: member.NodeID{byte(epoch)}, epoch: epoch, node: &Node{Name: "b"}}
		p.seen.Addr = addr
		p.node.locate(p.seen)
		return p
	}
	older, newer := process(1), process(2)
	for name, order := range map[string][]*peer{"older first": {older, newer}, "newer first": {newer, older}} {
		t.Run(name, func(t *testing.T) {
			a := start(t, "a")
			for _, p := range order {
				a.list.roster.place(p)
			}
			if got := a.list.roster.find(addr); got != newer {
				t.Errorf("messages go to the process of epoch %d", got.epoch)
			}
			a.list.roster.lose(older.id, 0)
			a.list.roster.lose(newer.id, 0)
			a.await("leave", func() bool { return slices.Contains(a.events, "leave b ") })
			if want := []string{"join a meta of a", "join b ", "leave b "}; !slices.Equal(a.events, want) || len(a.conflict) > 0 {
				t.Errorf("a hears %q, conflicts %q, want %q", a.events, a.conflict, want)
			}
		})
	}
}

func TestAProcessHasNoConflictWithItsFormerOne(t *testing.T) {
	a, b := start(t, "a"), start(t, "b")
	b.join(a)
	if err := b.list.Shutdown(); err != nil {
		t.Fatal(err)
	}
	again := start(t, "b", func(c *Config) { c.BindPort = int(b.list.LocalNode().Port) })
	again.join(a)
	for _, p := range []*program{a, again} {
		p.note(func() {
			if len(p.conflict) > 0 {
				t.Errorf("%s hears of conflicts: %q", p.name, p.conflict)
			}
		})
	}
	if err := a.list.SendToAddress(Address{Addr: again.list.LocalNode().Address()}, []byte("hello")); err != nil {
		t.Fatal(err)
	}
	again.await("hello", func() bool { return slices.Contains(again.heard, "hello") })
}

// If the clock of a host goes back between two starts, the process that has ended seems to be the
// newer one.
func TestAProcessOutlivesAFormerOneWithALargerEpoch(t *testing.T) {
	a, b := start(t, "a", quick), start(t, "b", quick)
	b.join(a)
	a.await("b", func() bool { return len(a.events) == 2 })
	for _, p := range []*program{a, b} {
		live := p.list.roster.knows(b.list.id)
		former := &peer{id: member.NodeID{1}, epoch: live.epoch + 1, node: live.node, seen: live.seen}
		former.seen.Self = false
		p.list.roster.place(former)
		p.list.roster.lose(former.id, member.Dead)
	}
	a.await("return of b", func() bool { return len(a.events) == 4 })
	if want := []string{"leave b meta of b", "join b meta of b"}; !slices.Equal(a.events[2:], want) {
		t.Errorf("a hears %q, want %q at the end", a.events, want)
	}
	b.list.notifier.settle(t.Context())
	if slices.Contains(b.events, "leave b meta of b") {
		t.Errorf("b was notified of its own leave: %q", b.events)
	}
}

// quick shortens suspicions. As in memberlist, SuspicionMaxTimeoutMult applies only to larger
// clusters.
func quick(c *Config) {
	c.ProbeInterval, c.ProbeTimeout = 200*time.Millisecond, 50*time.Millisecond
	c.SuspicionMult, c.SuspicionMaxTimeoutMult = 4, 100
}

func TestASurvivorLosesAllOthers(t *testing.T) {
	a, b, c := start(t, "a", quick), start(t, "b", quick), start(t, "c", quick)
	b.join(a)
	c.join(a)
	for _, p := range []*program{b, c} {
		if err := p.list.Shutdown(); err != nil {
			t.Fatal(err)
		}
	}
	a.await("loss of both", func() bool {
		return slices.Contains(a.events, "leave b meta of b") && slices.Contains(a.events, "leave c meta of c")
	})
	if n := a.list.NumMembers(); n != 1 {
		t.Errorf("a has %d members", n)
	}
}

// cuttable is a network from which one node can be cut off.
type cuttable struct {
	MockNetwork
	alone string // the address of that node

	mu    sync.Mutex
	cut   bool
	conns []net.Conn // connections from and to that node
}

func (n *cuttable) set(cut bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.cut = cut
	for _, conn := range n.conns {
		conn.Close()
	}
	n.conns = nil
}

// wired is the transport of a node in a cuttable network.
type wired struct {
	*MockTransport
	network *cuttable
}

func (w wired) DialAddressTimeout(a Address, timeout time.Duration) (net.Conn, error) {
	if w.addr.addr != w.network.alone && a.Addr != w.network.alone {
		return w.MockTransport.DialAddressTimeout(Address{Addr: a.Addr}, timeout)
	}
	w.network.mu.Lock()
	defer w.network.mu.Unlock()
	if w.network.cut {
		return nil, errors.New("cut off")
	}
	conn, err := w.MockTransport.DialAddressTimeout(Address{Addr: a.Addr}, timeout)
	if err == nil {
		w.network.conns = append(w.network.conns, conn)
	}
	return conn, err
}

// A node that is cut off sees each other member leave once, and gets all back when the cut heals.
func TestANodeThatWasCutOffGetsAllOthersBack(t *testing.T) {
	network := &cuttable{alone: "127.0.0.1:1"}
	on := func(c *Config) { c.Transport = wired{network.NewTransport(c.Name), network} }
	a, b, c := start(t, "a", quick, on), start(t, "b", quick, on), start(t, "c", quick, on)
	b.join(a)
	c.join(a)
	a.await("all", func() bool { return len(a.events) == 3 })
	b.await("all", func() bool { return len(b.events) == 3 })
	network.set(true)
	a.await("loss of both", func() bool { return len(a.events) == 5 })
	b.await("loss of a", func() bool { return slices.Contains(b.events, "leave a meta of a") })
	network.set(false)
	a.await("return of both", func() bool { return len(a.events) == 7 })
	b.await("return of a", func() bool { return len(b.events) == 5 })
	a.never("a further event", time.Second, func() bool { return len(a.events) > 7 })
	for p, changes := range map[*program][]string{a: {"b", "c"}, b: {"a"}} {
		p.note(func() {
			for _, name := range changes {
				var heard []string
				for _, e := range p.events {
					if e[len(e)-1:] == name {
						heard = append(heard, e[:5])
					}
				}
				if want := []string{"join ", "leave", "join "}; !slices.Equal(heard, want) {
					t.Errorf("%s hears of %s: %q, want %q", p.name, name, heard, want)
				}
			}
			if len(p.events) != 3+2*len(changes) {
				t.Errorf("%s hears %q", p.name, p.events)
			}
		})
	}
}

// The dead process does not keep the name, and the new process causes no name conflict.
func TestAProcessIsBackAtAnotherAddress(t *testing.T) {
	a, b := start(t, "a", quick), start(t, "b", quick)
	b.join(a)
	if err := b.list.Shutdown(); err != nil {
		t.Fatal(err)
	}
	again := start(t, "b", quick)
	again.join(a)
	a.await("return", func() bool { return len(a.events) == 4 })
	if want := []string{"join a meta of a", "join b meta of b", "leave b meta of b", "join b meta of b"}; !slices.Equal(a.events, want) {
		t.Errorf("a hears %q, want %q", a.events, want)
	}
	if got, want := a.list.Members()[1].Address(), again.list.LocalNode().Address(); got != want {
		t.Errorf("b is at %s, want %s", got, want)
	}
	for _, p := range []*program{again, a} {
		p.never("a conflict", p.list.suspicion, func() bool { return len(p.conflict) > 0 })
	}
}

func TestAFormerProcessStaysGoneWhenItsSuccessorLeaves(t *testing.T) {
	a, b := start(t, "a", quick), start(t, "b", quick)
	b.join(a)
	if err := b.list.Shutdown(); err != nil {
		t.Fatal(err)
	}
	again := start(t, "b", quick, func(c *Config) { c.BindPort = int(b.list.LocalNode().Port) })
	again.join(a)
	if err := again.list.Leave(0); err != nil {
		t.Fatal(err)
	}
	again.never("a return", 3*again.list.probePeriod, func() bool {
		left := slices.Index(again.events, "leave b meta of b")
		return left < 0 || slices.Contains(again.events[left:], "join b meta of b")
	})
}
