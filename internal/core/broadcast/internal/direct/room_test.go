package direct

import (
	"slices"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/broadcast/internal/drop"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// crowd is a receiver with room for one message, and senders that are numbered.
type crowd struct {
	Receiver
	now      member.Time
	resumed  []byte // the sender of each chunk that has left the line
	bodiless int
}

const crowdSize = 4 * wire.ChunkSize // of each message

func newCrowd() *crowd {
	return &crowd{Receiver: NewReceiver(crowdSize, crowdSize, new(drop.Counts)), now: 1}
}

// send gives the receiver some chunks of a sender's first message, and reports whether it acknowledges the last one.
func (c *crowd) send(sender byte, chunks ...int) (ok bool) {
	for _, chunk := range chunks {
		d := wire.Direct{Epoch: 1, Seq: 1, Floor: 1, Chunked: true, Chunk: chunk, Size: crowdSize, Body: make([]byte, wire.ChunkSize)}
		_, _, ok = c.Take(c.now, member.NodeID{sender}, &d)
	}
	return ok
}

func (c *crowd) pass(d time.Duration) {
	for end := c.now.Add(d); ; c.now = c.Deadline() {
		c.Tick(c.now, func(from member.NodeID, d *wire.Direct) {
			c.resumed = append(c.resumed, from[0])
			if d.Body == nil {
				c.bodiless++
			} else {
				c.Take(c.now, from, d)
			}
		})
		if c.Deadline() > end {
			c.now = end
			return
		}
	}
}

func TestWaitingMessagesStartInOrderAsSoonAsThereIsRoom(t *testing.T) {
	c := newCrowd()
	if !c.send(1, 0) || c.send(3, 0, 0) || c.send(2, 0) {
		t.Fatal("only the first message should have room")
	}
	for _, sender := range []byte{1, 3, 2} {
		c.send(sender, 1, 2, 3)
		c.pass(0)
	}
	if !slices.Equal(c.resumed, []byte{3, 2}) || len(c.room.admitted)+len(c.room.line)+c.room.parked > 0 {
		t.Errorf("resumed %v, and left %+v", c.resumed, c.room)
	}
}

func TestTheRoomOfAnAbandonedMessageIsFreeAtOnce(t *testing.T) {
	for cause, abandon := range map[string]func(*crowd){
		"a higher floor": func(c *crowd) { c.Take(c.now, member.NodeID{1}, &wire.Direct{Epoch: 1, Seq: 2, Floor: 2}) },
		"a restart":      func(c *crowd) { c.Take(c.now, member.NodeID{1}, &wire.Direct{Epoch: 2, Seq: 1, Floor: 1}) },
		"a death":        func(c *crowd) { c.Gone(member.NodeID{1}) },
	} {
		c := newCrowd()
		c.send(1, 0)
		c.send(2, 0)
		abandon(c)
		c.pass(0)
		if !slices.Equal(c.resumed, []byte{2}) {
			t.Errorf("after %s, the resumed senders are %v", cause, c.resumed)
		}
	}
}

func TestSlowMessagesDelayOthersForOneTurnUntilTheMemoryIsFull(t *testing.T) {
	c := newCrowd()
	for sender := range byte(roomsMax + 1) {
		c.send(sender, 0)
	}
	for i := range 10 {
		if want := min(i+1, roomsMax); len(c.room.admitted) != want {
			t.Fatalf("%d messages are admitted after %d turns, want %d", len(c.room.admitted), i, want)
		}
		for sender := range byte(roomsMax) {
			c.send(sender, 0)
		}
		c.pass(turn)
	}
	c.pass(stalledAfter)
	if !c.send(roomsMax, 1) || len(c.room.admitted) != roomsMax {
		t.Errorf("one stalled message should have made way; %d are admitted, and %d wait", len(c.room.admitted), len(c.room.line))
	}
}

func TestTheLineKeepsNoMoreThanOneRoomOfChunks(t *testing.T) {
	c := newCrowd()
	for sender := range byte(4) {
		c.send(sender, 0, 1)
	}
	if c.room.parked != crowdSize {
		t.Errorf("%d bytes are parked", c.room.parked)
	}
	c.pass(2 * assemblyIdle)
	if len(c.resumed) != 6 || c.bodiless != 2 || len(c.room.admitted)+len(c.room.line)+c.room.parked > 0 {
		t.Errorf("resumed %v with %d bodies missing, and left %+v", c.resumed, c.bodiless, c.room)
	}
}

func TestAMessageOfOneChunkNeedsNoRoom(t *testing.T) {
	c := newCrowd()
	c.send(1, 0)
	d := wire.Direct{Epoch: 1, Seq: 1, Floor: 1, Chunked: true, Size: 5000, Body: make([]byte, 5000)}
	if content, _, _ := c.Take(c.now, member.NodeID{2}, &d); len(content) != 5000 {
		t.Errorf("got %d bytes", len(content))
	}
}

func TestAFullInboxStillTakesTheMessageAtItsFloor(t *testing.T) {
	c := newCrowd()
	for seq := range uint64(takenMax) {
		c.Take(c.now, member.NodeID{1}, &wire.Direct{Epoch: 1, Seq: 2 + seq, Floor: 1})
	}
	if !c.send(1, 0, 1, 2, 3) {
		t.Error("the floor can never rise")
	}
}

func TestShortAndLongMessagesShareAStreamEvenly(t *testing.T) {
	p := newPair()
	p.start(1 << 20)
	for range 100 {
		p.start(4096)
	}
	var bytes [classEnd]int
	const window = 8 * wire.ChunkSize
	for d := p.out.Ready(wire.LaneBulk, window); d != nil; d = p.out.Ready(wire.LaneBulk, window) {
		bytes[d.class] += len(p.next(d).Body)
	}
	if bytes != [classEnd]int{window / 2, window / 2} {
		t.Errorf("short and long messages got %v of %d bytes", bytes, window)
	}
}
