package wire_test

import (
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

var lateGoldens = []golden{
	{
		name:     "late",
		message:  &wire.Late{Subject: alice, Claim: member.Claim{Epoch: 1, Incarnation: 300, State: member.Suspect}, Millis: 7000},
		size:     24,
		describe: "late a0a1a2a3 suspect 1.300 for 7000 ms",
		text: `
			28 ; type
			16 ; length, uvarint
			a0 a1 a2 a3 a4 a5 a6 a7 a8 a9 aa ab ac ad ae af ; subject
			02 ; state
			01 ; epoch, uvarint
			ac 02 ; incarnation, uvarint
			d8 36 ; millis, uvarint`,
	},
}

func TestLateGoldens(t *testing.T) { checkGoldens(t, lateGoldens) }
