package wire_test

import (
	"bytes"
	"math"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// Writes of shared facts: one with all fields, a deletion, and the record of one that was
// replaced.
var (
	darkOn = wire.Item{
		Dot: wire.Dot{Origin: alice, Epoch: 4660, Seq: 7}, Leased: true, Time: 0x0102030405060708, Expires: 300, Flags: 5,
		Key: []byte("dark"), Value: []byte("on"),
	}
	limitGone = wire.Item{
		Dot: wire.Dot{Origin: bob, Epoch: 1, Seq: 300}, Tombstone: true, Time: 0x0102030405060709, Key: []byte("limit"),
	}
	limitReplaced = wire.Item{Dot: wire.Dot{Origin: alice, Epoch: 4660, Seq: 9}, Replaced: true, Key: []byte("limit")}
)

func rangeOf(m wire.Range, runs []wire.Run, items ...wire.Item) *wire.Range {
	var encoded []byte
	for i := range items {
		encoded = m.AppendItem(encoded, &items[i])
	}
	m.SetItems(runsOf(0, runs...), len(runs), encoded)
	return &m
}

type vectorItem struct {
	wire.VectorEntry
	above []wire.Run
}

func vectorOf(m wire.Vector, items ...vectorItem) *wire.Vector {
	m.SetEntries(entriesOfVector(items))
	return &m
}

func entriesOfVector(items []vectorItem) []byte {
	encoded := []byte{}
	for i := range items {
		e := items[i].VectorEntry
		e.Above = runsOf(e.Base, items[i].above...)
		encoded = wire.AppendVectorEntry(encoded, &e, len(items[i].above))
	}
	return encoded
}

var sharedGoldens = []golden{
	{
		name:     "fact",
		message:  &wire.FactWrite{Hops: 2, Item: darkOn},
		size:     42,
		describe: `fact a0a1a2a3/4660.7 dark="on" leased expires=300 flags=5 hops=2`,
		text: `
			19                      ; type
			28                      ; length, uvarint
			02                      ; hops
			39                      ; state
			a0 a1 a2 a3 a4 a5 a6 a7 a8 a9 aa ab ac ad ae af ; origin
			b4 24                   ; epoch, uvarint
			07                      ; seq, uvarint
			01 02 03 04 05 06 07 08 ; time
			ac 02                   ; expires, uvarint
			05                      ; flags, uvarint
			04                      ; key length, uvarint
			64 61 72 6b             ; key
			02                      ; value length, uvarint
			6f 6e                   ; value`,
	},
	{
		name:     "fact, tombstone",
		message:  &wire.FactWrite{Item: limitGone},
		size:     37,
		describe: "fact b0b1b2b3/1.300 limit deleted hops=0",
		text: `
			19                      ; type
			23                      ; length, uvarint
			00                      ; hops
			05                      ; state
			b0 b1 b2 b3 b4 b5 b6 b7 b8 b9 ba bb bc bd be bf ; origin
			01                      ; epoch, uvarint
			ac 02                   ; seq, uvarint
			01 02 03 04 05 06 07 09 ; time
			05                      ; key length, uvarint
			6c 69 6d 69 74          ; key`,
	},
	{
		name:     "roots",
		message:  &wire.Roots{Context: 0x8081828384858687, Content: 0x88898a8b8c8d8e8f},
		size:     18,
		describe: "roots 8081828384858687 88898a8b8c8d8e8f",
		text: `
			1a                      ; type
			10                      ; length, uvarint
			80 81 82 83 84 85 86 87 ; context
			88 89 8a 8b 8c 8d 8e 8f ; content`,
	},
	{
		name: "vector",
		message: vectorOf(wire.Vector{Ask: true, Covered: math.MaxUint64, Memory: 0x20212223},
			vectorItem{wire.VectorEntry{Ref: 0x13395fbd7f9ddfb4, Base: 7}, []wire.Run{{After: 9, To: 10}}},
			vectorItem{wire.VectorEntry{Ref: 0x702c6060757cdd44, Base: 300}, nil},
		),
		size:     38,
		describe: "vector ask 13395fbd:7 10 702c6060:300",
		ends:     []int{13, 13 + 12},
		text: `
			1b                      ; type
			24                      ; length, uvarint
			01                      ; flags
			ff ff ff ff ff ff ff ff ; slices
			20 21 22 23             ; memory
			13 39 5f bd 7f 9d df b4 ; origin 1
			07                      ; base 1, uvarint
			01                      ; runs 1, uvarint
			02                      ; gap before run 1.1, uvarint
			01                      ; length of run 1.1, uvarint
			70 2c 60 60 75 7c dd 44 ; origin 2
			ac 02                   ; base 2, uvarint
			00                      ; runs 2, uvarint`,
	},
	{
		name:     "vector, wanted",
		message:  vectorOf(wire.Vector{Want: true, Covered: 5}),
		size:     11,
		describe: "vector wanted of slices=2",
		text: `
			1b                      ; type
			09                      ; length, uvarint
			02                      ; flags
			00 00 00 00 00 00 00 05 ; slices`,
	},
	{
		name: "range",
		message: rangeOf(wire.Range{Origin: alice, Epoch: 4660, Time: 0x1112131415161718, More: true}, []wire.Run{{After: 6, To: 7}, {After: 8, To: 9}},
			darkOn, limitReplaced, limitGone),
		size: 97,
		describe: `range a0a1a2a3/4660 7 9 a0a1a2a3/4660.7 dark="on" leased expires=300 flags=5 ` +
			`a0a1a2a3/4660.9 limit replaced b0b1b2b3/1.300 limit deleted and more`,
		ends: []int{32, 32 + 21, 32 + 21 + 8},
		text: `
			1c                      ; type
			5f                      ; length, uvarint
			a0 a1 a2 a3 a4 a5 a6 a7 a8 a9 aa ab ac ad ae af ; origin
			b4 24                   ; epoch, uvarint
			11 12 13 14 15 16 17 18 ; time
			01                      ; more
			02                      ; runs, uvarint
			06                      ; gap before run 1, uvarint
			01                      ; length of run 1, uvarint
			01                      ; gap before run 2, uvarint
			01                      ; length of run 2, uvarint
			38                      ; state 1
			07                      ; seq 1, uvarint
			01 02 03 04 05 06 07 08 ; time 1
			ac 02                   ; expires 1, uvarint
			05                      ; flags 1, uvarint
			04                      ; key length 1, uvarint
			64 61 72 6b             ; key 1
			02                      ; value length 1, uvarint
			6f 6e                   ; value 1
			02                      ; state 2
			09                      ; seq 2, uvarint
			05                      ; key length 2, uvarint
			6c 69 6d 69 74          ; key 2
			05                      ; state 3
			b0 b1 b2 b3 b4 b5 b6 b7 b8 b9 ba bb bc bd be bf ; origin 3
			01                      ; epoch 3, uvarint
			ac 02                   ; seq 3, uvarint
			01 02 03 04 05 06 07 09 ; time 3
			05                      ; key length 3, uvarint
			6c 69 6d 69 74          ; key 3`,
	},
	{
		name: "range, past",
		message: rangeOf(wire.Range{Origin: alice, Epoch: wire.PastEpoch, Memory: 0x20212223, Time: 0x1112131415161718},
			[]wire.Run{{After: 6, To: 7}}),
		size:     44,
		describe: "range a0a1a2a3/past 7",
		ends:     []int{42},
		text: `
			1c                            ; type
			2a                            ; length, uvarint
			a0 a1 a2 a3 a4 a5 a6 a7 a8 a9 aa ab ac ad ae af ; origin
			ff ff ff ff ff ff ff ff ff 01 ; epoch, uvarint
			20 21 22 23                   ; memory
			11 12 13 14 15 16 17 18       ; time
			00                            ; more
			01                            ; runs, uvarint
			06                            ; gap before run 1, uvarint
			01                            ; length of run 1, uvarint`,
	},
	{
		name:     "sketch-want",
		message:  &wire.SketchWant{From: 40, Mark: 300, Count: 7},
		size:     6,
		describe: "sketch-want 7 from 40",
		text: `
			1d    ; type
			04    ; length, uvarint
			28    ; from, uvarint
			ac 02 ; mark, uvarint
			07    ; count, uvarint`,
	},
	{
		name:     "gist",
		message:  &wire.Gist{Gist: ascending(0x70, 5)},
		size:     7,
		describe: "gist of 5 bytes",
		ends:     []int{0, 1, 2, 3, 4},
		open:     true,
		text: `
			24             ; type
			05             ; length, uvarint
			70 71 72 73 74 ; gist`,
	},
	{
		name:     "sketch",
		message:  &wire.Sketch{Run: ascending(0x80, 4)},
		size:     6,
		describe: "sketch of 4 bytes",
		ends:     []int{0, 1, 2, 3},
		open:     true,
		text: `
			1e          ; type
			04          ; length, uvarint
			80 81 82 83 ; run`,
	},
	{
		name: "dots",
		message: dotsOf(wire.FateDead,
			vectorItem{wire.VectorEntry{Ref: 0x13395fbd7f9ddfb4}, []wire.Run{{After: 6, To: 7}}},
			vectorItem{wire.VectorEntry{Ref: 0x702c6060757cdd44, Base: 300}, nil},
		),
		size:     26,
		describe: "dots dead 13395fbd:0 7 702c6060:300",
		ends:     []int{1, 1 + 12},
		text: `
			1f                      ; type
			18                      ; length, uvarint
			01                      ; fate
			13 39 5f bd 7f 9d df b4 ; origin 1
			00                      ; base 1, uvarint
			01                      ; runs 1, uvarint
			06                      ; gap before run 1.1, uvarint
			01                      ; length of run 1.1, uvarint
			70 2c 60 60 75 7c dd 44 ; origin 2
			ac 02                   ; base 2, uvarint
			00                      ; runs 2, uvarint`,
	},
	{
		name:     "slices",
		message:  &wire.SliceHashes{0: 0x01020304, 63: 0x05060708},
		size:     259,
		describe: "slices of 2",
		text: `
			23          ; type
			80 02       ; length, uvarint
			01 02 03 04 ; hashes
			` + strings.Repeat(strings.Repeat("00 ", 16)+"\n\t\t\t", 15) + `
			00 00 00 00 00 00 00 00
			05 06 07 08`,
	},
	{
		name: "round",
		message: roundOf(wire.Round{Set: 0x8081828384858687, Number: 300, Wall: 300, Members: []byte{0x05}},
			roundItem{0x13395fbd7f9ddfb4, []wire.Run{{To: 7}}, []wire.Run{{After: 9, To: 10}}},
			roundItem{0x702c6060757cdd44, nil, nil},
		),
		size:     40,
		describe: "round 300 by 2 13395fbd: 1-7 (some 10) 702c6060:",
		ends:     []int{14, 14 + 14},
		text: `
			20                      ; type
			26                      ; length, uvarint
			80 81 82 83 84 85 86 87 ; set
			ac 02                   ; number, uvarint
			ac 02                   ; wall, uvarint
			01                      ; members length, uvarint
			05                      ; members
			13 39 5f bd 7f 9d df b4 ; origin 1
			01                      ; common runs 1, uvarint
			00                      ; gap before common run 1.1, uvarint
			07                      ; length of common run 1.1, uvarint
			01                      ; other runs 1, uvarint
			09                      ; gap before other run 1.1, uvarint
			01                      ; length of other run 1.1, uvarint
			70 2c 60 60 75 7c dd 44 ; origin 2
			00                      ; common runs 2, uvarint
			00                      ; other runs 2, uvarint`,
	},
	{
		name:     "write-broadcasts",
		message:  &wire.WriteBroadcasts{},
		size:     2,
		describe: "write-broadcasts",
		text: `
			22 ; type
			00 ; length, uvarint`,
	},
}

func dotsOf(fate wire.Fate, items ...vectorItem) *wire.Dots {
	m := &wire.Dots{Fate: fate}
	m.SetList(entriesOfVector(items))
	return m
}

type roundItem struct {
	ref          wire.Ref
	common, some []wire.Run
}

func roundOf(m wire.Round, items ...roundItem) *wire.Round {
	encoded := []byte{}
	for _, it := range items {
		e := wire.RoundEntry{Ref: it.ref, Common: runsOf(0, it.common...), Some: runsOf(0, it.some...)}
		encoded = wire.AppendRoundEntry(encoded, &e, len(it.common), len(it.some))
	}
	m.SetEntries(encoded)
	return &m
}

func TestSharedGoldens(t *testing.T) { checkGoldens(t, sharedGoldens) }

func TestSharedLimits(t *testing.T) {
	checkVariants(t, []variant{
		{"without an origin", "fact", []string{"state", "38", "origin", "", "epoch", ""}, "item state"},
		{"that was replaced", "fact", []string{"state", "3b"}, "item state"},
		{"state of a later version", "fact", []string{"state", "79"}, "item state"},
		{"a deletion that expires", "fact, tombstone", []string{"state", "15"}, "item state"},
		{"that never expires", "fact", []string{"expires", "00"}, "item expiry"},
		{"flags of 0", "fact", []string{"flags", "00"}, "item flags"},
		{"no key", "fact", []string{"key length", "00", "key", ""}, "item key"},
		{"key of 1,026", "fact", []string{"key length", "82 08", "key", repeat("61", 1026)}, ""},
		{"key of 1,027", "fact", []string{"key length", "83 08", "key", repeat("61", 1027)}, "item key"},
		{"value of 512 KiB", "fact", []string{"value length", "80 80 20", "value", repeat("61", 512<<10)}, ""},
		{"one byte more", "fact", []string{"value length", "81 80 20", "value", repeat("61", 512<<10+1)}, "item value"},
		{"write 0", "fact", []string{"seq", "00"}, "item dot"},
		{"write 0", "range", []string{"seq 2", "00"}, "item seq"},
		{"a foreign write of its own", "range", []string{"origin 3", "a0 a1 a2 a3 a4 a5 a6 a7 a8 a9 aa ab ac ad ae af", "epoch 3", "b4 24"}, "item dot"},
		{"a foreign write that was replaced", "range", []string{"state 3", "03"}, "item state"},
		{"runs that touch", "range", []string{"gap before run 2", "00"}, "range runs"},
		{"no runs", "range", []string{
			"runs", "00", "gap before run 1", "", "length of run 1", "", "gap before run 2", "", "length of run 2", "",
		}, "range runs"},
		{"an empty run", "dots", []string{"length of run 1.1", "00"}, "vector runs"},
		{"65,536 symbols", "sketch-want", []string{"count", "80 80 04"}, ""},
		{"one more", "sketch-want", []string{"count", "81 80 04"}, "sketch-want count"},
		{"fewer runs than told", "round", []string{"common runs 1", "02"}, "round common"},
		{"of a later version", "vector", []string{"flags", "03"}, "vector flags"},
		{"a base too high", "vector", []string{"base 2", "81 80 80 80 80 80 80 80 01"}, "vector base"},
		{"a run that touches the base", "vector", []string{"gap before run 1.1", "00"}, "vector runs"},
	})
}

// anyItem generates writes of any origin.
func anyItem(state string) *rapid.Generator[wire.Item] {
	return rapid.Custom(func(t *rapid.T) wire.Item {
		it := wire.Item{Dot: anyDot.Draw(t, "dot"), Key: rapid.SliceOfN(rapid.Byte(), 1, wire.SharedKeyMax).Draw(t, "key")}
		it.Epoch = min(max(it.Epoch, 1), wire.PastEpoch-1)
		switch state {
		case "replaced":
			it.Replaced = true
			return it
		case "tombstone":
			it.Tombstone, it.Time = true, rapid.Uint64().Draw(t, "time")
			return it
		}
		it.Time, it.Leased = rapid.Uint64().Draw(t, "time"), rapid.Bool().Draw(t, "leased")
		it.Expires, it.Flags = rapid.Uint64().Draw(t, "expires"), rapid.Uint64().Draw(t, "flags")
		it.Value = bytes.Repeat(rapid.SliceOfN(rapid.Byte(), 0, 64).Draw(t, "value"), rapid.IntRange(1, 1024).Draw(t, "times"))
		return it
	})
}

func anyWrite(t *rapid.T) decoder {
	return &wire.FactWrite{
		Hops: rapid.Byte().Draw(t, "hops"),
		Item: anyItem(rapid.SampledFrom([]string{"", "tombstone"}).Draw(t, "state")).Draw(t, "item"),
	}
}

var anyVectorItem = rapid.Custom(func(t *rapid.T) vectorItem {
	e := wire.VectorEntry{Ref: wire.Ref(rapid.Uint64().Draw(t, "ref")), Base: rapid.Uint64Range(0, 1<<50).Draw(t, "base")}
	return vectorItem{e, anyRuns(t, e.Base, 0, 1)}
})

func anyVector(t *rapid.T) decoder {
	m := wire.Vector{Ask: rapid.Bool().Draw(t, "ask"), Covered: rapid.Uint64().Draw(t, "covered")}
	if m.Want = !m.Ask && rapid.Bool().Draw(t, "want"); m.Want {
		return vectorOf(m)
	}
	m.Memory = rapid.Uint32().Draw(t, "memory")
	return vectorOf(m, rapid.SliceOfN(anyVectorItem, 0, 5).Draw(t, "entries")...)
}

func anyRange(t *rapid.T) decoder {
	m := wire.Range{
		Origin: anyID.Draw(t, "origin"), Epoch: member.Epoch(rapid.Uint64().Draw(t, "epoch")),
		Time: rapid.Uint64().Draw(t, "time"), More: rapid.Bool().Draw(t, "more"),
	}
	if rapid.IntRange(0, 3).Draw(t, "past") == 0 {
		m.Epoch, m.Memory = wire.PastEpoch, rapid.Uint32().Draw(t, "memory")
	}
	var items []wire.Item
	for range rapid.IntRange(0, 5).Draw(t, "items") {
		if m.Epoch == wire.PastEpoch {
			break // this epoch has no writes
		}
		it := anyItem(rapid.SampledFrom([]string{"", "tombstone", "replaced"}).Draw(t, "state")).Draw(t, "item")
		if it.Replaced || rapid.Bool().Draw(t, "own") {
			it.Origin, it.Epoch = m.Origin, m.Epoch
		}
		items = append(items, it)
	}
	return rangeOf(m, anyRuns(t, 0, 1, 0), items...)
}

func anyDots(t *rapid.T) decoder {
	return dotsOf(wire.Fate(rapid.IntRange(0, 1).Draw(t, "fate")), rapid.SliceOfN(anyVectorItem, 0, 5).Draw(t, "entries")...)
}

func anyRound(t *rapid.T) decoder {
	m := wire.Round{
		Set: rapid.Uint64().Draw(t, "set"), Number: rapid.Uint64().Draw(t, "number"), Wall: rapid.Uint64().Draw(t, "wall"),
		Members: rapid.SliceOfN(rapid.Byte(), 0, 20).Draw(t, "members"),
	}
	var items []roundItem
	for range rapid.IntRange(0, 5).Draw(t, "entries") {
		items = append(items, roundItem{wire.Ref(rapid.Uint64().Draw(t, "ref")), anyRuns(t, 0, 0, 0), anyRuns(t, 0, 0, 0)})
	}
	return roundOf(m, items...)
}

// No node writes in the epoch that stands for the past.
func TestNobodyWritesInThePast(t *testing.T) {
	m := wire.FactWrite{Item: wire.Item{Dot: wire.Dot{Origin: member.NodeID{1}, Epoch: wire.PastEpoch, Seq: 1}, Key: []byte("k")}}
	if err := new(wire.FactWrite).Decode(m.AppendBody(nil)); err == nil {
		t.Error("a write in PastEpoch was decoded without an error")
	}
}
