package snapshot

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"
	"sync"

	"github.com/hearsay-gossip/hearsay/internal/base/errno"
)

// A file of changes has the header of a snapshot with format 2, and then frames:
//
//	width
//	4      length n of the payload
//	1      type of the record; 0 for a mark, whose payload is one byte
//	4      CRC-32C of the cluster ID, the generation, the offset of the frame, and the two above
//	n      payload
//	4      CRC-32C of the payload, continued from the checksum before it
//
// A frame is valid only at its own offset of its own file. It does not depend on other frames, so a
// reader finds the next one behind any damage. Unless the file was closed, any number of fillerByte may
// follow the last frame.
const (
	formatChanges = 2
	frameHead     = 4 + 1 + 4
)

// mark is a frame that is no record.
type mark byte

const (
	// markEnd ends a batch.
	markEnd mark = iota + 1
	// markSealed ends the last batch, which leads to the snapshot of the next generation.
	markSealed
	// markSynced says that all before it was durable. A bad frame before it is damage; one behind
	// the last such mark is a write that a crash has interrupted, and that was never acknowledged.
	markSynced
)

func frameSeed(id Identity, generation uint64) uint32 {
	return crc32.Checksum(binary.BigEndian.AppendUint64(id.Cluster[:], generation), castagnoli)
}

// headSum returns the checksum of the length and the type of a frame.
func headSum(seed uint32, offset int64, head []byte, scratch *[8]byte) uint32 {
	binary.BigEndian.PutUint64(scratch[:], uint64(offset))
	return crc32.Update(crc32.Update(seed, castagnoli, scratch[:]), castagnoli, head)
}

// syncStep bounds what is left to one sync. A write only fills the page cache, so the only sync of a large file would
// take as long as the whole file. That looks like a hang, and the syncs of other files queue behind it.
const syncStep = 2 << 20

// changes writes a file of changes.
//
// It keeps all that is not durable, so that it can write that again if the disk was full. Otherwise the next save would
// have to be a snapshot, for which a nearly full disk has no room.
type changes struct {
	file File
	seed uint32
	size int64 // of all frames

	// unsynced has the frames since the last sync, of which the file has taken the first written bytes. It is nil
	// between batches, when only mark is unsynced.
	unsynced *bytes.Buffer
	written  int
	mark     []byte
	refused  bool  // the disk had no room for the last batch
	err      error // after which the file must not be written again
	scratch  [8]byte
}

// buffers has the buffers of batches. The garbage collector frees them when a log is idle.
var buffers = sync.Pool{New: func() any { return new(bytes.Buffer) }}

// frame adds a frame to the batch. commit returns the error, if there is one.
func (c *changes) frame(kind uint8, payload []byte) {
	if c.unsynced == nil {
		c.unsynced = buffers.Get().(*bytes.Buffer)
		c.unsynced.Write(c.mark)
	}
	if c.err == nil && c.unsynced.Len() >= syncStep {
		c.err = c.sync()
	}
	if c.err != nil {
		return
	}
	b := c.unsynced
	head := append(binary.BigEndian.AppendUint32(b.AvailableBuffer(), uint32(len(payload))), kind)
	sum := headSum(c.seed, c.size, head, &c.scratch)
	b.Write(binary.BigEndian.AppendUint32(head, sum))
	b.Write(payload)
	b.Write(binary.BigEndian.AppendUint32(b.AvailableBuffer(), crc32.Update(sum, castagnoli, payload)))
	c.size += int64(frameHead + len(payload) + crc32.Size)
}

// commit ends a batch, and makes it durable. Unless an error is also in c.err, the next commit makes up for this one.
func (c *changes) commit(end mark) error {
	c.frame(endType, []byte{byte(end)})
	if c.err != nil {
		return c.err
	}
	err := c.sync()
	c.refused = err != nil
	if err != nil {
		return err
	}
	c.frame(endType, []byte{byte(markSynced)})
	_ = c.write() // this batch is durable, and the next one gets the error
	c.mark = append(c.mark[:0], c.unsynced.Bytes()...)
	c.unsynced.Reset()
	buffers.Put(c.unsynced)
	c.unsynced = nil
	return nil
}

// write gives the file the frames that it lacks.
func (c *changes) write() error {
	_, err := c.file.Write(c.unsynced.Bytes()[c.written:])
	switch {
	case err == nil:
		c.written = c.unsynced.Len()
	case errors.As(err, new(errno.Rewound)):
		c.written = 0
	default:
		c.err = err
	}
	return err
}

// sync makes all frames durable.
func (c *changes) sync() error {
	if err := c.write(); err != nil {
		return err
	}
	if c.err = c.file.Sync(); c.err != nil {
		return c.err
	}
	c.unsynced.Reset()
	c.written = 0
	return nil
}

// extent says how much of a file of changes counts.
type extent struct {
	durable int64 // all before this offset is known to be durable
	end     int64 // of the last whole batch, with its marks
}

// parseChanges reads the frames of a file. It returns the records of all batches that were or may
// have been acknowledged, and the offset of the first damage among them, or 0. tail is the same for the
// frames behind them, unless the content merely ends inside one. found is whether there is any valid frame.
func parseChanges(in *bufio.Reader, seed uint32) (records []Record, valid extent, sealed bool, damage, tail int64, found bool) {
	var (
		scratch [8]byte
		gap     int64 // the first bad frame behind the last markSynced
		gapEnd  int64 // the end of that frame, or of its head if that is bad
		used    int64 // the end of the content: only filler has been read since
		whole   int   // how many records count
	)
	valid = extent{headerSize, headerSize}
	_, _ = in.Discard(headerSize) // a shorter file has no frame
	for at := int64(headerSize); ; {
		head, err := in.Peek(frameHead)
		if err != nil {
			break
		}
		length, sum := binary.BigEndian.Uint32(head), binary.BigEndian.Uint32(head[5:])
		r, next, ok := Record{Type: head[4]}, at+1, false
		read := head
		if length <= MaxPayload && sum == headSum(seed, at, head[:5], &scratch) {
			end := frameHead + int(length)
			frame := make([]byte, end+crc32.Size)
			if _, err := io.ReadFull(in, frame); err != nil {
				break
			}
			r.Payload, next = frame[frameHead:end:end], at+int64(len(frame))
			ok = binary.BigEndian.Uint32(frame[end:]) == crc32.Update(sum, castagnoli, r.Payload)
			read = frame
		} else {
			_, _ = in.Discard(1) // it is in the buffer
		}
		if n := withoutFiller(read); n > 0 {
			used = at + int64(n)
		}
		switch {
		case !ok || r.Type == endType && length != 1:
			if gap == 0 {
				gap, gapEnd = at, at+int64(len(read))
			}
		case r.Type != endType:
			records = append(records, r)
		case mark(r.Payload[0]) == markSynced:
			if damage == 0 {
				damage = gap
			}
			gap, whole = 0, len(records)
			valid = extent{at, next}
		case gap == 0:
			whole, sealed = len(records), mark(r.Payload[0]) == markSealed
			valid.end = next
		}
		at, found = next, found || ok
	}
	if used < gapEnd {
		gap = 0
	}
	return records[:whole], valid, sealed, damage, gap, found
}

// withoutFiller returns the length of b without the filler at its end.
func withoutFiller(b []byte) int {
	n := len(b)
	for n > 0 && b[n-1] == fillerByte {
		n--
	}
	return n
}
