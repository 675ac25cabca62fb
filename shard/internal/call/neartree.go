package call

import "hash/maphash"

// nearTree has near copies in the order of their keys, so that those with a prefix are found without looking at the others. It is a treap:
// a binary search tree in which no copy has a higher rank than its parent. Ranks are hashes, so its depth is logarithmic for any keys.
type nearTree struct {
	root *nearCopy
	seed maphash.Seed
}

func (t *nearTree) rank(c *nearCopy) uint64 { return maphash.String(t.seed, c.entry.Key) }

// toward returns the link to the side of a copy on which another key belongs.
func (c *nearCopy) toward(key string) **nearCopy {
	if key < c.entry.Key {
		return &c.left
	}
	return &c.right
}

// from returns the first copy whose key is not before a given one, or nil.
func (t *nearTree) from(key string) (first *nearCopy) {
	for c := t.root; c != nil; {
		if c.entry.Key < key {
			c = c.right
		} else {
			first, c = c, c.left
		}
	}
	return first
}

// insert adds a copy whose key the tree lacks.
func (t *nearTree) insert(c *nearCopy) {
	link, rank := &t.root, t.rank(c)
	for *link != nil && t.rank(*link) > rank {
		link = (*link).toward(c.entry.Key)
	}
	c.left, c.right = splitCopies(*link, c.entry.Key)
	*link = c
}

// remove removes a copy that the tree has.
func (t *nearTree) remove(c *nearCopy) {
	link := &t.root
	for *link != c {
		link = (*link).toward(c.entry.Key)
	}
	*link = t.join(c.left, c.right)
}

// splitCopies divides a subtree into the copies before a key and the others.
func splitCopies(c *nearCopy, key string) (left, right *nearCopy) {
	switch {
	case c == nil:
		return nil, nil
	case c.entry.Key < key:
		c.right, right = splitCopies(c.right, key)
		return c, right
	}
	left, c.left = splitCopies(c.left, key)
	return left, c
}

// join is the reverse of splitCopies.
func (t *nearTree) join(left, right *nearCopy) *nearCopy {
	switch {
	case left == nil:
		return right
	case right == nil:
		return left
	case t.rank(left) > t.rank(right):
		left.right = t.join(left.right, right)
		return left
	}
	right.left = t.join(left, right.left)
	return right
}
