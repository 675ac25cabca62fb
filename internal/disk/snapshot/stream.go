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

// source reads a file without errors. Blocks that cannot be read seem to hold zeros, which the checksums find. If the
// file cannot seek, it seems to end at the first error.
type source struct {
	file  io.Reader
	size  int64 // how much was read
	zeros int64 // how many are due before the next read of the file
	lost  int64 // how many bytes were skipped since the last read that succeeded
	ended bool

	err    error // the first
	failed int64 // its offset
}

// Read implements [io.Reader].
func (s *source) Read(b []byte) (int, error) {
	if s.zeros > 0 {
		n := min(int64(len(b)), s.zeros)
		clear(b[:n])
		s.size += n
		s.zeros -= n
		return int(n), nil
	}
	if s.ended {
		return 0, io.EOF
	}
	n, err := s.file.Read(b)
	s.size += int64(n)
	if n > 0 {
		s.lost = 0
	}
	switch {
	case errors.Is(err, io.EOF):
		s.ended = true
	case err != nil:
		if s.err == nil {
			s.err, s.failed = err, s.size
		}
		s.ended = !s.skip()
	}
	return n, nil
}

// skip passes over the block that cannot be read, and reports whether it can. A disk may take many seconds for each
// such read, so the steps grow with the damage.
func (s *source) skip() bool {
	file, canSeek := s.file.(io.Seeker)
	if !canSeek {
		return false
	}
	end, err := file.Seek(0, io.SeekEnd)
	next := min(end, (s.size+s.lost/8)/blockSize*blockSize+blockSize)
	if err != nil || next <= s.size {
		return false
	}
	if _, err := file.Seek(next, io.SeekStart); err != nil {
		return false
	}
	s.zeros = next - s.size
	s.lost += s.zeros
	return true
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
