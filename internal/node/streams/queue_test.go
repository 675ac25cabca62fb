package streams

import (
	"slices"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/wire"
)

func TestControlFramesPassBulkButDoNotStarveIt(t *testing.T) {
	var q queue
	for i := range byte(10) {
		q.push(bulk, outFrame{head: []byte{100 + i}})
	}
	for i := range byte(10) {
		q.push(control, outFrame{head: []byte{i}})
	}
	var order []byte
	for q.len() > 0 {
		order = append(order, q.pop().head...)
	}
	want := []byte{0, 1, 2, 3, 100, 4, 5, 6, 7, 101, 8, 9, 102, 103, 104, 105, 106, 107, 108, 109}
	if !slices.Equal(order, want) {
		t.Errorf("frames leave as %v, want %v", order, want)
	}
	if q.bytes() != 0 {
		t.Errorf("%d bytes in an empty queue", q.bytes())
	}
}

func TestControlFindsRoomBesideAFullBulkQueue(t *testing.T) {
	var q queue
	q.push(bulk, outFrame{head: make([]byte, bulkQueueMax)})
	if q.room(bulk, 1) {
		t.Error("a full bulk queue has room for more")
	}
	if !q.room(control, controlQueueMax) {
		t.Error("a full bulk queue leaves no room for control frames")
	}
	q.push(control, outFrame{head: make([]byte, controlQueueMax)})
	if q.room(control, 1) {
		t.Error("a full control queue has room for more")
	}
}

func TestLargeMessagesAndAnswersAreBulk(t *testing.T) {
	for message, want := range map[wire.Message]class{
		&wire.Relay{}: bulk, &wire.Answer{}: bulk, &wire.Join{}: control, &wire.Pull{}: control,
	} {
		if got := classOf(wire.Append(nil, message)); got != want {
			t.Errorf("%s is of class %d, want %d", message.Type(), got, want)
		}
	}
	if got := classOf(nil); got != control {
		t.Errorf("an empty frame is of class %d, want control", got)
	}
}

func TestSmallControlFramesShareAWrite(t *testing.T) {
	var q queue
	for _, f := range []outFrame{{head: []byte{1}}, {[]byte{2}, []byte{3}}, {head: []byte{4}}, {head: make([]byte, chunkSize)}} {
		q.push(control, f)
	}
	if run, count := q.popRun(); count != 2 || !slices.Equal(slices.Concat(run.head, run.tail), []byte{1, 2, 3}) {
		t.Errorf("the first write has %d frames: %v", count, run)
	}
	if _, count := q.popRun(); count != 1 || q.bytes() != chunkSize {
		t.Errorf("the second write has %d frames, and leaves %d bytes", count, q.bytes())
	}
}
