package facts

import (
	"math/rand/v2"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/wire"
)

// In whatever order writes arrive, the set of known ones can be encoded, and the missing
// ones can be learnt from the first on.
func TestRunsOfKnownWritesCanBeEncoded(t *testing.T) {
	const last = 6 * wire.RunsMax
	random := rand.New(rand.NewPCG(1, 1))
	for _, first := range []int{0, 1} {
		var known runs
		refused := 0
		for _, i := range random.Perm(last / 2) {
			seq := uint64(2*i + first)
			if r := (wire.Run{After: seq, To: seq + 1}); known.admits(r) {
				known.add(r)
			} else {
				refused++
			}
			v := wire.Vector{Covered: 1}
			v.SetEntries(appendVector(nil, 1, known))
			if err := new(wire.Vector).Decode(v.AppendBody(nil)); err != nil {
				t.Fatalf("with %d runs: %v", len(known), err)
			}
		}
		if refused == 0 {
			t.Error("every write was taken: there is no limit to test")
		}
		for known.base() < last {
			r := wire.Run{After: known.base(), To: known.base() + 1}
			if !known.admits(r) {
				t.Fatalf("write %d is refused although it is the first missing one", r.To)
			}
			known.add(r)
		}
	}
}
