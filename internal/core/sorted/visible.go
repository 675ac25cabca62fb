package sorted

import (
	"iter"
	"strings"
)

// Deleted keys stay in the map as hidden items until all members have seen the deletion, which can take hours. Readers
// must not pay for them, so each node knows the length of the shortest visible key below it. A reader skips a node
// that has no visible item, or none with a key that is short enough.

// hidden is the length of a hidden item, and the shortest length of a node that has no other items.
const hidden = int(^uint(0) >> 1)

// AnyLength makes [View.Visible] return keys of all lengths.
const AnyLength = hidden - 1

// Visible is [View.Below] for the visible items whose keys have at most longest bytes. Its cost follows their number,
// and not that of the other items.
func (v View[V]) Visible(prefix string, longest int) iter.Seq2[V, uint64] {
	return func(yield func(V, uint64) bool) {
		if v.root != nil {
			v.root.visible(prefix, longest, yield)
		}
	}
}

// Visible is [View.Visible] for the present contents, which must not be changed meanwhile.
func (m *Map[V]) Visible(prefix string, longest int) iter.Seq2[V, uint64] {
	return m.view.Visible(prefix, longest)
}

// visible yields the items of [View.Visible] in the tree of n. It reports whether further keys may be wanted.
func (n *node[V]) visible(prefix string, longest int, yield func(V, uint64) bool) bool {
	first, found := n.search(prefix)
	if n.leaf() {
		for _, s := range n.slots[first:] {
			key := s.item.Key()
			if !strings.HasPrefix(key, prefix) {
				return false
			}
			if len(key) <= longest && s.item.Visible() && !yield(s.item, s.edition) {
				return false
			}
		}
		return true
	}
	if found {
		first++
	}
	for i := first; i < len(n.children); i++ {
		if n.children[i].shortest > longest {
			continue
		}
		if i > first && !strings.HasPrefix(n.bounds[i-1], prefix) {
			return false
		}
		if !n.children[i].visible(prefix, longest, yield) {
			return false
		}
	}
	return n.size == first || strings.HasPrefix(n.bounds[n.size-1], prefix)
}

func lengthOf[V Item](item V) int {
	if item.Visible() {
		return len(item.Key())
	}
	return hidden
}

// noteLength updates n.shortest after the length of one of its items or children has changed.
func noteLength[V Item](n *node[V], was, is int) {
	switch {
	case is < n.shortest:
		n.shortest = is
	case was == n.shortest && is > was:
		measure(n, was)
	}
}

// measure computes n.shortest again. It stops early at least, below which no length can be.
func measure[V Item](n *node[V], least int) {
	n.shortest = hidden
	for i := len(n.slots) - 1; i >= 0 && n.shortest > least; i-- { // keys are often deleted in their order
		n.shortest = min(n.shortest, lengthOf(n.slots[i].item))
	}
	for i := len(n.children) - 1; i >= 0 && n.shortest > least; i-- {
		n.shortest = min(n.shortest, n.children[i].shortest)
	}
}
