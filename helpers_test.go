package hearsay

import (
	"context"
	"fmt"
	"iter"
	"log/slog"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"github.com/hearsay-gossip/hearsay/core"
	"github.com/hearsay-gossip/hearsay/seal"
	"github.com/hearsay-gossip/hearsay/transport/mem"
)

// some returns the first values of a sequence.
func some[T any](from iter.Seq[T], most int, text func(T) string) (got []string) {
	for v := range from {
		if got = append(got, text(v)); len(got) == most {
			break
		}
	}
	return got
}

func tell(t *testing.T, n *Node, i int) {
	if _, err := n.Broadcast(t.Context(), Message{Topic: strconv.Itoa(i)}); err != nil {
		t.Error(err)
	}
}

// sockets starts nodes on real sockets of this machine and waits until each
// knows all.
func sockets(t testing.TB, size int, change ...func(*Config)) []*Node {
	t.Helper()
	var nodes []*Node
	for i := range size {
		n := loopback(t, i, change...)
		nodes = append(nodes, n)
		if i > 0 {
			if _, err := n.Join(limited(t), nodes[0].Self().Addr.String()); err != nil {
				t.Fatal(err)
			}
		}
	}
	for _, n := range nodes {
		awaitMembers(t, n, size)
	}
	return nodes
}

// awaitMembers waits until a node knows size live members.
func awaitMembers(t testing.TB, n *Node, size int) {
	t.Helper()
	events := n.Events(limited(t))
	if n.Stats().Alive == size {
		return
	}
	for range events {
		if n.Stats().Alive == size {
			return
		}
	}
	t.Fatalf("%s knows %d of %d", n.Self().Name, n.Stats().Alive, size)
}

// watch collects the events of a node until the end of the test.
func watch(t *testing.T, n *Node) (seen func() []Event) {
	events := n.Events(t.Context())
	collected := make(chan Event, 10_000)
	go func() {
		for e := range events {
			collected <- e
		}
	}()
	var all []Event
	return func() []Event {
		synctest.Wait()
		for len(collected) > 0 {
			all = append(all, <-collected)
		}
		return all
	}
}

// show returns facts as "key=value key=value".
func show(facts Facts) string {
	var all []string
	for f := range facts.All() {
		all = append(all, f.Key+"="+f.Value)
	}
	return strings.Join(all, " ")
}

// dropped returns how often a node dropped something for a reason.
func dropped(t *testing.T, n *Node, reason string) uint64 {
	t.Helper()
	for _, d := range n.Stats().Drops {
		if d.Reason == reason {
			return d.Count
		}
	}
	t.Fatalf("there is no reason %q", reason)
	return 0
}

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// virtual is a cluster of nodes on a network in memory, inside a bubble of
// testing/synctest.
type virtual struct {
	t       *testing.T
	network *mem.Network
	ring    *seal.Ring
	started int
}

func newVirtual(t *testing.T) *virtual {
	return &virtual{
		t:    t,
		ring: seal.DevRing("test"),
		network: mem.NewNetwork(mem.Options{
			Latency: func(_, _ netip.AddrPort) time.Duration { return time.Millisecond },
		}),
	}
}

// identity returns the key of the i-th node: always the same.
func identity(i int) *seal.Identity { return seal.IdentityFromSeed([32]byte{byte(i), byte(i >> 8), 1}) }

func addrOf(i int) netip.AddrPort {
	return netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, byte(i >> 8), byte(i)}), DefaultPort)
}

// config returns the configuration of the i-th node, whose only seed is the
// first one.
func (v *virtual) config(i int) Config {
	return Config{
		Name: fmt.Sprintf("node-%d", i), Identity: identity(i), Ring: v.ring, Timing: core.Local(),
		Seeds: []string{addrOf(1).String()}, Logger: slog.New(slog.DiscardHandler), RandomSeed: uint64(i),
	}
}

// start starts a node at its own address and closes it at the end of the test.
func (v *virtual) start(i int, change ...func(*Config)) *Node {
	v.t.Helper()
	v.started++
	cfg := v.config(i)
	cfg.Epoch = uint64(v.started)
	for _, c := range change {
		c(&cfg)
	}
	if cfg.Transport == nil {
		tr, err := v.network.Listen(addrOf(i))
		if err != nil {
			v.t.Fatal(err)
		}
		cfg.Transport = tr
	}
	n, err := Start(v.t.Context(), cfg)
	if err != nil {
		v.t.Fatal(err)
	}
	v.t.Cleanup(func() { closeNode(v.t, n) })
	return n
}

func closeNode(t testing.TB, n *Node) {
	t.Helper()
	if err := n.Close(); err != nil {
		t.Error(err)
	}
	if err := n.Err(); err != nil {
		t.Error(err)
	}
}

// cluster starts nodes 1 to size and waits until each knows all.
func (v *virtual) cluster(size int) []*Node {
	v.t.Helper()
	nodes := make([]*Node, size)
	for i := range nodes {
		nodes[i] = v.start(i + 1)
	}
	v.await("full views", func() bool {
		return !slices.ContainsFunc(nodes, func(n *Node) bool { return n.Stats().Alive != size })
	})
	return nodes
}

// patience is how long await waits in virtual time: more than the longest suspicion of ten members.
const patience = 2 * time.Minute

// await lets virtual time pass until the condition holds.
func (v *virtual) await(what string, holds func() bool) {
	v.t.Helper()
	for range patience / (10 * time.Millisecond) {
		if synctest.Wait(); holds() {
			return
		}
		time.Sleep(10 * time.Millisecond)
	}
	v.t.Fatalf("waited %v for %s", patience, what)
}

// loopback starts a node on real sockets and closes it at the end of the test.
func loopback(t testing.TB, i int, change ...func(*Config)) *Node {
	t.Helper()
	cfg := Local()
	cfg.Name, cfg.Ring = fmt.Sprintf("node-%d", i), seal.DevRing("test")
	cfg.Logger = slog.New(slog.DiscardHandler)
	for _, c := range change {
		c(&cfg)
	}
	n, err := Start(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { closeNode(t, n) })
	return n
}

func limited(t testing.TB) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	t.Cleanup(cancel)
	return ctx
}
