package facts

import (
	"context"
	"fmt"
	"log/slog"
	"net"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/base/sigcache"
	"github.com/hearsay-gossip/hearsay/seal"
	"github.com/hearsay-gossip/hearsay/transport/udp"
)

// ring seals what hearsay's nodes say to each other.
var ring = seal.DevRing("bench")

// startHearsay starts a node with the defaults of a LAN.
func startHearsay(ctx context.Context, index int, seed string) (node, error) {
	sigcache.Separate()
	sockets, err := udp.Listen(ctx, net.JoinHostPort(loopbackAddr, "0"))
	if err != nil {
		return nil, err
	}
	cfg := hearsay.LAN()
	cfg.Name, cfg.Ring, cfg.Transport, cfg.Logger = fmt.Sprintf("node-%04d", index), ring, sockets, slog.New(slog.DiscardHandler)
	if seed != "" {
		cfg.Seeds = []string{seed}
	}
	n, err := hearsay.Start(ctx, cfg)
	if err != nil {
		return nil, err
	}
	return &hearsayNode{n, n.Facts("")}, nil
}

type hearsayNode struct {
	node  *hearsay.Node
	facts hearsay.Facts
}

func (n *hearsayNode) Addr() string { return n.node.Self().Addr.String() }

func (n *hearsayNode) Put(ctx context.Context, key, value string) error {
	_, err := n.facts.Put(ctx, key, value)
	return err
}

func (n *hearsayNode) Delete(ctx context.Context, key string) error {
	_, err := n.facts.Delete(ctx, key)
	return err
}

func (n *hearsayNode) Get(key string) (string, bool) {
	f, ok := n.facts.Get(key)
	return f.Value, ok
}

func (n *hearsayNode) Keys() (count int) {
	for range n.facts.All() {
		count++
	}
	return count
}

func (n *hearsayNode) Close() error { return n.node.Close() }
