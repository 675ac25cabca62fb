// Command gossipsub embeds one libp2p host that subscribes to a topic; see package node.
package main

import (
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"

	"github.com/libp2p/go-libp2p"
	pubsub "github.com/libp2p/go-libp2p-pubsub"
	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/p2p/transport/tcp"
	"github.com/multiformats/go-multiaddr"

	"github.com/hearsay-gossip/hearsay/bench/node"
)

// These are the settings of package system, which says why.
const dials, queue = 10, 8192

func main() { node.Main(start) }

func start(ctx context.Context, c node.Config, deliver func([]byte)) (node.Node, error) {
	key, self, err := identity(c.Index)
	if err != nil {
		return node.Node{}, err
	}
	h, err := libp2p.New(libp2p.Identity(key), libp2p.ListenAddrs(self.Addrs...), libp2p.DisableMetrics(),
		libp2p.Transport(tcp.NewTCPTransport, tcp.DisableReuseport()))
	if err != nil {
		return node.Node{}, err
	}
	quiet := slog.New(slog.DiscardHandler)
	gossip, err := pubsub.NewGossipSub(ctx, h, pubsub.WithPeerOutboundQueueSize(queue), pubsub.WithValidateQueueSize(queue),
		pubsub.WithMessageSignaturePolicy(pubsub.StrictNoSign), pubsub.WithLogger(quiet), pubsub.WithRPCLogger(quiet))
	if err != nil {
		return node.Node{}, err
	}
	topic, err := gossip.Join(node.Topic)
	if err != nil {
		return node.Node{}, err
	}
	messages, err := topic.Subscribe(pubsub.WithBufferSize(queue))
	if err != nil {
		return node.Node{}, err
	}
	go func() {
		for m, err := messages.Next(ctx); err == nil; m, err = messages.Next(ctx) {
			deliver(m.Data)
		}
	}()
	return node.Node{
		Formed:  func(ctx context.Context) error { return dial(ctx, h, c) },
		Publish: func(ctx context.Context, payload []byte) error { return topic.Publish(ctx, payload) },
	}, nil
}

// dial connects a node to some others. The mesh forms at the next heartbeats.
func dial(ctx context.Context, h host.Host, c node.Config) error {
	others := slices.DeleteFunc(rand.Perm(c.Nodes), func(i int) bool { return i == c.Index })
	for _, i := range others[:min(len(others), dials)] {
		_, other, err := identity(i)
		if err != nil {
			return err
		}
		node.Retry(func() error { return h.Connect(network.WithForceDirectDial(ctx, "no backoff"), other) })
	}
	return nil
}

// identity returns the key and the address of a node, which all can compute.
func identity(index int) (crypto.PrivKey, peer.AddrInfo, error) {
	key, err := crypto.UnmarshalEd25519PrivateKey(ed25519.NewKeyFromSeed(fmt.Appendf(nil, "%032d", index)))
	if err != nil {
		return nil, peer.AddrInfo{}, err
	}
	at := node.Addr(index)
	id, idErr := peer.IDFromPrivateKey(key)
	addr, addrErr := multiaddr.NewMultiaddr(fmt.Sprintf("/ip4/%s/tcp/%d", at.Addr(), at.Port()))
	return key, peer.AddrInfo{ID: id, Addrs: []multiaddr.Multiaddr{addr}}, errors.Join(idErr, addrErr)
}
