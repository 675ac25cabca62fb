package query

import (
	"cmp"
	"slices"

	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// pending is a query whose timeout has not passed: one of this node, or one that this node may
// answer.
type pending struct {
	wire.Dot
	expires member.Time
	place   int // index in the heap; -1 if the query has ended

	given uint64 // answers that this node has sent

	// For a query of this node: the answers that have come, the number of members that have
	// answered, and how many can.
	taken    map[answerKey]struct{}
	answered int
	expected int
}

// answerKey identifies an answer to a query, so that a repeated one is recognised.
type answerKey struct {
	who   member.NodeID
	index uint64
}

// pendings holds queries until their timeouts pass. The heap has the one that ends next at its
// top.
type pendings struct {
	byID map[wire.Dot]*pending
	heap []*pending
	// spare lists queries that may be ended to make room for others, the oldest first. Some of
	// them may have ended already.
	spare []*pending
}

func (p *pendings) len() int { return len(p.heap) }

// find returns a query that has not ended; nil if there is none with this ID.
func (p *pendings) find(now member.Time, id wire.Dot) *pending {
	if q := p.byID[id]; q != nil && now < q.expires {
		return q
	}
	return nil
}

func (p *pendings) add(id wire.Dot, expires member.Time) *pending {
	if p.byID == nil {
		p.byID = make(map[wire.Dot]*pending)
	}
	q := &pending{Dot: id, expires: expires, place: len(p.heap)}
	p.byID[id] = q
	p.heap = append(p.heap, q)
	p.up(q.place)
	return q
}

// expire ends the queries whose timeouts have passed.
func (p *pendings) expire(now member.Time) {
	for len(p.heap) > 0 && p.heap[0].expires <= now {
		p.end(p.heap[0])
	}
}

// end removes a query. Ending it again does nothing. After the last query all memory is
// released.
func (p *pendings) end(q *pending) {
	if q.place < 0 {
		return
	}
	last := len(p.heap) - 1
	i := q.place
	p.swap(i, last)
	p.heap[last] = nil
	p.heap = p.heap[:last]
	if i < last {
		p.up(i)
		p.down(i)
	}
	q.place = -1
	delete(p.byID, q.Dot)
	if last == 0 {
		*p = pendings{}
	}
}

// yield notes that a query may be ended to make room for others.
func (p *pendings) yield(q *pending) {
	if len(p.spare) > 2*len(p.heap) {
		p.spare = slices.DeleteFunc(p.spare, func(q *pending) bool { return q.place < 0 })
	}
	p.spare = append(p.spare, q)
}

// makeRoom ends the first query that yield has noted, and returns it; nil if there is none.
func (p *pendings) makeRoom() *pending {
	for len(p.spare) > 0 {
		q := p.spare[0]
		p.spare[0] = nil
		p.spare = p.spare[1:]
		if q.place >= 0 {
			p.end(q)
			return q
		}
	}
	return nil
}

func (p *pendings) swap(i, j int) {
	h := p.heap
	h[i], h[j] = h[j], h[i]
	h[i].place, h[j].place = i, j
}

func (p *pendings) up(i int) {
	for i > 0 && p.before(i, (i-1)/2) {
		p.swap(i, (i-1)/2)
		i = (i - 1) / 2
	}
}

func (p *pendings) down(i int) {
	for {
		child := 2*i + 1
		if child+1 < len(p.heap) && p.before(child+1, child) {
			child++
		}
		if child >= len(p.heap) || !p.before(child, i) {
			return
		}
		p.swap(i, child)
		i = child
	}
}

// before orders the heap by the end of the timeouts. If two are equal, the ID decides, so that
// the order is the same in each run of the simulator.
func (p *pendings) before(i, j int) bool {
	a, b := p.heap[i], p.heap[j]
	return cmp.Or(cmp.Compare(a.expires, b.expires), cmp.Compare(a.Seq, b.Seq), a.Origin.Compare(b.Origin)) < 0
}
