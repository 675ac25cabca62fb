package dedup

import (
	"math/rand/v2"

	"github.com/hearsay-gossip/hearsay/internal/core/draw"
	"github.com/hearsay-gossip/hearsay/internal/wire"
)

// Digest builds a [wire.Heard], which tells a peer which broadcasts this node has received. An entry has a bounded
// size. It may therefore omit numbers of its set, but never lists a number that the set lacks. The buffers are reused.
type Digest struct {
	rand    *rand.Rand
	msg     wire.Heard
	entries []byte // encoded
	runs    []byte // of the entry that is being encoded
}

// NewDigest returns an empty digest. It draws random numbers only for sets that do not fit into an entry.
func NewDigest(random *rand.Rand) Digest { return Digest{rand: random} }

// RunsMax bounds the runs of broadcasts above the base in one entry. Most entries have none or
// one.
const RunsMax = 16

// FitsDigest reports whether one entry of a digest can list the whole set.
func (s *Set) FitsDigest() bool { return s.runs() <= RunsMax }

// Begin starts an empty digest.
func (d *Digest) Begin() *Digest {
	d.entries = d.entries[:0]
	return d
}

// Size returns the bytes of all entries so far.
func (d *Digest) Size() int { return len(d.entries) }

// Add adds which broadcasts of an origin were heard. Of more runs than fit, each entry lists another
// part, so that a peer learns of all of them in the end. No broadcast up to floor is retained.
func (d *Digest) Add(l Life, s *Set, floor uint64) {
	e := wire.HeardEntry{Origin: l.ID, Epoch: l.Epoch, Floor: min(floor, s.base), Base: s.base}
	d.runs = d.runs[:0]
	skip := 0
	if all := s.runs(); all > RunsMax {
		skip = min(max(draw.Below(d.rand, all+RunsMax)-RunsMax, 0), all-RunsMax) // the ends as often as the rest
	}
	n, last := 0, s.base
	for run, ok := s.nextHeard(last); ok && n < RunsMax; run, ok = s.nextHeard(run.To) {
		if skip--; skip < 0 {
			d.runs, last = wire.AppendRun(d.runs, last, run), run.To
			n++
		}
	}
	e.Above = wire.NewRuns(d.runs, s.base)
	d.entries = wire.AppendHeardEntry(d.entries, &e, n)
}

// AddWhole is Add for a list that is saved and not sent. It lists the whole set, in as many entries as that takes. Each
// further entry has runs, and its base is only where these begin.
func (d *Digest) AddWhole(l Life, s *Set, floor uint64) {
	e := wire.HeardEntry{Origin: l.ID, Epoch: l.Epoch, Floor: min(floor, s.base), Base: s.base}
	for run, more := s.nextHeard(s.base); ; {
		d.runs = d.runs[:0]
		n, last := 0, e.Base
		for ; more && n < wire.RunsMax; run, more = s.nextHeard(run.To) {
			d.runs, last = wire.AppendRun(d.runs, last, run), run.To
			n++
		}
		e.Above = wire.NewRuns(d.runs, e.Base)
		d.entries = wire.AppendHeardEntry(d.entries, &e, n)
		if !more {
			return
		}
		e.Floor, e.Base = 0, last
	}
}

// AddEntry adds an entry without runs.
func (d *Digest) AddEntry(e *wire.HeardEntry) {
	d.entries = wire.AppendHeardEntry(d.entries, e, 0)
}

// Message returns the message with the entries so far. flags has its other fields. The message is
// valid until the next call of Begin.
func (d *Digest) Message(flags wire.Heard) *wire.Heard {
	d.msg = flags
	d.msg.SetEntries(d.entries)
	return &d.msg
}
