// Command memberlist embeds one node of memberlist; see package node. As the system memberlist-udp, it does not gossip
// messages, but sends each of them to every member. That is as quick as one datagram, and repairs nothing.
package main

import (
	"context"
	"errors"
	"io"
	"log"
	"slices"
	"sync"

	"github.com/hashicorp/memberlist"

	"github.com/hearsay-gossip/hearsay/bench/node"
)

func main() { node.Main(start) }

func start(_ context.Context, c node.Config, deliver func([]byte)) (node.Node, error) {
	d := &delegate{deliver: deliver, members: node.NewMembers(), seen: make(map[[8]byte]bool), direct: c.System == "memberlist-udp"}
	cfg := memberlist.DefaultLANConfig()
	cfg.Name, cfg.BindAddr, cfg.Logger = c.Name(), node.Addr(c.Index).Addr().String(), log.New(io.Discard, "", 0)
	cfg.SecretKey, cfg.Delegate, cfg.Events = make([]byte, 32), d, d
	cfg.EnableCompression = false // it takes CPU time for each packet, and the payloads do not compress
	d.queue.NumNodes, d.queue.RetransmitMult = d.members.Live, cfg.RetransmitMult
	list, err := memberlist.Create(cfg)
	if err != nil {
		return node.Node{}, err
	}
	go node.Retry(func() error {
		_, err := list.Join(node.Addrs(min(node.Seeds, c.Index)))
		return err
	})
	return node.Node{
		Formed: func(ctx context.Context) error { return d.members.Await(ctx, c.Nodes) },
		Publish: func(_ context.Context, payload []byte) error {
			if d.direct {
				return sendToEach(list, cfg.Name, payload)
			}
			d.spread(payload)
			return nil
		},
	}, nil
}

func sendToEach(list *memberlist.Memberlist, self string, payload []byte) (err error) {
	for _, m := range list.Members() {
		if m.Name != self {
			err = errors.Join(err, list.SendBestEffort(m, payload))
		}
	}
	return err
}

// delegate makes a broadcast of memberlist's queue: a node queues each new message again, as Serf and Alertmanager do.
type delegate struct {
	deliver func([]byte)
	members *node.Members
	queue   memberlist.TransmitLimitedQueue
	direct  bool // messages come straight from their sender, and are not queued

	mu   sync.Mutex
	seen map[[8]byte]bool // by sequence number
}

// spread queues a copy of a payload if it is new to this node, and reports whether it is.
func (d *delegate) spread(payload []byte) bool {
	d.mu.Lock()
	known := d.seen[[8]byte(payload)]
	d.seen[[8]byte(payload)] = true
	d.mu.Unlock()
	if !known {
		d.queue.QueueBroadcast(queued(slices.Clone(payload))) // memberlist reuses its buffer
	}
	return !known
}

func (d *delegate) NotifyMsg(payload []byte) {
	if d.direct || d.spread(payload) {
		d.deliver(payload)
	}
}

func (d *delegate) GetBroadcasts(overhead, limit int) [][]byte {
	return d.queue.GetBroadcasts(overhead, limit)
}

func (d *delegate) NodeMeta(int) []byte           { return make([]byte, node.Metadata) }
func (d *delegate) LocalState(bool) []byte        { return nil }
func (d *delegate) MergeRemoteState([]byte, bool) {}
func (d *delegate) NotifyJoin(*memberlist.Node)   { d.members.Add(1) }
func (d *delegate) NotifyLeave(*memberlist.Node)  { d.members.Add(-1) }
func (d *delegate) NotifyUpdate(*memberlist.Node) {}

// queued is a [memberlist.UniqueBroadcast], so the queue does not look for others that it replaces.
type queued []byte

func (q queued) Invalidates(memberlist.Broadcast) bool { return false }
func (q queued) Message() []byte                       { return q }
func (q queued) Finished()                             {}
func (q queued) UniqueBroadcast()                      {}
