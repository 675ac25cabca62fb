package shard_test

import (
	"cmp"
	"errors"
	"maps"
	"math"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/anishathalye/porcupine"

	"github.com/hearsay-gossip/hearsay/shard"
)

type kind int

const (
	get kind = iota
	put
	update
	remove
	operate // an update at the owner
	putIf   // an update that needs the expected value
	removeIf
	draft // a put that a later one of the same PutAll replaces
)

// call is the input of a call. A put sets the value to the word, and an update appends the word. The name of a key says how it is used:
//
//	idle   is written at the start, and then only read and deleted
//	once   is written once
//	set    is only updated
//	mixed  gets all kinds of calls
//	bulk   is overwritten by PutAll
type call struct {
	kind      kind
	key, word string
	expected  string // by a conditional call. No key has a value twice, so the value stands for its version.
}

func (c call) writes() bool {
	return c.kind == put || c.kind == update || c.kind == operate || c.kind == putIf
}
func (c call) removes() bool { return c.kind == remove || c.kind == removeIf }

type result struct {
	value     string // empty for a missing key
	err       error
	isExcused bool // its member was stopping, or others were down
}

func (r result) mayHaveWritten() bool { return r.err == nil || errors.Is(r.err, shard.ErrUncertain) }

type event struct {
	call
	result
	began, ended int64
}

// of returns the outcome of a call as the event of one of its keys.
func (e event) of(c call, value string) event {
	e.call, e.value = c, value
	return e
}

// follows reports whether another event is a write that was acknowledged before e began.
func (e event) follows(earlier event) bool {
	return earlier.writes() && earlier.err == nil && earlier.ended < e.began
}

// listing is the result of a call that reads all keys with a prefix, each at another moment.
type listing struct {
	event
	name, prefix string
	values       map[string]string
}

type keyVersion struct {
	key     string
	version shard.Version
}

// history is what the clients of a story have seen.
type history struct {
	clock    atomic.Int64 // virtual time cannot order the events of one instant
	eventsMu sync.Mutex
	events   []event
	listings []listing
	versions sync.Map // the value of each keyVersion that a client or a watch has seen

	final                   map[string]string
	lostShards, mergedReads uint64
}

func (h *history) record(c call, run func() result) {
	e := event{call: c, began: h.clock.Add(1)}
	e.result = run()
	e.ended = h.clock.Add(1)
	h.add(e)
}

func (h *history) add(e event) {
	h.eventsMu.Lock()
	defer h.eventsMu.Unlock()
	h.events = append(h.events, e)
}

func (h *history) addListing(l listing) {
	h.eventsMu.Lock()
	defer h.eventsMu.Unlock()
	h.listings = append(h.listings, l)
}

// addListings turns each listing into a read of each key that the story has used. A key that it lacks was read as missing.
func (h *history) addListings() {
	keys := h.keys()
	for _, l := range h.listings {
		for _, key := range keys {
			if !strings.HasPrefix(key, l.prefix) {
				continue
			}
			h.add(l.of(call{kind: get, key: key, word: "by " + l.name}, l.values[key]))
			if l.err != nil { // one report of the error is enough
				break
			}
		}
	}
}

func mayBeDeleted(events []event) bool {
	return slices.ContainsFunc(events, func(e event) bool { return e.removes() && e.mayHaveWritten() })
}

func (h *history) byKey() map[string][]event {
	events := map[string][]event{}
	for _, e := range h.events {
		events[e.key] = append(events[e.key], e)
	}
	return events
}

func (h *history) keys() []string { return slices.Sorted(maps.Keys(h.byKey())) }

// oneKey is the model of a key.
var oneKey = porcupine.Model{
	Init: func() any { return "" },
	Step: func(state, input, output any) (bool, any) {
		value, c, r := state.(string), input.(call), output.(result)
		if c.kind == putIf || c.kind == removeIf {
			switch {
			case errors.Is(r.err, shard.ErrChanged):
				return value != c.expected, value
			case value != c.expected:
				return r.err != nil, value
			}
		}
		switch c.kind {
		case get:
			return r.value == value, value
		case put, draft:
			return true, c.word
		case update, operate, putIf:
			value += " " + c.word
			return r.err != nil || r.value == value, value
		}
		return true, ""
	},
}

// checkLinearizable checks guarantee 3.
func (h *history) checkLinearizable(t *testing.T) {
	for key, events := range h.byKey() {
		var operations []porcupine.Operation
		for _, e := range events {
			isAnswered := e.err == nil || errors.Is(e.err, shard.ErrChanged)
			if !isAnswered && !e.isExcused && !errors.Is(e.err, shard.ErrClosed) {
				t.Errorf("%+v fails at a running member: %v", e.call, e.err)
			}
			if !isAnswered {
				e.ended = math.MaxInt64
			}
			// A bulk key has no conditional calls, so a failed put that no read has seen explains nothing. Each would double the search.
			isNeedless := !isAnswered && strings.HasPrefix(key, "bulk") && !slices.ContainsFunc(events, func(read event) bool { return read.value == e.word })
			if isAnswered || (e.mayHaveWritten() && !isNeedless) {
				operations = append(operations, porcupine.Operation{Input: e.call, Output: e.result, Call: e.began, Return: e.ended})
			}
		}
		if !porcupine.CheckOperations(oneKey, operations) {
			t.Errorf("the history of %s is not linearizable", key)
			logEvents(t, events)
		}
	}
}

// checkAppliedOnce checks that no retry has applied a write twice. Each write has a value of its own, which would then have two versions.
func (h *history) checkAppliedOnce(t *testing.T) {
	versionOf := map[[2]string]shard.Version{}
	for k, value := range h.versions.Range {
		seen := k.(keyVersion)
		write := [2]string{seen.key, value.(string)}
		if other, exists := versionOf[write]; exists {
			t.Errorf("%s has had the value %q with the versions %s and %s", seen.key, value, other, seen.version)
		}
		versionOf[write] = seen.version
	}
}

// checkNothingDropped checks guarantees 1, 2, 4 and 5, and that errors are true.
func (h *history) checkNothingDropped(t *testing.T) {
	for key, events := range h.byKey() {
		words := strings.Fields(h.final[key])
		isKept := !mayBeDeleted(events)
		// A shard that the larger side has given up starts empty there, and a deletion there deletes nothing. No other side
		// may give one up; see [story.watchLosses].
		isIdle := strings.HasPrefix(key, "idle") && h.lostShards == 0
		isOverwritten := strings.HasPrefix(key, "mixed") || strings.HasPrefix(key, "bulk")
		for _, e := range events {
			fault := ""
			switch {
			case e.writes() && !e.mayHaveWritten() && slices.Contains(words, e.word):
				fault = "has taken effect in spite of its error"
			case e.err != nil:
			case e.writes() && !isOverwritten && isKept && !slices.Contains(words, e.word):
				fault = "was acknowledged and is lost"
			case isIdle && e.kind == remove && len(words) > 0:
				fault = "was undone"
			case isIdle && e.kind == get && e.value == "" && isKept && slices.ContainsFunc(events, e.follows):
				fault = "has denied the key"
			}
			if fault != "" {
				t.Errorf("%+v %s; the final value is %q", e.call, fault, h.final[key])
				logEvents(t, events)
				break
			}
		}
	}
}

// checkCurrent checks guarantee 7: whatever was on which disk, no answer lacks a write that had been acknowledged before the call.
func (h *history) checkCurrent(t *testing.T) {
	for key, events := range h.byKey() {
		if !strings.HasPrefix(key, "set") && !strings.HasPrefix(key, "once") {
			continue
		}
		for _, e := range events {
			if e.kind == put || e.kind == draft { // it has no answer
				continue
			}
			words := strings.Fields(e.value)
			lacks := func(earlier event) bool {
				return e.follows(earlier) && !slices.Contains(words, earlier.word)
			}
			if i := slices.IndexFunc(events, lacks); e.err == nil && i >= 0 {
				t.Errorf("%+v has missed %+v", e.call, events[i].call)
				logEvents(t, events)
				break
			}
		}
	}
}

func logEvents(t *testing.T, events []event) {
	names := []string{"get", "put", "update", "delete", "operate", "put if", "delete if", "draft"}
	for _, e := range slices.SortedFunc(slices.Values(events), func(a, b event) int { return cmp.Compare(a.ended, b.ended) }) {
		t.Logf("%d to %d: %s %q %s: %q, %v", e.began, e.ended, names[e.kind], e.expected, e.word, e.value, e.err)
	}
}
