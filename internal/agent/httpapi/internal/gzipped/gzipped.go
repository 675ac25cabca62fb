// Package gzipped writes gzip (RFC 1952) in parts that are compressed one by one.
//
// A compressor takes about a megabyte. Here none is held between two parts, so a reader that stalls costs nothing,
// and a part that a cache has dropped can be made again by itself. Together the parts are one gzip member,
// since some HTTP clients ignore all members but the first.
package gzipped

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"sync"

	"github.com/klauspost/compress/flate"
)

// Level is how hard a text is compressed.
type Level uint8

// The levels.
const (
	None  Level = 0               // the text stays as it is; no [Stream] has this level
	Fast  Level = flate.BestSpeed // for data that may not compress well, on which Small is slower than a LAN
	Small Level = 5               // the default of the compressor; 6 takes half as long again
)

// header says: deflate, no name, no time, unknown system.
const header = "\x1f\x8b\x08\x00\x00\x00\x00\x00\x00\xff"

// A part may refer to the last tailBytes of the one before it. Otherwise each part of a list spells out its first item,
// which adds a seventh to 1,000 instances. Only the first tailsMax parts leave a tail, which bounds a stream's memory.
const (
	tailBytes = 2 << 10
	tailsMax  = 16
)

type compressor struct {
	deflate *flate.Writer
	out     bytes.Buffer
}

var (
	compressors [Small + 1]sync.Pool // by level
	// inUse bounds the compressors, since one change may answer thousands of different queries at once.
	inUse = make(chan struct{}, 4)
)

// Stream compresses one text. It is not safe for concurrent use.
type Stream struct {
	Level Level

	parts    int // that the fields below cover
	checksum uint32
	length   uint32 // modulo 2^32
	tails    [][]byte
}

// Next is [Stream.Part] for the first part that has not been made yet.
func (s *Stream) Next(text []byte, last bool) []byte { return s.Part(s.parts, text, last) }

// Part returns the compressed form of the part with an index. All parts before it must have been made.
// A part may be made again from the same text, and then has the same bytes.
func (s *Stream) Part(index int, text []byte, last bool) []byte {
	return s.part(index, text, last, s.Level)
}

// SecretPart is [Stream.Part] for a text of which sizes must reveal only the length. It is stored as it is, and no
// other part refers to it.
func (s *Stream) SecretPart(index int, text []byte, last bool) []byte {
	return s.part(index, text, last, None)
}

func (s *Stream) part(index int, text []byte, last bool, level Level) []byte {
	if index == s.parts {
		s.parts++
		s.checksum = crc32.Update(s.checksum, crc32.IEEETable, text)
		s.length += uint32(len(text))
		if index < tailsMax && !last {
			var tail []byte
			if level != None {
				tail = bytes.Clone(text[max(len(text)-tailBytes, 0):])
			}
			s.tails = append(s.tails, tail)
		}
	}

	inUse <- struct{}{}
	defer func() { <-inUse }()
	c, reused := compressors[level].Get().(*compressor)
	if !reused {
		c = new(compressor)
		c.deflate, _ = flate.NewWriter(nil, int(level)) // the level is valid
	}
	defer compressors[level].Put(c)
	c.out.Reset()
	var tail []byte
	if index > 0 && index <= len(s.tails) {
		tail = s.tails[index-1]
	}
	c.deflate.ResetDict(&c.out, tail)

	// Writes to a buffer never fail.
	if index == 0 {
		c.out.WriteString(header)
	}
	_, _ = c.deflate.Write(text)
	if last {
		_ = c.deflate.Close()
		_ = binary.Write(&c.out, binary.LittleEndian, []uint32{s.checksum, s.length})
	} else {
		_ = c.deflate.Flush() // ends at a whole byte, where the next part can begin
	}
	return bytes.Clone(c.out.Bytes())
}
