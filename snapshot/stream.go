package snapshot

import (
	"bufio"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"
	"slices"
)

// blockSize is the unit in which most disks and file systems write and lose data.
const blockSize = 4096

// source reads a file, which seems to end at the first error.
type source struct {
	file io.Reader
	size int64 // how much was read
	err  error // nil at the real end
}

// Read implements [io.Reader].
func (s *source) Read(b []byte) (int, error) {
	if s.err != nil {
		return 0, io.EOF
	}
	n, err := s.file.Read(b)
	s.size += int64(n)
	if err != nil && !errors.Is(err, io.EOF) {
		s.err = err
	}
	if err != nil {
		return n, io.EOF
	}
	return n, nil
}

// streamSnapshot is [parseSnapshot] for a [source] with a whole header. It gives each record memory of its own.
// Only the search behind a fault needs the file in one piece.
func streamSnapshot(in *bufio.Reader) (records []Record, offset int64, err error) {
	read := [][]byte{readAfter(in, nil, headerSize)}
	for {
		head, err := in.Peek(4)
		if err != nil || binary.BigEndian.Uint32(head) > MaxPayload {
			break
		}
		last := read[len(read)-1]
		b := readAfter(in, last[len(last)-crc32.Size:], 5+int(binary.BigEndian.Uint32(head))+crc32.Size)
		read = append(read, b[crc32.Size:])
		r, _, err := recordAt(b, crc32.Size)
		if err != nil {
			break
		}
		if r.Type == endType {
			_, atEnd := in.Peek(1)
			if atEnd != nil && int64(binary.BigEndian.Uint32(r.Payload)) == int64(len(records)) {
				return records, 0, nil
			}
			break
		}
		records = append(records, r)
	}
	rest, _ := io.ReadAll(in) // a source has no errors
	return parseSnapshot(slices.Concat(append(read, rest)...))
}

// readAfter returns a copy of prefix, followed by the next size bytes or all that are left.
func readAfter(in io.Reader, prefix []byte, size int) []byte {
	b := make([]byte, len(prefix)+size)
	n, _ := io.ReadFull(in, b[copy(b, prefix):])
	return b[:len(prefix)+n]
}
