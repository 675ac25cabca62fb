package main

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/member"
)

// The states that every node of the database publishes about itself.
const (
	status = "status" // bootstrapping, normal or leaving
	load   = "load"   // bytes on disk
	schema = "schema" // number of the schema that it has
	tokens = "tokens" // its places on the ring
)

// prefix begins the keys of states among other metadata.
const prefix = "state/"

// Value is one state, and when it was published: versions of one generation grow
// with each change of any state.
type Value struct {
	Text    string
	Version uint64
}

// Endpoint is a node of the database as another one knows it.
type Endpoint struct {
	Name string
	Up   bool
	// Generation is that of its present epoch: metadata of an earlier one does not count.
	Generation uint64
	States     map[string]Value
}

// Version returns the newest version of all states.
func (e *Endpoint) Version() uint64 {
	newest := uint64(0)
	for _, v := range e.States {
		newest = max(newest, v.Version)
	}
	return newest
}

// Gossip publishes the states of a node, and shows those of all.
type Gossip struct {
	node    hearsay.AnyNode // a real node, or one of the simulator
	version uint64
}

// Publish says something about this node. It is for one goroutine.
func (g *Gossip) Publish(ctx context.Context, state, text string) error {
	g.version++
	if err := g.node.SetMeta(ctx, prefix+state, fmt.Appendf(nil, "%d %s", g.version, text)); err != nil {
		return fmt.Errorf("publish %s: %w", state, err)
	}
	return nil
}

// Endpoints returns all nodes that are known and have not left, ordered by name. The states
// of nodes that are down are hidden.
func (g *Gossip) Endpoints() []Endpoint {
	var all []Endpoint
	for _, m := range g.node.Members() {
		if m.State == member.Left {
			continue
		}
		e := Endpoint{Name: m.Name, Up: m.Live(), Generation: m.Epoch, States: make(map[string]Value)}
		for key, value := range g.node.MetaOf(m.ID) {
			state, isState := strings.CutPrefix(key, prefix)
			version, text, _ := strings.Cut(string(value), " ")
			if v, err := strconv.ParseUint(version, 10, 64); isState && err == nil {
				e.States[state] = Value{text, v}
			}
		}
		all = append(all, e)
	}
	slices.SortFunc(all, func(a, b Endpoint) int { return cmp.Compare(a.Name, b.Name) })
	return all
}

// Schema returns the newest schema that any node has, and whether all that are up
// have it: only then may a table be used that came with it.
func (g *Gossip) Schema() (newest int, agreed bool) {
	agreed = true
	for i, e := range g.Endpoints() {
		if !e.Up {
			continue
		}
		has, _ := strconv.Atoi(e.States[schema].Text) // none is 0
		agreed = agreed && (i == 0 || has == newest)
		newest = max(newest, has)
	}
	return newest, agreed
}
