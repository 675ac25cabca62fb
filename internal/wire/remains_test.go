package wire_test

import (
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

var remainsGoldens = []golden{
	{
		name:     "remains",
		message:  &wire.Remains{Owner: member.NodeID{0xaa}, Epoch: 7, Pairs: wire.Pairs(nil).With("zone", []byte("a"))},
		size:     26,
		describe: `remains ` + member.NodeID{0xaa}.Short() + ` epoch=7 "zone"="a"`,
		ends:     []int{17},
		text: `
			3a                                              ; type
			18                                              ; length, uvarint
			aa 00 00 00 00 00 00 00 00 00 00 00 00 00 00 00 ; owner
			07                                              ; epoch, uvarint
			04 7a 6f 6e 65                                  ; key
			01 61                                           ; value`,
	},
}

func TestRemainsGoldens(t *testing.T) { checkGoldens(t, remainsGoldens) }

func TestRemainsAreBounded(t *testing.T) {
	full := wire.Pairs(nil).With("k", make([]byte, wire.RemainsMax-4))
	if len(full) != wire.RemainsMax || len(full.With("", nil)) != wire.RemainsMax {
		t.Errorf("the pairs take %d bytes, and %d with one more", len(full), len(full.With("", nil)))
	}
	tooLong := wire.Remains{Pairs: append(full, 0, 0)}
	if new(wire.Remains).Decode(tooLong.AppendBody(nil)) == nil {
		t.Error("pairs beyond the limit were decoded")
	}
}
