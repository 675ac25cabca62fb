package wire_test

import (
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/wire"
)

var opinionGoldens = []golden{
	{
		name:     "opinion",
		message:  &wire.Opinion{Subject: alice, By: bob, Outcome: wire.OutcomeFailing, Ask: true, Context: []byte("put")},
		size:     40,
		describe: `opinion of a0a1a2a3 by b0b1b2b3 failing in "put" ask`,
		text: `
			21 ; type
			26 ; length, uvarint
			a0 a1 a2 a3 a4 a5 a6 a7 a8 a9 aa ab ac ad ae af ; subject
			b0 b1 b2 b3 b4 b5 b6 b7 b8 b9 ba bb bc bd be bf ; by
			03 ; outcome
			01 ; ask
			03 ; context length
			70 75 74 ; context`,
	},
}

func TestOpinionGoldens(t *testing.T) { checkGoldens(t, opinionGoldens) }

func TestOpinionLimits(t *testing.T) {
	checkVariants(t, []variant{
		{"nothing seen", "opinion", []string{"outcome", "00"}, ""},
		{"worse than failing", "opinion", []string{"outcome", "04"}, "opinion outcome"},
		{"flag 2", "opinion", []string{"ask", "02"}, "opinion ask"},
		{"64 bytes of context", "opinion", []string{"context length", "40", "context", repeat("78", 64)}, ""},
		{"65 bytes of context", "opinion", []string{"context length", "41", "context", repeat("78", 65)}, "opinion context"},
	})
}
