package link

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"io"
	"math"
	"net"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/shard/internal/field"
	"github.com/hearsay-gossip/hearsay/shard/internal/message"
)

// The tests with whole maps are in package shard.

// echo answers a call with its key, and a batch with its first shard as the ticket. The copy of a shard has as many bytes as its index.
type echo struct{}

func (*echo) Serve(q *message.Request, reply message.Reply) { reply(message.Response{Value: q.Key}) }

func (*echo) Apply(_ uint64, b message.Batch) (ack message.Ack) {
	if len(b.Parts) > 0 {
		ack.Ticket = uint64(b.Parts[0].Shard)
	}
	return ack
}

func (*echo) Export(q message.Fetch) (io.ReadCloser, error) {
	if q.Shard < 0 || q.Shard > 2*chunkBytes {
		return nil, errors.New("no such shard")
	}
	return io.NopCloser(strings.NewReader(strings.Repeat("x", q.Shard))), nil
}

func endpointOf(ctx context.Context, run uint64, server Server) *Endpoint {
	e := New(ctx, nil, "m", run, nil)
	e.server = server
	return e
}

// counting is a source with a batch for each of some shards, which count from 1. It notes the tickets of their acks.
type counting struct {
	sent        int
	tickets     []uint64 // MaxUint64 until the ack has come
	interrupted bool
}

func newCounting(shards int) *counting {
	return &counting{tickets: slices.Repeat([]uint64{math.MaxUint64}, shards)}
}

func (c *counting) Next(int64) (message.Batch, func(message.Ack), bool) {
	if c.sent == len(c.tickets) {
		return message.Batch{}, nil, false
	}
	c.sent++
	shard := c.sent
	return message.Batch{Parts: []message.Part{{Shard: shard}}}, func(a message.Ack) { c.tickets[shard-1] = a.Ticket }, true
}

func (c *counting) Interrupted() { c.interrupted = true }

// withSession returns a peer that has a session, and the other end of its connection.
func withSession(t *testing.T, source Source) (*Peer, net.Conn) {
	near, far := net.Pipe()
	p := endpointOf(t.Context(), 1, nil).Add(member.NodeID{2}, 2)
	p.source.Store(&source)
	s := newSession(p.endpoint, near, p.Run)
	go s.run()
	go p.use(s)
	synctest.Wait()
	return p, far
}

func TestEachCallAndEachBatchGetsItsOwnAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		source := newCounting(3)
		p, far := withSession(t, source)
		keys := []string{"a", strings.Repeat("b", readBuffer), "c"}
		answers := make([]string, len(keys))
		for i, key := range keys {
			p.Call(&message.Request{Key: key}, false, func(r message.Response) { answers[i] = r.Value })
		}
		go newSession(endpointOf(t.Context(), 2, new(echo)), far, 1).run()
		synctest.Wait()
		if !slices.Equal(answers, keys) || !slices.Equal(source.tickets, []uint64{1, 2, 3}) {
			t.Errorf("the answers are %.8q, and the tickets %v", answers, source.tickets)
		}
	})
}

// A caller that is told that the shard has moved takes its write for undone.
func TestWhatIsInFlightWhenASessionEndsIsUncertain(t *testing.T) {
	for name, end := range map[string]func(*Peer, net.Conn){
		"the peer closes":     func(_ *Peer, far net.Conn) { _ = far.Close() },
		"the peer is dropped": func(p *Peer, _ net.Conn) { p.Drop() },
		"the peer is silent":  func(*Peer, net.Conn) { time.Sleep(silenceMax + pingAfter) },
		"a frame is too long": func(_ *Peer, far net.Conn) { _, _ = far.Write([]byte{0xff, 0, 0, 0, framePing}) },
		"a frame is unknown":  func(_ *Peer, far net.Conn) { _, _ = far.Write([]byte{0, 0, 0, 0, 0xff}) },
		"a response is cut":   func(_ *Peer, far net.Conn) { _, _ = far.Write([]byte{0, 0, 0, 2, frameResponse, 1, byte(message.OK)}) },
	} {
		synctest.Test(t, func(t *testing.T) {
			source := newCounting(1)
			p, far := withSession(t, source)
			go io.Copy(io.Discard, far) //nolint:errcheck // it ends with the session
			var got []message.Status
			p.Call(&message.Request{Op: message.Put}, false, func(r message.Response) { got = append(got, r.Status) })
			synctest.Wait()
			end(p, far)
			synctest.Wait()
			if !slices.Equal(got, []message.Status{message.Interrupted}) || source.tickets[0] != 0 || !source.interrupted {
				t.Errorf("if %s, the caller gets %v, and the source is %+v", name, got, source)
			}
		})
	}
}

func TestAConnectionForAnotherRunIsClosed(t *testing.T) {
	for to, want := range map[uint64]error{2: nil, 3: io.EOF, 0: io.EOF} {
		synctest.Test(t, func(t *testing.T) {
			near, far := net.Pipe()
			go endpointOf(t.Context(), 2, new(echo)).welcome(far)
			_, err := near.Write(append(field.AppendID(field.AppendID(nil, 1), to), forSession))
			if err == nil {
				_, err = near.Read(make([]byte, 1))
			}
			if !errors.Is(err, want) {
				t.Errorf("a connection for run %d gives %v, want %v", to, err, want)
			}
		})
	}
}

// script is a connection that reads a text, and collects what is written.
type script struct {
	net.Conn
	in  io.Reader
	out bytes.Buffer
}

func (s *script) Read(b []byte) (int, error)  { return s.in.Read(b) }
func (s *script) Write(b []byte) (int, error) { return s.out.Write(b) }
func (s *script) Close() error                { return nil }

func TestCopiesOfAnySizeFollowEachOtherOnOneConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		near, far := net.Pipe()
		defer near.Close()
		go endpointOf(t.Context(), 2, new(echo)).serveCopies(far)
		c := &copiesConn{conn: near, from: bufio.NewReader(near), last: make(chan struct{}), sending: make(chan struct{}, 1), users: 1}
		close(c.last)
		for _, size := range []int{0, 1, chunkBytes - 1, chunkBytes, -1, chunkBytes + 1, 2 * chunkBytes} {
			for _, limit := range []int64{1, 1 << 30} { // a reader may stop early
				var got int64
				isOpen := c.reserve()
				err := c.fetch(message.Fetch{Claim: message.Claim{Shard: size}}, func(r io.Reader) (err error) {
					got, err = io.Copy(io.Discard, io.LimitReader(r, limit))
					return err
				})
				if !isOpen || got != min(limit, int64(max(size, 0))) || (err != nil) != (size < 0) {
					t.Fatalf("a copy of %d bytes gives %d and the error %v", size, got, err)
				}
			}
		}
	})
}

func FuzzSession(f *testing.F) {
	s := newSession(nil, nil, 1)
	s.add(frameCall, func(b []byte) []byte { return new(message.Request{Key: "k"}).AppendTo(append(b, 1)) })
	s.add(frameResponse, func(b []byte) []byte { return new(message.Response{Value: "v"}).AppendTo(append(b, 1)) })
	s.add(frameBatch, func(b []byte) []byte { return new(message.Batch{Parts: []message.Part{{}}}).AppendTo(b) })
	s.add(framePing, nothing)
	s.add(frameAck, func(b []byte) []byte { return message.Ack{Verdicts: []byte{0}}.AppendTo(b) })
	f.Add(*s.queue)
	f.Fuzz(func(t *testing.T, frames []byte) {
		s := newSession(endpointOf(t.Context(), 2, new(echo)), &script{in: bytes.NewReader(frames)}, 1)
		var replies, acks int
		s.calls[1] = openCall{reply: func(message.Response) { replies++ }}
		s.batches = append(s.batches, func(message.Ack) { acks++ })
		s.run()
		if replies != 1 || acks != 1 {
			t.Errorf("the call has got %d replies, and the batch %d acks", replies, acks)
		}
	})
}

// The input serves both as the questions and as the answers on a connection for copies.
func FuzzCopies(f *testing.F) {
	f.Add([]byte(`{"Shard": 1, "Term": {"N": 2}, "Extended": true, "Since": {"3": 4}}`))
	f.Add([]byte("\x00\x00\x00\x01x\x00\x00\x00\x00"))
	f.Fuzz(func(t *testing.T, b []byte) {
		endpointOf(t.Context(), 2, new(echo)).serveCopies(&script{in: bytes.NewReader(b)})
		if n, _ := io.Copy(io.Discard, &chunks{from: bufio.NewReader(bytes.NewReader(b))}); n > int64(len(b)) {
			t.Errorf("%d bytes have become %d", len(b), n)
		}
	})
}
