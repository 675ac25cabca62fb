// Package backup is the file in which a whole map is saved and restored.
//
// The file begins with the line "hearsay map 1", whose number is the format. Blocks follow, and an empty block ends the file:
//
//	width
//	4      length n of the entries
//	n      entries: each has a key and a value after their lengths, and the time of its expiry in Unix microseconds, or 0; all numbers are varints
//	4      CRC-32C of the length and the entries, continued from the checksum of the block before
//
// Integers of a fixed width are big-endian. A reader uses no entry of a block before it has verified the block.
package backup

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"strings"

	"github.com/hearsay-gossip/hearsay/shard/internal/field"
	"github.com/hearsay-gossip/hearsay/shard/internal/message"
)

const (
	magic     = "hearsay map "
	firstLine = magic + "1\n"
	// blockBytes is the size at which a block takes no further entries.
	blockBytes = 256 << 10
	blockMax   = blockBytes + message.KeyMax + message.AnswerMax + 3*binary.MaxVarintLen64
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Errors of a file.
var (
	errForeign   = errors.New("this is no backup of a map")
	errFormat    = errors.New("a later release has written this backup")
	errTruncated = fmt.Errorf("the backup is truncated: %w", io.ErrUnexpectedEOF)
	errDamaged   = errors.New("the backup is damaged")
)

// IsBad reports whether an error says that a file is no complete backup.
func IsBad(err error) bool {
	return errors.Is(err, errForeign) || errors.Is(err, errFormat) || errors.Is(err, errTruncated) || errors.Is(err, errDamaged)
}

// Writer writes a file. Only Close makes that complete.
type Writer struct {
	to    io.Writer
	block []byte // with what precedes it
	start int    // of the block
	sum   uint32
}

// NewWriter returns a writer that has written nothing yet.
func NewWriter(to io.Writer) *Writer {
	return &Writer{to: to, block: append([]byte(firstLine), 0, 0, 0, 0), start: len(firstLine)}
}

// Add adds an entry.
func (w *Writer) Add(e message.Entry) error {
	w.block = field.AppendNumbers(field.AppendText(field.AppendText(w.block, e.Key), e.Value), e.Expires)
	if len(w.block) < blockBytes {
		return nil
	}
	return w.flush()
}

func (w *Writer) flush() error {
	binary.BigEndian.PutUint32(w.block[w.start:], uint32(len(w.block)-w.start-4))
	w.sum = crc32.Update(w.sum, castagnoli, w.block[w.start:])
	w.block = binary.BigEndian.AppendUint32(w.block, w.sum)
	_, err := w.to.Write(w.block)
	w.block, w.start = w.block[:4], 0
	return err
}

// Close writes the last entries and the end of the file.
func (w *Writer) Close() error {
	if len(w.block) > w.start+4 {
		if err := w.flush(); err != nil {
			return err
		}
	}
	return w.flush()
}

// Read calls each with the entries of a file, until that fails.
func Read(r io.Reader, each func(message.Entry) error) error {
	from := bufio.NewReader(r)
	line := make([]byte, len(firstLine))
	n, err := io.ReadFull(from, line)
	switch read := string(line[:n]); {
	case strings.HasPrefix(firstLine, read) && err != nil:
		return describe(err)
	case !strings.HasPrefix(read, magic):
		return errForeign
	case read != firstLine:
		return errFormat
	}
	for sum := uint32(0); ; {
		var in field.Reader[string]
		if in.Rest, sum, err = readBlock(from, sum); err != nil {
			return err
		}
		if !in.More() {
			return checkEnd(from)
		}
		for in.More() {
			e := message.Entry{Key: in.Text(), Value: in.Text(), Found: true, Expires: in.Number()}
			if in.Err != nil {
				return errDamaged
			}
			if err := each(e); err != nil {
				return err
			}
		}
	}
}

func readBlock(from *bufio.Reader, before uint32) (entries string, sum uint32, _ error) {
	head, err := from.Peek(4)
	if err != nil {
		return "", 0, describe(err)
	}
	length := binary.BigEndian.Uint32(head)
	if length > blockMax {
		return "", 0, errDamaged
	}
	block := make([]byte, 4+length+crc32.Size)
	if _, err := io.ReadFull(from, block); err != nil {
		return "", 0, describe(err)
	}
	sum = crc32.Update(before, castagnoli, block[:4+length])
	if sum != binary.BigEndian.Uint32(block[4+length:]) {
		return "", 0, errDamaged
	}
	return string(block[4 : 4+length]), sum, nil
}

func checkEnd(from *bufio.Reader) error {
	_, err := from.ReadByte()
	switch {
	case err == nil:
		return fmt.Errorf("%w: bytes follow its end", errDamaged)
	case errors.Is(err, io.EOF):
		return nil
	}
	return err
}

func describe(err error) error {
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return errTruncated
	}
	return err
}
