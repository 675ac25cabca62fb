package link

import (
	"bufio"
	"encoding/binary"
	"io"
	"net"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hearsay-gossip/hearsay/shard/internal/field"
	"github.com/hearsay-gossip/hearsay/shard/internal/message"
	"github.com/hearsay-gossip/hearsay/shard/internal/pace"
)

// A session is a sequence of frames in each direction. A frame has a length of four bytes, a kind, and then that many bytes.
const (
	frameCall     = iota // a number, and a request
	frameResponse        // that number, and a response
	frameBatch           // a batch; if it has parts, an ack follows
	frameAck
	framePing
	framePong

	frameHead = 4 + 1
	frameMax  = 32 << 20
)

const (
	// writeBytes is the size at which a write takes no further changes. Responses wait behind one write at most.
	writeBytes = 512 << 10
	// queueMax is how many bytes may wait for the connection before a member holds its own calls back.
	queueMax = 32 << 20
	// valuesMax is how many bytes of responses may wait for the connection before reads are turned away. Callers that give up and
	// ask again would otherwise fill this member's memory, and make all responses late.
	valuesMax = 4 << 20
	// smallWrite is the size of a write that is not expected to wait for the connection.
	smallWrite = 4 << 10
	// readBuffer takes the records of TLS that one system call returns.
	readBuffer = 64 << 10
	// A session that waits for answers sends a ping after pingAfter without a byte from the peer, and ends after silenceMax.
	// The failure detector is quicker, unless only TCP is broken.
	pingAfter  = 2 * time.Second
	silenceMax = 3 * pingAfter
)

// session is a connection on which both members send calls and changes.
//
// Its reader executes each frame itself, and never waits for the connection, so two members cannot block each other. Its writer sends
// all that has gathered since its last write, so the writes grow with the load.
//
// Waking the writer takes a good part of a round trip. So while a member waits for nothing else on a session, a caller or the reader
// writes a few small frames itself; see [session.writeIfIdle].
type session struct {
	endpoint *Endpoint
	conn     net.Conn
	from     uint64               // the run at the other end
	peer     atomic.Pointer[Peer] // set once this member sends its own calls here
	wake     chan struct{}
	ended    chan struct{} // closed when all that was in flight has been answered
	heard    atomic.Bool   // bytes have arrived since the last check
	answers  atomic.Uint64 // counts the responses, acks and pongs, which show that both directions work
	// corked is set while the reader has further frames in its buffer. When it has executed them all, it sees to the changes
	// and the frames that are due.
	corked, hasChanges, hasFrames atomic.Bool

	request message.Request // that the reader is serving

	writing  chan struct{} // a lock for the order of the writes
	wasLarge bool          // of the last write; guarded by writing

	mu       sync.Mutex
	closed   bool
	queue    *[]byte // the frames for the next write; nil if there are none
	values   int     // the bytes of the responses' values in the queue
	calls    map[uint64]openCall
	lastCall uint64
	batches  []func(message.Ack)
	watchdog *time.Timer // runs while anything is in flight
	checks   uint64      // by the watchdog
	silence  time.Duration
	answered uint64 // answers at the last check, or when the watchdog started
}

type openCall struct {
	reply   message.Reply
	check   uint64 // the last one before the call
	isWatch bool   // so no response is due
}

// buffers has the buffers for writes and for large frames. The garbage collector frees them when a map is idle.
var buffers = sync.Pool{New: func() any { return new([]byte) }}

func newSession(e *Endpoint, conn net.Conn, from uint64) *session {
	return &session{
		endpoint: e, conn: conn, from: from, wake: make(chan struct{}, 1), ended: make(chan struct{}), calls: map[uint64]openCall{},
		writing: make(chan struct{}, 1),
	}
}

// run serves the session until it ends, and then fails what is in flight.
func (s *session) run() {
	defer close(s.ended)
	defer closeWith(s.endpoint.ctx, s.conn)()
	written := make(chan struct{})
	go func() {
		defer close(written)
		defer s.close()
		s.write()
	}()
	s.read()
	s.close()
	<-written

	s.mu.Lock()
	calls, batches := s.calls, s.batches
	s.calls, s.batches = nil, nil
	if s.watchdog != nil {
		s.watchdog.Stop()
	}
	s.mu.Unlock()
	for _, c := range calls {
		c.reply(message.Response{Status: message.Interrupted})
	}
	for _, acked := range batches {
		acked(message.Ack{})
	}
}

func (s *session) close() {
	s.mu.Lock()
	s.closed = true
	s.mu.Unlock()
	pace.Wake(s.wake)
	_ = s.conn.Close() // the session ends either way
}

// wakeWriter wakes the writer for some kind of work, or leaves that to the reader.
func (s *session) wakeWriter(due *atomic.Bool) {
	due.Store(true)
	if !s.corked.Load() && due.Swap(false) {
		pace.Wake(s.wake)
	}
}

// beginFrame appends the head of a frame, which [endFrame] completes.
func beginFrame(b []byte, kind byte) (_ []byte, start int) {
	return append(b, 0, 0, 0, 0, kind), len(b)
}

func endFrame(b []byte, start int) []byte {
	binary.BigEndian.PutUint32(b[start:], uint32(len(b)-start-frameHead))
	return b
}

// enqueue adds a frame to the next write, and has that made. The caller holds mu.
func (s *session) enqueue(kind byte, content func([]byte) []byte) {
	s.add(kind, content)
	s.wakeWriter(&s.hasFrames)
}

// add adds a frame to the next write. The caller holds mu.
func (s *session) add(kind byte, content func([]byte) []byte) {
	if s.closed {
		return
	}
	if s.queue == nil {
		s.queue = buffers.Get().(*[]byte)
		*s.queue = (*s.queue)[:0]
	}
	b, start := beginFrame(*s.queue, kind)
	*s.queue = endFrame(content(b), start)
}

func (s *session) send(kind byte, content func([]byte) []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.enqueue(kind, content)
}

func nothing(b []byte) []byte { return b }

// call sends a request, and reports false if the session has ended.
func (s *session) call(q *message.Request, reply message.Reply) bool {
	s.mu.Lock()
	isOpen, isBackedUp := !s.closed, s.queue != nil && len(*s.queue) > queueMax
	if isOpen && !isBackedUp {
		s.lastCall++
		s.calls[s.lastCall] = openCall{reply, s.checks, q.IsLongPoll()}
		s.add(frameCall, func(b []byte) []byte { return q.AppendTo(field.AppendNumbers(b, s.lastCall)) })
		s.watch()
	}
	isOnly := len(s.calls) == 1
	s.mu.Unlock()
	switch {
	case !isOpen:
	case isBackedUp:
		reply(message.Response{Status: message.Moved})
	case !isOnly || !s.writeIfIdle(1):
		s.wakeWriter(&s.hasFrames)
	}
	return isOpen
}

// watch starts the watchdog, unless it runs. The caller holds mu.
func (s *session) watch() {
	if s.watchdog == nil {
		s.silence, s.watchdog = 0, time.AfterFunc(pingAfter, s.check)
		s.answered = s.answers.Load()
	}
}

// check ends a session whose peer is silent, and the calls that the peer has not answered in time. If the peer answers
// nothing, it has the route checked before that.
func (s *session) check() {
	var late []message.Reply
	s.mu.Lock()
	s.checks++
	isAnswerDue := len(s.batches) > 0
	for number, c := range s.calls {
		isAnswerDue = isAnswerDue || !c.isWatch
		if time.Duration(s.checks-c.check)*pingAfter > message.CallTimeout {
			late = append(late, c.reply)
			delete(s.calls, number)
		}
	}
	answers := s.answers.Load()
	if p := s.peer.Load(); p != nil && isAnswerDue && answers == s.answered {
		p.doubtRoute()
	}
	s.answered = answers
	s.silence += pingAfter
	if s.heard.Swap(false) {
		s.silence = 0
	}
	isWaiting := !s.closed && len(s.calls)+len(s.batches) > 0
	isBroken := isWaiting && s.silence >= silenceMax
	if isWaiting && s.silence > 0 {
		s.enqueue(framePing, nothing)
	}
	if isWaiting {
		s.watchdog.Reset(pingAfter)
	} else {
		s.watchdog = nil
	}
	s.mu.Unlock()
	for _, reply := range late {
		reply(message.Response{Status: message.Interrupted})
	}
	if isBroken {
		s.close()
	}
}

// probe sends a ping. The result ends the session unless the peer has answered anything since.
func (s *session) probe() (closeIfSilent func()) {
	before := s.answers.Load()
	s.send(framePing, nothing)
	return func() {
		if s.answers.Load() == before {
			s.close()
		}
	}
}

func (s *session) write() {
	isBusy := false
	for {
		if isBusy {
			runtime.Gosched() // so that the goroutines which can run add their frames to this write
		} else {
			<-s.wake
		}
		s.writing <- struct{}{}
		b, isOpen := s.gather()
		isBusy = len(*b) > 0
		if !isOpen || s.finishWrite(b) != nil {
			return
		}
	}
}

// finishWrite writes some frames, and ends the caller's turn to write.
func (s *session) finishWrite(b *[]byte) (err error) {
	if len(*b) > 0 {
		s.wasLarge = len(*b) > smallWrite
		_, err = s.conn.Write(*b)
	}
	buffers.Put(b)
	<-s.writing
	return err
}

// writeIfIdle writes the queue, if that is small and at most some calls are in flight. It reports whether it has.
//
// The reader passes 0. The peer's reader then has nothing to answer, and so cannot be waiting for this one in turn.
func (s *session) writeIfIdle(calls int) bool {
	select {
	case s.writing <- struct{}{}:
	default:
		return false
	}
	s.mu.Lock()
	b := s.queue
	isIdle := !s.wasLarge && len(s.calls) <= calls && len(s.batches) == 0 && b != nil && len(*b) <= smallWrite
	if isIdle {
		s.queue, s.values = nil, 0
	}
	s.mu.Unlock()
	if !isIdle {
		<-s.writing
	} else if s.finishWrite(b) != nil {
		s.close()
	}
	return isIdle
}

// gather returns the queued frames, and a batch of the changes that are due.
func (s *session) gather() (b *[]byte, isOpen bool) {
	select {
	case <-s.wake:
	default:
	}
	var batch message.Batch
	var acked func(message.Ack)
	hasBatch := false
	if p := s.peer.Load(); p != nil {
		batch, acked, hasBatch = p.nextBatch(s, writeBytes)
	}
	s.mu.Lock()
	b, isOpen = s.queue, !s.closed
	s.queue, s.values = nil, 0
	if len(batch.Parts) > 0 {
		s.batches = append(s.batches, acked)
		s.watch()
	}
	s.mu.Unlock()
	if b == nil {
		b = buffers.Get().(*[]byte)
		*b = (*b)[:0]
	}
	if hasBatch {
		frames, start := beginFrame(*b, frameBatch)
		*b = endFrame(batch.AppendTo(frames), start)
	}
	return b, isOpen
}

// Read is the reader's source. It runs only when the reader has no whole frame left.
func (s *session) Read(b []byte) (int, error) {
	s.corked.Store(false)
	hasChanges, hasFrames := s.hasChanges.Swap(false), s.hasFrames.Swap(false)
	if hasChanges || (hasFrames && !s.writeIfIdle(0)) {
		pace.Wake(s.wake)
	}
	n, err := s.conn.Read(b)
	s.corked.Store(true)
	s.heard.Store(true)
	return n, err
}

func (s *session) read() {
	from := bufio.NewReaderSize(s, readBuffer)
	for {
		head, err := from.Peek(frameHead)
		if err != nil {
			return
		}
		length := binary.BigEndian.Uint32(head)
		if length > frameMax || !s.readFrame(from, frameHead+int(length)) {
			return
		}
	}
}

// readFrame executes the next frame, and reports whether it was whole and well formed.
func (s *session) readFrame(from *bufio.Reader, size int) bool {
	if size <= readBuffer/4 {
		frame, err := from.Peek(size)
		defer from.Discard(size) //nolint:errcheck // it discards what Peek has returned
		return err == nil && s.execute(frame)
	}
	frame := buffers.Get().(*[]byte)
	defer buffers.Put(frame)
	*frame = slices.Grow((*frame)[:0], size)[:size]
	_, err := io.ReadFull(from, *frame)
	return err == nil && s.execute(*frame)
}

func (s *session) execute(frame []byte) bool {
	in, server := &field.Bytes{Rest: frame[frameHead:]}, s.endpoint.server
	switch kind := frame[frameHead-1]; {
	case kind == frameCall && server != nil:
		number := in.Number()
		s.request = message.ReadRequest(in)
		if op := s.request.Op; in.Err == nil {
			server.Serve(&s.request, func(r message.Response) { s.respond(number, op, r) })
		}
		s.request = message.Request{}
	case kind == frameResponse:
		number := in.Number()
		if r := message.ReadResponse(in); in.Err == nil {
			s.onResponse(number, r)
		}
	case kind == frameBatch && server != nil:
		if b := message.ReadBatch(in); in.Err == nil {
			s.onBatch(b)
		}
	case kind == frameAck:
		return s.onAck(message.ReadAck(in))
	case kind == framePing:
		s.send(framePong, nothing)
	case kind == framePong:
		s.answers.Add(1)
	default:
		return false
	}
	return in.Err == nil
}

func (s *session) respond(number uint64, to message.Op, r message.Response) {
	s.mu.Lock()
	defer s.mu.Unlock()
	isRead := to == message.Get || to == message.List || to == message.Scan || to == message.Watch || to == message.Reads
	if isRead && r.Status == message.OK && s.values > valuesMax {
		r = message.Response{Status: message.Moved}
	}
	s.values += len(r.Value)
	s.enqueue(frameResponse, func(b []byte) []byte { return r.AppendTo(field.AppendNumbers(b, number)) })
}

func (s *session) onResponse(number uint64, r message.Response) {
	s.answers.Add(1)
	s.mu.Lock()
	c, isOpen := s.calls[number]
	delete(s.calls, number)
	s.mu.Unlock()
	if isOpen {
		c.reply(r)
	}
}

func (s *session) onBatch(b message.Batch) {
	ack := s.endpoint.server.Apply(s.from, b)
	if len(b.Parts) > 0 {
		s.send(frameAck, func(b []byte) []byte { return ack.AppendTo(b) })
	}
}

func (s *session) onAck(ack message.Ack) (isDue bool) {
	s.answers.Add(1)
	var acked func(message.Ack)
	s.mu.Lock()
	if isDue = len(s.batches) > 0; isDue {
		acked, s.batches[0], s.batches = s.batches[0], nil, s.batches[1:]
	}
	s.mu.Unlock()
	if isDue {
		acked(ack)
	}
	return isDue
}
