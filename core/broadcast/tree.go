package broadcast

import (
	"cmp"
	"encoding/binary"
	"slices"

	"github.com/hearsay-gossip/hearsay/core/congestion"
	"github.com/hearsay-gossip/hearsay/core/draw"
	"github.com/hearsay-gossip/hearsay/core/effect"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/wire"
)

// tree passes broadcasts on. It cuts the order of IDs into spans, and sends the broadcast to one
// member of each span, the delegate, which passes it on to the others there. The first ID follows the
// last one, so a span may go across the end. Together the spans cover all IDs. So they also include
// members that this node does not know, but the delegate may.
type tree struct {
	*common
	links    *links
	receipts *receipts
	directs  *directs // for acks of messages to single members, which use the same lanes
	digests  *digests // for broadcasts that members have to get by repair

	handouts handouts
	order    []int // of the members being cut; scratch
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

// target is one member to which a broadcast is sent, alone or as the delegate of a span.
type target struct {
	to       *link
	delegate bool
	span     wire.Span
	others   []*link // further members of the span, which get the broadcast if the delegate is busy
}

// The shape of the tree.
const (
	// starMax is the most members to which the origin sends a broadcast itself. That takes one hop,
	// and no more packets than a delegate sends in a cluster of a thousand.
	starMax = 24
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
	// onceMin is the number of chunks from which the origin sends each one only once. That costs a hop.
	onceMin = 4
	// stripes is the number of different trees for small broadcasts, which share the load of being a delegate.
	// stripeBroadcasts is how many consecutive broadcasts use the same tree, and so share packets.
	stripes          = 4
	stripeBroadcasts = 64
	// plansMax bounds the plans that are kept.
	plansMax = 256
	// redelegations is how often a span may be given to another delegate. The span is about
	// halved each time. Members that are left then get the broadcast by repair.
	redelegations = 6
)

// spread passes a broadcast or a chunk on to a span. from is the peer that has given this node the
// span, or nil for a broadcast of this node, whose span has all IDs. p.tally counts the
// members that are reached. If there is no room on the lane to a member, that member gets the
// broadcast by repair.
func (tr *tree) spread(now member.Time, p push, span wire.Span, from *link) {
	if tr.cfg.Hub && from == nil && tr.toHub(now, p, span) {
		return
	}
	if span.After == span.To && span.Zone == 0 && tr.zoning().usable {
		tr.toZones(now, p, from)
		return
	}
	for _, t := range tr.plan(p, span) {
		tr.sendTo(now, p, t, from)
	}
}

// sendTo sends a broadcast to one target. If the delegate of a span is busy, or has the broadcast
// because it sent it, another member of the span gets it.
func (tr *tree) sendTo(now member.Time, p push, t target, from *link) {
	has := func(l *link) bool { return l == from || l.peer.ID == p.broadcast.origin.id }
	busy := func(l *link) bool {
		return l.busy(now, p.chunk) || tr.cfg.Congestion.Pace(now, l.peer.ID) == congestion.Slow
	}
	to := t.to
	if t.delegate && (has(to) || busy(to)) {
		for _, other := range t.others {
			if !has(other) && (has(to) || !busy(other)) {
				to = other
				break
			}
		}
	}
	if !has(to) {
		tr.push(now, to, p, t.delegate, t.span)
	}
}

// toHub gives the span of all IDs to the hub. It returns false if this node is the hub.
func (tr *tree) toHub(now member.Time, p push, span wire.Span) bool {
	var hub *effect.Contact
	best := scramble(position(tr.cfg.ID))
	live := tr.cfg.Members.Live()
	for i := range live {
		if h := scramble(position(live[i].ID)); h > best && live[i].ID != tr.cfg.ID {
			hub, best = &live[i], h
		}
	}
	if hub == nil {
		return false
	}
	l := tr.links.linkTo(*hub)
	tr.push(now, l, p, true, span)
	tr.links.wake(l, 0) // the hub collects broadcasts for all members; to wait here as well would cost more than it saves
	return true
}

// failed gives the span of a silent delegate to other members of it, in two parts that leave the
// delegate out, so that the rest of the span need not wait.
func (tr *tree) failed(now member.Time, p push, span wire.Span, to *link) {
	if p.depth >= redelegations {
		return
	}
	p.depth++
	tr.stats.Redelegations++
	tr.around(now, p, span, to)
}

// around gives the parts of a span before and after one member to new delegates.
func (tr *tree) around(now member.Time, p push, span wire.Span, to *link) {
	at := position(to.peer.ID)
	if before := (wire.Span{After: span.After, To: at - 1, Zone: span.Zone}); before.After != before.To {
		tr.handOver(now, p, before)
	}
	if after := (wire.Span{After: at, To: span.To, Zone: span.Zone}); after.After != after.To {
		tr.handOver(now, p, after)
	}
}

// handOver sends a broadcast to a new delegate for a span.
func (tr *tree) handOver(now member.Time, p push, span wire.Span) {
	members := tr.members(span)
	if len(members) == 0 {
		return
	}
	live := tr.cfg.Members.Live()
	pick := choose(span, uint64(p.depth)+stripes, len(members))
	tr.push(now, tr.links.linkTo(live[members[pick]]), p, len(members) > 1, span)
}

// plan returns the targets for a broadcast in a span, in the order of IDs.
func (tr *tree) plan(p push, span wire.Span) []target {
	z := tr.zoning()
	if z.plans == nil || len(z.plans) >= plansMax {
		z.plans = make(map[planKey][]target)
	}
	key := planKey{span: span, fanout: max(fanoutBytes/max(p.broadcast.chunkSize(p.chunk), 1), fanoutMin)}
	key.fanout = min(key.fanout, 2*leavesMax) // so that all small broadcasts have the same key
	if !p.own() {
		key.depth = 1
	}
	key.stripe = uint8(p.broadcast.seq / stripeBroadcasts % stripes)
	if p.chunk != small {
		key.stripe = uint8(p.chunk)
	}
	if p.broadcast.isShared() {
		key.stripe, key.turned, key.origin = 0, true, p.broadcast.origin.id
	}
	// If every member has its turn several times, the load is most even when each serves all others.
	if n := tr.cfg.Members.Count(); p.chunk != small && n <= starMax && wire.Chunks(p.broadcast.size) >= 2*n {
		key.fanout = starMax
	}
	plan, ok := z.plans[key]
	if !ok {
		plan = tr.cut(key)
		z.plans[key] = plan
	}
	return plan
}

// fanout returns the number of pieces into which a span of n members is cut.
func fanout(n, depth, limit int) int {
	star := starMax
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
func (tr *tree) cut(key planKey) []target {
	members := tr.members(key.span)
	if key.turned {
		live := tr.cfg.Members.Live()
		members = slices.DeleteFunc(members, func(i int) bool { return live[i].ID == key.origin })
	}
	n := len(members)
	if n == 0 {
		return nil
	}
	at := position(tr.cfg.ID)
	before := tr.before(members, key.span, at)
	left := wire.Span{After: key.span.After, To: at - 1, Zone: key.span.Zone}
	right := wire.Span{After: at, To: key.span.To, Zone: key.span.Zone}
	k := fanout(n, int(key.depth), key.fanout)
	plan := make([]target, 0, k+1)
	switch {
	case key.span.After == at && key.span.To == at: // without its own place, so that no piece has equal bounds
		return tr.pieces(plan, key, members, left, k)
	case key.span.After == at, !inside(at, key.span):
		return tr.pieces(plan, key, members, key.span, k)
	case before == 0:
		return tr.pieces(plan, key, members, right, k)
	case before == n:
		return tr.pieces(plan, key, members, left, k)
	}
	share := min(max((k*before+n/2)/n, 1), max(k-1, 1))
	plan = tr.pieces(plan, key, members[:before], left, share)
	return tr.pieces(plan, key, members[before:], right, max(k-share, 1))
}

// inside reports whether a place in the order of IDs is in a span.
func inside(at uint64, span wire.Span) bool {
	return span.After == span.To || at-span.After-1 < span.To-span.After
}

// before returns how many of a span's members come before a place in it.
func (tr *tree) before(members []int, span wire.Span, at uint64) int {
	live := tr.cfg.Members.Live()
	n, _ := slices.BinarySearchFunc(members, at-span.After-1, func(i int, distance uint64) int {
		return cmp.Compare(position(live[i].ID)-span.After-1, distance)
	})
	return n
}

// pieces appends k targets to a plan. It divides the given members among them, and the whole
// span in which they are.
func (tr *tree) pieces(plan []target, key planKey, members []int, whole wire.Span, k int) []target {
	live := tr.cfg.Members.Live()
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
		t := target{to: tr.links.linkTo(live[piece[pick]]), delegate: len(piece) > 1 && span.After != span.To, span: span}
		if i == 0 && k == 1 { // one piece for the whole span, which may have all IDs
			t.delegate = n > 1
		}
		for j := 1; t.delegate && j < len(piece) && j <= 2; j++ {
			t.others = append(t.others, tr.links.linkTo(live[piece[(pick+j)%len(piece)]]))
		}
		plan = append(plan, t)
	}
	return plan
}

// members returns the members in a span, without this node, as indices of the live members, in
// the order of IDs. The slice is valid until the next call.
func (tr *tree) members(span wire.Span) []int {
	live := tr.cfg.Members.Live()
	zones := tr.zoning()
	tr.order = tr.order[:0]
	start, _ := slices.BinarySearchFunc(live, span.After, func(p effect.Contact, at uint64) int {
		if position(p.ID) <= at {
			return -1
		}
		return 1
	})
	for i := range live {
		j := start + i
		if j >= len(live) {
			j -= len(live)
		}
		if !inside(position(live[j].ID), span) {
			break
		}
		if live[j].ID != tr.cfg.ID && zones.covers(span, j) {
			tr.order = append(tr.order, j)
		}
	}
	return tr.order
}

// position returns the place of a member in the order of IDs.
func position(id member.NodeID) uint64 { return binary.BigEndian.Uint64(id[:8]) }

// choose returns a number below n. All nodes choose the same for a span and a stripe.
func choose(span wire.Span, stripe uint64, n int) int {
	return int(scramble(scramble(scramble(span.After)^span.To)^stripe) % uint64(n))
}

// scramble is one step of SplitMix64.
func scramble(x uint64) uint64 { return draw.Mix(x + 0x9e3779b97f4a7c15) }
