// Command hearsay embeds one node of hearsay, with a data directory and 100 KV entries; see package node.
package main

import (
	"context"
	"errors"
	"log/slog"
	"math/rand/v2"
	"strconv"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/bench/node"
	"github.com/hearsay-gossip/hearsay/seal"
)

const entries, entrySize = 100, 100

func main() { node.Main(start) }

func start(ctx context.Context, c node.Config, deliver func([]byte)) (node.Node, error) {
	ring, err := seal.NewRing(rand.NewChaCha8([32]byte{})) // the same in all processes
	if err != nil {
		return node.Node{}, err
	}
	cfg, members := hearsay.LAN(), node.NewMembers()
	cfg.Name, cfg.Bind, cfg.Seeds = c.Name(), node.Addr(c.Index).String(), node.Addrs(min(node.Seeds, c.Nodes))
	cfg.Ring, cfg.DataDir, cfg.Logger = ring, c.Dir, slog.New(slog.DiscardHandler)
	cfg.Meta = map[string][]byte{"metadata": make([]byte, node.Metadata)}
	cfg.Subscribe = func(n *hearsay.Node) {
		n.HandleEvents(ctx, func(context.Context, hearsay.Event) { members.Add(len(n.LiveMembers()) - members.Live()) })
	}
	n, err := hearsay.Start(ctx, cfg)
	if err != nil {
		return node.Node{}, err
	}
	messages := n.Messages(ctx, node.Topic)
	go func() {
		for m := range messages {
			if m.Lagged == 0 && m.Missed == 0 { // markers have no payload
				deliver(m.Payload)
			}
		}
	}()
	if c.Index == 0 {
		err = fill(ctx, n)
	}
	return node.Node{
		Formed: func(ctx context.Context) error { return errors.Join(n.WaitReady(ctx), members.Await(ctx, c.Nodes)) },
		Publish: func(ctx context.Context, payload []byte) error {
			_, err := n.Broadcast(ctx, hearsay.Message{Topic: node.Topic, Payload: payload})
			return err
		},
	}, err
}

// fill writes the KV entries as fast as the node takes them.
func fill(ctx context.Context, n *hearsay.Node) error {
	for i := 0; i < entries; {
		_, err := n.Facts(node.Topic).On(hearsay.Terms{NoSync: true}).Put(ctx, strconv.Itoa(i), strings.Repeat("x", entrySize))
		switch {
		case err == nil:
			i++
		case errors.Is(err, hearsay.ErrFactsBusy):
			time.Sleep(time.Millisecond)
		default:
			return err
		}
	}
	if err := n.Sync(ctx); !errors.Is(err, hearsay.ErrNoDataDir) {
		return err
	}
	return nil
}
