package wire_test

import (
	"testing"

	"pgregory.net/rapid"

	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

func TestDirectLimits(t *testing.T) {
	const flags, size, body = "flags", "size", "bytes of the content"
	checkVariants(t, []variant{
		{"a chunk that is sent once", "direct", []string{flags, "03"}, "direct flags"},
		{"flag of a later version", "direct", []string{flags, "04"}, "direct flags"},
		{"number 0", "direct", []string{"seq", "00"}, "direct seq"},
		{"the highest number", "direct", []string{"seq", "80 80 80 80 80 80 80 08"}, ""},
		{"one higher", "direct", []string{"seq", "81 80 80 80 80 80 80 08"}, "direct seq"},
		{"floor 1", "direct", []string{"seq less floor", "ab 02"}, ""},
		{"floor 0", "direct", []string{"seq less floor", "ac 02"}, "direct floor"},
		{"no topic", "direct", []string{"topic length", "00", "topic", ""}, "content topic"},
		{"an ordered one", "direct", []string{"content flags", "01"}, "direct content"},
		{"a query", "direct", []string{"content flags", "02", "payload", "07 00 00 00"}, "direct content"},
		{"a filter for some", "direct", []string{"content flags", "08", "payload", "00 00 02 65 75 67 6f"}, ""},
		{"an ordered call", "direct, request", []string{"content flags", "11"}, "content flags"},
		{"call kind 0", "direct, request", []string{"call kind", "00"}, "call kind"},
		{"the last call kind", "direct, request", []string{"call kind", "07"}, ""},
		{"a later call kind", "direct, request", []string{"call kind", "08"}, "call kind"},
		{"call number 0", "direct, request", []string{"call number", "00"}, "call number"},
		{"a call number too high", "direct, request", []string{"call number", "81 80 80 80 80 80 80 08"}, "call number"},
		{"last chunk too short", "direct, chunk", []string{size, "84 80 02"}, "direct chunk"},
		{"last chunk too long", "direct, chunk", []string{size, "82 80 02"}, "end"},
		{"chunk behind the last", "direct, chunk", []string{"chunk", "02"}, "direct chunk"},
		{"the largest content", "direct, chunk", []string{size, "80 80 81 20", body, repeat("61", wire.ChunkSize)}, ""},
		{"one larger", "direct, chunk", []string{size, "81 80 81 20", body, repeat("61", wire.ChunkSize)}, "direct size"},
	})
}

func anyDirect(t *rapid.T) decoder {
	m := &wire.Direct{
		Epoch: member.Epoch(rapid.Uint64().Draw(t, "epoch")), Seq: rapid.Uint64Range(1, wire.DirectSeq).Draw(t, "seq"),
		Once: rapid.Bool().Draw(t, "once"),
	}
	if !m.Once {
		m.Number = anyNumber.Draw(t, "number")
		m.Floor = rapid.Uint64Range(1, m.Seq).Draw(t, "floor")
		m.Chunked = rapid.Bool().Draw(t, "chunked")
	}
	if !m.Chunked {
		c := wire.Content{
			Topic:   rapid.SliceOfN(rapid.Byte(), 1, wire.TopicMax).Draw(t, "topic"),
			Payload: rapid.SliceOfN(rapid.Byte(), 0, 100).Draw(t, "payload"),
		}
		if c.Call.Kind = wire.CallKind(rapid.IntRange(0, int(wire.CallCanceled)).Draw(t, "call")); c.Call.Kind != 0 {
			c.Call.Epoch, c.Call.Number = m.Epoch, m.Seq
		}
		m.Body = contentOf(c, nil)
		return m
	}
	m.Size = rapid.IntRange(1, wire.ContentMax).Draw(t, "size")
	m.Chunk = rapid.IntRange(0, wire.Chunks(m.Size)-1).Draw(t, "chunk")
	m.Body = make([]byte, min(wire.ChunkSize, m.Size-m.Chunk*wire.ChunkSize))
	return m
}
