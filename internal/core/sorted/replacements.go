package sorted

import (
	"iter"
	"slices"
)

// Replacements returns the items that were set after an earlier view of the same map, in order. Each comes after the item
// that its key had in that view, which is the zero value if there was none.
//
// It is faster than [View.Since] with [View.Get], which read the edition of each child of a changed node, and search
// the earlier view from its root. Both wait for memory most of the time.
func (v View[V]) Replacements(earlier View[V]) iter.Seq2[V, V] {
	return func(yield func(V, V) bool) {
		if v.root != nil {
			v.root.replacements(earlier.root, &earlier, yield)
		}
	}
}

// replacements is [View.Replacements] for the tree of n. twin is the node of the earlier view that n was probably copied
// from, or nil. A wrong guess costs only time. The result is false if yield has returned false.
func (n *node[V]) replacements(twin *node[V], earlier *View[V], yield func(V, V) bool) bool {
	if n.edition <= earlier.edition {
		return true
	}
	if n.leaf() {
		return n.leafReplacements(twin, earlier, yield)
	}
	var former []*node[V] // the children of twin that are yet to be matched
	if twin != nil {
		former = twin.children
	}
	var guess *node[V]
	for at, child := range n.children {
		if i := slices.Index(former, child); i >= 0 {
			former = former[i+1:]
			continue
		}
		// A child that was split leaves two, which share their twin.
		if len(former) > 0 && !slices.Contains(n.children[at:], former[0]) {
			guess, former = former[0], former[1:]
		}
		if !child.replacements(guess, earlier, yield) {
			return false
		}
	}
	return true
}

func (n *node[V]) leafReplacements(twin *node[V], earlier *View[V], yield func(V, V) bool) bool {
	for _, s := range n.slots {
		if s.edition <= earlier.edition {
			continue
		}
		was, isDecided := twin.settle(s.item.Key())
		if !isDecided {
			was, _ = earlier.Get(s.item.Key())
		}
		if !yield(was, s.item) {
			return false
		}
	}
	return true
}

// settle looks for a key in a node, which may be nil. It decides only if that is a leaf whose range surely has the key.
func (n *node[V]) settle(key string) (item V, isDecided bool) {
	if n == nil || !n.leaf() || n.empty() {
		return item, false
	}
	i, found := n.search(key)
	if found {
		return n.slots[i].item, true
	}
	return item, i > 0 && i < len(n.slots)
}
