package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"log/slog"
	"slices"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/agent/catalog"
	"github.com/hearsay-gossip/hearsay/agent/state"
	"github.com/hearsay-gossip/hearsay/internal/loading"
	"github.com/hearsay-gossip/hearsay/member"
)

// disk is the data directory of an agent, with what the agent remembers for its next start. Without a
// directory all keepers are nil.
type disk struct {
	dir string
	log *slog.Logger

	state    *state.Keeper
	facts    *state.FactsKeeper
	services *state.ServicesKeeper

	// What an earlier run has left.
	epoch      uint64
	known      []state.Peer // the members that it knew
	registered [][]byte     // its services, until the catalogue has them
}

// open locks the directory, and fills in the node's configuration from the saved state.
func (d *disk) open(n *hearsay.Config, cfg state.Config) (kept state.State, err error) {
	if d.state, kept, err = state.Open(cfg); err != nil {
		return kept, fmt.Errorf("data directory %s: %w", d.dir, err)
	}
	n.Epoch, d.epoch = uint64(kept.Epoch), uint64(kept.Epoch)
	d.known = kept.Peers
	var facts [][]byte
	if d.facts, facts, err = state.OpenFacts(cfg); err != nil {
		return kept, fmt.Errorf("shared facts in data directory %s: %w", d.dir, err)
	}
	n.Facts = slices.Values(facts)
	n.Heard = d.takeHeard()
	if d.services, d.registered, err = state.OpenServices(cfg); err != nil {
		d.services = nil
		return kept, fmt.Errorf("services in data directory %s: %w", d.dir, err)
	}
	return kept, nil
}

// close saves what has changed, and unlocks the directory.
func (d *disk) close() error {
	var errs []error
	if d.state != nil {
		errs = append(errs, d.state.Close())
	}
	if d.services != nil {
		errs = append(errs, d.services.Close())
	}
	if d.facts != nil {
		errs = append(errs, d.facts.Close())
	}
	return errors.Join(errs...)
}

// collect returns the state to be saved. It is empty if the node has failed.
func (d *disk) collect(node *hearsay.Node) state.State {
	// The node's epoch may be later than the saved one: it begins a new epoch when it receives its
	// own record from an epoch that this disk does not remember.
	s := state.State{Epoch: member.Epoch(max(d.epoch, node.Self().Epoch))}
	for key, value := range node.Meta().All() {
		if catalog.OwnsKey(key) {
			continue // saved as services
		}
		if key == loading.Key {
			continue // true only of this run
		}
		s.Facts = append(s.Facts, state.Fact{Key: key, Value: value})
	}
	live := false
	for _, m := range node.Members() {
		if !m.Self {
			live = live || m.Live()
			s.Peers = append(s.Peers, state.Peer{
				ID: m.ID, Name: member.Name(m.Name), Epoch: member.Epoch(m.Epoch), State: m.State, Addr: m.Addr,
			})
		}
	}
	slices.SortStableFunc(s.Peers, func(a, b state.Peer) int { return cmp.Compare(a.State, b.State) })
	if !live { // keep the addresses of the earlier run until the node has joined, in case it crashes before
		s.Peers = append(s.Peers, d.unmet(s.Peers)...)
	}
	if node.Err() != nil { // a failed node returns no metadata, so s is incomplete
		return state.State{}
	}
	return s
}

// unmet returns the peers of the earlier run that are not among those known now.
func (d *disk) unmet(met []state.Peer) []state.Peer {
	return slices.DeleteFunc(slices.Clone(d.known), func(p state.Peer) bool {
		return slices.ContainsFunc(met, func(m state.Peer) bool { return m.ID == p.ID })
	})
}

// exportFacts returns the shared facts to be saved, or nil if the node has failed.
func exportFacts(node *hearsay.Node) iter.Seq[[]byte] {
	facts := node.ExportFacts()
	if node.Err() != nil {
		return nil
	}
	return facts
}

// saves returns how often the state and the shared facts were saved, and how often that failed.
func (d *disk) saves() (done, failed uint64) {
	done, failed = d.state.Saves()
	for _, saves := range []func() (done, failed uint64){d.facts.Saves, d.services.Saves} {
		more, lost := saves()
		done, failed = done+more, failed+lost
	}
	return done, failed
}

// saveServices returns when the services of this node are on disk.
func (d *disk) saveServices(ctx context.Context) error {
	if d.services == nil {
		return nil
	}
	return d.services.Flush(ctx)
}
