package main

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/member"
)

// prefix begins the keys of flags among other metadata.
const prefix = "flag/"

// Flag is what one node says about a flag. The newer one counts: the one with the higher
// version and, if two nodes chose the same version, the one with the higher owner.
type Flag struct {
	Value   string
	Version uint64
	Owner   member.NodeID
}

func (f Flag) newer(than Flag) bool {
	if f.Version != than.Version {
		return f.Version > than.Version
	}
	return f.Owner.Compare(than.Owner) > 0
}

// encode and decode translate a flag to a value of metadata, "version value".
func (f Flag) encode() []byte { return fmt.Appendf(nil, "%d %s", f.Version, f.Value) }

func decode(owner member.NodeID, text []byte) (Flag, bool) {
	version, value, ok := strings.Cut(string(text), " ")
	v, err := strconv.ParseUint(version, 10, 64)
	return Flag{value, v, owner}, ok && err == nil
}

// Board is the flags of a cluster as one node knows them. A flag counts while
// its owner is a member, suspect included: without it the newest of the others
// does. Get and Set may be called from anywhere, Update by one goroutine.
type Board struct {
	node     hearsay.AnyNode // a real node, or one of the simulator
	onChange func(name string, now Flag)

	mu    sync.Mutex
	flags map[string]Flag
}

// NewBoard returns a board that is empty until its first Update. Subscribe to events before
// that. Update calls onChange for each flag whose value has changed, ordered by name; the
// zero Flag means that no node has it any more. onChange may call Set.
func NewBoard(node hearsay.AnyNode, onChange func(name string, now Flag)) *Board {
	return &Board{node: node, onChange: onChange}
}

// Get returns the flag that counts, false if there is none of the name.
func (b *Board) Get(name string) (Flag, bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	f, ok := b.flags[name]
	return f, ok
}

// Set gives a flag a value that replaces all that this node has heard of. The board shows
// it after the next Update.
func (b *Board) Set(ctx context.Context, name, value string) error {
	f := Flag{Value: value, Version: b.gather()[name].Version + 1}
	if err := b.node.SetMeta(ctx, prefix+name, f.encode()); err != nil {
		return fmt.Errorf("set flag %s: %w", name, err)
	}
	return nil
}

// Update looks at all that is published. Call it after each event: it starts
// over every time, so that it does not matter which, or whether some were lost.
func (b *Board) Update() {
	now := b.gather()
	b.mu.Lock()
	before := b.flags
	b.flags = now
	b.mu.Unlock()
	names := maps.Clone(now)
	maps.Copy(names, before)
	for _, name := range slices.Sorted(maps.Keys(names)) {
		if now[name].Value != before[name].Value {
			b.onChange(name, now[name])
		}
	}
}

// gather returns the newest flag of each name.
func (b *Board) gather() map[string]Flag {
	newest := make(map[string]Flag)
	for _, owner := range b.node.LiveMembers() {
		for key, text := range b.node.MetaOf(owner.ID) {
			name, isFlag := strings.CutPrefix(key, prefix)
			f, valid := decode(owner.ID, text)
			if isFlag && valid && f.newer(newest[name]) {
				newest[name] = f
			}
		}
	}
	return newest
}
