package wire_test

import (
	"testing"

	"pgregory.net/rapid"

	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

var syncStateGoldens = []golden{{
	name: "sync-state",
	message: &wire.SyncState{
		Kind: wire.SyncContact, Epoch: 2, Seq: 3, Ready: true, Data: 2, Size: 4, Facts: 9,
		Lineage: [wire.LineageMax]wire.Founding{{Time: 1, Node: 0xabcd << 48}},
	},
	ends:     []int{14},
	size:     33,
	describe: "sync-state contact ready data=all cluster=abcd",
	text: `
		38                      ; type
		1f                      ; length, uvarint
		02                      ; kind
		02                      ; epoch, uvarint
		03                      ; seq, uvarint
		01                      ; flags
		02                      ; data
		04                      ; size, uvarint
		00 00 00 00 00 00 00 09 ; facts
		00 00 00 00 00 00 00 01 ; time
		ab cd 00 00 00 00 00 00 ; node
		00                      ; gaps`,
}}

func TestSyncStateGoldens(t *testing.T) { checkGoldens(t, syncStateGoldens) }

func anySyncState(t *rapid.T) *wire.SyncState {
	flag, count := rapid.Bool(), rapid.IntRange(0, 1<<20)
	m := &wire.SyncState{
		Kind:  wire.SyncKind(rapid.IntRange(0, int(wire.SyncForwarded)).Draw(t, "kind")),
		Epoch: member.Epoch(rapid.Uint64().Draw(t, "epoch")), Seq: rapid.Uint64().Draw(t, "seq"),
		Ready: flag.Draw(t, "ready"), Lone: flag.Draw(t, "lone"), Expects: flag.Draw(t, "expects"), Refused: flag.Draw(t, "refused"),
		Data: rapid.Uint8Max(2).Draw(t, "data"), Size: count.Draw(t, "size"), Facts: rapid.Uint64().Draw(t, "facts"),
	}
	if m.Kind == wire.SyncForwarded {
		m.About = anyID.Draw(t, "about")
	}
	for i := range rapid.IntRange(0, wire.LineageMax).Draw(t, "clusters") {
		m.Lineage[i] = wire.Founding{Time: rapid.Int64().Draw(t, "time"), Node: rapid.Uint64Min(1).Draw(t, "node"), Gaps: rapid.Uint8().Draw(t, "gaps")}
	}
	return m
}
