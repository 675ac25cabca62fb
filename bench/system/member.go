package system

import (
	"context"
	"net/netip"

	"github.com/hashicorp/memberlist"

	"github.com/hearsay-gossip/hearsay/internal/command/benchcluster"
	"github.com/hearsay-gossip/hearsay/internal/lab/harness"
)

// Member is one node of memberlist, for a cluster in which each node has a process of its own.
type Member struct {
	owner *lists
	node  listNode
}

// JoinMemberlist returns a node that has joined a seed. It runs until the process ends. See [Setup.Deliver] for deliver.
func JoinMemberlist(ctx context.Context, index int, addr, seed netip.Addr, deliver func(node int, payload []byte)) (*Member, error) {
	m := &Member{owner: newMemberlists(Setup{Deliver: deliver}), node: listNode{index: index}}
	cfg := memberlist.DefaultLANConfig()
	cfg.Name, cfg.BindAddr, cfg.Logger = benchcluster.NodeName(index), addr.String(), discard
	if err := m.owner.create(ctx, &m.node, cfg); err != nil {
		return nil, err
	}
	return m, harness.Until(ctx, joinRetry, "joined", func() bool {
		_, err := m.node.join([]string{seed.String()})
		return err == nil
	})
}

// Publish broadcasts a payload.
func (m *Member) Publish(payload []byte) error { return m.node.publish(payload) }

// Live returns how many members the node lists, itself included.
func (m *Member) Live() int { return int(m.node.live.Load()) }

// Deaths returns how often the node has reported a member as gone.
func (m *Member) Deaths() int { return int(m.owner.deaths.Load()) }
