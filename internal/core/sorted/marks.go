package sorted

import "strings"

// A deleted item leaves its edition in a mark, under the longest prefix that its key shares with a key that remains.
// So a prefix that has had items ever since finds the editions of exactly its own deletions below it. Each mark is under
// a prefix of a present key, so marks do not grow with history: when that key goes, they move up.

// mark has the latest edition of some deleted items whose keys began with a prefix.
type mark struct {
	prefix  string
	edition uint64
}

// Key implements [Item].
func (k mark) Key() string { return k.prefix }

// Visible implements [Item].
func (mark) Visible() bool { return false }

// mark notes the edition of an item that was just removed.
func (m Editor[V]) mark(key string, edition uint64) {
	m.view.lost = max(m.view.lost, edition)
	marks := Edit(&Map[mark]{view: View[mark]{root: m.view.marks, edition: m.view.edition}})
	shared := longestShared(m.view.root, key)
	if shared < len(key) {
		var orphans []string
		for k := range marks.view.Below(key[:shared+1]) {
			orphans, edition = append(orphans, k.prefix), max(edition, k.edition)
		}
		for _, prefix := range orphans {
			marks.erase(prefix)
		}
	}
	if old, _ := marks.Get(key[:shared]); old.edition < edition {
		marks.Set(mark{strings.Clone(key[:shared]), edition})
	}
	m.view.marks = marks.view.root
}

// longestShared returns the length of the longest prefix that a key has in common with one in the tree of n, which may be
// nil. That is one of the two keys between which it belongs.
func longestShared[V Item](n *node[V], key string) (longest int) {
	if n == nil {
		return 0
	}
	var before, after *node[V] // the nearest subtrees on both sides of the leaf
	i, found := n.search(key)
	for ; !n.leaf(); i, found = n.search(key) {
		if found {
			i++
		}
		if i > 0 {
			before = n.children[i-1]
		}
		if i+1 < len(n.children) {
			after = n.children[i+1]
		}
		n = n.children[i]
	}
	if i > 0 {
		longest = common(key, n.key(i-1))
	} else if before != nil {
		longest = common(key, lastKey(before))
	}
	if i < n.size {
		longest = max(longest, common(key, n.key(i)))
	} else if after != nil {
		longest = max(longest, common(key, firstKey(after)))
	}
	return longest
}

// firstKey returns the least key in the tree of n.
func firstKey[V Item](n *node[V]) string {
	for !n.leaf() {
		n = n.children[0]
	}
	return n.key(0)
}

// lastKey returns the greatest key in the tree of n.
func lastKey[V Item](n *node[V]) string {
	for !n.leaf() {
		n = n.children[len(n.children)-1]
	}
	return n.key(n.size - 1)
}

// marked returns the latest edition of the marks below a prefix, or least if that is later.
func (v View[V]) marked(prefix string, least uint64) uint64 {
	if v.marks != nil {
		v.marks.newest(prefix, func(k mark, _ uint64) uint64 { return k.edition }, &least)
	}
	return least
}

// Missed reports whether [View.Since] may not be enough for a reader of a prefix, since an item that was set after
// the given edition has been deleted. Deletions of other keys count only if no item of the prefix is as old as
// that edition, and then the reader has to read all of them anyway.
func (v View[V]) Missed(edition uint64, prefix string) bool {
	if v.lost <= edition {
		return false
	}
	for _, set := range v.Below(prefix) {
		if set <= edition {
			return v.marked(prefix, edition) > edition
		}
	}
	return true
}
