package facts

import (
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// answer sends a peer the writes that it lacks, up to a limit. It sends ranges, several in a
// payload.
type answer struct {
	x  *exchange
	to effect.Peer
	// memory is copied from the vector that is being answered; see context.process.
	memory uint32
	most   int    // the limit in bytes
	size   int    // sent so far
	open   bool   // a send was opened
	left   uint64 // writes for which there was no room
}

// full reports whether the answer has reached its limit.
func (a *answer) full() bool { return a.size >= a.most }

// isNearLimit reports whether an answer should end after a range with a large value, since another such range would lie
// mostly beyond the limit. If a slow peer has asked several members, each of them would send it that value.
func (a *answer) isNearLimit(last int) bool {
	return last > 2*wire.FrameTarget && a.size+last/2 > a.most
}

// add sends the missing writes of one origin, and counts those for which there is no room. The last
// range of a full answer says that there is more.
func (a *answer) add(o *origin, missing runs) {
	for len(missing) > 0 && !a.full() {
		p := part{keys: a.x.keys, o: o, items: a.x.buffer[:0]}
		missing = p.fill(missing)
		a.x.buffer = p.items
		a.size += len(p.items)
		if len(missing) > 0 && a.isNearLimit(len(p.items)) {
			a.most = a.size
		}
		a.send(&p, a.full())
	}
	for _, r := range missing { // a closed epoch claims all numbers, so only the log says how many exist
		if last := min(r.To, o.log.last()); last > r.After {
			a.left += last - r.After
		}
	}
}

// end appends the roots to an answer that is large and complete. The roots tell the peer that it
// has everything, so that its readers need not wait any longer; see type readers.
func (a *answer) end() {
	if a.full() {
		a.left = max(a.left, 1) // the past of a node may follow its last writes
	}
	if a.size < bulk || a.full() {
		return
	}
	roots := a.x.roots()
	a.x.cfg.Out.Add(&roots)
}

func (a *answer) send(p *part, more bool) {
	m := &wire.Range{Origin: p.o.id, Epoch: p.o.epoch, Memory: a.memory, Time: uint64(a.x.clock.last), More: more}
	m.SetItems(wire.NewRuns(p.runs, 0), p.count, p.items)
	if !a.open || a.x.cfg.Out.Last().Size()+len(p.items) > wire.FrameTarget {
		if a.size > a.x.cfg.PayloadMax { // on a stream, no deletion can overtake the value before it
			a.to.Lane = effect.Stream
		}
		a.x.cfg.Out.Open(a.to.ID, a.to.Addr, a.to.Lane)
		a.open = true
	}
	a.x.cfg.Out.Add(m)
}

// part builds one range.
type part struct {
	keys  *keys
	o     *origin
	runs  []byte
	count int
	after uint64 // the end of the last run
	items []byte
	// brought are the entries that were added together with a record of the same key. Each is added
	// only once.
	brought map[*Entry]bool
	ahead   uint64 // the last of them that this node has written in its present epoch, if the range is of that
}

// wholeMax is the size up to which a range grows so that it leaves no gap. A frame has room for one more value.
const wholeMax = 384 << 10

// isFull reports whether the range should end after a write. If a later one was brought, the peer would be stale
// until the next range, which takes long if this writer is slow.
func (p *part) isFull(seq uint64) bool {
	if seq < p.ahead {
		return len(p.items) >= wholeMax
	}
	return len(p.items) >= wire.FrameTarget
}

// fill adds as many missing writes as fit into one range, and returns the others.
func (p *part) fill(missing runs) runs {
	for i, r := range missing {
		if p.count == wire.RunsMax {
			return missing[i:]
		}
		for e := range p.o.log.from(r.After + 1) {
			if e.seq > r.To {
				break
			}
			p.add(e)
			if p.isFull(e.seq) && e.seq < r.To {
				p.claim(wire.Run{After: r.After, To: e.seq})
				missing[i].After = e.seq
				return missing[i:]
			}
		}
		p.claim(r)
		if len(p.items) >= wire.FrameTarget {
			return missing[i+1:]
		}
	}
	return nil
}

// claim adds a run to the numbers of the writes that the peer will know after this range.
func (p *part) claim(r wire.Run) {
	p.runs = wire.AppendRun(p.runs, p.after, r)
	p.after = r.To
	p.count++
}

// add adds an entry or a record of the log. With the record of a replaced write, it also adds the
// entry that holds the key now, whichever node wrote it. Otherwise the peer would know the earlier
// write without its value, and might get the later one much later, or never.
func (p *part) add(e *Entry) {
	if p.brought[e] {
		return
	}
	p.write(e)
	if e.state&replaced == 0 {
		return
	}
	if holds, exists := p.keys.Get(e.Key()); exists && !p.brought[holds] {
		if p.brought == nil {
			p.brought = make(map[*Entry]bool)
		}
		p.brought[holds] = true
		p.write(holds)
		if holds.origin == p.o && p.o == p.keys.own.origin {
			p.ahead = max(p.ahead, holds.seq)
		}
	}
}

func (p *part) write(e *Entry) {
	p.items = e.appendTo(p.items, &wire.Range{Origin: p.o.id, Epoch: p.o.epoch})
}

// served counts the bytes that each peer was sent in the present second.
type served struct {
	since member.Time
	bytes map[member.NodeID]int
}

// withinBudget reports whether a peer may be sent more in this second; see Limits.PeerRate.
func (x *exchange) withinBudget(now member.Time, id member.NodeID) bool {
	if now.Sub(x.served.since) >= time.Second || x.served.bytes == nil {
		x.served = served{now, make(map[member.NodeID]int)}
	}
	if x.served.bytes[id] < x.cfg.Limits.PeerRate {
		return true
	}
	x.drops[dropBudget]++
	return false
}
