// Package metadata holds metadata: what members publish about themselves. Each key has one
// writer, the member that owns it, so replicas differ only in how far they have followed
// each owner (Scuttlebutt: van Renesse et al., LADIS 2008).
//
// An owner numbers its writes 1, 2, 3 … within a generation; the number is the version. A
// replica knows all of an owner's writes up to some version, and asks for those above it. If a
// write arrives before an earlier one, the replica does not keep it, and asks for both at once.
// Deletions are tombstones until the owner starts a new generation, which replaces the old one
// as a whole.
//
// A [Store] has these parts:
//
//	table     what is known of each owner, as replicas    table.go, replica.go
//	outlet    signs, checks, spreads and reports writes   outlet.go
//	writer    makes the writes of this node               writer.go
//	follower  keeps up with the writes of other owners    follower.go
//
// state.go has the one signature that covers all entries of an owner.
//
// Values that are returned are shared and must not be changed.
package metadata

import (
	"cmp"

	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// generationBits is how many bits of a generation number the generations of one epoch. The bits
// above them are the owner's epoch, which is at most [member.EpochMax]. Each process of a
// node begins at a point in the lower half that depends on its anchor, so that two processes in one
// epoch use different numbers. A new generation takes at least tombstonesMin deletions, so the upper
// half lasts for a year and a half at ten deletions a second.
const generationBits = 24

// FirstGeneration returns the first generation of an epoch. Metadata of a lower generation is
// from an earlier epoch.
func FirstGeneration(e member.Epoch) wire.Generation { return wire.Generation(e) << generationBits }

// EpochOf returns the epoch that a generation belongs to.
func EpochOf(g wire.Generation) member.Epoch { return member.Epoch(g >> generationBits) }

// Config is what a Store is made of.
type Config struct {
	ID      member.NodeID
	Epoch   member.Epoch
	Anchor  [wire.AnchorSize]byte // of the node's record, a random name of this process
	Cluster [16]byte
	Keys    effect.Keys
	Out     *effect.Out
	// Broadcast, if set, sends a write of this node to all members. It returns false if the write
	// has to spread as a rumor or an announcement as well. f is valid during the call.
	Broadcast func(now member.Time, f *wire.MetaWrite) bool
}

// Store holds the metadata of all owners. Not for concurrent use.
type Store struct {
	table
	outlet
	writer
	follower
	delta       wire.Delta // what Delta returns
	state       wire.State // what State returns
	packed      []byte     // the entries of delta
	packedSlack effect.Slack
}

// New returns an empty store.
func New(cfg Config) *Store {
	s := &Store{outlet: outlet{cfg: cfg}}
	s.writer = writer{table: &s.table, outlet: &s.outlet}
	s.follower = follower{table: &s.table, outlet: &s.outlet}
	s.own = s.ownerOf(cfg.ID)
	s.own.current.generation = s.cfg.start(cfg.Epoch)
	return s
}

// Begin begins a step. It gives back memory that only a large write has needed.
func (s *Store) Begin(now member.Time) {
	effect.Trim(&s.slack, now, &s.scratch)
	effect.Trim(&s.packedSlack, now, &s.packed)
	s.scratch, s.packed, s.delta, s.state = s.scratch[:0], s.packed[:0], wire.Delta{}, wire.State{}
}

// start returns the generation with which this process begins an epoch.
func (c *Config) start(e member.Epoch) wire.Generation {
	return FirstGeneration(e) + wire.Generation(wire.Start(c.Anchor, e)%(1<<(generationBits-1)))
}

// Delta returns an owner's writes above what a peer has, which is everything up to version from of
// generation g; nil if there is nothing to send. It takes as many entries as fit into room bytes, and
// at least one. The result is valid until the next call of Delta.
func (s *Store) Delta(id member.NodeID, g wire.Generation, from wire.Version, room int) *wire.Delta {
	o := s.find(id)
	if o == nil || g > o.current.generation {
		return nil
	}
	r := &o.current
	if g < r.generation {
		from = 0
	}
	latest := r.version()
	if from >= latest {
		return nil
	}
	log := r.log()
	start, found := search(log, from)
	if found {
		start++
	}
	log = log[start:]
	n, size := 1, len(log[0])
	for n < len(log) && size+len(log[n]) <= room {
		size += len(log[n])
		n++
	}
	encoded := []byte(log[0]) // large ones come alone, and are not copied
	if n > 1 {
		encoded = s.packed[:0]
		for _, e := range log[:n] {
			encoded = append(encoded, e...)
		}
		s.packed = encoded
	}
	s.delta = wire.Delta{Owner: id, Generation: r.generation, From: from, To: log[n-1].Version(), Latest: latest}
	s.delta.SetEntries(encoded)
	return &s.delta
}

// Compare compares the stamp of another node with what is known here of an owner: it returns
// less than 0 if this node knows more, and more than 0 if the other does.
func (s *Store) Compare(st *wire.Stamp) int {
	generation, version := s.Stamp(st.ID)
	if st.Version == 0 && version == 0 {
		return 0
	}
	return cmp.Or(cmp.Compare(st.Generation, generation), cmp.Compare(st.Version, version))
}
