package pacing

import (
	"math"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

const start = member.Time(time.Hour)

func TestTheWindowGrowsOnALongRouteAndShrinksBehindAQueue(t *testing.T) {
	var w Window
	for range 100 {
		w.OnAck(time.Second, wire.ChunkSize)
	}
	if w.Size() != windowMax {
		t.Fatalf("%d bytes without a queue", w.Size())
	}
	for range 100 {
		w.OnAck(time.Second+queueMax, wire.ChunkSize)
	}
	if w.Size() != 2*wire.ChunkSize {
		t.Fatalf("%d bytes behind a queue", w.Size())
	}
}

func TestALateAckDoesNotHideASlowPeer(t *testing.T) {
	var a AckTimes
	a.OnAck(start, 10*time.Millisecond)
	a.OnAck(start, time.Minute)
	if !a.IsSlow(time.Second, time.Millisecond) {
		t.Fatalf("the limit has grown to %v", a.Limit())
	}
	if a.IsSlow(time.Second, 300*time.Millisecond) {
		t.Fatal("a long route counts as slow")
	}
}

func TestOnlyConsecutiveSlowSamplesMakeAPeerNarrow(t *testing.T) {
	var tp Throughput
	tp.OnAck(time.Second, SampleBytes/2)
	if sample, ok := tp.OnAck(time.Second, SampleBytes/2); !ok || sample != 2*time.Second {
		t.Fatalf("sample %v, %t", sample, ok)
	}
	tp.OnSlowSample()
	tp.OnQuickSample()
	tp.OnSlowSample()
	if tp.Narrow() {
		t.Fatal("narrow after one slow sample")
	}
	tp.OnSlowSample()
	if !tp.Narrow() {
		t.Fatal("not narrow after two slow samples")
	}
}

func TestALaterAckReleasesTheChunksOfASilentHelper(t *testing.T) {
	var h Handouts
	var share Share
	for h.HasRoom() {
		h.Assign(&share, 4)
	}
	if h.InFlight() != handoutsMin || !h.IsAhead(share, 4) || h.IsAhead(Share{}, 4) {
		t.Fatalf("%+v, with share %+v", h, share)
	}
	h.Settle(h.NextTurn()-1, 0, 0, true)
	h.Settle(1, 0, 0, false)
	if h.InFlight() != 0 || h.extra != 1 {
		t.Fatalf("after the acks: %+v", h)
	}
}

func TestTheAllowanceFollowsTheRateAndExpires(t *testing.T) {
	var a Allowance
	a.OnAck(start, 100_000, 0, time.Second, 2)
	a.OnNarrow(start)
	if got := a.Bytes(start); got != 500_000 || !a.Narrow(start) {
		t.Fatalf("%d bytes for 50 kB/s to each receiver", got)
	}
	if later := start.Add(allowanceTime); a.Bytes(later) != allowanceMin || a.Narrow(later) {
		t.Fatal("the sample does not expire")
	}
}

func TestAnAwaitedMessageHoldsTheSendBufferUntilItsDeadline(t *testing.T) {
	var b SendBuffer
	b.Append(math.MaxInt32)
	b.Await(start, 1, b.Append(math.MaxInt32), time.Second)
	b.Append(600) // the offsets wrap around
	if b.Displaces(399, 1000) || !b.Displaces(400, 1000) {
		t.Fatal("the buffer should have room for 399 bytes")
	}
	b.Tick(b.Deadline())
	if b.Displaces(400, 1000) {
		t.Fatal("the buffer is still full")
	}
}

func TestOnlySlowChunksPostponePulls(t *testing.T) {
	for interval, want := range map[time.Duration]time.Duration{time.Millisecond: 0, time.Second: TimeoutMax} {
		var b Backlog
		now := start
		for i := range 5 {
			now = now.Add(interval)
			b.OnPushed(now, 0, i == 0)
		}
		if got := max(b.Until().Sub(now), 0); got != want {
			t.Fatalf("a chunk every %v: pulls wait %v, want %v", interval, got, want)
		}
	}
}
