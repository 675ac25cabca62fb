// Package spool buffers data between a pipe and a request to an agent.
//
// An agent disconnects a client that stalls, but the program at the other end of a pipe may pause for any
// length of time, as a pager does. A command therefore reads its input before it starts the request, and
// receives the response without waiting for its output.
//
// The data is buffered in a bounded amount of memory, and then in an encrypted temporary file. If there is no
// room for the file, the rest of the data is streamed. Regular files do not pause, and are not buffered.
package spool

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"os"
	"slices"
	"sync"
	"time"
)

// chunkSize is the capacity of a pipe on Linux. It must not exceed memoryMax.
const chunkSize = 64 << 10

// interruptGrace is how long an interrupted command keeps writing its output. A terminal needs far less to show
// the answers that have already arrived, and a user hardly notices the delay if the pipe is stalled.
const interruptGrace = 200 * time.Millisecond

// errInterrupted tells the user that the output is truncated.
var errInterrupted = errors.New("interrupted before all output was written")

// Input reads until the input ends or the buffer is full, and returns a reader for the whole input. Closing the
// result frees the buffer. If ctx ends, Input and the reader return at once, but a read of from may still be blocked.
func Input(ctx context.Context, from io.Reader) (io.ReadCloser, error) {
	if isRegularFile(from) {
		return io.NopCloser(from), nil
	}
	from = &contextReader{ctx: ctx, from: from, buffer: make([]byte, chunkSize)}
	q, chunk := new(queue), make([]byte, chunkSize)
	for {
		n, err := from.Read(chunk)
		ended := errors.Is(err, io.EOF)
		switch {
		case err != nil && !ended:
			return nil, errors.Join(err, q.Close())
		case n > 0 && !q.put(chunk[:n]):
			return readCloser{io.MultiReader(q, bytes.NewReader(chunk[:n]), from), q}, nil
		case ended:
			return q, nil
		}
	}
}

type readCloser struct {
	io.Reader
	io.Closer
}

// contextReader abandons a blocked read when its context ends.
type contextReader struct {
	ctx    context.Context
	from   io.Reader
	buffer []byte // an abandoned read must not write to the caller's slice
}

// Read implements io.Reader.
func (r *contextReader) Read(into []byte) (int, error) {
	if err := r.ctx.Err(); err != nil {
		return 0, err
	}
	var n int
	buffer, done := r.buffer[:min(len(into), len(r.buffer))], make(chan error, 1)
	go func() {
		var err error
		n, err = r.from.Read(buffer)
		done <- err
	}()
	select {
	case err := <-done:
		return copy(into, buffer[:n]), err
	case <-r.ctx.Done():
		return 0, r.ctx.Err()
	}
}

// Output calls produce with a writer that blocks only while the buffer is full, and copies the data to the
// output as fast as the output accepts it. It returns when all data has been copied, even if produce has failed.
// Shortly after ctx ends, it drops the remaining data and fails, but a write to the output may still be blocked.
func Output(ctx context.Context, to io.Writer, produce func(io.Writer) error) error {
	if isRegularFile(to) {
		return produce(to)
	}
	p := new(pipe)
	p.changed.L = &p.mu
	defer p.queue.Close()
	copied := make(chan error, 2) // the first result counts: that of the copy, or the interrupt
	finish := func(err error) {
		copied <- err
		p.end(err)
	}
	go func() {
		_, err := io.Copy(to, p)
		finish(err)
	}()
	stop := context.AfterFunc(ctx, func() {
		time.AfterFunc(interruptGrace, func() { finish(errInterrupted) })
	})
	defer stop()
	err := produce(p)
	p.end(io.EOF)
	return cmp.Or(err, <-copied)
}

// pipe is like [io.Pipe], but has a queue between its writer and its reader.
type pipe struct {
	mu      sync.Mutex
	changed sync.Cond
	queue   queue
	err     error // why one side has ended; the other side receives this error
}

// Write implements io.Writer.
func (p *pipe) Write(b []byte) (n int, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for chunk := range slices.Chunk(b, chunkSize) {
		for p.err == nil && !p.queue.put(chunk) {
			p.changed.Wait()
		}
		if p.err != nil {
			return n, p.err
		}
		n += len(chunk)
		p.changed.Broadcast()
	}
	return n, nil
}

// Read implements io.Reader.
func (p *pipe) Read(into []byte) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for p.queue.isEmpty() {
		if p.err != nil {
			return 0, p.err
		}
		p.changed.Wait()
	}
	p.changed.Broadcast()
	return p.queue.Read(into)
}

func (p *pipe) end(err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.err = cmp.Or(p.err, err)
	p.changed.Broadcast()
}

func isRegularFile(stream any) bool {
	file, isFile := stream.(*os.File)
	if !isFile {
		return false
	}
	info, err := file.Stat()
	return err == nil && info.Mode().IsRegular()
}
