package wire_test

import (
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/wire"
)

var rejectionGoldens = []golden{
	{
		name:     "rejection",
		message:  &wire.Rejection{Reason: []byte("not a db")},
		size:     10,
		describe: `rejection "not a db"`,
		open:     true,
		ends:     []int{0, 1, 2, 3, 4, 5, 6, 7},
		text: `
			2a                      ; type
			08                      ; length, uvarint
			6e 6f 74 20 61 20 64 62 ; reason`,
	},
}

func TestRejectionGoldens(t *testing.T) { checkGoldens(t, rejectionGoldens) }
