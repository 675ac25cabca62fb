package swarm

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/base/netpath"
)

// Schedule says everything about a run. Nodes are numbered from 1.
type Schedule struct {
	Seed    Seed     `json:"seed"`
	Cause   string   `json:"cause,omitempty"`  // of a regression: why it failed, in a sentence
	Commit  string   `json:"commit,omitempty"` // of the build that drew it
	Nodes   int      `json:"nodes"`
	Horizon Duration `json:"horizon"` // of the safety phase
	Preset  string   `json:"preset"`  // LAN, WAN or Local
	Network Network  `json:"network"`
	Spread  Duration `json:"spread,omitempty"` // nodes start within it
	Seeds   int      `json:"seeds"`            // this many nodes, from 1 on, are those through which others join
	// Seedless nodes forget their seeds once they list them as members. After a partition they find
	// the other side only by the dead members that they remember.
	Seedless bool `json:"seedless,omitempty"`
	// Disks keep the shared facts of nodes over their restarts. Without them each start is empty.
	Disks bool `json:"disks,omitempty"`
	// Zones is how many zones the nodes are spread over; 0: they have none.
	Zones    int      `json:"zones,omitempty"`
	Buggify  []string `json:"buggify,omitempty"`
	Workload []Write  `json:"workload,omitempty"`
	Faults   []Fault  `json:"faults,omitempty"`
	// Leftovers are the nodes that stay faulty in the liveness phase.
	Leftovers []Leftover `json:"leftovers,omitempty"`
	// Found is what the run violated when the file was written.
	Found *Found `json:"found,omitempty"`
}

// Network is the network without any fault.
type Network struct {
	Latency   Duration `json:"latency"`
	Jitter    Duration `json:"jitter,omitempty"`
	Loss      float64  `json:"loss,omitempty"`
	Duplicate float64  `json:"duplicate,omitempty"`
	// Refuse says that the host of a node that is down still works, and refuses streams.
	Refuse bool `json:"refuse,omitempty"`
}

// Write is one act of an application.
type Write struct {
	At    Duration `json:"at"`
	Node  int      `json:"node"`
	Do    string   `json:"do"` // put, delete, retire, send, send-to, ask, share, erase, or an act of drawservices.go
	Key   string   `json:"key,omitempty"`
	Len   int      `json:"len,omitempty"`   // of the value or payload
	About int      `json:"about,omitempty"` // the member to retire, if it is dead, or to send to
	Count int      `json:"count,omitempty"` // of the messages sent at once; 0: 1
	// Ordered messages come after all earlier ones of their node.
	Ordered bool `json:"ordered,omitempty"`
	// For is how long a shared fact lasts; 0: for ever. With Lease it ends with its
	// writer.
	For   Duration `json:"for,omitempty"`
	Lease bool     `json:"lease,omitempty"`
	// A write or deletion of a shared fact waits until it has so many Copies, and with Visible as that of an agent does.
	Copies  int  `json:"copies,omitempty"`
	Visible bool `json:"visible,omitempty"`
	// With Sync it is a plain write: one of an agent if it is Visible, and else one of the library, which waits for its own disk.
	Sync bool `json:"sync,omitempty"`
	// Every is the time after which the act is repeated, until the horizon; 0: it happens once.
	Every Duration `json:"every,omitempty"`
}

// Fault is one thing that goes wrong. What the fields mean depends on Op; see
// the table of ops.
type Fault struct {
	ID    int      `json:"id"`
	At    Duration `json:"at"`
	Op    Op       `json:"op"`
	Node  int      `json:"node,omitempty"`
	From  []int    `json:"from,omitempty"` // links from these; none: from all
	To    []int    `json:"to,omitempty"`   // to these; none: to all
	For   Duration `json:"for,omitempty"`
	Share float64  `json:"share,omitempty"`
	Delay Duration `json:"delay,omitempty"`
	Size  int      `json:"size,omitempty"`
	Count int      `json:"count,omitempty"`
}

// Leftover is a node outside the core of the liveness phase.
type Leftover struct {
	Node int    `json:"node"`
	As   string `json:"as"` // crashed, cut, paused, deaf or mute
}

// Found is a violation that a schedule led to.
type Found struct {
	Invariant string   `json:"invariant"`
	At        Duration `json:"at"`
	Node      int      `json:"node"`
	What      string   `json:"what"`
}

// Op is a kind of fault.
type Op string

// The ops. The files draw*.go say how they are drawn.
const (
	Loss      Op = "loss"      // a share of datagrams on links
	Slowness  Op = "slowness"  // delay with an exponential tail on links
	Tail      Op = "tail"      // a share of packets is late by up to delay
	Duplicate Op = "duplicate" // a share of datagrams comes twice
	Replay    Op = "replay"    // a share comes again, up to delay later
	Damage    Op = "damage"    // a share arrives with a flipped bit or cut short; plaintext only
	Clog      Op = "clog"      // links hold everything back until the end
	Cut       Op = "cut"       // links lose everything, one way
	Crash     Op = "crash"     // down for a time, then a new epoch
	Pause     Op = "pause"     // frozen
	Slow      Op = "slow"      // each input takes delay
	Narrow    Op = "narrow"    // the link has size bytes a second, and a queue of delay
	Wipe      Op = "wipe"      // down, then a new identity of the same name and address
	Rollback  Op = "rollback"  // down, then in an epoch of count starts before
	Move      Op = "move"      // down, then at another address
	Leave     Op = "leave"     // says goodbye, ends after delay, and is back after for
	Drift     Op = "drift"     // the clock runs fast by count millionths
	Jump      Op = "jump"      // the clock leaps ahead by delay
	Suspend   Op = "suspend"   // frozen together with its clock
	Skew      Op = "skew"      // the wall clock is count seconds ahead
)

// The ops that leave a part working; see [sim.LinkFault] for those on links.
const (
	Hole       Op = "hole"        // links lose IP packets above size
	NoUDP      Op = "no-udp"      // links lose datagrams
	NoTCP      Op = "no-tcp"      // links lose the segments of connections opened over them
	RefusedTCP Op = "refused-tcp" // links refuse connections
	StalledTCP Op = "stalled-tcp" // links accept connections and deliver nothing
	NAT        Op = "nat"         // links carry only replies
	HungDisk   Op = "hung-disk"   // the disk finishes no write
)

// The ops that make links late or lossy, as the fields of [sim.Path] do.
const (
	reroute      Op = "reroute" // packets take delay longer
	foreignQueue Op = "queue"   // foreign traffic fills a queue of delay
	spikes       Op = "spikes"  // now and then packets take about delay longer
	bursts       Op = "bursts"  // all packets are lost for about delay, in 5 % of the time
)

// The ops on hosts and their disks; see [Schedule.Disks].
const (
	LostDisk Op = "lost-disk" // down, then with its identity and an empty disk
	OldDisk  Op = "old-disk"  // down after delay, then with what its disk held at the beginning
	Replace  Op = "replace"   // down, then a new identity with a new name and address
)

// onLinks are the ops that say what becomes of packets.
var onLinks = []Op{Loss, Slowness, Tail, Duplicate, Replay, Damage, Clog, Cut, Hole, NoUDP, NoTCP, RefusedTCP, StalledTCP, NAT, reroute, foreignQueue, spikes, bursts}

// onNodes are the ops that happen to one node.
var onNodes = []Op{Crash, Pause, Slow, Narrow, Wipe, Rollback, Move, Leave, Drift, Jump, Suspend, Skew, HungDisk, LostDisk, OldDisk, damagedDisk, Replace}

// NodesMax bounds a schedule: 300 nodes are 11 s of CPU time for three virtual
// minutes, and the cost grows with their square.
const NodesMax = 300

// paceMin is the shortest time after which anything is repeated.
const paceMin = Duration(time.Millisecond)

// Encode returns the text of a schedule, as Parse reads it.
func (s *Schedule) Encode() []byte {
	text, err := json.MarshalIndent(s, "", " ")
	if err != nil {
		panic(err) // numbers and strings always encode
	}
	return append(text, '\n')
}

// Validate returns all that is wrong with a schedule, joined.
func (s *Schedule) Validate() error {
	var errs []error
	want := func(holds bool, format string, args ...any) {
		if !holds {
			errs = append(errs, fmt.Errorf("%w: %w", ErrSchedule, fmt.Errorf(format, args...)))
		}
	}
	const minute, day = Duration(time.Minute), Duration(24 * time.Hour)
	net := s.Network
	want(in(s.Nodes, 1, NodesMax), "%d nodes, want 1 to %d", s.Nodes, NodesMax)
	want(in(s.Seeds, 1, s.Nodes), "%d seeds among %d nodes", s.Seeds, s.Nodes)
	want(in(s.Zones, 0, NodesMax), "%d zones, want 0 to %d", s.Zones, NodesMax)
	want(in(s.Horizon, 0, day), "horizon %v, want up to 24 h", s.Horizon)
	want(presets[s.Preset] != nil, "no preset %q, want LAN, WAN or Local", s.Preset)
	want(in(net.Latency, 0, minute), "network latency %v, want 0s to 1m", net.Latency)
	want(in(net.Jitter, 0, minute), "network jitter %v, want 0s to 1m", net.Jitter)
	want(in(net.Loss, 0, 1), "network loss %v, want 0 to 1", net.Loss)
	want(in(net.Duplicate, 0, 1), "network duplicate %v, want 0 to 1", net.Duplicate)
	want(in(s.Spread, 0, day), "spread %v, want up to 24 h", s.Spread)
	for _, name := range s.Buggify {
		want(slices.ContainsFunc(slices.Concat(sites, talkSites, storeSites), func(b site) bool { return b.name == name }), "no site %q", name)
	}
	node := func(what string, n int) { want(in(n, 1, s.Nodes), "%s: no node %d", what, n) }
	for i := range s.Faults {
		f := &s.Faults[i]
		what := fmt.Sprintf("fault %d", f.ID)
		switch {
		case slices.Contains(onNodes, f.Op), f.Op == late:
			node(what, f.Node)
		case f.Op == powerCut:
			want(in(f.Node, 0, s.Nodes), "%s: no node %d", what, f.Node)
		case slices.Contains(onCulprit, f.Op):
			node(what, f.Node)
			want(f.Delay >= paceMin && in(f.Size, 0, valueMax), "%s: out of range", what)
		case slices.Contains(onCluster, f.Op):
			want(f.Op != bottleneck || f.Size >= 1000, "%s: out of range", what)
			want(f.Op != quota || f.Share > 0, "%s: out of range", what)
		case slices.Contains(onLinks, f.Op):
			for _, n := range slices.Concat(f.From, f.To) {
				node(what, n)
			}
		default:
			want(false, "%s: no op %q", what, f.Op)
		}
		want(f.path() == netpath.Path{} || f.Delay <= minute, "%s: delay %v, want up to 1m", what, f.Delay)
		wideEnough := f.Op != Narrow || f.Size >= 1000
		want(min(f.At, f.For, f.Delay) >= 0 && wideEnough && in(f.Share, 0, 1) && in(f.Count, -1_000_000, 1_000_000), "%s: out of range", what)
	}
	for i, w := range s.Workload {
		what := fmt.Sprintf("act %d", i+1)
		node(what, w.Node)
		switch w.Do {
		case put, remove, send, ask, share, erase:
		case register, deregister, pass, warn, fail, maintain:
			ofNode := w.Key == "" && w.Do == maintain
			want(ofNode || instanceID.MatchString(w.Key), "%s: key %q, want one of the letters %s and a number", what, w.Key, serviceNames)
		case retire, sendTo:
			node(what, w.About)
		default:
			want(false, "%s: cannot %q", what, w.Do)
		}
		fits := in(w.Len, 0, w.lenMax()) && len(w.Key) <= 256
		paced := w.Every == 0 || w.Every >= paceMin
		want(min(w.At, w.For) >= 0 && fits && paced && in(w.Count, 0, burstMax) && w.Copies >= 0, "%s: out of range", what)
	}
	for _, l := range s.Leftovers {
		node("leftover", l.Node)
		want(slices.Contains(leftoverModes, l.As), "leftover %d: cannot be %q", l.Node, l.As)
	}
	want(len(s.Leftovers) < s.Nodes || s.Nodes <= 0, "nobody is left for the liveness phase")
	return errors.Join(errs...)
}

func in[T cmp.Ordered](v, least, most T) bool { return v >= least && v <= most }

// Size returns how much a schedule holds: what shrinking makes smaller.
func (s *Schedule) Size() int { return len(s.Faults) + len(s.Workload) + len(s.Leftovers) }
