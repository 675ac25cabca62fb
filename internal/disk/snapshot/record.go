package snapshot

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"

	"github.com/hearsay-gossip/hearsay/member"
)

// Identity says which cluster and node the state in a directory belongs to. Both are in
// every header.
type Identity struct {
	Cluster [16]byte
	Node    member.NodeID
}

// Record is one opaque piece of state.
type Record struct {
	Type    uint8 // 1 to 255, the caller's; 0 is refused
	Payload []byte
}

const (
	magic      = "hearsay\x1a" // ends in a byte that no text has
	format     = 1
	headerSize = 8 + 4 + 16 + 16 + 8 + 4
	endType    = 0
	endLength  = 4

	// MaxPayload is the largest payload of one record, so that a damaged length cannot make a
	// reader allocate much more. Most records are a thousandth of it.
	MaxPayload = 16 << 20

	writeBuffer = 64 << 10
)

// Errors of the content of a file. [Damage] wraps the first five.
var (
	ErrHeader   = errors.New("header is not a snapshot's")
	ErrChecksum = errors.New("checksum does not match")
	ErrLength   = errors.New("length is out of bounds")
	ErrShort    = errors.New("file ends inside a record")
	ErrTrailing = errors.New("bytes after the end record")

	// ErrFormat refuses a file that a later release wrote.
	ErrFormat = errors.New("format is unknown to this release")
	// ErrIdentity refuses a directory of another node or cluster.
	ErrIdentity = errors.New("snapshot belongs to another node or cluster")
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// encodeHeader returns the header of a generation and its checksum. The checksum of the first
// record continues from it.
func encodeHeader(id Identity, format uint32, generation uint64) ([]byte, uint32) {
	b := make([]byte, 0, headerSize)
	b = append(b, magic...)
	b = binary.BigEndian.AppendUint32(b, format)
	b = append(b, id.Cluster[:]...)
	b = append(b, id.Node[:]...)
	b = binary.BigEndian.AppendUint64(b, generation)
	sum := crc32.Checksum(b, castagnoli)
	return binary.BigEndian.AppendUint32(b, sum), sum
}

// encoder writes one file. The buffered writer keeps the first error, which finish returns.
type encoder struct {
	w     *bufio.Writer
	sum   uint32
	count uint32
}

func newEncoder(w io.Writer, id Identity, generation uint64) *encoder {
	e := &encoder{w: bufio.NewWriterSize(w, writeBuffer)}
	var header []byte
	header, e.sum = encodeHeader(id, format, generation)
	e.put(header)
	return e
}

// put writes to the buffered writer, which keeps an error until Flush.
func (e *encoder) put(b []byte) { _, _ = e.w.Write(b) }

// record writes one record. An error is about the record and not about the disk.
func (e *encoder) record(r Record) error {
	if err := r.check(); err != nil {
		return fmt.Errorf("record %d: %w", e.count, err)
	}
	e.frame(r.Type, r.Payload)
	e.count++
	return nil
}

// check returns an error if a record cannot be saved.
func (r Record) check() error {
	if r.Type == endType {
		return ErrType
	}
	if len(r.Payload) > MaxPayload {
		return fmt.Errorf("%d bytes: %w", len(r.Payload), ErrTooLarge)
	}
	return nil
}

func (e *encoder) frame(kind uint8, payload []byte) {
	var head [5]byte
	binary.BigEndian.PutUint32(head[:], uint32(len(payload)))
	head[4] = kind
	e.sum = crc32.Update(e.sum, castagnoli, head[:])
	e.sum = crc32.Update(e.sum, castagnoli, payload)
	e.put(head[:])
	e.put(payload)
	e.put(binary.BigEndian.AppendUint32(nil, e.sum))
}

// finish writes the end record, and returns the first error of the disk.
func (e *encoder) finish() error {
	e.frame(endType, binary.BigEndian.AppendUint32(nil, e.count))
	return e.w.Flush()
}

// clusterIn returns the cluster that the header of a file names, whichever node has written it.
func clusterIn(b []byte) (cluster [16]byte, err error) {
	switch {
	case len(b) < headerSize:
		return cluster, ErrShort
	case string(b[:8]) != magic:
		return cluster, ErrHeader
	case binary.BigEndian.Uint32(b[headerSize-4:]) != crc32.Checksum(b[:headerSize-4], castagnoli):
		return cluster, ErrChecksum
	}
	return [16]byte(b[12:28]), nil
}
