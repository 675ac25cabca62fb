package workload

import (
	"sync"
	"testing"
	"time"
)

func TestOnlyTheFirstOfManyDeliveriesCounts(t *testing.T) {
	const nodes, messages, copies = 5, 40, 8
	tr := newTracker(nodes, 64, messages, 1000)
	payloads := make([][]byte, messages)
	for i := range payloads {
		payloads[i] = tr.publish(i, i%nodes, 0)
	}
	var all sync.WaitGroup
	for range copies {
		for node := range nodes {
			all.Go(func() {
				for _, p := range payloads {
					tr.deliver(node, p)
				}
			})
		}
	}
	for i := range messages {
		if !tr.await(t.Context(), time.Minute, func() bool { return tr.everywhere(i) }) {
			t.Fatalf("message %d did not reach all nodes", i)
		}
	}
	all.Wait()
	want := outcome{Broadcasts: messages, Repeated: messages * (nodes - 1) * (copies - 1)}
	if got := tr.outcome(); got != want {
		t.Errorf("outcome %+v, want %+v", got, want)
	}
	for i := range messages {
		if got := len(tr.latencies(i)); got != nodes-1 {
			t.Errorf("message %d has %d latencies, want %d", i, got, nodes-1)
		}
	}
}

func TestDeliveriesOfEarlierPhasesAreIgnored(t *testing.T) {
	tr := newTracker(3, 64, 2, 1000)
	tr.publish(0, 0, 0)
	tr.deliver(1, newPayload(999, 64))
	if got, want := tr.outcome(), (outcome{Broadcasts: 1, Missed: 1, MissedDeliveries: 2}); got != want {
		t.Errorf("outcome %+v, want %+v", got, want)
	}
	tr.deliver(1, newPayload(1001, 64)) // not published yet
	tr.deliver(1, newPayload(1002, 64)) // beyond the phase
	tr.deliver(1, newPayload(1000, 65)) // of another length
	if got := tr.corrupt.Load(); got != 3 {
		t.Errorf("%d corrupt, want 3", got)
	}
}

func TestARefusedMessageIsNotWaitedFor(t *testing.T) {
	tr := newTracker(3, 64, 1, 0)
	payload := tr.publish(0, 0, 0)
	tr.refuse(0)
	if !tr.everywhere(0) {
		t.Error("the tracker waits for a refused message")
	}
	tr.deliver(1, payload) // the refused message was sent anyway
	if !tr.everywhere(0) {
		t.Error("the tracker waits for a refused message that was delivered")
	}
	if got, want := tr.outcome(), (outcome{Refused: 1}); got != want {
		t.Errorf("outcome %+v, want %+v", got, want)
	}
}

func TestPayloadsDifferAndAreChecked(t *testing.T) {
	seen := make(map[string]bool)
	for seq := range uint64(10_000) {
		p := newPayload(seq, 1024)
		if seen[string(p[sizeMin:])] {
			t.Fatalf("payload %d repeats the bytes of another", seq)
		}
		seen[string(p[sizeMin:])] = true
		if got, ok := parsePayload(p, 1024); got != seq || !ok {
			t.Fatalf("parsed %d, %t; want %d", got, ok, seq)
		}
	}
	for _, size := range []int{sizeMin, sizeMax} {
		if _, ok := parsePayload(newPayload(1<<40, size), size); !ok {
			t.Errorf("payload of %d bytes does not parse", size)
		}
	}
}
