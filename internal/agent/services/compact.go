package services

import (
	"slices"
	"strings"
)

// Every agent holds every instance of the cluster, so their size decides how large a cluster can be.

// byCheck has a value for each of some checks, ordered by their IDs. Most buckets have one check, for
// which a map would take ten times the memory.
type byCheck[V any] []checkValue[V]

type checkValue[V any] struct {
	id    string
	value V
}

// decodeByCheck reads the marks or the outputs of a bucket. parse reads the text of one.
func decodeByCheck[V any](value []byte, shared *sharer, parse func([]byte) (V, error)) (byCheck[V], error) {
	s := scanner{rest: value, shared: shared}
	if all := scanByCheck(&s, parse); s.done() {
		return all, nil
	}
	var m map[string]V
	if err := decode(value, &m); err != nil {
		return nil, err
	}
	var all byCheck[V]
	for _, id := range sortedKeys(m) {
		all.set(id, m[id])
	}
	return all, nil
}

func parseOutput(text []byte) (string, error) { return string(text), nil }

func parseMark(text []byte) (m mark, err error) {
	err = m.UnmarshalText(text)
	return m, err
}

func (all byCheck[V]) search(id string) (int, bool) {
	return slices.BinarySearchFunc(all, id, func(one checkValue[V], id string) int { return strings.Compare(one.id, id) })
}

func (all byCheck[V]) get(id string) (v V, found bool) {
	if i, found := all.search(id); found {
		return all[i].value, true
	}
	return v, false
}

func (all *byCheck[V]) set(id string, v V) {
	i, found := all.search(id)
	if !found {
		*all = slices.Insert(*all, i, checkValue[V]{id: id})
	}
	(*all)[i].value = v
}

func (all *byCheck[V]) remove(id string) {
	if i, found := all.search(id); found {
		*all = slices.Delete(*all, i, i+1)
	}
}

// sharer lets records share what is equal in them: the instances of a service mostly differ in
// their IDs alone. It knows only what it has seen lately.
type sharer struct {
	texts seen[string]
	tags  seen[[]string]
	meta  seen[map[string]string]

	scratch []byte // for [scanner.text]
}

// seen has recent values by their encoding.
type seen[V any] map[string]V

// These bound what deregistered services leave behind.
const (
	seenMax     = 4096 // values; then all are forgotten
	seenSizeMax = 1024 // bytes of the encoding of one
)

func (s *seen[V]) add(key string, v V) {
	if len(key) > seenSizeMax {
		return
	}
	if *s == nil {
		*s = make(seen[V])
	}
	if len(*s) == seenMax {
		clear(*s)
	}
	(*s)[key] = v
}

// text returns a string that may be in use already.
func (s *sharer) text(b []byte) string {
	same, known := s.texts[string(b)]
	if !known {
		same = string(b)
		s.texts.add(same, same)
	}
	return same
}
