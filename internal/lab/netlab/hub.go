package netlab

import (
	"errors"
	"fmt"
	"math/bits"
	"math/rand/v2"
	"slices"
	"sort"
	"time"
)

// maxFlights bounds the frames under way in a TAP switch, about 25 MB of full
// frames. A lab of 50 hosts that gossip at 1,000 packets a second each over
// 100 ms links keeps 5,000 in flight.
const maxFlights = 16_384

// Path says how frames travel from one host to another. The zero Path delivers each frame at once.
type Path struct {
	Delay  time.Duration // every frame takes at least this long
	Jitter time.Duration // plus a uniform draw from [0, Jitter]; frames may overtake each other
	Loss   int           // percent of frames lost
}

// Validate reports every field out of range.
func (p Path) Validate() error {
	var errs []error
	if p.Delay < 0 {
		errs = append(errs, fmt.Errorf("netlab: path delay %v is negative", p.Delay))
	}
	if p.Jitter < 0 {
		errs = append(errs, fmt.Errorf("netlab: path jitter %v is negative", p.Jitter))
	}
	errs = append(errs, checkPercent("path loss", p.Loss))
	return errors.Join(errs...)
}

func checkPercent(subject string, percent int) error {
	if percent < 0 || percent > 100 {
		return fmt.Errorf("netlab: %s %d %% is outside 0 to 100", subject, percent)
	}
	return nil
}

// lane is one ordered pair of hosts in the TAP switch.
type lane struct {
	path Path
	cut  bool

	// Kernels send multicast reports after random delays. Frames to groups have a generator
	// of their own, so that they do not change what happens to the others.
	unicast, group *rand.Rand
}

// fate draws what happens to the next frame. Every frame costs three draws, whatever the
// settings. So the k-th frame of a lane has the same fate in every run with the same seed.
func (l *lane) fate(random *rand.Rand, labLoss int) (delay time.Duration, lost bool) {
	lab, own, jitter := below(random, 100), below(random, 100), below(random, uint64(l.path.Jitter)+1)
	return l.path.Delay + time.Duration(jitter), l.cut || lab < uint64(labLoss) || own < uint64(l.path.Loss)
}

// below returns a number in [0, n) from exactly one draw. Rejection sampling
// would be free of bias and would cost a number of draws that depends on n;
// the bias here is below n in 2^64.
func below(random *rand.Rand, n uint64) uint64 {
	high, _ := bits.Mul64(random.Uint64(), n)
	return high
}

// flight is one copy of a frame on its way.
type flight struct {
	due      time.Time
	from, to int
	frame    []byte // shared by the copies of a frame; nobody writes to it
}

// hub is the TAP switch without its devices, clock and goroutines: frames go
// in with the time, and come out when they are due. It is not safe for
// concurrent use.
type hub struct {
	lanes    [][]lane // [from][to]
	loss     int      // percent, on every lane, besides the lane's own
	under    []flight // the earliest first; equal times keep the order of sending
	overflow uint64   // copies dropped because maxFlights were under way
}

func newHub(n int, seed uint64, path Path) *hub {
	// One parent generator seeds the lanes: neighbouring seeds of a PCG would
	// give neighbouring states.
	parent := rand.NewPCG(seed, 0)
	child := func() *rand.Rand { return rand.New(rand.NewPCG(parent.Uint64(), parent.Uint64())) }
	h := &hub{lanes: make([][]lane, n)}
	for from := range n {
		h.lanes[from] = make([]lane, n)
		for to := range n {
			h.lanes[from][to] = lane{path: path, unicast: child(), group: child()}
		}
	}
	return h
}

// accept takes a frame that a host sent. It keeps frame, which the caller must not change
// afterwards. Frames that are too short or for unknown receivers are dropped.
func (h *hub) accept(now time.Time, from int, frame []byte) {
	const destination = 6 // bytes of the frame's first field (IEEE 802.3 §3.2)
	if len(frame) < destination {
		return
	}
	if group := frame[0]&1 == 1; group {
		for to := range h.lanes {
			h.send(now, from, to, frame, h.lanes[from][to].group)
		}
		return
	}
	if to, ok := hostOf(frame[:destination], len(h.lanes)); ok {
		h.send(now, from, to, frame, h.lanes[from][to].unicast)
	}
}

func (h *hub) send(now time.Time, from, to int, frame []byte, random *rand.Rand) {
	if from == to {
		return
	}
	delay, lost := h.lanes[from][to].fate(random, h.loss)
	if lost {
		return
	}
	if len(h.under) == maxFlights {
		h.overflow++
		return
	}
	due := now.Add(delay)
	behind := sort.Search(len(h.under), func(i int) bool { return h.under[i].due.After(due) })
	h.under = slices.Insert(h.under, behind, flight{due, from, to, frame})
}

// deadline returns when the next frame is due; false if none is under way.
func (h *hub) deadline() (time.Time, bool) {
	if len(h.under) == 0 {
		return time.Time{}, false
	}
	return h.under[0].due, true
}

// deliver removes and returns one frame that is due. A cut loses the frames
// that are under way when they would arrive, as a broken cable does.
func (h *hub) deliver(now time.Time) (to int, frame []byte, ok bool) {
	for len(h.under) > 0 && !h.under[0].due.After(now) {
		f := h.under[0]
		h.under = h.under[1:]
		if !h.lanes[f.from][f.to].cut {
			return f.to, f.frame, true
		}
	}
	return 0, nil, false
}

func (h *hub) cut(pairs []pair) {
	for _, p := range pairs {
		h.lanes[p.from][p.to].cut = true
	}
}

func (h *hub) heal() {
	for from := range h.lanes {
		for to := range h.lanes[from] {
			h.lanes[from][to].cut = false
		}
	}
}
