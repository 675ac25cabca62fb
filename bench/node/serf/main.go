// Command serf embeds one node of Serf, whose messages are user events; see package node.
package main

import (
	"context"
	"io"
	"log"

	"github.com/hashicorp/serf/serf"

	"github.com/hearsay-gossip/hearsay/bench/node"
)

const (
	// envelope is room for what the encoding of an event adds to its payload.
	envelope = 64
	// buffer is how many events may wait for the application, so that it never holds up the node.
	buffer = 8192
)

func main() { node.Main(start) }

func start(_ context.Context, c node.Config, deliver func([]byte)) (node.Node, error) {
	events, members, discard := make(chan serf.Event, buffer), node.NewMembers(), log.New(io.Discard, "", 0)
	cfg := serf.DefaultConfig()
	cfg.NodeName, cfg.Logger, cfg.EventCh = c.Name(), discard, events
	cfg.UserEventSizeLimit = max(cfg.UserEventSizeLimit, c.Size+envelope)
	list := cfg.MemberlistConfig
	list.BindAddr, list.Logger, list.SecretKey = node.Addr(c.Index).Addr().String(), discard, make([]byte, 32)
	list.EnableCompression = false // as for memberlist
	s, err := serf.Create(cfg)
	if err != nil {
		return node.Node{}, err
	}
	go func() {
		for e := range events {
			if user, ok := e.(serf.UserEvent); ok {
				deliver(user.Payload)
			} else if e.EventType() == serf.EventMemberJoin {
				members.Add(len(e.(serf.MemberEvent).Members))
			}
		}
	}()
	const ignoreOld, coalesce = true, false
	go node.Retry(func() error {
		_, err := s.Join(node.Addrs(min(node.Seeds, c.Index)), ignoreOld)
		return err
	})
	return node.Node{
		Formed:  func(ctx context.Context) error { return members.Await(ctx, c.Nodes) },
		Publish: func(_ context.Context, payload []byte) error { return s.UserEvent(node.Topic, payload, coalesce) },
	}, nil
}
