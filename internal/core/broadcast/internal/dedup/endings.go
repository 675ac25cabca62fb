package dedup

import (
	"cmp"
	"slices"

	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// Life is a node in one epoch.
type Life struct {
	Epoch member.Epoch
	ID    member.NodeID
}

func (l Life) Compare(other Life) int {
	return cmp.Or(cmp.Compare(l.Epoch, other.Epoch), l.ID.Compare(other.ID))
}

// Ending is the last number of an epoch that has ended. All broadcasts up to it have come or were
// given up.
type Ending struct {
	Life
	Last   uint64
	CameAt member.Time // when this node learnt that number
}

// Endings holds the last numbers of epochs that have ended, ordered by epoch. With them this node
// tells others how many broadcasts they have missed, and reports none twice itself.
//
// A full list drops the epoch that began first. All members drop the same ones that way, so none
// takes for news what it has dropped and another still has.
type Endings struct{ list []Ending }

// Len returns the number of endings.
func (es *Endings) Len() int { return len(es.list) }

// At returns the ending with an index, in the order of [Life.Compare].
func (es *Endings) At(i int) Ending { return es.list[i] }

// EndingsMax bounds the endings, at 40 B each.
const EndingsMax = 4096

func (es *Endings) find(l Life) (int, bool) {
	return slices.BinarySearchFunc(es.list, l, func(e Ending, l Life) int { return e.Compare(l) })
}

// Add remembers the last number of an epoch, unless the epoch had no broadcasts.
func (es *Endings) Add(e Ending) {
	list := es.list
	switch i, found := es.find(e.Life); {
	case e.Last == 0 || found:
	case len(list) < EndingsMax:
		es.list = slices.Insert(list, i, e)
	case i > 0:
		copy(list, list[1:i])
		list[i-1] = e
	}
}

// Remove takes an epoch out of the list, and returns what was remembered of it.
func (es *Endings) Remove(l Life) (e Ending, found bool) {
	i, found := es.find(l)
	if found {
		e = es.list[i]
		es.list = slices.Delete(es.list, i, i+1)
	}
	return e, found
}

// Covers reports whether an entry of a digest has nothing new. So it is if the list has a number
// that is as high, or if the list may have dropped the epoch and the peer keeps nothing of it.
func (es *Endings) Covers(e *wire.HeardEntry) bool {
	top := TopOf(e)
	i, found := es.find(Life{e.Epoch, e.Origin})
	if found {
		return top <= es.list[i].Last
	}
	return top == 0 || i == 0 && es.crowded() && top == e.Floor
}

// TopOf returns the highest number in an entry of a digest.
func TopOf(e *wire.HeardEntry) uint64 {
	top, above := e.Base, e.Above
	for run := (wire.Run{}); above.Next(&run); {
		top = run.To
	}
	return top
}

// crowded reports whether the list may have been full. It shrinks a little whenever epochs become
// pasts again.
func (es *Endings) crowded() bool { return len(es.list) >= EndingsMax-EndingsMax/16 }
