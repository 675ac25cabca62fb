package shard

import (
	"encoding/binary"
	"errors"
	"slices"
	"strings"
)

// Calls, changes and snapshots have a binary encoding, because they make up nearly all traffic. The other messages are JSON.

var errMalformed = errors.New("malformed message")

// appendID appends a random number, which a varint would make longer.
func appendID(b []byte, id uint64) []byte { return binary.BigEndian.AppendUint64(b, id) }

func appendNumbers(b []byte, numbers ...uint64) []byte {
	for _, n := range numbers {
		b = binary.AppendUvarint(b, n)
	}
	return b
}

func appendString(b []byte, s string) []byte {
	return append(binary.AppendUvarint(b, uint64(len(s))), s...)
}

// reader takes fields from a message. After an error, it returns zero values.
type reader struct {
	rest string
	err  error
}

func (r *reader) more() bool { return r.rest != "" }

func (r *reader) take(n uint64) string {
	if n > uint64(len(r.rest)) {
		r.rest, r.err = "", errMalformed
		return ""
	}
	taken := r.rest[:n]
	r.rest = r.rest[n:]
	return taken
}

func (r *reader) id() uint64 {
	var b [8]byte
	copy(b[:], r.take(8))
	return binary.BigEndian.Uint64(b[:])
}

func (r *reader) number() uint64 {
	var b [binary.MaxVarintLen64]byte
	n, size := binary.Uvarint(b[:copy(b[:], r.rest)])
	if size <= 0 {
		r.rest, r.err = "", errMalformed
		return 0
	}
	r.rest = r.rest[size:]
	return n
}

func (r *reader) string() string { return r.take(r.number()) }

// own returns a string that does not keep the whole message in memory.
func (r *reader) own() string { return strings.Clone(r.string()) }

// codec is a typed.Codec made of two functions.
type codec[T any] struct {
	write func([]byte, T) []byte
	read  func(*reader) T
}

func (c codec[T]) Encode(value T) ([]byte, error) { return c.write(make([]byte, 0, 192), value), nil }

func (c codec[T]) Decode(b []byte) (T, error) {
	in := reader{rest: string(b)}
	value := c.read(&in)
	return value, in.err
}

var requestCodec = codec[requests]{
	func(b []byte, r requests) []byte {
		size := 0
		for _, q := range r.all {
			size += q.size()
		}
		b = appendID(slices.Grow(b, size), r.to)
		for _, q := range r.all {
			b = appendNumbers(appendID(b, q.lane), q.seq, uint64(q.op))
			b = appendString(appendString(appendString(b, q.key), q.version), q.value)
			b = appendNumbers(appendID(b, q.promised.Run), q.promised.N)
		}
		return b
	},
	func(in *reader) requests {
		r := requests{to: in.id()}
		for in.more() {
			q := request{lane: in.id(), seq: in.number(), op: op(in.number()), key: in.own(), version: in.string(), value: in.string()}
			q.promised = term{Run: in.id(), N: in.number()}
			r.all = append(r.all, q)
		}
		return r
	},
}

var responseCodec = codec[[]response]{
	func(b []byte, all []response) []byte {
		b = appendNumbers(b, uint64(len(all)))
		for _, r := range all {
			b = appendString(appendString(appendNumbers(b, uint64(r.status)), r.version), r.value)
		}
		return b
	},
	func(in *reader) (all []response) {
		for n := in.number(); n > 0 && in.err == nil; n-- {
			all = append(all, response{status(in.number()), in.string(), in.string()})
		}
		return all
	},
}

var batchCodec = codec[batch]{
	func(b []byte, all batch) []byte {
		size := int64(0)
		for _, p := range all.parts {
			for _, c := range p.changes {
				size += c.size()
			}
		}
		b = appendID(slices.Grow(b, int(size)), all.to)
		for _, p := range all.parts {
			b = appendNumbers(appendID(b, p.term.Run), p.term.N, uint64(p.shard), uint64(len(p.changes)))
			for _, c := range p.changes {
				b = appendNumbers(appendID(appendID(b, c.Writer), c.lane), c.N, c.seq, c.written)
				b = appendString(appendString(b, c.key), string(c.record))
			}
		}
		return b
	},
	func(in *reader) batch {
		all := batch{to: in.id()}
		for in.more() {
			p := part{term: term{Run: in.id(), N: in.number()}, shard: int(in.number())}
			for n := in.number(); n > 0 && in.err == nil; n-- {
				var c change
				c.Writer, c.lane = in.id(), in.id()
				c.N, c.seq, c.written = in.number(), in.number(), in.number()
				c.key, c.record = in.own(), record(in.own())
				p.changes = append(p.changes, c)
			}
			all.parts = append(all.parts, p)
		}
		return all
	},
}

var replicaCodec = codec[*replica]{
	func(b []byte, r *replica) []byte {
		b = appendNumbers(b, uint64(len(r.seen)), uint64(len(r.receipts)), uint64(len(r.records)))
		for writer, n := range r.seen {
			b = appendNumbers(appendID(b, writer), n)
		}
		for lane, last := range r.receipts {
			b = appendNumbers(appendID(appendID(b, lane), last.Writer), last.N, last.seq, last.written)
		}
		for key, record := range r.records {
			b = appendString(appendString(b, key), string(record))
		}
		return b
	},
	func(in *reader) *replica {
		r := newReplica()
		writers, lanes, keys := in.number(), in.number(), in.number()
		for ; writers > 0 && in.err == nil; writers-- {
			writer := in.id()
			r.seen[writer] = in.number()
		}
		for ; lanes > 0 && in.err == nil; lanes-- {
			lane := in.id()
			r.receipts[lane] = receipt{dot{in.id(), in.number()}, in.number(), in.number()}
		}
		for ; keys > 0 && in.err == nil; keys-- {
			r.set(in.own(), record(in.own()))
		}
		return r
	},
}
