package streams

import "github.com/hearsay-gossip/hearsay/internal/wire"

// queue holds the frames that wait on one link, in two classes. Control frames go first, so that
// joins and anti-entropy need not wait for large messages. But every fifth frame is a bulk frame
// if one waits.
type queue struct {
	of     [classes]frames
	passed int // control frames that were sent while a bulk frame waited
}

// class is the kind of a frame.
type class uint8

const (
	// control: everything that keeps the cluster together, such as the member list for a node
	// that joins.
	control class = iota
	// bulk: parts of large messages, and large answers to queries.
	bulk
	classes
)

const (
	// controlTurns is how many control frames are sent before a waiting one of bulk. While a joiner
	// gets its view in frames of 64 KiB, chunks of 32 KiB then take a ninth of the link. With more
	// turns, large messages would wait long.
	controlTurns = 4
	// bulkQueueMax bounds the bytes of bulk frames that wait for one peer. It is four times what
	// the core has in flight to a peer, so only answers to queries can reach it.
	bulkQueueMax = 4 << 20
)

// outFrame is one frame to be sent. Frames with a part of the same large message share the
// memory of their tails.
type outFrame struct{ head, tail []byte }

func newFrame(payload, tail []byte) outFrame {
	head := make([]byte, 0, wire.FrameHeaderSize+len(payload))
	head = wire.AppendFrameHeader(head, len(payload)+len(tail))
	return outFrame{append(head, payload...), tail}
}

func (f *outFrame) size() int { return len(f.head) + len(f.tail) }

// frames is a queue of one class.
type frames struct {
	queue []outFrame
	bytes int
}

// classOf returns the class of a payload. Its first message decides, since the core never mixes
// the two.
func classOf(payload []byte) class {
	if t, _, _, err := wire.Next(payload); err == nil && (t == wire.TypeRelay || t == wire.TypeAnswer || t == wire.TypeDirect) {
		return bulk
	}
	return control
}

// len returns how many frames wait.
func (q *queue) len() int {
	return len(q.of[control].queue) + len(q.of[bulk].queue)
}

// bytes returns the size of the frames that wait.
func (q *queue) bytes() int { return q.of[control].bytes + q.of[bulk].bytes }

// room reports whether a frame may be added.
func (q *queue) room(c class, size int) bool {
	bound := controlQueueMax
	if c == bulk {
		bound = bulkQueueMax
	}
	return q.of[c].bytes+size <= bound
}

func (q *queue) push(c class, frame outFrame) {
	f := &q.of[c]
	f.queue = append(f.queue, frame)
	f.bytes += frame.size()
}

// pop removes the next frame and returns it. There must be one.
func (q *queue) pop() outFrame {
	first, second := &q.of[control], &q.of[bulk]
	switch {
	case len(second.queue) == 0:
		q.passed = 0
		return first.pop()
	case len(first.queue) == 0 || q.passed >= controlTurns:
		q.passed = 0
		return second.pop()
	}
	q.passed++
	return first.pop()
}

// popRun is pop, but also removes the small control frames that follow, so that all take one write and often one
// packet. It returns them as one frame, and their number.
func (q *queue) popRun() (run outFrame, count int) {
	run, count = q.pop(), 1
	for next := &q.of[control]; len(next.queue) > 0 && len(q.of[bulk].queue) == 0; count++ {
		if len(run.tail) > 0 || run.size()+next.queue[0].size() > chunkSize {
			break
		}
		f := q.pop()
		run = outFrame{append(run.head, f.head...), f.tail}
	}
	return run, count
}

func (f *frames) pop() outFrame {
	frame := f.queue[0]
	f.queue[0] = outFrame{}
	f.queue = f.queue[1:]
	f.bytes -= frame.size()
	return frame
}
