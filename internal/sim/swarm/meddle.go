package swarm

import (
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/base/netpath"
	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/sim"
)

// window is an active fault on links.
type window struct {
	*Fault
	from, to []bool   // by node, from 0
	packets  []uint32 // so far, by link
	ends     time.Duration
}

func newWindow(f *Fault, nodes int, now time.Duration) *window {
	return &window{
		Fault: f, from: among(f.From, nodes), to: among(f.To, nodes), packets: make([]uint32, nodes*nodes),
		ends: now + time.Duration(f.For),
	}
}

// among returns which nodes, from 0, a list of a fault stands for.
func among(list []int, nodes int) []bool {
	set := slices.Repeat([]bool{len(list) == 0}, nodes)
	for _, n := range list {
		set[n-1] = true
	}
	return set
}

// meddler applies all windows to packets. It implements [sim.Meddler] for a run.
type meddler struct {
	*play
	roster *roster

	windows []*window
	buffer  []byte // of a damaged payload
	copies  []time.Duration
}

func (m *meddler) open(f *Fault) {
	w := newWindow(f, m.s.Nodes, m.c.Now())
	m.windows = append(m.windows, w)
	m.after(time.Duration(f.For), func() {
		m.windows = slices.DeleteFunc(m.windows, func(other *window) bool { return other == w })
	})
}

// close ends all faults on links.
func (m *meddler) close() { m.windows = nil }

// Cuts tells the simulator whether a cut keeps two slots from opening a connection, which needs both directions.
func (m *meddler) Cuts(from, to int) bool {
	a, b := m.roster.nodes[from], m.roster.nodes[to]
	return slices.ContainsFunc(m.windows, func(w *window) bool {
		there, back := w.from[a] && w.to[b], w.from[b] && w.to[a]
		return w.Op == Cut && (there || back)
	})
}

// Meddle implements [sim.Meddler].
func (m *meddler) Meddle(from, to int, p *core.Packet) sim.Fate {
	var fate sim.Fate
	if len(m.windows) == 0 {
		return fate
	}
	m.copies = m.copies[:0]
	cut := false
	n := m.s.Nodes
	a, b := m.roster.nodes[from], m.roster.nodes[to]
	for _, w := range m.windows {
		back := w.from[b] && w.to[a] && p.Lane == core.Stream
		if !(w.from[a] && w.to[b]) {
			// A stream needs its acknowledgements.
			fate.Lost = fate.Lost || back && w.Op == Cut
			continue
		}
		link := a*n + b
		w.packets[link]++
		l := luckOf(m.s.Seed, w.ID, link, w.packets[link])
		m.apply(w, a, &l, p, &fate)
		cut = cut || w.Op == Cut
	}
	if !cut {
		fate.Copies = m.copies
	}
	return fate
}

const (
	// resend is how much later the lost segment of a stream arrives, and
	// resends how often one may be lost before the stream breaks.
	resend  = 200 * time.Millisecond
	resends = 6
)

func (m *meddler) apply(w *window, sender int, l *luck, p *core.Packet, fate *sim.Fate) {
	datagram := p.Lane == core.Datagram
	switch w.Op {
	case Loss:
		if datagram {
			fate.Lost = fate.Lost || l.hits(w.Share)
			return
		}
		tries := 0
		for ; tries < resends && l.hits(w.Share); tries++ {
			fate.Delay += resend << tries
		}
		fate.Lost = fate.Lost || tries == resends
	case Slowness:
		fate.Delay += l.exponential(w.Delay)
	case reroute, foreignQueue, spikes, bursts:
		delay, lost := w.path().At(uint64(m.s.Seed), sender, m.c.Now())
		fate.Delay += delay
		if lost && datagram {
			fate.Lost = true
		} else if lost {
			fate.Delay += resend + time.Duration(w.Delay)
		}
	case Tail:
		if l.hits(w.Share) {
			fate.Delay += l.within(w.Delay)
		}
	case Duplicate, Replay:
		if datagram && l.hits(w.Share) {
			m.copies = append(m.copies, time.Duration(m.s.Network.Latency)+l.within(w.Delay))
		}
	case Damage:
		if datagram && l.hits(w.Share) {
			m.damage(l, p, fate)
		}
	case Clog:
		fate.Delay += max(w.ends-m.c.Now(), 0) + l.within(Duration(5*time.Millisecond))
	case Cut:
		fate.Lost = true
	}
}

// path returns the path that a fault stands for; zero for other ops.
func (f *Fault) path() (p netpath.Path) {
	switch d := time.Duration(f.Delay); f.Op {
	case reroute:
		p.Delay = d
	case foreignQueue:
		p.Queue = d
	case spikes:
		p.Spike = d
	case bursts:
		p.Burst = d
	}
	return p
}

// damage truncates a payload or flips one of its bits. The packet is delivered only if the codec
// must notice the damage, and the messages before it are intact. Otherwise the packet is lost,
// since real nodes drop all damaged packets.
func (m *meddler) damage(l *luck, p *core.Packet, fate *sim.Fate) {
	if len(p.Payload) == 0 {
		return
	}
	at := int(l.below(uint64(len(p.Payload))))
	m.buffer = append(m.buffer[:0], p.Payload...)
	if l.hits(0.5) {
		m.buffer = m.buffer[:at]
	} else {
		m.buffer[at] ^= 1 << l.below(8)
	}
	if bad, ok := malformed(m.buffer); !ok || bad > at {
		fate.Lost = true
		return
	}
	fate.Payload = m.buffer
}
