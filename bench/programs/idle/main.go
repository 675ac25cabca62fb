// Command idle is a program that only keeps a list of members, and makes no changes.
package main

import (
	"context"
	"fmt"
	"io"
	"net/netip"

	"github.com/hashicorp/memberlist"

	"github.com/hearsay-gossip/hearsay/bench/programs/task"
)

func main() { task.Idle(start) }

func start(_ context.Context, index int, addr, seed string, _ func(int)) (task.Node, error) {
	at, err := netip.ParseAddrPort(addr)
	if err != nil {
		return nil, err
	}
	cfg := memberlist.DefaultLANConfig()
	cfg.Name, cfg.BindAddr, cfg.BindPort, cfg.LogOutput = fmt.Sprintf("node-%03d", index), at.Addr().String(), int(at.Port()), io.Discard
	list, err := memberlist.Create(cfg)
	if err == nil && seed != "" {
		_, err = list.Join([]string{seed})
	}
	return nil, err
}
