package wire_test

import (
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

var refusalGoldens = []golden{
	{
		name:     "refusal",
		message:  &wire.Refusal{Subject: alice, Claim: member.Claim{Epoch: 1, Incarnation: 300, State: member.Suspect}, Accuser: bob},
		size:     38,
		describe: "refusal a0a1a2a3 suspect 1.300 to b0b1b2b3",
		text: `
			26 ; type
			24 ; length, uvarint
			a0 a1 a2 a3 a4 a5 a6 a7 a8 a9 aa ab ac ad ae af ; subject
			02 ; state
			01 ; epoch, uvarint
			ac 02 ; incarnation, uvarint
			b0 b1 b2 b3 b4 b5 b6 b7 b8 b9 ba bb bc bd be bf ; accuser`,
	},
}

func TestRefusalGoldens(t *testing.T) { checkGoldens(t, refusalGoldens) }
