package swarm

import (
	"cmp"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/broadcast"
)

// The acts of a workload that send messages or queries.
const (
	send   = "send"    // calls Broadcast
	sendTo = "send-to" // calls Send
	ask    = "ask"
)

const (
	// largeMin and largeMax bound the sizes of large messages: two chunks to ten.
	largeMin, largeMax = 40 << 10, 300 << 10
	// burstMax bounds the messages of one act: a queue to a peer takes 2,048.
	burstMax = 4096
)

// lenMax bounds what an act writes.
func (w *Write) lenMax() int {
	if w.Do == send || w.Do == sendTo || w.Do == ask {
		return broadcast.MessageSizeDefault
	}
	return 1 << 16
}

// talk draws messages and queries for two schedules of three.
func (d *drawing) talk(sunny bool) {
	s := d.s
	if d.percent(33) {
		return
	}
	say := func(w Write) {
		w.Do = cmp.Or(w.Do, send)
		if w.At <= s.Horizon {
			s.Workload = append(s.Workload, w)
		}
	}
	ordered := d.below(101) // how many in a hundred
	for range 1 + d.below(40) {
		say(Write{At: d.at(), Node: d.node(), Len: d.below(200), Ordered: d.percent(ordered)})
	}
	if d.percent(40) { // a conversation in a short time, while something else goes on
		at, node := d.at(), d.node()
		for range 20 + d.below(60) {
			say(Write{At: at + d.between(0, 20*time.Second), Node: node, Len: d.below(1500), Ordered: d.percent(ordered)})
		}
	}
	if d.percent(50) {
		for range 1 + d.below(3) {
			say(Write{At: d.at(), Node: d.node(), Len: largeMin + d.below(largeMax-largeMin), Ordered: d.percent(ordered)})
		}
	}
	for range d.below(3) {
		say(Write{At: d.at(), Node: d.node(), Len: d.below(100), Count: 10 + d.below(200), Ordered: d.percent(ordered)})
	}
	for range d.below(4) {
		say(Write{At: d.at(), Node: d.node(), Do: ask, Len: d.below(100)})
	}
	if !sunny {
		d.talkSites()
	}
	if s.Nodes <= 8 && s.buggified(inFlightMany) {
		at, node := d.at(), d.node()
		for range 3 {
			say(Write{At: at, Node: node, Len: d.below(40), Count: 1000})
			at += Duration(300 * time.Millisecond)
		}
	}
	if s.buggified(windowBytes) { // more than a window holds
		at := d.at()
		for range 8 {
			say(Write{At: at + d.between(0, 10*time.Second), Node: d.node(), Len: largeMin + d.below(largeMax-largeMin)})
		}
	}
}

// directs draws calls of Send for one schedule in three. Half of the calls are made around the beginning
// of a fault, so that the fault hits messages that are on their way.
func (d *drawing) directs() {
	s := d.s
	if !d.percent(33) {
		return
	}
	for range 1 + d.below(30) {
		w := Write{At: d.at(), Node: d.node(), Do: sendTo, About: d.node(), Len: d.below(1500)}
		if len(s.Faults) > 0 && d.percent(50) {
			fault := &s.Faults[d.below(len(s.Faults))]
			offset := d.scale(100*time.Microsecond, time.Second)
			if d.percent(50) {
				offset = -offset
			}
			w.At = min(max(fault.At+offset, 0), s.Horizon)
			w.About = cmp.Or(fault.Node, w.About)
		}
		switch {
		case d.percent(15):
			w.Len = largeMin + d.below(largeMax-largeMin)
		case d.percent(15):
			w.Count = 2 + d.below(50)
		}
		s.Workload = append(s.Workload, w)
	}
}

func (d *drawing) talkSites() {
	s := d.s
	// A member that is forgotten and then met again receives all retained messages again.
	forgetful := s.buggified(shortRetention) || s.buggified(tightMembers)
	for _, b := range talkSites {
		switch chance := 15; {
		case b.name == windowLong && (forgetful || s.buggified(windowShort)):
		case b.name == windowLong && !d.percent(40), b.name != windowLong && !d.percent(chance):
		default:
			s.Buggify = append(s.Buggify, b.name)
		}
	}
}
