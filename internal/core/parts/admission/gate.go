package admission

import (
	"net/netip"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/core/metadata"
	"github.com/hearsay-gossip/hearsay/internal/core/rumor"
	"github.com/hearsay-gossip/hearsay/internal/core/swim"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// Node is what a [Gate] needs of other parts.
type Node interface {
	// MetadataPending reports whether metadata of a member was announced and has not arrived yet.
	MetadataPending(id member.NodeID) bool
	// OnRejected notes that a node is rejected, so that nothing should wait for its record.
	OnRejected(id member.NodeID)
	// FailJoin ends the join with a number, and FailJoinsAt those that wait for the node at an address.
	FailJoin(now member.Time, seq wire.Seq, e effect.Event)
	FailJoinsAt(now member.Time, addr netip.AddrPort, e effect.Event)
}

// Config has what a [Gate] needs. All fields but Rule are required.
type Config struct {
	Node     Node
	Swim     *swim.Machine
	Metadata *metadata.Store
	Rumors   *rumor.Queue
	Out      *effect.Out
	// Rule decides whether a node becomes, or stays, a member; the error says why not. nil: all are admitted.
	Rule func(member.NodeID) error
}

// Gate decides which nodes are admitted.
type Gate struct {
	node     Node
	swim     *swim.Machine
	metadata *metadata.Store
	rumors   *rumor.Queue
	out      *effect.Out
	rule     func(member.NodeID) error

	judgedEvents int                            // how many events of this step Judge has handled
	waiting      []member.NodeID                // members about which the rule is still to be asked
	judged       map[member.NodeID]introduction // what each admitted member had said about itself
	rejected     map[member.NodeID]*rejected
	hash         uint64    // share of the rejected nodes in the root of members that list them
	obsolete     *rejected // the node of an old release that was heard of last; it may be nil
	drops        Drops

	joinAck wire.JoinAck // reused
}

// Drops counts the messages that a [Gate] has dropped.
type Drops struct {
	Rejected uint64 // from or about a node that the rule has rejected
	Obsolete uint64 // from or about a node of an old release
}

// New returns a gate that has rejected nobody.
func New(cfg Config) *Gate {
	return &Gate{node: cfg.Node, swim: cfg.Swim, metadata: cfg.Metadata, rumors: cfg.Rumors, out: cfg.Out, rule: cfg.Rule}
}

// Begin begins a step, whose events are all still to be judged.
func (a *Gate) Begin() { a.judgedEvents = 0 }

// Drops returns what was dropped so far.
func (a *Gate) Drops() Drops { return a.drops }

// introduction is what a node says about itself when it joins. The rule is asked again when that
// changes. It is not asked when the node only refutes a suspicion.
type introduction struct {
	epoch member.Epoch
	name  member.Name
	addr  netip.AddrPort
}

// rejected is a node that is not admitted.
type rejected struct {
	introduction
	askPause    effect.Timer // before the rule may be asked about it again
	retryPause  effect.Timer // before it is asked again because other members list the node
	answerPause effect.Timer // before it is told again that it is rejected
	heard       member.Time  // when something last came from it, or was said about it
	hash        uint64       // its share in the root of members that list it; 0: none known
	listed      uint32       // the exchange in which a member listed it last
	retry       bool         // the rule is asked again when another member introduces the node
	why         wire.Rejection
	refused     member.Claim // of the newest record that was refused for its protocol; zero if the rule has rejected it
}

const (
	// rejectionInterval is the least time between two answers to a rejected node, and
	// between two questions to the rule about it.
	rejectionInterval = time.Second
	// rejectionRetry is how long it takes until the rule is asked again about a node that other
	// members list.
	rejectionRetry = time.Minute
	// RejectedMax bounds the rejected nodes that are remembered. About any further ones, the rule
	// is asked whenever a member introduces them.
	RejectedMax = 4096
	// rejectedMemory is how long a rejected node is remembered after it was last heard of.
	rejectedMemory = time.Hour
)

// startPauses notes that the rule is asked about the node now.
func (r *rejected) startPauses(now member.Time) {
	r.askPause.Start(now, rejectionInterval)
	r.retryPause.Start(now, rejectionRetry)
}

// Rejects reports whether a node is not admitted.
func (a *Gate) Rejects(id member.NodeID) bool { return a.rejected[id] != nil }

// EpochOf returns the epoch of a rejected node that other members list.
func (a *Gate) EpochOf(id member.NodeID) (member.Epoch, bool) {
	if r := a.rejected[id]; r != nil {
		return r.epoch, true
	}
	return 0, false
}

// Judge asks the rule about the nodes that were introduced since the last call. Those whose
// metadata has not arrived yet have to wait.
func (a *Gate) Judge(now member.Time) {
	allJudged := a.judgedEvents == len(a.out.Events) && len(a.waiting) == 0
	if a.rule == nil || allJudged {
		return
	}
	for _, e := range a.out.Events[a.judgedEvents:] {
		switch e.Kind {
		case effect.MemberJoined, effect.MemberUpdated, effect.MemberRefuted:
			if e.ID != a.swim.IDOf(0) && !slices.Contains(a.waiting, e.ID) {
				a.waiting = append(a.waiting, e.ID)
			}
		}
	}
	candidates := a.waiting
	a.waiting = nil
	for _, id := range candidates {
		if a.node.MetadataPending(id) {
			a.waiting = append(a.waiting, id)
		} else {
			a.decide(now, id)
		}
	}
	a.judgedEvents = len(a.out.Events)
}

// decide asks the rule about a member, unless it has admitted the same introduction before.
func (a *Gate) decide(now member.Time, id member.NodeID) {
	v, known := a.swim.Lookup(id)
	if !known || v.Claim.State.Gone() {
		return
	}
	as := introduction{v.Claim.Epoch, v.Name, v.Addr}
	if a.judged[id] == as {
		return
	}
	if err := a.rule(id); err != nil {
		a.reject(now, &v, as, err.Error())
		return
	}
	if a.judged == nil {
		a.judged = make(map[member.NodeID]introduction)
	}
	a.judged[id] = as
	a.readmit(id)
}

// Forget is called when a member was forgotten: the rule is asked again if it returns.
func (a *Gate) Forget(id member.NodeID) { delete(a.judged, id) }

// readmit forgets that a node was rejected.
func (a *Gate) readmit(id member.NodeID) {
	if r := a.rejected[id]; r != nil {
		a.hash ^= r.hash
		delete(a.rejected, id)
	}
}

// reject takes a member out of the table, and removes all events and rumors about it from this
// step.
func (a *Gate) reject(now member.Time, v *swim.View, as introduction, reason string) {
	delete(a.judged, v.ID)
	r, news := a.remember(now, v.ID, reason)
	r.introduction = as
	a.swim.Expel(now, v.ID, a.out.Retract(v.ID))
	a.rumors.Forget(func(k effect.RumorKey) bool { return k.Subject == v.ID })
	a.metadata.Drop(v.ID)
	if news {
		a.out.Report(effect.Event{Kind: effect.MemberRejected, ID: v.ID, Name: v.Name, Addr: as.addr, Reason: reason})
	}
}

// remember notes that a node is rejected now. news is false if it was so before, for the same reason.
func (a *Gate) remember(now member.Time, id member.NodeID, reason string) (r *rejected, news bool) {
	reason = reason[:min(len(reason), wire.ReasonMax)]
	a.node.OnRejected(id)
	r = a.rejected[id]
	news = r == nil || string(r.why.Reason) != reason
	if r == nil {
		r = new(rejected)
		if a.rejected == nil {
			a.rejected = make(map[member.NodeID]*rejected)
		}
		if len(a.rejected) < RejectedMax {
			a.rejected[id] = r
		}
	}
	r.startPauses(now)
	r.heard, r.retry, r.why.Reason = now, false, []byte(reason)
	return r, news
}

// Reconsider asks the rule about all members again, and forgets which nodes were rejected, so that
// they can introduce themselves again. With an ID, it only forgets the rejection of the node with
// that ID.
func (a *Gate) Reconsider(now member.Time, only member.NodeID) {
	if a.rule == nil {
		return
	}
	if !only.IsZero() {
		a.readmit(only)
		return
	}
	clear(a.judged)
	a.rejected, a.hash = nil, 0
	a.waiting = nil
	for i := 1; i < a.swim.Len(); i++ {
		a.waiting = append(a.waiting, a.swim.IDOf(i))
	}
	a.Judge(now)
}

// Tick asks the rule about members whose metadata has arrived meanwhile, or is no longer expected.
// It forgets rejected nodes that were not heard of for long. If other members list a rejected node,
// it prepares a retry: without the share of that node, the roots differ, and the next exchange
// brings its record again.
func (a *Gate) Tick(now member.Time) {
	a.Judge(now)
	for id, r := range a.rejected { //purity:ok each is looked at by itself
		switch {
		case now.Sub(r.heard) >= rejectedMemory:
			a.readmit(id)
		case r.hash != 0 && r.retryPause.Due(now):
			a.hash ^= r.hash
			r.hash, r.retry = 0, true
			r.startPauses(now)
		}
	}
}
