package route

import (
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/congestion"
	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// tunnel sends frames in datagrams. It promises what a stream does: frames arrive in order, and are
// lost only with all that follow them in the tunnel. It is selective repeat, with a window that grows
// by one for each round trip and halves at a loss.
type tunnel struct {
	id        uint32
	fragments []fragment // not acknowledged in order yet; the first has the number base
	base      uint64
	bytes     int // in fragments

	window    int // fragments that may be on their way, up to windowMax
	credit    int // fragments acknowledged since the window grew
	rtt       congestion.RoundTrip
	progress  member.Time // when base last advanced, or the tunnel stopped being empty
	halved    member.Time // fragments that were sent before do not halve the window again
	delivered member.Time // when the latest fragment was sent that is known to have arrived
}

type fragment struct {
	data  []byte
	last  bool
	tries int
	sent  member.Time // of the last try
	acked bool
}

const (
	// windowMax is how many fragments a [wire.FragmentAck] can name. It allows 64 kB a round trip.
	windowMax   = 64
	windowFirst = 8
	windowMin   = 2

	// tunnelBytesMax is above what flow control and broadcasts have under way to one peer.
	tunnelBytesMax = 8 << 20
	allTunnelsMax  = 64 << 20

	// resendMin allows for a peer that reads a batch of other datagrams first.
	resendMin = 30 * time.Millisecond
	// tunnelStall is after how long without progress the peer should ask others. A fragment has had three tries then.
	tunnelStall = 3 * time.Second
	// tunnelPatience is after how long without progress a tunnel is given up.
	tunnelPatience = 10 * time.Second
)

func (t *tunnel) busy() bool { return t != nil && len(t.fragments) > 0 }

// enqueue adds a frame to the tunnel to the peer. If there is no room, the tunnel is given up, since
// later frames must not arrive without this one.
func (p *path) enqueue(now member.Time, frame []byte) {
	r := p.r
	// The peer forgets a tunnel that is idle for useRun, and would wait for its first fragments.
	if p.out == nil || !p.out.busy() && now.Sub(p.out.progress) >= useRun/2 {
		p.out = &tunnel{id: r.cfg.Rand.Uint32(), window: windowFirst}
	}
	t := p.out
	if t.bytes+len(frame) > tunnelBytesMax || r.queued+len(frame) > allTunnelsMax {
		r.dropped++
		p.closeTunnel()
		return
	}
	if !t.busy() {
		t.progress = now
	}
	for data := range slices.Chunk(frame, r.cfg.PayloadMax-wire.FragmentOverhead) {
		t.fragments = append(t.fragments, fragment{data: data})
	}
	t.fragments[len(t.fragments)-1].last = true
	t.bytes += len(frame)
	r.queued += len(frame)
	p.tickTunnel(now)
}

// closeTunnel drops what the tunnel to the peer has not delivered.
func (p *path) closeTunnel() {
	if p.out == nil {
		return
	}
	for i := range p.out.fragments {
		if p.out.fragments[i].last {
			p.r.dropped++
		}
	}
	p.r.queued -= p.out.bytes
	p.out = nil
}

// timeout returns how long to wait for the ack of a fragment that was sent some times.
func (t *tunnel) timeout(period time.Duration, tries int) time.Duration {
	wait := period / 2
	if t.rtt.Known() {
		wait = max(t.rtt.Mean+max(4*t.rtt.Deviation, t.rtt.Mean/2), resendMin)
	}
	return congestion.Backoff{First: wait, Max: min(16*wait, period)}.After(tries - 1)
}

// tickTunnel sends the fragments that the window allows, and repeats those that are lost.
func (p *path) tickTunnel(now member.Time) {
	t := p.out
	if !t.busy() {
		return
	}
	// Under steady traffic the tunnel would never be empty, and keep frames from a stream that works again.
	needless := p.stream.health == working && p.stream.recovered != 0 && now.Sub(p.stream.recovered) >= tunnelPatience
	if needless || now.Sub(t.progress) >= tunnelPatience {
		p.closeTunnel()
		return
	}
	p.wake(t.progress.Add(tunnelPatience))
	underWay := 0
	for i := 0; i < min(len(t.fragments), windowMax) && underWay < t.window; i++ {
		f := &t.fragments[i]
		if f.acked {
			continue
		}
		underWay++
		overtaken := t.delivered.Sub(f.sent) > t.rtt.Mean/4
		lost := f.tries > 0 && (overtaken || now.Sub(f.sent) >= t.timeout(p.r.cfg.Period, f.tries))
		if lost && !p.r.cfg.Congestion.SpendCopy(now, len(f.data)) {
			p.wake(now.Add(t.timeout(p.r.cfg.Period, f.tries)))
			return
		}
		if lost || f.tries == 0 {
			p.sendFragment(now, i)
		}
		p.wake(f.sent.Add(t.timeout(p.r.cfg.Period, f.tries)))
	}
}

func (p *path) sendFragment(now member.Time, i int) {
	t, msg := p.out, &p.r.msg.fragment
	f := &t.fragments[i]
	if f.sent > t.halved {
		t.window, t.credit, t.halved = max(t.window/2, windowMin), 0, now
	}
	f.sent = now
	f.tries++
	*msg = wire.Fragment{Tunnel: t.id, Seq: t.base + uint64(i), Last: f.last, Data: f.data}
	p.open(effect.Datagram)
	p.r.cfg.Out.Add(msg)
	p.r.cfg.Out.Last().Use = effect.Fixed
	msg.Data = nil
}

func (p *path) onFragmentAck(now member.Time, a *wire.FragmentAck) {
	t := p.out
	if a.Next == 0 && t.base > 0 && now.Sub(t.progress) >= p.r.cfg.Period { // the peer has forgotten the tunnel
		p.closeTunnel()
		return
	}
	for i := range min(len(t.fragments), windowMax) {
		f, seq := &t.fragments[i], t.base+uint64(i)
		arrived := seq < a.Next || a.Beyond>>(seq-a.Next)&1 == 1
		if arrived && f.tries > 0 && !f.acked {
			t.acknowledge(now, f)
		}
	}
	for t.busy() && t.fragments[0].acked && t.base < a.Next {
		t.bytes -= len(t.fragments[0].data)
		p.r.queued -= len(t.fragments[0].data)
		t.fragments[0] = fragment{}
		t.fragments, t.base, t.progress = t.fragments[1:], t.base+1, now
	}
	p.used = now
	p.tickTunnel(now)
}

func (t *tunnel) acknowledge(now member.Time, f *fragment) {
	f.acked = true
	if f.tries == 1 { // otherwise it is not known which copy has arrived
		t.rtt.Add(now.Sub(f.sent))
		t.delivered = max(t.delivered, f.sent)
	}
	t.credit++
	if t.credit >= t.window || t.halved == 0 { // it doubles until the first loss
		t.window, t.credit = min(t.window+1, windowMax), 0
	}
}

// reassembly puts the fragments of a peer's tunnel together.
type reassembly struct {
	id    uint32
	next  uint64
	early [windowMax]fragment // by number modulo windowMax; acked marks those that are here
	frame []byte              // the fragments before next that are not delivered yet
}

// take adds a fragment, and returns the frames that are complete with it. It takes no more once a
// frame is above the limit, so that the peer gives the tunnel up.
func (a *reassembly) take(f *wire.Fragment) (frames [][]byte) {
	if f.Seq < a.next || f.Seq-a.next >= windowMax || len(a.frame) > wire.FrameMax {
		return nil
	}
	a.early[f.Seq%windowMax] = fragment{data: slices.Clone(f.Data), last: f.Last, acked: true}
	for slot := &a.early[a.next%windowMax]; slot.acked; slot = &a.early[a.next%windowMax] {
		a.frame = append(a.frame, slot.data...)
		if slot.last && len(a.frame) <= wire.FrameMax {
			frames, a.frame = append(frames, a.frame), nil
		}
		*slot = fragment{}
		a.next++
	}
	return frames
}

func (a *reassembly) ack() wire.FragmentAck {
	ack := wire.FragmentAck{Tunnel: a.id, Next: a.next}
	for i := range uint64(windowMax) {
		if a.early[(a.next+i)%windowMax].acked {
			ack.Beyond |= 1 << i
		}
	}
	return ack
}
