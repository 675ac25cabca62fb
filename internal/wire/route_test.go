package wire_test

import (
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

var routeGoldens = []golden{
	{
		name: "detour", message: &wire.Detour{}, size: 2, describe: "detour",
		text: `
			2c ; type
			00 ; length, uvarint`,
	},
	{
		name: "fragment", message: &wire.Fragment{Tunnel: 0x01020304, Seq: 300, Last: true, Data: []byte("end")}, size: 12,
		describe: "fragment 300 of 3 bytes, last", open: true, ends: []int{7, 8, 9},
		text: `
			2d ; type
			0a ; length, uvarint
			01 02 03 04 ; tunnel
			ac 02 ; seq, uvarint
			01 ; last
			65 6e 64 ; data`,
	},
	{
		name: "fragment-ack", message: &wire.FragmentAck{Tunnel: 0x01020304, Next: 298, Beyond: 4}, size: 9,
		describe: "fragment-ack before 298, beyond 100",
		text: `
			2e ; type
			07 ; length, uvarint
			01 02 03 04 ; tunnel
			aa 02 ; next, uvarint
			04 ; beyond, uvarint`,
	},
	{
		name: "congested", message: &wire.Congested{}, size: 2, describe: "congested",
		text: `
			39 ; type
			00 ; length, uvarint`,
	},
	{
		name: "padding", message: &wire.Padding{Filler: make([]byte, 3)}, size: 5, describe: "padding of 3 bytes", open: true, ends: []int{0, 1, 2},
		text: `
			2f ; type
			03 ; length, uvarint
			00 00 00 ; filler`,
	},
	{
		name: "context", message: &wire.Context{Root: 0x1122334455667788}, size: 10, describe: "context 1122", ends: []int{0},
		text: `
			30 ; type
			08 ; length, uvarint
			11 22 33 44 55 66 77 88 ; root`,
	},
	{
		name: "echo", message: &wire.Echo{Value: 0x11223344}, size: 6, describe: "echo",
		text: `
			31 ; type
			04 ; length, uvarint
			11 22 33 44 ; value`,
	},
	{
		name: "unsure", message: &wire.Unsure{}, size: 2, describe: "unsure",
		text: `
			32 ; type
			00 ; length, uvarint`,
	},
	{
		name: "unsure of metadata", message: &wire.Unsure{Holder: member.NodeID{0xb0, 15: 0x0b}, AgeMillis: 100, Generation: 3, Version: 7},
		size: 22, ends: []int{0}, describe: "unsure of metadata at b0000000",
		text: `
			32 ; type
			14 ; length, uvarint
			b0 00 00 00 00 00 00 00 00 00 00 00 00 00 00 0b ; holder
			64 ; age, uvarint
			00 ; kind
			03 ; generation, uvarint
			07 ; version, uvarint`,
	},
	{
		name: "published", message: &wire.Published{Generation: 3, Version: 7}, size: 4, describe: "published 3@7",
		text: `
			33 ; type
			02 ; length, uvarint
			03 ; generation, uvarint
			07 ; version, uvarint`,
	},
}

func TestRouteGoldens(t *testing.T) { checkGoldens(t, routeGoldens) }
