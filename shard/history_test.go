package shard_test

import (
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
)

// call is the input of a call. A put sets the value to the word, and an update appends the word. The name of a key says how it is used:
//
//	idle   is written at the start, and then only read and deleted
//	once   is written once
//	set    is only updated
//	mixed  gets all kinds of calls
type call struct {
	kind      kind
	key, word string
}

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

// history is what the clients of a story have seen.
type history struct {
	clock    atomic.Int64 // virtual time cannot order the events of one instant
	eventsMu sync.Mutex
	events   []event

	final                   map[string]string
	lostShards, mergedReads uint64
}

func (h *history) record(c call, run func() result) {
	e := event{call: c, began: h.clock.Add(1)}
	e.result = run()
	h.add(e)
}

// add records an event that has just ended.
func (h *history) add(e event) {
	e.ended = h.clock.Add(1)
	h.eventsMu.Lock()
	defer h.eventsMu.Unlock()
	h.events = append(h.events, e)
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
		switch c.kind {
		case get:
			return r.value == value, value
		case put:
			return true, c.word
		case update, operate:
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
			if e.err != nil && !e.isExcused && !errors.Is(e.err, shard.ErrClosed) {
				t.Errorf("%+v fails at a running member: %v", e.call, e.err)
			}
			if e.err != nil {
				e.ended = math.MaxInt64
			}
			if e.mayHaveWritten() {
				operations = append(operations, porcupine.Operation{Input: e.call, Output: e.result, Call: e.began, Return: e.ended})
			}
		}
		if !porcupine.CheckOperations(oneKey, operations) {
			t.Errorf("the history of %s is not linearizable", key)
			logEvents(t, events)
		}
	}
}

// checkNothingDropped checks guarantees 1, 2, 4 and 5, and that errors are true.
func (h *history) checkNothingDropped(t *testing.T) {
	for key, events := range h.byKey() {
		words := strings.Fields(h.final[key])
		mayBeDeleted := slices.ContainsFunc(events, func(e event) bool { return e.kind == remove && e.mayHaveWritten() })
		// A shard that the larger side has given up starts empty there, and a deletion there deletes nothing. No other side
		// may give one up; see [story.watchLosses].
		isIdle := strings.HasPrefix(key, "idle") && h.lostShards == 0
		for _, e := range events {
			writes := e.kind == put || e.kind == update || e.kind == operate
			fault := ""
			switch {
			case writes && !e.mayHaveWritten() && slices.Contains(words, e.word):
				fault = "has taken effect in spite of its error"
			case e.err != nil:
			case writes && !strings.HasPrefix(key, "mixed") && !mayBeDeleted && !slices.Contains(words, e.word):
				fault = "was acknowledged and is lost"
			case isIdle && e.kind == remove && len(words) > 0:
				fault = "was undone"
			case isIdle && e.kind == get && e.value == "" && !mayBeDeleted:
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
		if !strings.HasPrefix(key, "set") {
			continue
		}
		for _, e := range events {
			words := strings.Fields(e.value)
			lacks := func(earlier event) bool {
				return earlier.kind != get && earlier.err == nil && earlier.ended < e.began && !slices.Contains(words, earlier.word)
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
	for _, e := range events {
		t.Logf("%d to %d: %s %s: %q, %v", e.began, e.ended, []string{"get", "put", "update", "delete", "operate"}[e.kind], e.word, e.value, e.err)
	}
}
