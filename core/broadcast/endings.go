package broadcast

import (
	"cmp"
	"slices"

	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/wire"
)

// life is a node in one epoch.
type life struct {
	epoch member.Epoch
	id    member.NodeID
}

func (l life) compare(other life) int {
	return cmp.Or(cmp.Compare(l.epoch, other.epoch), l.id.Compare(other.id))
}

// ending is the last number of an epoch that has ended. All broadcasts up to it have come or were
// given up.
type ending struct {
	life
	last   uint64
	cameAt member.Time // when this node learnt that number
}

// endings holds the last numbers of epochs that have ended, ordered by epoch. With them this node
// tells others how many broadcasts they have missed, and reports none twice itself.
//
// A full list drops the epoch that began first. All members drop the same ones that way, so none
// takes for news what it has dropped and another still has.
type endings []ending

// endingsMax bounds the endings, at 40 B each.
const endingsMax = 4096

func (es endings) find(l life) (int, bool) {
	return slices.BinarySearchFunc(es, l, func(e ending, l life) int { return e.compare(l) })
}

// add remembers the last number of an epoch, unless the epoch had no broadcasts.
func (es *endings) add(e ending) {
	list := *es
	switch i, found := list.find(e.life); {
	case e.last == 0 || found:
	case len(list) < endingsMax:
		*es = slices.Insert(list, i, e)
	case i > 0:
		copy(list, list[1:i])
		list[i-1] = e
	}
}

// remove takes an epoch out of the list, and returns what was remembered of it.
func (es *endings) remove(l life) (e ending, found bool) {
	i, found := es.find(l)
	if found {
		e = (*es)[i]
		*es = slices.Delete(*es, i, i+1)
	}
	return e, found
}

// covers reports whether an entry of a digest has nothing new. So it is if the list has a number
// that is as high, or if the list may have dropped the epoch and the peer keeps nothing of it.
func (es endings) covers(e *wire.HeardEntry) bool {
	top := topOf(e)
	i, found := es.find(life{e.Epoch, e.Origin})
	if found {
		return top <= es[i].last
	}
	return top == 0 || i == 0 && es.crowded() && top == e.Floor
}

// topOf returns the highest number in an entry of a digest.
func topOf(e *wire.HeardEntry) uint64 {
	top, above := e.Base, e.Above
	for run := (wire.Run{}); above.Next(&run); {
		top = run.To
	}
	return top
}

// crowded reports whether the list may have been full. It shrinks a little whenever epochs become
// pasts again.
func (es endings) crowded() bool { return len(es) >= endingsMax-endingsMax/16 }
