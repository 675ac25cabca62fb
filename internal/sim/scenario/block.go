package scenario

import (
	"fmt"
	"maps"
	"slices"

	"github.com/hearsay-gossip/hearsay/sim"
)

// block makes links fail in part. It replaces what an earlier block did to them.
type block struct {
	what  string
	fault sim.LinkFault
	pair
	forTime
}

// blockable are the faults that block takes. That of above gets its size from the line.
var blockable = map[string]sim.LinkFault{
	"udp": {NoUDP: true}, "tcp": {TCP: sim.TCPDropped}, "tcp-refused": {TCP: sim.TCPRefused}, "tcp-stalled": {TCP: sim.TCPStalled},
	"unasked": {NAT: true}, "above": {},
}

// packetMax is the size of the largest IPv4 packet.
const packetMax = 65_535

func readBlock(p *parser) action {
	t := p.next("what is blocked, such as udp")
	fault, known := blockable[t.text]
	if !known {
		p.failAt(t.column, "cannot block %q%s", t.text, suggest(t.text, slices.Collect(maps.Keys(blockable))))
	}
	b := &block{what: t.text, fault: fault}
	if t.text == "above" {
		b.fault.MTU = p.whole("a size in bytes", packetMax)
		b.what = fmt.Sprint("above ", b.fault.MTU)
	}
	b.pair = p.sides()
	b.forTime = p.lasting()
	return b
}

func (a *block) run(r *runner) {
	from, to := a.pair.nodes(r)
	set := func(f sim.LinkFault) {
		r.setLinkFault(from, to, f)
		if !a.oneWay {
			r.setLinkFault(to, from, f)
		}
	}
	links := a.pair.describe(from, to)
	r.say("block %s %s%s", a.what, links, suffix(" for ", a.lasts()))
	r.faulty()
	set(a.fault)
	a.undo(r, func() {
		r.say("unblock %s", links)
		set(sim.LinkFault{})
	})
}

func (r *runner) setLinkFault(from, to []int, f sim.LinkFault) {
	r.cluster.SetLinkFault(from, to, f)
	if f.TCP == sim.TCPRefused {
		for _, i := range to {
			r.checker.Firewalled(i)
		}
	}
}
