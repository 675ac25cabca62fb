package wire_test

import (
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/wire"
)

var flowGoldens = []golden{
	{
		name:     "flow",
		message:  &wire.Flow{Subject: wire.FlowFacts, Stage: wire.FlowSent, Batch: 7, Left: 300},
		size:     7,
		describe: "flow facts batch 7 sent, 300 left",
		text: `
			2b ; type
			05 ; length, uvarint
			01 ; subject
			02 ; stage
			07 ; batch, uvarint
			ac 02 ; left, uvarint`,
	},
	{
		name:     "flow, enough",
		message:  &wire.Flow{Subject: wire.FlowMembers, Stage: wire.FlowEnough, Batch: 7},
		size:     6,
		describe: "flow members batch 7 enough",
		text: `
			2b ; type
			04 ; length, uvarint
			00 ; subject
			05 ; stage
			07 ; batch, uvarint
			00 ; left, uvarint`,
	},
}

func TestFlowGoldens(t *testing.T) { checkGoldens(t, flowGoldens) }
