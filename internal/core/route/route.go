package route

import (
	"math/rand/v2"
	"net/netip"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/congestion"
	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// Members is what a Router needs of the failure detector.
type Members interface {
	// Reach returns the address and the state of a member; false if it is not known.
	Reach(id member.NodeID) (netip.AddrPort, member.State, bool)
	// EpochOf returns the epoch of a member; false if it is not known.
	EpochOf(id member.NodeID) (member.Epoch, bool)
	// Busy reports whether a missing answer of a member is more likely due to load than to a fault.
	Busy(now member.Time, id member.NodeID) bool
	// Isolated reports whether this node hears nobody.
	Isolated(now member.Time) bool
	// Ping opens a send with a ping, and returns its number.
	Ping(id member.NodeID, lane effect.Lane) wire.Seq
}

// Config holds what a Router needs. All fields are required.
type Config struct {
	Members    Members
	Congestion Congestion
	Out        *effect.Out
	Rand       *rand.Rand
	Period     time.Duration // of probes
	PayloadMax int
	// Rerouted is called when datagrams to a member begin to take a stream. Those that were sent before are lost.
	Rerouted func(now member.Time, id member.NodeID)
}

// Router knows which lanes work to which peers. Not for concurrent use.
type Router struct {
	cfg Config

	// Only peers with a stream in use or a lane in doubt have a path. An idle node has none.
	paths []*path
	byID  map[member.NodeID]*path
	due   member.Time // no path is due before

	fallback fallback
	timedOut effect.Timer // runs after a dial has failed without a refusal

	queued  int    // bytes in all tunnels
	dropped uint64 // frames that no tunnel has carried
	msg     struct {
		fragment wire.Fragment
		ack      wire.FragmentAck
	}
}

const (
	// watchedMax is how many broken paths are tested although nothing is sent over them. A host
	// whose firewall is wrong would otherwise test all members of a large cluster.
	watchedMax = 32
	// unusedMax is after how long without use a broken path beyond watchedMax is forgotten.
	unusedMax = 30 * time.Second
)

// New returns a router that takes all lanes to work.
func New(cfg Config) *Router { return &Router{cfg: cfg, due: member.Never} }

// pathTo returns the path to a live member, and makes one if need be; nil for other nodes.
func (r *Router) pathTo(now member.Time, id member.NodeID) *path {
	p := r.byID[id]
	if p == nil {
		if _, state, known := r.cfg.Members.Reach(id); !known || state.Gone() {
			return nil
		}
		if r.byID == nil {
			r.byID = make(map[member.NodeID]*path)
		}
		epoch, _ := r.cfg.Members.EpochOf(id)
		p = &path{r: r, peer: id, epoch: epoch, next: member.Never}
		r.byID[id], r.paths = p, append(r.paths, p)
	}
	p.used = now
	return p
}

// OnMember forgets the way to a member that is gone, or has started again. refuted says that it was
// suspected until now.
func (r *Router) OnMember(now member.Time, id member.NodeID, c member.Claim, refuted bool) {
	switch p := r.byID[id]; {
	case p == nil:
	case c.State.Gone() || c.Epoch != p.epoch:
		r.Forget(id)
	case refuted:
		p.unsure = now
	}
}

// Forget drops what is known of the way to a member.
func (r *Router) Forget(id member.NodeID) {
	if p := r.byID[id]; p != nil {
		r.remove(func(other *path) bool { return other == p })
	}
}

func (r *Router) remove(obsolete func(*path) bool) {
	r.paths = slices.DeleteFunc(r.paths, func(p *path) bool {
		if !obsolete(p) {
			return false
		}
		p.closeTunnel()
		delete(r.byID, p.peer)
		return true
	})
	if len(r.paths) == 0 {
		r.paths, r.byID = nil, nil
	}
}

// Lane returns the lane on which a small payload is most likely to reach a member.
func (r *Router) Lane(id member.NodeID) effect.Lane {
	if r.detours(id, r.fallback.total) {
		return effect.Stream
	}
	return effect.Datagram
}

// detours reports whether datagrams to a member take a stream. presumed is the answer if no test speaks against either lane.
func (r *Router) detours(id member.NodeID, presumed bool) bool {
	p := r.byID[id]
	if p == nil {
		return presumed
	}
	return p.detours() || (presumed && p.stream.health < avoided)
}

// Ping pings a member on the lane that works. A stream loses nothing, so a ping on it is not repeated within a period.
func (r *Router) Ping(now member.Time, id member.NodeID) {
	if !r.detours(id, false) {
		r.cfg.Members.Ping(id, effect.Datagram)
		return
	}
	if s := &r.byID[id].stream; s.pinged <= s.answered || now.Sub(s.pinged) >= r.cfg.Period {
		s.pinged = now
		r.cfg.Members.Ping(id, effect.Stream)
	}
}

// Cut reports whether tests on both lanes to a member get no answer.
func (r *Router) Cut(id member.NodeID) bool {
	p := r.byID[id]
	if p == nil || p.datagram.health == working || p.datagram.tests < askStream {
		return false
	}
	return p.stream.health != working || (p.stream.waiting != 0 && p.datagram.health == doubted)
}

// Choose decides how each send of this step travels, and sets its Lane and its Use. It may add and drop sends.
func (r *Router) Choose(now member.Time) {
	r.reviewFallback(now)
	out := r.cfg.Out
	for i := range len(out.Sends) {
		s := &out.Sends[i]
		if s.Size() > r.cfg.PayloadMax && s.Use != effect.LargeTest {
			s.Lane = effect.Stream
		}
		switch {
		case s.Use != effect.Data:
		case s.Lane == effect.Stream:
			r.chooseForFrame(now, s)
		case r.detours(s.To, r.fallback.total && isAwaited(s, out.Payload(s))) && r.pathTo(now, s.To) != nil:
			s.Lane, s.Use = effect.Stream, effect.Detoured
			s.Fresh = s.Urgent && r.byID[s.To].stream.slow.Running(now)
			r.cfg.Congestion.OnDetour(now, s.To)
		}
	}
	r.dropDigests()
	for i := range out.Sends {
		if s := &out.Sends[i]; s.Lane == effect.Stream {
			r.chooseSegments(now, s)
		}
	}
}

// chooseForFrame puts a frame into a tunnel if streams do not work. s is not valid afterwards.
func (r *Router) chooseForFrame(now member.Time, s *effect.Send) {
	p := r.pathTo(now, s.To)
	switch {
	case p == nil || s.Size() == 0:
	case p.tunnels():
		s.Use = effect.Tunnelled
		head, tail := r.cfg.Out.Parts(s)
		p.enqueue(now, slices.Concat(head, tail))
	default:
		p.onStreamUse(now)
	}
}

// busy reports whether a missing answer of a member is more likely due to a queue than to its path.
func (r *Router) busy(now member.Time, id member.NodeID) bool {
	return r.cfg.Members.Busy(now, id) || r.cfg.Congestion.State(now) >= congestion.Delayed
}

// Doubt tests whether datagrams reach a member, after some got no answer.
func (r *Router) Doubt(now member.Time, id member.NodeID) {
	if r.busy(now, id) && !r.fallback.reachesNobody(now) {
		return
	}
	if p := r.pathTo(now, id); p != nil {
		p.doubtDatagrams(now)
		p.followOthers(now)
	}
}

// Knock connects to the port of a member without a handshake, which finds a firewall or a proxy that hangs up, at a twentieth
// of the cost of a stream. If that fails, the driver says so; see Unreachable. With whole, it opens a
// stream and pings on it, which also finds a proxy that stays silent, and the loss of large packets.
func (r *Router) Knock(now member.Time, id member.NodeID, whole bool) {
	if p := r.byID[id]; p != nil && !p.works() || r.busy(now, id) {
		return
	}
	switch p := r.pathTo(now, id); {
	case p == nil:
	case whole:
		p.testStream(now)
	case !p.joined.Running(now):
		p.knock()
	}
}

// OnJoined notes that a member has answered a join of this node, which has shown all that a knock would.
func (r *Router) OnJoined(now member.Time, id member.NodeID) {
	if p := r.pathTo(now, id); p != nil {
		p.joined.Start(now, useRun)
	}
}

// Unreachable tells the router that no stream to an address could be opened.
func (r *Router) Unreachable(now member.Time, addr netip.AddrPort, refused bool) {
	if !refused {
		r.timedOut.Start(now, timedOutFor)
	}
	for _, p := range r.paths {
		if at, _, _ := r.cfg.Members.Reach(p.peer); at == addr {
			p.onDialFailed(now)
			p.onStreamFailed(now)
		}
	}
}

// Tunneling reports whether frames are on their way to an address in datagrams.
func (r *Router) Tunneling(addr netip.AddrPort) bool {
	return slices.ContainsFunc(r.paths, func(p *path) bool {
		at, _, _ := r.cfg.Members.Reach(p.peer)
		return at == addr && p.out.busy()
	})
}

// Congested reports whether a frame to a member would wait behind more than a window of datagrams.
func (r *Router) Congested(id member.NodeID) bool {
	p := r.byID[id]
	return p != nil && p.out.busy() && len(p.out.fragments) > windowMax
}

// Stalled returns the addresses to which datagrams with frames have not got through for some seconds.
func (r *Router) Stalled(now member.Time) (addrs []netip.AddrPort) {
	for _, p := range r.paths {
		if p.out.busy() && now.Sub(p.out.progress) >= tunnelStall {
			addr, _, _ := r.cfg.Members.Reach(p.peer)
			addrs = append(addrs, addr)
		}
	}
	return addrs
}

// OnAck takes the answer of a member to a ping, on the lane that the ping took.
func (r *Router) OnAck(now member.Time, from effect.Peer, seq wire.Seq) {
	if from.Lane == effect.Datagram {
		r.fallback.answered = now
	}
	if p := r.byID[from.ID]; p != nil {
		p.onAck(now, from.Lane, seq)
	}
}

// OnFrame takes a frame that came on a stream. isTest says that it is a ping or an ack.
func (r *Router) OnFrame(now member.Time, from member.NodeID, isTest bool) {
	r.doubtDeafness(now, from)
	p := r.byID[from]
	if !isTest {
		p = r.pathTo(now, from)
	}
	if p == nil {
		return
	}
	p.stream.heard = now
	if !isTest {
		p.onStreamUse(now)
	}
}

// OnProgress notes that a slow frame to or from a member has advanced.
func (r *Router) OnProgress(now member.Time, id member.NodeID) {
	r.OnFrame(now, id, true)
	if p := r.byID[id]; p != nil {
		p.stream.slow.Start(now, slowFor)
	}
}

// OnDetour takes a datagram that came on a stream. Its answer probably has to go that way, too.
func (r *Router) OnDetour(now member.Time, from member.NodeID) {
	if p := r.pathTo(now, from); p != nil {
		p.onDetour(now)
		if !r.fallback.total && r.isDeaf(now) {
			p.onOvertaken(now)
		}
		r.cfg.Congestion.OnDetour(now, from)
	}
}

// OnFragment takes a fragment, and returns the frames that are complete with it.
func (r *Router) OnFragment(now member.Time, from effect.Peer, f *wire.Fragment) [][]byte {
	p := r.pathTo(now, from.ID)
	if p == nil {
		return nil
	}
	p.onTunnelUse(now)
	if p.in == nil || p.in.id != f.Tunnel {
		p.in = &reassembly{id: f.Tunnel}
	}
	frames := p.in.take(f)
	r.msg.ack = p.in.ack()
	r.cfg.Out.Open(from.ID, from.Addr, effect.Datagram)
	r.cfg.Out.Add(&r.msg.ack)
	r.cfg.Out.Last().Use = effect.Fixed
	return frames
}

// OnFragmentAck takes the answer to a fragment.
func (r *Router) OnFragmentAck(now member.Time, from member.NodeID, a *wire.FragmentAck) {
	if p := r.byID[from]; p != nil && p.out != nil && p.out.id == a.Tunnel {
		p.onFragmentAck(now, a)
	}
}

// OnPause drops the tests under way, since this node was not running to read their answers.
func (r *Router) OnPause(now member.Time) {
	for _, p := range r.paths {
		p.restart(now)
	}
}

// Tick sends the tests and the fragments that are due, and forgets paths that work.
func (r *Router) Tick(now member.Time) {
	if len(r.paths) == 0 {
		r.due = member.Never
		return
	}
	crowded := len(r.paths) > watchedMax
	r.remove(func(p *path) bool {
		unused := now.Sub(p.used)
		return unused >= useRun && p.works() || unused >= unusedMax && crowded
	})
	r.due = member.Never
	for _, p := range r.paths {
		p.tick(now)
	}
}

// Deadline returns when Tick has something to do.
func (r *Router) Deadline() member.Time { return r.due }

// Dropped returns how many frames were lost since a tunnel was full or got no answer.
func (r *Router) Dropped() uint64 { return r.dropped }

// Fault says what does not work between two members.
type Fault uint8

// The faults.
const (
	NoDatagrams Fault = iota
	NoStreams
	NoLargePackets
)

// Broken is a fault that tests have confirmed.
type Broken struct {
	Peer  member.NodeID
	Fault Fault
	Since member.Time
}

// Broken returns the faults of the paths to members that are alive.
func (r *Router) Broken() (all []Broken) {
	for _, p := range r.paths {
		if _, state, _ := r.cfg.Members.Reach(p.peer); state != member.Alive {
			continue
		}
		if d := &p.datagram; d.health == confirmed {
			all = append(all, Broken{p.peer, NoDatagrams, d.since})
		}
		switch s := &p.stream; {
		case s.health != confirmed && p.dials.failures == dialFailuresMax:
			all = append(all, Broken{p.peer, NoStreams, p.dials.since})
		case s.health != confirmed:
		case s.largeTests == largeTestsMax && !s.largeAnswered && p.datagram.health == working:
			all = append(all, Broken{p.peer, NoLargePackets, s.since})
		default:
			all = append(all, Broken{p.peer, NoStreams, s.since})
		}
	}
	return all
}
