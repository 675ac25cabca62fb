package codec

import (
	"slices"
	"strings"
)

// JSON does not say whether an element of a list has been changed, or replaced by another one. A wrong match would give one
// element the data of another, so match uses only this evidence, in this order:
//
//  1. Elements whose known fields are equal are the same, wherever they are.
//  2. Elements with the same key are the same, if no other element of either list has that key. Unless the name of the field
//     says that it is a key, the element must also have kept its place. See keyOf and labelsOf.
//
// An old element that is left over is gone if no new one can have been made from it. Otherwise its fate is unclear.

// The fate of an old element is its new index, or one of these.
const (
	gone    = -1
	unclear = -2
)

type matching struct {
	old, next []*node
	merged    map[uint64]bool // see carrier
	fates     []int           // for each old element; gone until there is other evidence
	origins   []int           // for each new element, its old index or gone

	// The place of an element is the old index of the last unchanged element before it, or gone.
	oldPlaces, nextPlaces []int
}

// match returns the fate of each old element, in linear time.
func match(old, next []*node, merged map[uint64]bool) []int {
	m := matching{old: old, next: next, merged: merged}
	m.fates = slices.Repeat([]int{gone}, len(old))
	m.origins = slices.Repeat([]int{gone}, len(next))
	m.pairEqual()
	if slices.Contains(m.fates, gone) && slices.Contains(m.origins, gone) {
		m.findPlaces()
		m.pairByKey(keyOf)
		m.pairByKey(labelsOf)
		m.pairContainers()
		m.markUnclear()
	}
	return m.fates
}

func (m *matching) pair(i, j int) {
	m.fates[i] = j
	m.origins[j] = i
}

// A group holds the indexes of the elements that have something in common.
type group struct{ old, next []int }

func groupBy(old, next []*node, keyOf func(*node) key) map[key]*group {
	groups := map[key]*group{}
	for i, element := range old {
		k := keyOf(element)
		if groups[k] == nil {
			groups[k] = &group{}
		}
		groups[k].old = append(groups[k].old, i)
	}
	for j, element := range next {
		if g := groups[keyOf(element)]; g != nil {
			g.next = append(g.next, j)
		}
	}
	delete(groups, key{})
	return groups
}

func (m *matching) pairEqual() {
	var survivors []int
	for _, g := range groupBy(m.old, m.next, func(n *node) key { return key{hash: n.hash, kind: wholeValue} }) {
		switch {
		case len(g.next) == 0:
		case len(g.next) == len(g.old):
			m.pairInOrder(g.old, g.next)
		case len(g.next) > len(g.old):
			m.pairAmongCopies(g)
		case m.areInterchangeable(g.old):
			m.pairInterchangeable(g)
		default:
			if survivors == nil {
				survivors = m.findSurvivors()
			}
			m.pairSurvivors(g, survivors)
		}
	}
}

func (m *matching) pairInOrder(old, next []int) {
	for k := range min(len(old), len(next)) {
		m.pair(old[k], next[k])
	}
}

func (m *matching) giveUp(old []int) {
	for _, i := range old {
		m.fates[i] = unclear
	}
}

// pairAmongCopies handles equal elements of which there are now more.
func (m *matching) pairAmongCopies(g *group) {
	free := slices.DeleteFunc(slices.Clone(g.next), func(j int) bool { return m.next[j].claimed })
	hasMoved := func(i int) bool { return !m.isUnchangedAt(i) }
	switch {
	case m.merged != nil && len(free) >= len(g.old): // the lists of the sources have been concatenated
		m.pairInOrder(g.old, free)
	case slices.ContainsFunc(g.old, hasMoved):
		m.giveUp(g.old)
	default:
		m.pairInOrder(g.old, g.old)
	}
}

func (m *matching) isUnchangedAt(i int) bool {
	return i < len(m.old) && i < len(m.next) && m.old[i].hash == m.next[i].hash
}

// areInterchangeable reports whether old elements are equal in their unknown fields too.
func (m *matching) areInterchangeable(old []int) bool {
	return !slices.ContainsFunc(old, func(i int) bool { return m.old[i].stored != m.old[old[0]].stored })
}

// pairInterchangeable prefers elements that have kept their index, so that a changed one is left over at its own.
func (m *matching) pairInterchangeable(g *group) {
	for _, j := range g.next {
		if m.isUnchangedAt(j) {
			m.pair(j, j)
		}
	}
	m.pairInOrder(slices.DeleteFunc(g.old, m.isUnchangedAt), slices.DeleteFunc(g.next, m.isUnchangedAt))
}

// findSurvivors returns the old index of each new element, if the list has only been filtered and there is no other way
// to get the same result. The other entries are unclear.
func (m *matching) findSurvivors() []int {
	survivors := slices.Repeat([]int{unclear}, len(m.next))
	var earliest []int
	for i, element := range m.old {
		if j := len(earliest); j < len(m.next) && element.hash == m.next[j].hash {
			earliest = append(earliest, i)
		}
	}
	if len(earliest) < len(m.next) {
		return survivors
	}
	j := len(m.next) - 1
	for i, element := range slices.Backward(m.old) {
		if j >= 0 && element.hash == m.next[j].hash {
			if earliest[j] == i {
				survivors[j] = i
			}
			j--
		}
	}
	return survivors
}

func (m *matching) pairSurvivors(g *group, survivors []int) {
	if slices.ContainsFunc(g.next, func(j int) bool { return survivors[j] == unclear }) {
		m.giveUp(g.old)
		return
	}
	for _, j := range g.next {
		m.pair(survivors[j], j)
	}
}

func (m *matching) findPlaces() {
	place := gone
	for i, fate := range m.fates {
		m.oldPlaces = append(m.oldPlaces, place)
		if fate >= 0 {
			place = i
		}
	}
	place = gone
	for _, origin := range m.origins {
		m.nextPlaces = append(m.nextPlaces, place)
		if origin >= 0 {
			place = origin
		}
	}
}

func (m *matching) areFree(i, j int) bool { return m.fates[i] == gone && m.origins[j] == gone }

func (m *matching) pairByKey(keyOf func(*node) key) {
	for k, g := range groupBy(m.old, m.next, keyOf) {
		if len(g.old) != 1 || len(g.next) != 1 {
			continue
		}
		i, j := g.old[0], g.next[0]
		samePlace := i == j || m.oldPlaces[i] == m.nextPlaces[j]
		// Two sources of a merge can each have put another element in the same place.
		isRival := m.merged[m.next[j].hash] && labelsOf(m.old[i]) != labelsOf(m.next[j])
		isSame := k.kind >= namedKey || (samePlace && !isRival)
		if m.areFree(i, j) && isSame {
			m.pair(i, j)
		}
	}
}

// pairContainers pairs the lists in a list of lists by their index. They have no fields of their own, and their elements
// are matched in turn.
func (m *matching) pairContainers() {
	if len(m.old) != len(m.next) {
		return
	}
	for i, element := range m.old {
		if m.areFree(i, i) && element.kind == '[' && m.oldPlaces[i] == m.nextPlaces[i] {
			m.pair(i, i)
		}
	}
}

// markUnclear finds the old elements that may have become one of the new ones: one with the same key, or one in the same
// place, unless their IDs differ.
func (m *matching) markUnclear() {
	keys, places := map[key]bool{}, map[int]bool{}
	for j, element := range m.next {
		isNew := m.origins[j] == gone && !m.merged[element.hash]
		if isNew && element.kind != 'n' {
			keys[keyOf(element)] = true
			places[m.nextPlaces[j]] = true
		}
	}
	for i, element := range m.old {
		if m.fates[i] != gone {
			continue
		}
		k := keyOf(element)
		mayBeEdited := k.kind != idKey && places[m.oldPlaces[i]]
		if keys[k] || mayBeEdited {
			m.fates[i] = unclear
		}
	}
}

// findOrigins returns for each decoded element the index of the stored one, or gone.
func findOrigins(stored, decoded []*node) []int {
	origins := slices.Repeat([]int{gone}, len(decoded))
	inOrder := len(stored) == len(decoded)
	for i, element := range decoded {
		inOrder = inOrder && agree(stored[i], element)
	}
	if inOrder {
		for i := range origins {
			origins[i] = i
		}
		return origins
	}
	for _, g := range groupBy(stored, decoded, keyOf) {
		if len(g.old) == 1 && len(g.next) == 1 {
			origins[g.next[0]] = g.old[0]
		}
	}
	return origins
}

// agree reports whether two objects have the same scalars under the names that both have.
func agree(a, b *node) bool {
	for _, m := range a.members.list {
		other := b.members.find(m.name)
		if other != nil && m.value.text != nil && m.value.hash != other.value.hash {
			return false
		}
	}
	return true
}

// A key is the part of an element that is likely to identify it. The zero value means that there is none.
type key struct {
	hash uint64
	kind keyKind
}

// A keyKind says how strong the evidence of a key is.
type keyKind int

const (
	likelyKey keyKind = iota + 1 // by its position or type
	namedKey                     // by its name, but a program may change it
	idKey                        // an element with another ID is another element
	wholeValue
)

// keyOf returns the field of an object that is named like a key, or else its first label, or else its first field.
func keyOf(n *node) key {
	var best key
	for _, m := range n.members.list {
		kind := nameKinds[strings.ToLower(m.name)]
		if kind == 0 && isLabel(m) {
			kind = likelyKey
		}
		if kind > best.kind && !m.value.isEmpty() {
			best = key{m.hash(), kind}
		}
	}
	if best.kind == 0 && len(n.members.list) > 0 && !n.members.list[0].value.isEmpty() {
		return key{n.members.list[0].hash(), likelyKey}
	}
	return best
}

var nameKinds = map[string]keyKind{"id": idKey, "_id": idKey, "uuid": idKey, "key": idKey, "sku": idKey, "name": namedKey}

// labelsOf returns all labels of an object together, for lists in which the first one repeats.
func labelsOf(n *node) key {
	var k key
	for _, m := range n.members.list {
		isKey := nameKinds[strings.ToLower(m.name)] != 0
		if (isKey || isLabel(m)) && !m.value.isEmpty() {
			k = key{combine(k.hash, m.hash()), likelyKey}
		}
	}
	return k
}

// isLabel reports whether a field says what an element is, unlike an amount or a flag.
func isLabel(m member) bool {
	isReference := strings.HasSuffix(m.name, "ID") || strings.HasSuffix(m.name, "Id") || strings.HasSuffix(m.name, "_id")
	return m.value.kind == '"' || isReference
}
