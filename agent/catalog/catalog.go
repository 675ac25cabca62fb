package catalog

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"time"
)

// Catalog is the catalogue as one node knows it. It connects the parts.
type Catalog struct {
	common

	*Reader   // answers questions
	*Own      // what this node offers
	externals // nodes that run no agent
	joining   // the first exchange with the cluster

	// the content of the catalogue, and the readers that wait for changes
	indexes  indexes
	listings listings
	hosts    hosts
	members  members

	// what this node offers
	registry  registry
	exports   exports
	outbox    outbox
	publisher publisher
	results   results
}

// DefaultDatacenter is the datacenter of members without a zone.
const DefaultDatacenter = "dc1"

// Start returns the catalogue of a node. It offers what was saved, and follows the other
// members until Close.
func Start(cfg Config) (*Catalog, error) {
	if cfg.Node == nil {
		return nil, errors.New("catalogue has no node")
	}
	if cfg.Logger == nil {
		cfg.Logger = slog.Default()
	}
	if cfg.Changed == nil {
		cfg.Changed = func() {}
	}
	saved, err := readSaved(cfg.Saved)
	if err != nil {
		return nil, err
	}
	c := &Catalog{common: common{cfg: cfg}}
	c.ctx, c.cancel = context.WithCancel(context.Background())
	c.connect()
	c.indexes.begin(time.Now(), saved.reserved)
	self := cfg.Node.Self()
	c.hosts.self = c.hosts.add(string(self.ID[:]), nodeOf(&self), true)
	c.hosts.self.own = c.registry.checks
	c.restore(saved)
	c.running.Go(c.outbox.run)
	c.running.Go(c.tend)
	c.running.Go(c.externals.follow)
	events := cfg.Node.Events(c.ctx)
	c.running.Go(func() { c.members.follow(events) })
	c.running.Go(c.joining.run)
	return c, nil
}

// connect makes the parts, and gives each of them the parts that it uses.
func (c *Catalog) connect() {
	all := &c.common
	c.indexes = indexes{common: all, topics: make(map[Topic]*topic)}
	c.listings = listings{common: all, indexes: &c.indexes, byName: make(map[string]*listing)}
	c.hosts = hosts{common: all, indexes: &c.indexes, listings: &c.listings, byKey: make(map[string]*host)}
	c.Reader = &Reader{indexes: &c.indexes, listings: &c.listings, hosts: &c.hosts}
	c.members = members{common: all, indexes: &c.indexes, hosts: &c.hosts}
	c.externals = externals{common: all, indexes: &c.indexes, hosts: &c.hosts}
	c.joining = joining{common: all, members: &c.members, externals: &c.externals, synced: make(chan struct{})}

	c.registry = newRegistry()
	c.exports = exports{common: all, indexes: &c.indexes, registry: &c.registry, texts: make(map[string][]byte)}
	c.outbox = outbox{common: all, hosts: &c.hosts, dirty: make(map[int]bool), ready: make(chan struct{}, 1)}
	c.publisher = publisher{
		common: all, indexes: &c.indexes, hosts: &c.hosts, registry: &c.registry, exports: &c.exports, outbox: &c.outbox,
		editions: make(map[string]uint64), sizes: make(map[string]int),
	}
	c.results = results{
		common: all, indexes: &c.indexes, hosts: &c.hosts, registry: &c.registry, exports: &c.exports, publisher: &c.publisher,
	}
	c.Own = &Own{
		common: all, results: &c.results, exports: &c.exports,
		indexes: &c.indexes, hosts: &c.hosts, registry: &c.registry, publisher: &c.publisher,
	}
}

// Close ends the catalogue. What the node has published stays until the node leaves.
func (c *Catalog) Close() {
	c.cancel()
	c.running.Wait()
}

// tendEvery is how often leases and checks that stay critical are looked at.
const tendEvery = 30 * time.Second

// tend removes the services of nodes that have been dead for long, and own services whose checks
// have been critical for long.
func (c *Catalog) tend() {
	ticker := time.NewTicker(tendEvery)
	defer ticker.Stop()
	for {
		select {
		case now := <-ticker.C:
			c.mu.Lock()
			c.hosts.endLeases(now)
			c.endCritical(now)
			c.indexes.settle()
			c.mu.Unlock()
		case <-c.ctx.Done():
			return
		}
	}
}

func sortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }
