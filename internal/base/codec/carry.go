package codec

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
)

// doubtfulMax bounds the names that carry tests one by one, because each test costs a pass over the value.
const doubtfulMax = 32

// carry returns the text of a new value with the unknown fields of its sources. The function recode decodes a text and
// encodes it again.
//
// An UnmarshalJSON may read a name that it never writes, such as the former name of a field. Such a field must not be
// carried along if it would change the value that is read back.
func carry(sources []*node, text []byte, recode func([]byte) []byte) ([]byte, error) {
	doubtful := map[string]bool{}
	all, err := build(sources, text, func(name string) bool {
		doubtful[name] = true
		return true
	})
	if err != nil || len(doubtful) == 0 {
		return all, err
	}
	want := recode(text)
	if bytes.Equal(recode(all), want) {
		return all, nil
	}
	if !bytes.Equal(recode(text), want) { // a computed field differs each time, so the test says nothing
		return all, nil
	}
	names := slices.Sorted(maps.Keys(doubtful))
	if len(names) > doubtfulMax {
		return nil, noPlace([]string{names[0]})
	}
	harmless := map[string]bool{}
	for _, name := range names {
		harmless[name] = true
		attempt, _ := build(sources, text, func(name string) bool { return harmless[name] }) // fewer fields cause no new error
		harmless[name] = bytes.Equal(recode(attempt), want)
	}
	return build(sources, text, func(name string) bool { return harmless[name] })
}

func noPlace(path []string) error {
	return fmt.Errorf("%w: %s; change the value from a program that has this field, or overwrite the whole value", ErrNoPlace, joinPath(path))
}

// build is one attempt of carry, with those doubtful fields that admit accepts.
func build(sources []*node, text []byte, admit func(name string) bool) ([]byte, error) {
	result := parse(text)
	c := carrier{admit: admit}
	if len(sources) > 1 {
		c.merged = map[uint64]bool{}
		for _, source := range sources {
			source.visit(func(n *node) { c.merged[n.hash] = true })
		}
	}
	for _, source := range sources {
		c.removed = nil
		lost := c.value(source, result)
		if lost == nil {
			lost = c.followMoves(source, result)
		}
		if lost != nil {
			return nil, noPlace(lost)
		}
	}
	return result.write(make([]byte, 0, len(text)+len(text)/4)), nil
}

// A carrier copies unknown fields from an old value to a new one. Its methods return the path of a field that has no
// place, innermost step first, or nil.
type carrier struct {
	admit   func(name string) bool
	merged  map[uint64]bool // in a merge: the hashes of all parts of all sources
	removed []*node         // the elements with unknown fields that have left their lists
}

func (c *carrier) value(old, next *node) (lost []string) {
	switch {
	case next.kind == 'n':
		c.remove(old)
		return nil
	case old.kind != next.kind && old.precious:
		return old.firstPrecious()
	case old.kind != next.kind:
		return nil
	case old.kind == '[':
		return c.elements(old, next)
	default:
		return c.members(old, next)
	}
}

func (c *carrier) members(old, next *node) (lost []string) {
	for _, m := range old.members.list {
		target := next.members.find(m.name)
		if target == nil && m.omittable && m.value.precious {
			// Only the known fields of the struct are zero. Without omitzero, it would keep the others too.
			target = next.members.add(member{name: m.name, quoted: m.quoted, value: &node{kind: '{'}})
		}
		if target == nil {
			c.remove(m.value)
		} else if lost := c.value(m.value, target.value); lost != nil {
			return append(lost, "."+m.name)
		}
	}
	for _, m := range old.unknown.list {
		if m.stranded && !m.value.isEmpty() {
			return []string{"." + m.name}
		}
		computed := next.members.find(m.name) != nil
		if m.stranded || computed || (m.doubtful && !c.admit(m.name)) {
			continue
		}
		if earlier := next.unknown.find(m.name); earlier == nil {
			next.unknown.add(m)
		} else if !m.value.isEmpty() || earlier.value.isEmpty() {
			*earlier = m
		}
	}
	return nil
}

func (c *carrier) elements(old, next *node) (lost []string) {
	for i, fate := range match(old.elements, next.elements, c.merged) {
		element := old.elements[i]
		switch {
		case fate >= 0:
			next.elements[fate].claimed = true
			lost = c.value(element, next.elements[fate])
		case fate == gone:
			c.removeElement(element)
		case element.precious && !c.isChosen(old, next):
			lost = element.firstPrecious()
		}
		if lost != nil {
			return append(lost, fmt.Sprintf("[%d]", i))
		}
	}
	return nil
}

// isChosen reports whether a merge has taken the list of another source in place of the old one.
func (c *carrier) isChosen(old, next *node) bool { return c.merged[next.hash] && old.hash != next.hash }

// remove notes the elements of a list that has become empty, and is therefore null or left out.
func (c *carrier) remove(old *node) {
	for _, element := range old.elements {
		c.removeElement(element)
	}
}

func (c *carrier) removeElement(element *node) {
	if element.precious {
		c.removed = append(c.removed, element)
	}
}

// followMoves finds the elements that have moved unchanged to another list, such as from a cart to a wish list.
func (c *carrier) followMoves(source, result *node) (lost []string) {
	if len(c.removed) == 0 {
		return nil
	}
	arrivals, departures := map[uint64][]*node{}, map[uint64]int{}
	result.visit(func(n *node) {
		for _, element := range n.elements {
			if !element.claimed {
				arrivals[element.hash] = append(arrivals[element.hash], element)
			}
		}
	})
	source.visit(func(n *node) {
		for _, element := range n.elements {
			departures[element.hash]++
		}
	})
	for _, element := range c.removed {
		targets := arrivals[element.hash]
		if len(targets) == 1 && departures[element.hash] == 1 {
			lost = c.value(element, targets[0])
		}
		if lost != nil {
			return lost
		}
	}
	return nil
}

// visit calls f for the value and for all that it contains, except for unknown fields.
func (n *node) visit(f func(*node)) {
	f(n)
	for _, m := range n.members.list {
		m.value.visit(f)
	}
	for _, element := range n.elements {
		element.visit(f)
	}
}
