package main

import (
	"iter"
	"sync/atomic"

	"github.com/hearsay-gossip/hearsay/client/api"
)

// Limits of the events that wait for their command. They are read before the command is ready for
// them, since an agent disconnects readers that are too slow.
const (
	backlogEvents = 100_000
	backlogBytes  = 256 << 20
)

// waitingEvents are the events that wait for a command. One goroutine adds them, another takes them.
type waitingEvents struct {
	events chan *api.Event
	bytes  atomic.Int64 // of their payloads
	lost   atomic.Int64 // since the last one was taken, for lack of room
}

func sizeOf(e *api.Event) int64 {
	if e.Message == nil || e.Message.Payload == nil {
		return 0
	}
	return int64(len(*e.Message.Payload))
}

// fill adds the events of a stream, or counts them as lost. It closes the channel at the end.
func (w *waitingEvents) fill(stream iter.Seq2[api.Event, error]) error {
	defer close(w.events)
	for e, err := range stream {
		switch {
		case err != nil:
			return err
		case len(w.events) == cap(w.events), w.bytes.Load() >= backlogBytes:
			w.lost.Add(1)
		default:
			w.bytes.Add(sizeOf(&e))
			w.events <- &e
		}
	}
	return nil
}

// all returns the events as they come, and a marker for lost ones. A resync follows once no event waits,
// since an older event would undo what the reader learns from it.
func (w *waitingEvents) all(yield func(api.Event, error) bool) {
	gap := false
	for e := range w.events {
		w.bytes.Add(-sizeOf(e))
		if lost := int(w.lost.Swap(0)); lost > 0 {
			gap = true
			if !yield(api.Event{Kind: api.KindLagged, Count: lost}, nil) {
				return
			}
		}
		if !yield(*e, nil) {
			return
		}
		if gap && len(w.events) == 0 {
			gap = false
			if !yield(api.Event{Kind: api.KindResync}, nil) {
				return
			}
		}
	}
}
