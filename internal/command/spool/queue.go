package spool

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"fmt"
	"io"
	"os"
)

const (
	// memoryMax is how many bytes a queue holds in memory. Small transfers therefore need no file.
	memoryMax = 1 << 20
	// fileMax keeps an endless input from filling the disk.
	fileMax = 1 << 30
)

// queue is a FIFO queue of bytes that overflows from memory into a temporary file. The zero value is an
// empty queue. It is not safe for concurrent use.
//
// Invariant: all bytes in memory are older than the unread bytes in the file.
type queue struct {
	memory bytes.Buffer
	file   *tempFile // nil until the memory overflows
	failed bool      // the file could not be created or written, and takes no more bytes
}

// put appends all of b to the queue. If there is no room, it appends nothing and returns false.
func (q *queue) put(b []byte) bool {
	if q.file.isEmpty() && q.memory.Len()+len(b) <= memoryMax {
		q.memory.Write(b)
		return true
	}
	if q.failed {
		return false
	}
	var err error
	if q.file == nil {
		q.file, err = newTempFile()
	}
	if err == nil {
		err = q.file.append(b)
	}
	q.failed = err != nil
	return !q.failed
}

func (q *queue) isEmpty() bool { return q.memory.Len() == 0 && q.file.isEmpty() }

// Read removes the oldest bytes from the queue. It returns [io.EOF] if the queue is empty.
func (q *queue) Read(into []byte) (int, error) {
	if q.memory.Len() > 0 || q.file.isEmpty() {
		return q.memory.Read(into)
	}
	return q.file.read(into)
}

// Close deletes the file. It may be called during a Read.
func (q *queue) Close() error {
	if q.file != nil {
		q.file.remove()
	}
	return nil
}

// tempFile is a temporary file that only this process can read. A backup that is piped to gpg must not reach
// the disk as plain text, so the content is encrypted with a key that exists only in memory.
type tempFile struct {
	file             *os.File
	unlinked         bool
	encrypt, decrypt cipher.Stream
	start, end       int64 // the offsets of the unread bytes
	scratch          []byte
}

func newTempFile() (*tempFile, error) {
	key := make([]byte, 32)
	rand.Read(key)
	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, err
	}
	file, err := os.CreateTemp("", "hearsay-spool-")
	if err != nil {
		return nil, err
	}
	iv := make([]byte, aes.BlockSize) // a fixed IV is safe, because the key encrypts only one stream
	f := &tempFile{file: file, encrypt: cipher.NewCTR(block, iv), decrypt: cipher.NewCTR(block, iv)}
	f.unlinked = os.Remove(file.Name()) == nil // Windows cannot remove an open file
	return f, nil
}

// isEmpty reports whether all bytes have been read. f may be nil.
func (f *tempFile) isEmpty() bool { return f == nil || f.start == f.end }

// append adds bytes to the file. After an error the earlier bytes remain readable, but append must not be called again.
func (f *tempFile) append(b []byte) error {
	if f.isEmpty() {
		f.start, f.end = 0, 0
	}
	if f.end+int64(len(b)) > fileMax {
		return io.ErrShortWrite
	}
	f.scratch = append(f.scratch[:0], b...)
	f.encrypt.XORKeyStream(f.scratch, f.scratch)
	if _, err := f.file.WriteAt(f.scratch, f.end); err != nil {
		return err
	}
	f.end += int64(len(b))
	return nil
}

func (f *tempFile) read(into []byte) (int, error) {
	into = into[:min(int64(len(into)), f.end-f.start)]
	if _, err := f.file.ReadAt(into, f.start); err != nil {
		return 0, fmt.Errorf("read temporary file: %w", err)
	}
	f.decrypt.XORKeyStream(into, into)
	f.start += int64(len(into))
	return len(into), nil
}

// remove ignores errors, because the content is neither needed nor readable any more.
func (f *tempFile) remove() {
	_ = f.file.Close()
	if !f.unlinked {
		_ = os.Remove(f.file.Name())
	}
}
