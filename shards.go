package hearsay

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/disk/snapshot"
	"github.com/hearsay-gossip/hearsay/internal/frontend/kv"
	"github.com/hearsay-gossip/hearsay/internal/frontend/sharding"
	"github.com/hearsay-gossip/hearsay/member"
)

// openMap is a map of package shard, as its node sees it.
type openMap interface {
	Stats() ShardStats
	Status() sharding.Status
	// CloseForLeave hands the keys over, and closes the map.
	CloseForLeave(context.Context) error
	// Stop closes the map at once, and returns when its files are closed.
	Stop()
	// Holders returns the absent members with a name or an ID that have files of the map, each with its epoch.
	Holders(nameOrID string) map[member.NodeID]uint64
	// Reconsider looks at once which absent members the map still has to wait for.
	Reconsider()
}

// openMaps are the maps of a node.
type openMaps struct {
	forgetAfter time.Duration

	mu        sync.Mutex
	all       []openMap
	connected []connectedMap
}

func (m *openMaps) configure(cfg *Config) {
	m.forgetAfter = cmp.Or(cfg.Timing.ForgetDeadAfter, cfg.Timing.DeadRetention)
}

func (m *openMaps) list() []openMap {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Clone(m.all)
}

// each calls f for all maps at the same time, and joins the errors.
func (m *openMaps) each(f func(openMap) error) error {
	all := m.list()
	errs := make([]error, len(all))
	var running sync.WaitGroup
	for i, one := range all {
		running.Go(func() { errs[i] = f(one) })
	}
	running.Wait()
	return errors.Join(errs...)
}

func (m *openMaps) close(ctx context.Context) error {
	return m.each(func(one openMap) error { return one.CloseForLeave(ctx) })
}

func (m *openMaps) reconsider() {
	for _, one := range m.list() {
		one.Reconsider()
	}
}

func (m *openMaps) stop() {
	_ = m.each(func(one openMap) error { // it returns only the errors of this function
		one.Stop()
		return nil
	})
}

// AddShard tells a node of a map, until remove is called. [Node.Stats] then includes its numbers, [Node.Leave] hands its
// keys over, and [Node.Close] closes its files.
func (inside) AddShard(n *Node, added openMap) (remove func()) {
	n.watchProblems()
	m := &n.shards
	m.mu.Lock()
	defer m.mu.Unlock()
	m.all = append(m.all, added)
	return func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.all = slices.DeleteFunc(m.all, func(one openMap) bool { return one == added })
	}
}

// ShardSite returns what a node offers a map.
func (inside) ShardSite(n *Node) sharding.Site {
	site := sharding.Site{
		Owner: snapshot.Identity{Cluster: n.cluster, Node: n.id}, ForgetAfter: n.shards.forgetAfter,
		Started: time.Now().Add(-time.Duration(driverOf(n).Now())), IsRetired: n.isRetired,
	}
	if n.disk != nil {
		site.DataDir, site.Lineage = n.disk.dir.Path(), n.disk.dir.State.Lineage()
	}
	return site
}

// A member that has left may only be restarting, so maps wait for its files. The list of members does not show that it has been retired since,
// and a node that restarts forgets that list. In a cluster with maps, a retirement is therefore also a fact, whose value is the
// member's last epoch.
const (
	retiredPrefix = "retired/"
	retiredTTL    = 30 * 24 * time.Hour
)

func (n *Node) mapFacts() Facts {
	return inside{}.With(n.Facts(""), kv.Options{Namespace: sharding.Namespace})
}

func (n *Node) isRetired(id member.NodeID, epoch uint64) bool {
	fact, _ := n.mapFacts().Get(retiredPrefix + id.String())
	last, err := strconv.ParseUint(fact.Value, 10, 64)
	return err == nil && last >= epoch
}

// retireFromMaps tells all maps of the cluster that the members with a name or an ID, other than live ones, will not return. It
// reports whether any map may have been waiting for one.
func (n *Node) retireFromMaps(ctx context.Context, nameOrID string) (isAny bool, err error) {
	facts, open := n.mapFacts().On(Terms{TTL: retiredTTL, NoSync: true}), n.shards.list()
	hasMaps := len(open) > 0
	for range facts.All() {
		hasMaps = true
		break
	}
	if !hasMaps {
		return false, nil
	}
	epochs := map[member.NodeID]uint64{}
	for _, one := range open {
		for id, epoch := range one.Holders(nameOrID) {
			epochs[id] = max(epochs[id], epoch)
		}
	}
	if n.disk != nil {
		for _, p := range n.disk.dir.Kept.Peers {
			if string(p.Name) == nameOrID || p.ID.String() == nameOrID {
				epochs[p.ID] = max(epochs[p.ID], uint64(p.Epoch))
			}
		}
	}
	for _, m := range n.Members() {
		if m.Name == nameOrID || m.ID.String() == nameOrID {
			epochs[m.ID] = max(epochs[m.ID], m.Epoch)
		}
		if m.State == member.Alive || m.State == member.Suspect {
			delete(epochs, m.ID)
		}
	}
	for id, epoch := range epochs {
		_, errPut := facts.Put(ctx, retiredPrefix+id.String(), strconv.FormatUint(epoch, 10))
		err = errors.Join(err, errPut)
	}
	n.shards.reconsider()
	return len(epochs) > 0, err
}
