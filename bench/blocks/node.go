package blocks

import (
	"bufio"
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	mathrand "math/rand/v2"
	"os"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p"
	pubsub "github.com/libp2p/go-libp2p-pubsub"
	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/p2p/net/swarm"
	"github.com/libp2p/go-libp2p/p2p/transport/tcp"
	"github.com/multiformats/go-multiaddr"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/lab/harness"
	"github.com/hearsay-gossip/hearsay/internal/lab/netlab"
	"github.com/hearsay-gossip/hearsay/seal"
)

const (
	// nodeVariable makes a process the node with that index.
	nodeVariable = "BENCH_NODE"
	// What a node prints when it knows its cluster, and for each message of another node.
	saysReady, saysGot = "ready", "got"

	topic = "blocks"
	// gossipDials is how many connections each node of gossipsub opens, as in package system.
	gossipDials = 10
	pollEvery   = 100 * time.Millisecond
)

// publisher broadcasts a payload.
type publisher func(payload []byte) error

// serve runs a node, which broadcasts a message for each line of its input.
func serve(ctx context.Context, j harness.Job, index, size int) error {
	join := joinHearsay
	if j.System == "gossipsub" {
		join = joinGossipsub
	}
	publish, err := join(ctx, j.Nodes, index, size, func(payload []byte) {
		if len(payload) == size {
			fmt.Println(saysGot)
		}
	})
	if err != nil {
		return err
	}
	fmt.Println(saysReady)
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		payload := make([]byte, size)
		_, _ = rand.Read(payload) // never fails
		if err := publish(payload); err != nil {
			return err
		}
	}
	return nil
}

func joinHearsay(ctx context.Context, nodes, index, size int, got func([]byte)) (publisher, error) {
	cfg := hearsay.LAN()
	cfg.Name, cfg.Ring, cfg.Logger = fmt.Sprintf("n%03d", index), seal.DevRing(topic), slog.New(slog.DiscardHandler)
	cfg.Advertise, cfg.Seeds, cfg.MaxMessageSize = netlab.Addr(index).String(), []string{netlab.Addr(0).String()}, max(size, 4<<20)
	n, err := hearsay.Start(ctx, cfg)
	if err != nil {
		return nil, err
	}
	messages := n.Messages(ctx, topic)
	go func() {
		for m := range messages {
			if m.OriginID != n.Self().ID {
				got(m.Payload)
			}
		}
	}()
	return func(payload []byte) error {
		_, err := n.Broadcast(ctx, hearsay.Message{Topic: topic, Payload: payload})
		return err
	}, harness.Until(ctx, pollEvery, "a full view", func() bool { return n.Stats().Alive == nodes })
}

// gossipPeer returns the key and the address of a node, which all can compute.
func gossipPeer(index int) (crypto.PrivKey, peer.AddrInfo, error) {
	key, err := crypto.UnmarshalEd25519PrivateKey(ed25519.NewKeyFromSeed(fmt.Appendf(nil, "%032d", index)))
	if err != nil {
		return nil, peer.AddrInfo{}, err
	}
	id, idErr := peer.IDFromPrivateKey(key)
	addr, addrErr := multiaddr.NewMultiaddr(fmt.Sprintf("/ip4/%s/tcp/%d", netlab.Addr(index), hearsay.DefaultPort))
	return key, peer.AddrInfo{ID: id, Addrs: []multiaddr.Multiaddr{addr}}, errors.Join(idErr, addrErr)
}

func joinGossipsub(ctx context.Context, nodes, index, size int, got func([]byte)) (publisher, error) {
	key, self, err := gossipPeer(index)
	if err != nil {
		return nil, err
	}
	host, err := libp2p.New(libp2p.Identity(key), libp2p.ListenAddrs(self.Addrs...), libp2p.Transport(tcp.NewTCPTransport, tcp.DisableReuseport()))
	if err != nil {
		return nil, err
	}
	gossip, err := pubsub.NewGossipSub(ctx, host, pubsub.WithMaxMessageSize(size+1<<20), pubsub.WithLogger(slog.New(slog.DiscardHandler)))
	if err != nil {
		return nil, err
	}
	joined, err := gossip.Join(topic)
	if err != nil {
		return nil, err
	}
	messages, err := joined.Subscribe()
	if err != nil {
		return nil, err
	}
	go func() {
		for m, err := messages.Next(ctx); err == nil; m, err = messages.Next(ctx) {
			if m.GetFrom() != self.ID {
				got(m.Data)
			}
		}
	}()
	others := slices.DeleteFunc(mathrand.Perm(nodes), func(i int) bool { return i == index })
	others = others[:min(len(others), gossipDials)]
	for _, i := range others {
		_, other, err := gossipPeer(i)
		if err == nil {
			err = harness.Until(ctx, pollEvery, "a connection", func() bool {
				host.Network().(*swarm.Swarm).Backoff().Clear(other.ID) // it may not have been listening yet
				return host.Connect(ctx, other) == nil
			})
		}
		if err != nil {
			return nil, err
		}
	}
	return func(payload []byte) error { return joined.Publish(ctx, payload) },
		harness.Until(ctx, pollEvery, "subscriptions", func() bool { return len(joined.ListPeers()) >= len(others) })
}
