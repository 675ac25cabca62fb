package route

import (
	"bytes"
	"math/rand/v2"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/congestion"
	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// end is one end of a tunnel. To it every node is a live member, and no ping is answered.
type end struct {
	*Router
	out    effect.Out
	frames [][]byte // that have arrived
}

var peer = effect.Peer{ID: member.NodeID{1}, Addr: netip.MustParseAddrPort("10.0.0.1:7946")}

func (*end) Reach(member.NodeID) (netip.AddrPort, member.State, bool) {
	return peer.Addr, member.Alive, true
}
func (*end) EpochOf(member.NodeID) (member.Epoch, bool) { return 1, true }
func (*end) Busy(member.Time, member.NodeID) bool       { return false }
func (*end) Isolated(member.Time) bool                  { return false }

func (e *end) Ping(id member.NodeID, lane effect.Lane) wire.Seq {
	e.out.Open(id, peer.Addr, lane)
	e.out.Add(&wire.Ping{})
	return 0
}

func newEnd(random *rand.Rand) *end {
	e := &end{}
	e.Router = New(Config{Members: e, Congestion: newCongestion(0, congestion.Config{Period: time.Second, Timeout: time.Second / 5}), Out: &e.out, Rand: random, Period: time.Second, PayloadMax: wire.PayloadMax})
	return e
}

// sent returns what the end has sent since the last call.
func (e *end) sent() (payloads [][]byte) {
	for i := range e.out.Sends {
		payloads = append(payloads, bytes.Clone(e.out.Payload(&e.out.Sends[i])))
	}
	e.out.Reset()
	return payloads
}

func (e *end) receive(now member.Time, payload []byte) {
	var f wire.Fragment
	var a wire.FragmentAck
	switch t, body, _, _ := wire.Next(payload); {
	case t == wire.TypeFragment && f.Decode(body) == nil:
		e.frames = append(e.frames, e.OnFragment(now, peer, &f)...)
	case t == wire.TypeFragmentAck && a.Decode(body) == nil:
		e.OnFragmentAck(now, peer.ID, &a)
	}
}

func TestATunnelDeliversEachFrameOnceAndInOrder(t *testing.T) {
	for seed := range uint64(20) {
		random := rand.New(rand.NewPCG(seed, 0))
		ends := [2]*end{newEnd(random), newEnd(random)}
		now := member.Time(1)
		var want [][]byte
		for i := range 30 {
			want = append(want, bytes.Repeat([]byte{byte(i)}, 1+random.IntN(1<<random.IntN(17))))
			ends[0].pathTo(now, peer.ID).enqueue(now, want[i])
		}
		var underWay [2][][]byte // to each end
		for ; len(ends[1].frames) < len(want) && now < member.Time(time.Minute); now = now.Add(5 * time.Millisecond) {
			for i, e := range ends {
				for _, payload := range underWay[i] {
					copies := [...]int{0, 0, 1, 1, 1, 1, 1, 1, 1, 2}[random.IntN(10)]
					for range copies {
						e.receive(now, payload)
					}
				}
				e.Tick(now)
				sent := e.sent()
				random.Shuffle(len(sent), func(a, b int) { sent[a], sent[b] = sent[b], sent[a] })
				underWay[i], underWay[1-i] = nil, sent
			}
		}
		if !slices.EqualFunc(ends[1].frames, want, bytes.Equal) {
			t.Errorf("seed %d: %d frames have arrived that are not the %d that were sent", seed, len(ends[1].frames), len(want))
		}
	}
}

func TestATunnelWithoutAnAnswerIsGivenUp(t *testing.T) {
	e := newEnd(rand.New(rand.NewPCG(1, 0)))
	now := member.Time(1)
	e.pathTo(now, peer.ID).enqueue(now, make([]byte, 100_000))
	packets := 0
	for ; now < member.Time(time.Minute); now = e.Deadline() {
		e.Tick(now)
		packets += len(e.sent())
	}
	if e.queued != 0 || e.Dropped() != 1 || packets > 50 {
		t.Errorf("%d bytes are queued, %d frames are counted as lost, and %d packets were sent", e.queued, e.Dropped(), packets)
	}
}

func TestAFullTunnelDropsAllOfItsFrames(t *testing.T) {
	e := newEnd(rand.New(rand.NewPCG(1, 0)))
	const fit = tunnelBytesMax / wire.FrameMax
	for range fit + 1 {
		e.pathTo(1, peer.ID).enqueue(1, make([]byte, wire.FrameMax))
	}
	if e.queued != 0 || e.Dropped() != fit+1 {
		t.Errorf("%d bytes are queued, and %d frames are counted as lost", e.queued, e.Dropped())
	}
}

func TestAFrameAboveTheLimitIsNotCollected(t *testing.T) {
	var a reassembly
	for seq := range uint64(3000) {
		if frames := a.take(&wire.Fragment{Seq: seq, Last: seq == 2999, Data: make([]byte, 1000)}); len(frames) > 0 {
			t.Fatalf("a frame of %d bytes", len(frames[0]))
		}
	}
	if len(a.frame) > wire.FrameMax+1000 {
		t.Errorf("%d bytes are kept", len(a.frame))
	}
}

func newCongestion(now member.Time, cfg congestion.Config) Congestion {
	c := congestion.New(now, cfg)
	return &struct {
		congestion.Sampler
		congestion.Streams
		congestion.Detours
		congestion.Gauge
		congestion.Budget
	}{c.Sampler, c.Streams, c.Detours, c.Gauge, c.Budget}
}
