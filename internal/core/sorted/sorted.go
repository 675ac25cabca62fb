// Package sorted provides an ordered map with very cheap snapshots.
//
// The map is a B+ tree that is copied on write. A [View] shares all nodes with its map. When the
// map changes a node for the first time after that, it copies the node. So one goroutine may
// write the map while any number of others read views of it, without a lock.
//
// An item has its key, so each key is stored only once. A read would spend most of its time
// waiting for the memory of the keys that it compares with. So a node has the prefix that its
// keys share, and the next eight bytes of each. Usually, only the last comparison of a read needs
// a whole key.
package sorted

import (
	"iter"
	"slices"
	"strings"
)

// Item is a value of a [Map]. The results of its methods must never change.
type Item interface {
	Key() string
	// Visible reports whether [View.Visible] returns the item.
	Visible() bool
}

// Map is an ordered map from keys to items. Its zero value is empty and ready. Only one goroutine
// may use it; any number may use its views.
type Map[V Item] struct {
	view    View[V] // what the next snapshot returns, but still with the edition of the last one
	changed bool    // since the last snapshot
}

// View is what a map held at one moment. It never changes. The zero value is an empty view with
// edition 0.
//
// Each view has a number, its edition, and knows in which edition each item was set. So a reader
// that remembers the edition of the last view it has read can ask a later view what is new
// ([View.Since]).
type View[V Item] struct {
	root    *node[V] // nil when empty
	size    int
	edition uint64
	lost    uint64
	marks   *node[mark] // see marks.go
}

// Snapshot returns the present contents of the map. If nothing has changed, that is the last view
// again.
func (m *Map[V]) Snapshot() View[V] {
	if m.changed {
		m.changed = false
		m.view.edition++
	}
	return m.view
}

// Edition returns the number that the next snapshot will have.
func (m *Map[V]) Edition() uint64 {
	if m.changed {
		return m.next()
	}
	return m.view.edition
}

// next returns the edition of the next view. Nodes with an earlier edition may be shared with
// views, and never change.
func (m *Map[V]) next() uint64 { return m.view.edition + 1 }

// Skip makes the editions of later views greater than the given one, so that a new map can
// continue where another one ended. [View.Lost] then says that nothing is known about the
// editions up to there.
func (m *Map[V]) Skip(edition uint64) {
	m.view.edition = max(m.view.edition, edition)
	m.view.lost = max(m.view.lost, edition)
}

// Len returns the number of items.
func (m *Map[V]) Len() int { return m.view.size }

// Get returns the item with a key.
func (m *Map[V]) Get(key string) (V, bool) { return m.view.Get(key) }

// Find is [View.Find] for the present contents.
func (m *Map[V]) Find(key string) (V, uint64) { return m.view.Find(key) }

// From returns the items in order, beginning with a key. The map must not be changed
// meanwhile; take a [Map.Snapshot] for that.
func (m *Map[V]) From(key string) iter.Seq[V] { return m.view.From(key) }

// Editor changes a map.
//
// Each package that can reach a generic type through the fields of another type compiles all its methods again. Many
// packages reach a Map and its nodes, and only one changes them. So the code that writes belongs to this type and to
// plain functions. Do not store an Editor in a field.
type Editor[V Item] struct{ *Map[V] }

// Edit returns the editor of a map.
func Edit[V Item](m *Map[V]) Editor[V] { return Editor[V]{m} }

// Set adds an item, and replaces the one that has the same key.
func (m Editor[V]) Set(item V) {
	m.changed = true
	if m.view.root == nil {
		m.view.root = m.newLeaf()
	}
	root := m.own(m.view.root)
	if m.set(root, item.Key(), item) {
		m.view.size++
	}
	if root.size > nodeMax {
		right, bound := m.split(root, item.Key())
		fork := m.newFork()
		fork.bounds, fork.children = append(fork.bounds, bound), append(fork.children, root, right)
		reindex(fork)
		measure(fork, 0)
		root = fork
	}
	m.view.root = root
}

// Swap replaces an item by one that is the same to readers. The key keeps its edition, so [View.Since]
// does not return the new item. It must be there.
func (m Editor[V]) Swap(item V) {
	m.changed = true
	m.view.root = m.own(m.view.root)
	m.swap(m.view.root, item)
}

// swap replaces an item in the subtree of n, which the map may change.
func (m Editor[V]) swap(n *node[V], item V) {
	i, found := n.search(item.Key())
	if n.leaf() {
		was := lengthOf(n.slots[i].item)
		n.slots[i].item = item
		noteLength(n, was, lengthOf(item))
		return
	}
	if found {
		i++
	}
	child := m.own(n.children[i])
	n.children[i] = child
	was := child.shortest
	m.swap(child, item)
	noteLength(n, was, child.shortest)
}

// set adds an item to the subtree of n, which the map may change. After that, n may have one key
// too many. set reports whether the key is new.
func (m Editor[V]) set(n *node[V], key string, item V) (added bool) {
	i, found := n.search(key)
	switch {
	case n.leaf() && found:
		was := lengthOf(n.slots[i].item)
		n.slots[i] = slot[V]{item, m.next()}
		noteLength(n, was, lengthOf(item))
		return false
	case n.leaf():
		n.slots = slices.Insert(n.slots, i, slot[V]{item, m.next()})
		insertHead(n, i, key)
		noteLength(n, hidden, lengthOf(item))
		return true
	case found:
		i++
	}
	child := m.own(n.children[i])
	n.children[i] = child
	was := child.shortest
	added = m.set(child, key, item)
	noteLength(n, was, child.shortest)
	if child.size > nodeMax {
		right, bound := m.split(child, key)
		n.bounds, n.children = slices.Insert(n.bounds, i, bound), slices.Insert(n.children, i+1, right)
		insertHead(n, i, bound)
	}
	return added
}

// Delete removes the item with a key and reports whether there was one. Later views do not show
// that there was an item. If readers must learn of a deletion, replace the item by one that
// stands for the deletion, and delete that one when they have read it.
func (m Editor[V]) Delete(key string) bool {
	_, edition := m.Find(key)
	if edition == 0 { // without an item nothing needs to be copied
		return false
	}
	m.erase(key)
	m.mark(key, edition)
	return true
}

// erase removes an item that is there.
func (m Editor[V]) erase(key string) {
	m.changed = true
	m.view.size--
	root := m.own(m.view.root)
	m.remove(root, key)
	for len(root.children) == 1 {
		root = root.children[0]
	}
	if root.empty() {
		root = nil
	}
	m.view.root = root
}

// remove deletes a key from the subtree of n, which the map may change. The key must be there.
func (m Editor[V]) remove(n *node[V], key string) {
	i, found := n.search(key)
	if n.leaf() {
		was := lengthOf(n.slots[i].item)
		n.slots = cut(n.slots, i)
		dropHead(n, i)
		noteLength(n, was, hidden)
		return
	}
	if found {
		i++
	}
	child := m.own(n.children[i])
	n.children[i] = child
	was := child.shortest
	m.remove(child, key)
	noteLength(n, was, child.shortest)
	if child.empty() {
		n.children = cut(n.children, i)
		dropBound(n, max(i-1, 0))
		return
	}
	m.merge(n, i)
	m.merge(n, i-1)
}

// merge joins child i of n with the next one, if both exist and fit into one node.
func (m Editor[V]) merge(n *node[V], i int) {
	if i < 0 || i+1 >= len(n.children) || n.children[i].size+n.children[i+1].size >= nodeMax {
		return
	}
	left, right := m.own(n.children[i]), n.children[i+1]
	if !left.leaf() {
		left.bounds = append(append(left.bounds, n.bounds[i]), right.bounds...)
	}
	left.slots = append(left.slots, right.slots...)
	left.children = append(left.children, right.children...)
	left.shortest = min(left.shortest, right.shortest)
	reindex(left)
	n.children[i], n.children = left, cut(n.children, i+1)
	dropBound(n, i)
}

// Len returns the number of items.
func (v View[V]) Len() int { return v.size }

// Get returns the item with a key.
func (v View[V]) Get(key string) (V, bool) {
	item, edition := v.Find(key)
	return item, edition > 0
}

// Find returns the item with a key, and the edition in which it was set, which is 0 if there is
// no such item.
func (v View[V]) Find(key string) (item V, edition uint64) {
	n := v.root
	if n == nil {
		return item, 0
	}
	i, found := n.search(key)
	for !n.leaf() {
		if found {
			i++
		}
		n = n.children[i]
		i, found = n.search(key)
	}
	if !found {
		return item, 0
	}
	return n.slots[i].item, n.slots[i].edition
}

// From returns the items in order, beginning with a key.
func (v View[V]) From(key string) iter.Seq[V] {
	return func(yield func(V) bool) {
		if v.root != nil {
			v.root.from(key, 0, func(item V, _ uint64) bool { return yield(item) })
		}
	}
}

// Below returns the items whose keys begin with a prefix, in order, and the edition in
// which each was set.
func (v View[V]) Below(prefix string) iter.Seq2[V, uint64] { return v.below(prefix, prefix, 0) }

// Edition returns the number of the view. A later view has a larger one if its contents differ.
func (v View[V]) Edition() uint64 { return v.edition }

// Lost returns the latest edition in which an item was set that has been deleted since. If the
// last view that a reader has seen has an earlier edition, [View.Since] is not enough: the reader
// must read everything again. [View.Missed] says so for one prefix.
func (v View[V]) Lost() uint64 { return v.lost }

// Since is [View.Below] for the items that were set after the view with the given edition. It
// skips most of the others without reading them.
func (v View[V]) Since(edition uint64, prefix string) iter.Seq2[V, uint64] {
	return v.below(prefix, prefix, edition+1)
}

// SinceAfter is [View.Since] for the keys after the given one, which begins with the prefix. It
// is for readers that continue where they stopped.
func (v View[V]) SinceAfter(edition uint64, prefix, key string) iter.Seq2[V, uint64] {
	return v.below(prefix, key+"\x00", edition+1)
}

// Newest returns the latest edition in which an item whose key begins with prefix was set. It
// returns at least [View.Lost].
func (v View[V]) Newest(prefix string) uint64 {
	return max(v.lost, v.NewestBy(prefix, func(_ V, edition uint64) uint64 { return edition }))
}

// NewestBy returns the latest edition in which an item whose key begins with prefix was set, also one that has been
// deleted since. While there are such items, no other key changes the result; while there are none, it
// is [View.Lost]. of derives the editions from those of the items. It may lower them, but not to 0.
func (v View[V]) NewestBy(prefix string, of func(V, uint64) uint64) (newest uint64) {
	if v.root != nil {
		v.root.newest(prefix, of, &newest)
	}
	if newest == 0 {
		return v.lost
	}
	return v.marked(prefix, newest)
}

// below returns the items whose keys begin with prefix and are not less than from, and that were
// set in the given edition or later.
func (v View[V]) below(prefix, from string, edition uint64) iter.Seq2[V, uint64] {
	return func(yield func(V, uint64) bool) {
		if v.root != nil {
			v.root.from(from, edition, func(item V, set uint64) bool {
				return strings.HasPrefix(item.Key(), prefix) && yield(item, set)
			})
		}
	}
}
