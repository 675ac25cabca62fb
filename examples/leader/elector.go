package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/hashicorp/raft"
	"github.com/hearsay-gossip/hearsay"
)

// raftKey is the metadata by which a node says that it runs raft.
const raftKey = "raft"

// Elector elects a leader among the nodes of a cluster.
type Elector struct {
	node      *hearsay.Node
	raft      *raft.Raft
	transport *raft.NetworkTransport
}

// NewElector starts a node, and raft over its connections. Raft keeps its log in memory
// here: a node that starts again must take another name, or keep the log on a disk.
func NewElector(ctx context.Context, cfg hearsay.Config) (*Elector, error) {
	cfg.Meta = map[string][]byte{raftKey: []byte("voter")}
	node, err := hearsay.Start(ctx, cfg)
	if err != nil {
		return nil, err
	}
	listener, err := node.Listen(listenerName)
	if err != nil {
		return nil, errors.Join(err, node.Close())
	}
	transport := raft.NewNetworkTransport(streamLayer{listener, node}, 3, time.Second, io.Discard)
	rules, store := raft.DefaultConfig(), raft.NewInmemStore()
	rules.LocalID, rules.LogOutput = raft.ServerID(cfg.Name), io.Discard
	r, err := raft.NewRaft(rules, noState{}, store, store, raft.NewInmemSnapshotStore(), transport)
	if err != nil {
		return nil, errors.Join(err, transport.Close(), node.Close())
	}
	return &Elector{node, r, transport}, nil
}

// Begin waits until a number of nodes have found each other, and lets them vote. All must begin
// with the same number.
func (e *Elector) Begin(ctx context.Context, voters int) error {
	events := e.node.Events(ctx) // before the first look, so that nothing is missed
	servers := e.servers()
	if len(servers) < voters {
		for range events {
			if servers = e.servers(); len(servers) >= voters {
				break
			}
		}
	}
	if len(servers) != voters {
		return fmt.Errorf("%d nodes want to vote, not %d", len(servers), voters)
	}
	return e.raft.BootstrapCluster(raft.Configuration{Servers: servers}).Error()
}

// servers returns the live members that run raft, in the same order everywhere.
func (e *Elector) servers() (servers []raft.Server) {
	for _, m := range e.node.LiveMembers() {
		if _, ok := e.node.MetaOf(m.ID)[raftKey]; ok {
			servers = append(servers, raft.Server{ID: raft.ServerID(m.Name), Address: addressOf(m.Name)})
		}
	}
	slices.SortFunc(servers, func(a, b raft.Server) int { return cmp.Compare(a.ID, b.ID) })
	return servers
}

// Name returns the name of the node.
func (e *Elector) Name() string { return e.node.Self().Name }

// Leader returns the name of the leader as this node knows it; empty: there is none.
func (e *Elector) Leader() string {
	_, id := e.raft.LeaderWithID()
	return string(id)
}

// Close ends raft and the node.
func (e *Elector) Close() error {
	return errors.Join(e.raft.Shutdown().Error(), e.transport.Close(), e.node.Close())
}

// noState is the state machine of an election: nothing but the leader is of interest.
type noState struct{}

func (noState) Apply(*raft.Log) any                  { return nil }
func (noState) Snapshot() (raft.FSMSnapshot, error)  { return noSnapshot{}, nil }
func (noState) Restore(snapshot io.ReadCloser) error { return snapshot.Close() }

type noSnapshot struct{}

func (noSnapshot) Persist(sink raft.SnapshotSink) error { return sink.Close() }
func (noSnapshot) Release()                             {}
