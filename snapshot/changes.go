package snapshot

import (
	"bufio"
	"encoding/binary"
	"hash/crc32"
	"io"
	"sync"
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

// changes writes a file of changes. The buffered writer keeps the first error, which commit returns.
type changes struct {
	file    File
	w       *bufio.Writer // nil between batches, unless it has an error
	seed    uint32
	size    int64
	scratch [8]byte
}

// writers has the buffers of batches. The garbage collector frees them when a log is idle.
var writers = sync.Pool{New: func() any { return bufio.NewWriterSize(nil, writeBuffer) }}

func (c *changes) frame(kind uint8, payload []byte) {
	if c.w == nil {
		c.w = writers.Get().(*bufio.Writer)
		c.w.Reset(c.file)
	}
	head := append(binary.BigEndian.AppendUint32(c.w.AvailableBuffer(), uint32(len(payload))), kind)
	sum := headSum(c.seed, c.size, head, &c.scratch)
	_, _ = c.w.Write(binary.BigEndian.AppendUint32(head, sum))
	_, _ = c.w.Write(payload)
	_, _ = c.w.Write(binary.BigEndian.AppendUint32(c.w.AvailableBuffer(), crc32.Update(sum, castagnoli, payload)))
	c.size += int64(frameHead + len(payload) + crc32.Size)
}

// commit ends a batch, and makes it durable.
func (c *changes) commit(end mark) error {
	c.frame(endType, []byte{byte(end)})
	if err := c.w.Flush(); err != nil {
		return err
	}
	if err := c.file.Sync(); err != nil {
		return err
	}
	c.frame(endType, []byte{byte(markSynced)})
	if c.w.Flush() == nil { // otherwise this batch is durable, and the next one gets the error
		c.w.Reset(nil)
		writers.Put(c.w)
		c.w = nil
	}
	return nil
}

// parseChanges reads the frames of a file. It returns the records of all batches that were or may
// have been acknowledged, and the offset of the first damage among them, or 0. tail is the same for the
// frames behind them, unless the content merely ends inside one. found is whether there is any valid frame.
func parseChanges(in *bufio.Reader, seed uint32) (records []Record, sealed bool, damage, tail int64, found bool) {
	var (
		scratch [8]byte
		gap     int64 // the first bad frame behind the last markSynced
		gapEnd  int64 // the end of that frame, or of its head if that is bad
		used    int64 // the end of the content: only filler has been read since
		whole   int   // how many records count
	)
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
		case gap == 0:
			whole, sealed = len(records), mark(r.Payload[0]) == markSealed
		}
		at, found = next, found || ok
	}
	if used < gapEnd {
		gap = 0
	}
	return records[:whole], sealed, damage, gap, found
}

// withoutFiller returns the length of b without the filler at its end.
func withoutFiller(b []byte) int {
	n := len(b)
	for n > 0 && b[n-1] == fillerByte {
		n--
	}
	return n
}
