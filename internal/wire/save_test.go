package wire_test

import (
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/wire"
)

var saveGoldens = []golden{
	{
		name:     "save",
		message:  &wire.Save{Epoch: 2, Writes: wire.Run{After: 300, To: 307}},
		size:     6,
		describe: "save 2.301-307",
		text: `
			36    ; type
			04    ; length, uvarint
			02    ; epoch, uvarint
			ac 02 ; after, uvarint
			07    ; count, uvarint`,
	},
	{
		name:     "saved",
		message:  &wire.Saved{Status: wire.SaveDone, Epoch: 2, Seq: 307, Holder: 5},
		size:     7,
		describe: "saved 2.307 done holder=5",
		text: `
			37    ; type
			05    ; length, uvarint
			00    ; status
			02    ; epoch, uvarint
			b3 02 ; seq, uvarint
			05    ; holder, uvarint`,
	},
}

func TestSaveGoldens(t *testing.T) { checkGoldens(t, saveGoldens) }

func TestSaveVariants(t *testing.T) {
	checkVariants(t, []variant{
		{"no writes", "save", []string{"count", "00"}, "save count"},
		{"status of a later version", "saved", []string{"status", "03"}, "saved status"},
	})
}
