package api

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	. "github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/hearsaytest"
	"github.com/hearsay-gossip/hearsay/internal/door"
	"github.com/hearsay-gossip/hearsay/internal/frontend/sharding"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/seal"
)

func TestAnExpulsionEndsConnectionsAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := hearsaytest.New(t, hearsaytest.Options{Nodes: 3})
		n, intruder := c.Node(0), c.Node(1)
		_, own := connectNodes(t, intruder, n)
		near, far := connectNodes(t, n, c.Node(2))
		wait, began := blockedCalls(own), time.Now()
		door.Inside.SetExpelled(n, []member.NodeID{intruder.Self().ID})
		if read, write := wait(); !errors.Is(read, seal.Expelled) || !errors.Is(write, seal.Expelled) || time.Since(began) > 0 {
			t.Errorf("after %v, Read: %v, Write: %v", time.Since(began), read, write)
		}
		listenOn(t, n, "api")
		if _, err := intruder.Dial(t.Context(), n.Self().ID, "api"); !errors.Is(err, seal.Expelled) {
			t.Errorf("the intruder's dial ends with %v", err)
		}
		carries(t, near, far, "others go on")
	})
}

// leavingMap is a map without data that calls a function when its node leaves.
type leavingMap struct{ onLeave func() }

func (*leavingMap) Stats() ShardStats                       { return ShardStats{} }
func (*leavingMap) Status() sharding.Status                 { return sharding.Status{} }
func (*leavingMap) Stop()                                   {}
func (*leavingMap) Holders(string) map[member.NodeID]uint64 { return nil }
func (*leavingMap) Reconsider()                             {}

func (m *leavingMap) CloseForLeave(context.Context) error {
	m.onLeave()
	return nil
}

func TestConnectionsWorkWhileAStoppingNodeClosesItsMaps(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := hearsaytest.New(t, hearsaytest.Options{Nodes: 2})
		n, other := c.Node(0), c.Node(1)
		old, oldFar := connectNodes(t, n, other)
		closed := false
		var remove func()
		remove = door.Inside.AddShard(n, &leavingMap{func() {
			defer remove()
			time.Sleep(10 * time.Second)
			carries(t, old, oldFar, "old")
			near, far := connectNodes(t, n, other)
			carries(t, near, far, "dialed")
			near, far = connectNodes(t, other, n)
			carries(t, near, far, "accepted")
			closed = true
		}})
		if err := c.Stop(0); err != nil || !closed {
			t.Errorf("the map was closed: %t; error %v", closed, err)
		}
	})
}

func TestConnectionsFromALostAddressEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := hearsaytest.New(t, hearsaytest.Options{Nodes: 2})
		near, far := connectNodes(t, c.Node(0), c.Node(1))
		table := driverOf(c.Node(0)).Connections
		table.Abandon(c.Node(1).Self().Addr.Addr())
		carries(t, near, far, "not its address")
		table.Abandon(c.Node(0).Self().Addr.Addr())
		if _, err := near.Write([]byte{1}); err == nil {
			t.Error("a Write has succeeded")
		}
	})
}
