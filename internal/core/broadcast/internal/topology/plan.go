package topology

import (
	"cmp"
	"slices"

	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// The shape of the tree.
const (
	// StarMax is the most members to which the origin sends a broadcast itself. That takes one hop,
	// and no more packets than a delegate sends in a cluster of a thousand.
	StarMax = 24
	// leavesMax is the most members to which a delegate sends a broadcast itself. It is above 64,
	// the square root of twoHopsMax, since members know slightly different clusters: a delegate
	// that knows ten more members must not add a third hop.
	leavesMax = 96
	// twoHopsMax is the most members that are reached in two hops. With more members each node
	// would have to send too many packets.
	twoHopsMax = 4096
	// fanoutBytes bounds how many bytes a node sends at once for one broadcast.
	fanoutBytes = 64 << 10
	fanoutMin   = 3
	// stripes is the number of different trees for small broadcasts, which share the load of being a delegate.
	// stripeBroadcasts is how many consecutive broadcasts use the same tree, and so share packets.
	stripes          = 4
	stripeBroadcasts = 64
	// plansMax bounds the plans that are kept.
	plansMax = 256
)

// Message describes a broadcast, or one of its chunks, as far as the choice of targets depends on it.
type Message struct {
	Origin    member.NodeID
	Seq       uint64
	Chunk     int  // or NoChunk
	Chunks    int  // of the whole broadcast
	Bytes     int  // that each target gets
	Forwarded bool // this node is not the origin
	Shared    bool // the origin sends each chunk only once, to a helper
}

// NoChunk stands for the chunk number of a broadcast that is not cut into chunks.
const NoChunk = -1

// Target is one member to which a broadcast is sent, alone or as the delegate of a span.
type Target[P any] struct {
	To       P
	Delegate bool
	Span     wire.Span
	Others   []P // further members of the span, which get the broadcast if the delegate is busy
}

// planKey has everything on which a plan depends, except the members. Consecutive broadcasts have
// the same key, so they go to the same delegates in the same packets.
type planKey struct {
	span   wire.Span
	stripe uint8
	// turned: the first member of each piece is its delegate. The trees of all helpers are then one tree, turned
	// around the order of IDs, so that each member has each place equally often.
	turned bool
	// origin is left out of turned trees. It passes nothing on, so its neighbours would get the work of its places.
	origin member.NodeID
	depth  uint8 // 0 at the origin
	fanout int
}

// Plan returns the targets for a broadcast in a span, in the order of IDs. The caller must not change them.
func (l *Layout[P]) Plan(m Message, span wire.Span) []Target[P] {
	if l.plans == nil || len(l.plans) >= plansMax {
		l.plans = make(map[planKey][]Target[P])
	}
	key := planKey{span: span, fanout: max(fanoutBytes/max(m.Bytes, 1), fanoutMin)}
	key.fanout = min(key.fanout, 2*leavesMax) // so that all small broadcasts have the same key
	if m.Forwarded {
		key.depth = 1
	}
	key.stripe = uint8(m.Seq / stripeBroadcasts % stripes)
	if m.Chunk != NoChunk {
		key.stripe = uint8(m.Chunk)
	}
	if m.Shared {
		key.stripe, key.turned, key.origin = 0, true, m.Origin
	}
	// If every member has its turn several times, the load is most even when each serves all others.
	if n := l.cluster.Count(); m.Chunk != NoChunk && n <= StarMax && m.Chunks >= 2*n {
		key.fanout = StarMax
	}
	plan, ok := l.plans[key]
	if !ok {
		plan = l.cut(key)
		l.plans[key] = plan
	}
	return plan
}

// DropPlans empties the cache of plans, so that the layout no longer refers to any peer.
func (l *Layout[P]) DropPlans() { l.plans = nil }

// OriginFanout returns to how many of n receivers an origin sends a small broadcast itself.
func OriginFanout(n int) int { return fanout(n, 0, leavesMax) }

// fanout returns the number of pieces into which a span of n members is cut.
func fanout(n, depth, limit int) int {
	star := StarMax
	if depth > 0 {
		star = leavesMax
	}
	k := n
	switch {
	case n <= star:
	case n <= twoHopsMax:
		k = root(n, 2)
	default:
		k = root(n, 3)
	}
	return min(k, limit)
}

// root returns the smallest k with k^power >= n.
func root(n, power int) int {
	k := 1
	for pow(k, power) < n {
		k++
	}
	return k
}

func pow(k, power int) int {
	p := 1
	for range power {
		p *= k
	}
	return p
}

// cut divides a span among targets. It also cuts the span at the place of this node, so that no
// delegate sends the broadcast back. If this node knows no member on one side of that place,
// members there get the broadcast by repair.
func (l *Layout[P]) cut(key planKey) []Target[P] {
	members := l.Members(key.span)
	if key.turned {
		live := l.cluster.Live()
		members = slices.DeleteFunc(members, func(i int) bool { return live[i].ID == key.origin })
	}
	n := len(members)
	if n == 0 {
		return nil
	}
	at := position(l.self)
	before := l.before(members, key.span, at)
	left := wire.Span{After: key.span.After, To: at - 1, Zone: key.span.Zone}
	right := wire.Span{After: at, To: key.span.To, Zone: key.span.Zone}
	k := fanout(n, int(key.depth), key.fanout)
	plan := make([]Target[P], 0, k+1)
	switch {
	case key.span.After == at && key.span.To == at: // without its own place, so that no piece has equal bounds
		return l.pieces(plan, key, members, left, k)
	case key.span.After == at, !inside(at, key.span):
		return l.pieces(plan, key, members, key.span, k)
	case before == 0:
		return l.pieces(plan, key, members, right, k)
	case before == n:
		return l.pieces(plan, key, members, left, k)
	}
	share := min(max((k*before+n/2)/n, 1), max(k-1, 1))
	plan = l.pieces(plan, key, members[:before], left, share)
	return l.pieces(plan, key, members[before:], right, max(k-share, 1))
}

// before returns how many of a span's members come before a place in it.
func (l *Layout[P]) before(members []int, span wire.Span, at uint64) int {
	live := l.cluster.Live()
	n, _ := slices.BinarySearchFunc(members, at-span.After-1, func(i int, distance uint64) int {
		return cmp.Compare(position(live[i].ID)-span.After-1, distance)
	})
	return n
}

// pieces appends k targets to a plan. It divides the given members among them, and the whole
// span in which they are.
func (l *Layout[P]) pieces(plan []Target[P], key planKey, members []int, whole wire.Span, k int) []Target[P] {
	live := l.cluster.Live()
	n := len(members)
	after := whole.After
	for i := range k {
		piece := members[i*n/k : (i+1)*n/k]
		span := wire.Span{After: after, To: position(live[piece[len(piece)-1]].ID), Zone: whole.Zone}
		if i == k-1 {
			span.To = whole.To
		}
		after = span.To
		pick := 0
		if !key.turned {
			pick = choose(span, uint64(key.stripe), len(piece))
		}
		t := Target[P]{To: l.connect(live[piece[pick]]), Delegate: len(piece) > 1 && span.After != span.To, Span: span}
		if i == 0 && k == 1 { // one piece for the whole span, which may have all IDs
			t.Delegate = n > 1
		}
		for j := 1; t.Delegate && j < len(piece) && j <= 2; j++ {
			t.Others = append(t.Others, l.connect(live[piece[(pick+j)%len(piece)]]))
		}
		plan = append(plan, t)
	}
	return plan
}
