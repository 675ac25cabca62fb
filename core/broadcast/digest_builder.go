package broadcast

import (
	"math/rand/v2"

	"github.com/hearsay-gossip/hearsay/core/draw"
	"github.com/hearsay-gossip/hearsay/wire"
)

// digestBuilder makes a [wire.Heard], which says which broadcasts of some origins were heard.
// The buffers are reused.
type digestBuilder struct {
	rand    *rand.Rand
	msg     wire.Heard
	entries []byte // encoded
	runs    []byte // of the entry that is being encoded
}

// runsTold bounds the runs of broadcasts above the base in one entry. Most entries have none or
// one.
const runsTold = 16

// begin starts an empty digest.
func (d *digestBuilder) begin() *digestBuilder {
	d.entries = d.entries[:0]
	return d
}

// size returns the bytes of all entries so far.
func (d *digestBuilder) size() int { return len(d.entries) }

// add adds which broadcasts of an origin were heard. Of more runs than fit, each entry lists another
// part, so that a peer learns of all of them in the end.
func (d *digestBuilder) add(o *origin) {
	e := wire.HeardEntry{Origin: o.id, Epoch: o.epoch, Floor: min(o.floor, o.base), Base: o.base}
	d.runs = d.runs[:0]
	skip := 0
	if all := o.runs(); all > runsTold {
		skip = min(max(draw.Below(d.rand, all+runsTold)-runsTold, 0), all-runsTold) // the ends as often as the rest
	}
	n, last := 0, o.base
	for run, ok := o.nextHeard(last); ok && n < runsTold; run, ok = o.nextHeard(run.To) {
		if skip--; skip < 0 {
			d.runs, last = wire.AppendRun(d.runs, last, run), run.To
			n++
		}
	}
	e.Above = wire.NewRuns(d.runs, o.base)
	d.entries = wire.AppendHeardEntry(d.entries, &e, n)
}

// addEntry adds an entry without runs.
func (d *digestBuilder) addEntry(e *wire.HeardEntry) {
	d.entries = wire.AppendHeardEntry(d.entries, e, 0)
}

// message returns the message with the entries so far. flags has its other fields. The message is
// valid until the next call of begin.
func (d *digestBuilder) message(flags wire.Heard) *wire.Heard {
	d.msg = flags
	d.msg.SetEntries(d.entries)
	return &d.msg
}
