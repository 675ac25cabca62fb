package main

import (
	"context"
	"fmt"
	"net"
	"time"

	"github.com/hashicorp/raft"
	"github.com/hearsay-gossip/hearsay"
)

// listenerName is the name under which each node accepts the connections of raft.
const listenerName = "raft"

// streamLayer carries raft over connections between members. They are encrypted, use the gossip port, and follow
// a member to a new IP address.
type streamLayer struct {
	net.Listener
	node *hearsay.Node
}

// addressOf returns the address by which raft knows a member. It is that of the member's listener.
func addressOf(name string) raft.ServerAddress {
	return raft.ServerAddress(hearsay.Addr{Name: name, Listener: listenerName}.String())
}

// Dial implements [raft.StreamLayer].
func (s streamLayer) Dial(address raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	name, _, err := net.SplitHostPort(string(address))
	if err != nil {
		return nil, err
	}
	m, known := s.node.Lookup(name)
	if !known {
		return nil, fmt.Errorf("dial %s: %w", address, hearsay.ErrUnknownMember)
	}
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	return s.node.Dial(ctx, m.ID, listenerName)
}
