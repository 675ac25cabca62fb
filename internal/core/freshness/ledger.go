package freshness

import (
	"iter"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/census"
	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// Node is what a Ledger needs of its node.
type Node interface {
	// HasMetadata reports whether a version is here, or no longer counts.
	HasMetadata(owner member.NodeID, v Version) bool
	// HasFacts reports whether all writes are here that the body of a vector names.
	HasFacts(vector []byte) bool
	// ShowFacts lets readers see those that are.
	ShowFacts(now member.Time)
	// MissingFacts yields, for each origin, the first writes that the body of a vector names and that are not known here.
	MissingFacts(vector []byte) iter.Seq2[wire.Ref, wire.Run]
	// Loading reports whether a large transfer is arriving.
	Loading(now member.Time, kind Kind) bool
	IsAlive(id member.NodeID) bool

	// AskMetadata asks for the metadata of an owner that is missing.
	AskMetadata(now member.Time, owner member.NodeID, overdue bool)
	// AskFacts asks a peer for the writes of facts that are missing.
	AskFacts(now member.Time, peer member.NodeID)
	// AskBeside does so while this node waits for the writes of another member.
	AskBeside(now member.Time, peer member.NodeID)
	// OnSurePeer notes the answer of a member that is sure of its data, and reports whether the census may change.
	OnSurePeer() (changed bool)
	// AskAnybody pings some member, whose answer may be evidence; AskLastHeard one that was running a moment ago.
	AskAnybody(now member.Time)
	AskLastHeard(now member.Time)
}

// Config holds what a Ledger needs. All fields are required.
type Config struct {
	ID     member.NodeID
	Node   Node
	Census *census.Census // the ledger drives it
	Out    *effect.Out
	Period time.Duration // of probes
}

// Kind is a kind of data. Each has its own evidence.
type Kind uint8

// The kinds.
const (
	Metadata Kind = iota
	Facts
	kinds
)

// none is before all times.
const none member.Time = -1

// Ledger keeps the evidence of one node. Not for concurrent use.
type Ledger struct {
	cfg    Config
	status Status

	kinds    [kinds]evidence
	answered member.Time // when a peer last answered a ping
	sluggish bool        // that answer was late, so more pings would only add to a queue
	back     member.Time // when one first answered after this node had been away
	cause    Cause       // of evidence that grows old

	lacks       []*lack
	lackOf      map[member.NodeID]*lack
	turn        int         // see Mark
	unsentUntil member.Time // see Status.Unsent
	debts       []*debt     // oldest first
	lagging     bool        // a write that two peers have is overdue

	unconfirmed bool // see SetUnconfirmed

	count  census.Count
	joined member.Time // since when it has peers
	// away are the members that were missing when this node was outnumbered. After the partition, it is unsure until it has
	// compared with one of them, or with a member that is sure: those of its own side have no more than it.
	away     []member.NodeID
	healing  effect.Timer // runs after a missing member has returned; see [Ledger.reviewAway]
	returned member.Time  // when the partition ended
	changed  bool         // members have changed since the last review
	review   member.Time  // when the next one is due
	last     member.Time  // of the last one
	hurried  member.Time  // when this node last pinged for want of evidence
}

// evidence is that for one kind of data.
type evidence struct {
	proven member.Time // the latest, or none
	held   member.Time // the earliest that a missing write holds on to; member.Never if none does
}

// gracePeriods is for how many probe periods evidence makes a node current. It gets some in each period, and has
// time for about ten more attempts if that fails.
const gracePeriods = 3

// awayPeriods without evidence are more than a busy moment explains.
const awayPeriods = 10

// New returns the ledger of a node that knows only itself.
func New(now member.Time, cfg Config) *Ledger {
	unproven := evidence{proven: none, held: member.Never}
	l := &Ledger{cfg: cfg, kinds: [kinds]evidence{unproven, unproven}, count: cfg.Census.Last(), joined: now, review: member.Never, hurried: now.Add(-cfg.Period)}
	l.status.Grace = l.periods(gracePeriods)
	return l
}

func (l *Ledger) periods(n int) time.Duration { return time.Duration(n) * l.cfg.Period }

// Status returns the result. It takes no longer in a large cluster.
func (l *Ledger) Status() Status {
	s := l.status
	s.Missing, s.Unmet, s.Apart = l.count.Missing, l.count.Unmet, l.count.Apart()
	s.Meta, s.Proof = l.proof(Metadata), l.proof(Facts)
	if s.Meta.Proven < s.Proven {
		s.Proof = s.Meta
	}
	if l.unconfirmed && !l.count.HasPeers {
		s.Meta = Proof{none, NeverSynced}
	}
	switch {
	case s.Unmet != nil, l.unconfirmed:
		s.Proof = Proof{none, NeverSynced}
	case s.Apart && s.Cause != NeverSynced:
		s.Proof = Proof{min(s.Proven, l.count.Outnumbered), Minority}
	}
	return s
}

// SetUnconfirmed says whether the node has restarted, and its cluster may have gone on without it. Meanwhile no evidence counts
// for its facts, and its answers are no evidence for others.
func (l *Ledger) SetUnconfirmed(unconfirmed bool) { l.unconfirmed = unconfirmed }

func (l *Ledger) proof(kind Kind) Proof {
	proven := min(l.kinds[kind].proven, l.kinds[kind].held)
	switch {
	case l.count.Alone():
		return Proof{Proven: member.Never}
	case proven == none:
		return Proof{none, NeverSynced}
	}
	return Proof{proven, l.cause}
}

// Answered notes that a peer has answered the ping that was sent at some time. After a long silence, that usually
// means that all are back, and the next probe fails if not. A node whose probes are slowed down cannot wait for that.
func (l *Ledger) Answered(now member.Time, peer member.NodeID, asked member.Time, slowed bool) {
	if l.cfg.Census.OnAnswer(peer) {
		l.OnMembers(now)
	}
	silence := now.Sub(l.answered)
	mostAreSilent := l.answered != 0 && silence > l.periods(9)/4 && (silence < l.status.Grace || slowed) // four pings in a row
	if silence > l.periods(awayPeriods) {
		l.back = now
	}
	l.answered, l.sluggish = now, now.Sub(asked) >= l.cfg.Period/2
	if mostAreSilent {
		l.OnProbeFailed(now)
	}
}

// OnProbeFailed is that of the census, unless answers come late.
func (l *Ledger) OnProbeFailed(now member.Time) {
	if !l.sluggish {
		l.cfg.Census.OnProbeFailed(now)
	}
}

// behindMost reports whether this node may be cut off from most members, or has not caught up with them since.
func (l *Ledger) behindMost() bool { return l.away != nil || l.count.Unmet != nil }

// recount takes the census out of turn if members may just have returned.
func (l *Ledger) recount(now member.Time) {
	if l.changed && l.behindMost() {
		l.reviewMembers(now)
	}
}

// WasAway reports whether a peer was on the other side of a partition with which this node has not compared since.
func (l *Ledger) WasAway(peer member.NodeID) bool { return slices.Contains(l.away, peer) }

// Weigh returns the time to pass to Prove or Owes for an answer about facts, to a question that was asked at asOf.
func (l *Ledger) Weigh(now member.Time, peer member.NodeID, asOf member.Time, unsure bool) member.Time {
	if !unsure && l.cfg.Node.OnSurePeer() {
		l.OnMembers(now)
	}
	l.recount(now)
	if unsure && !l.WasAway(peer) {
		return none
	}
	return asOf
}

// isCatchingUp reports whether this node has just started or returned, and a large transfer is arriving. It
// then relies on no other peer, which may be as far behind as itself.
func (l *Ledger) isCatchingUp(now member.Time, kind Kind) bool {
	proven := l.kinds[kind].proven
	away := now.Sub(proven) > l.periods(awayPeriods) && (proven < max(l.back, l.returned) || now.Sub(l.answered) > l.periods(awayPeriods))
	return (proven == none || away) && l.cfg.Node.Loading(now, kind)
}

// Prove notes that a peer had nothing of a kind at some time that is not here now, apart from the
// lacks that were noted.
func (l *Ledger) Prove(now member.Time, kind Kind, peer member.NodeID, asOf member.Time) {
	if !l.isCatchingUp(now, kind) {
		l.ProveBySource(now, kind, peer, asOf)
	}
}

// ProveBySource is Prove for the member from which this node has synced. That counts although a transfer has not ended.
func (l *Ledger) ProveBySource(now member.Time, kind Kind, peer member.NodeID, asOf member.Time) {
	e := &l.kinds[kind]
	e.proven = max(e.proven, asOf)
	if kind == Metadata {
		return
	}
	if asOf != none {
		l.cfg.Node.ShowFacts(now)
	}
	l.debts = slices.DeleteFunc(l.debts, func(d *debt) bool { return d.peer == peer && asOf >= d.asOf })
	if l.count.Outnumbered == member.Never && e.proven >= l.returned {
		l.away = nil
	}
}

// Needs reports whether the evidence of a kind is older than the next probe should have left it.
func (l *Ledger) Needs(now member.Time, kind Kind) bool {
	return now >= l.neededAt(l.kinds[kind].proven)
}

// Stale reports whether this node says that its data of a kind may be old.
func (l *Ledger) Stale(now member.Time, kind Kind) bool {
	return l.proof(kind).Proven < now.Add(-l.status.Grace)
}

// Lagging reports whether a write of a fact is overdue that two peers have.
func (l *Ledger) Lagging() bool { return l.lagging }

func (l *Ledger) neededAt(proven member.Time) member.Time {
	if proven == none {
		return 0
	}
	return proven.Add(l.periods(3) / 2)
}

// OnMembers notes that the state of a member has changed, or the seeds have.
func (l *Ledger) OnMembers(now member.Time) {
	l.changed = true
	if l.count.HasPeers {
		l.soon(now)
		return
	}
	l.reviewMembers(now) // at once, since a node that was alone may not stay current
}

// OnPause notes that this node was not running, and could get nothing.
func (l *Ledger) OnPause(now member.Time) {
	l.cfg.Census.OnPause()
	for _, k := range l.lacks {
		k.first.at, k.latest.at, k.confirmed = now, now, now
	}
}

// soon makes a review due, at most four times a period.
func (l *Ledger) soon(now member.Time) {
	l.review = min(l.review, max(now+1, l.last.Add(l.cfg.Period/4)))
}

// hurryAt returns when to ping next for want of evidence: four times a period while some data is
// still current or the node has just joined, and then once.
func (l *Ledger) hurryAt() member.Time {
	if !l.count.HasPeers {
		return member.Never
	}
	at := member.Never
	for _, e := range l.kinds {
		next := l.hurried.Add(l.cfg.Period)
		if l.hurried.Sub(max(e.proven, l.joined)) < l.status.Grace {
			next = l.hurried.Add(l.cfg.Period / 4)
		}
		at = min(at, max(next, l.neededAt(e.proven)))
	}
	return max(at, l.joined.Add(l.cfg.Period/2)) // the exchanges that follow a join come first
}

// Deadline returns when Tick has something to do.
func (l *Ledger) Deadline() member.Time { return min(l.review, l.hurryAt(), l.cfg.Census.Deadline()) }

// Tick reviews what holds the evidence back, and looks for new evidence.
func (l *Ledger) Tick(now member.Time) {
	if now < l.Deadline() {
		return
	}
	l.last, l.review = now, member.Never
	if l.cfg.Census.Tick(now) || l.changed {
		l.reviewMembers(now)
	}
	l.reviewLacks(now)
	l.reviewDebts(now)
	l.summarize(now)
	if now >= l.hurryAt() {
		l.hurry(now)
	}
}

// hurry pings a member for want of evidence, and two in the last period in which this node is current.
func (l *Ledger) hurry(now member.Time) {
	l.hurried = now
	if l.sluggish {
		return
	}
	l.cfg.Node.AskAnybody(now)
	runsOut := func(e evidence) bool {
		age := now.Sub(e.proven)
		return e.proven != none && age > l.periods(2) && age < l.status.Grace
	}
	if slices.ContainsFunc(l.kinds[:], runsOut) {
		l.cfg.Node.AskLastHeard(now)
	}
}

func (l *Ledger) reviewMembers(now member.Time) {
	was, is := l.count, l.cfg.Census.Take()
	l.count, l.changed = is, false
	if !was.HasPeers {
		l.joined = now
	}
	meta, facts := &l.kinds[Metadata].proven, &l.kinds[Facts].proven
	switch {
	case is.Unanswered, was.Alone() && is.Unmet != nil:
		*meta, *facts = none, none
	case is.Unmet != nil, was.Unmet != nil:
		*facts = none
	case was.Alone():
		*meta, *facts = now, now
	}
	l.reviewAway(now, was, is)
}

// reviewAway follows who is on the other side of a partition. Members that return bring their accusations of this side, so
// whoever goes missing at that time may have been here all along, and must not count as away.
func (l *Ledger) reviewAway(now member.Time, was, is census.Count) {
	if was.Outnumbered != member.Never && !l.healing.Running(now) {
		l.away = was.Missing
	}
	if l.away != nil && !containsAll(is.Missing, was.Missing) {
		l.healing.Start(now, l.status.Grace)
	}
	switch facts := &l.kinds[Facts].proven; {
	case is.Outnumbered != member.Never:
		if l.away == nil || !l.healing.Running(now) || containsAll(l.away, is.Missing) {
			l.away = is.Missing
		}
	case !slices.ContainsFunc(l.away, l.cfg.Node.IsAlive):
		l.away = nil
	case was.Outnumbered != member.Never:
		*facts, l.returned = min(*facts, was.Outnumbered), now
	}
}

func containsAll(all, some []member.NodeID) bool {
	has := make(map[member.NodeID]bool, len(all))
	for _, id := range all {
		has[id] = true
	}
	return !slices.ContainsFunc(some, func(id member.NodeID) bool { return !has[id] })
}

// summarize sets what follows from the lacks and the debts.
func (l *Ledger) summarize(now member.Time) {
	meta, facts := &l.kinds[Metadata], &l.kinds[Facts]
	meta.held, facts.held, l.lagging = member.Never, member.Never, false
	var behind []member.NodeID
	for _, k := range l.lacks {
		if k.shared != (sighting{}) {
			meta.held = min(meta.held, k.shared.proven)
		}
		if k.overdue {
			behind = append(behind, k.owner)
		}
	}
	for _, d := range l.debts {
		if now.Sub(d.since) >= l.status.Grace && !slices.Contains(behind, d.peer) {
			behind = append(behind, d.peer)
		}
	}
	if d := l.sharedDebt(); d != nil {
		facts.held, l.lagging = d.proven, now.Sub(d.since) >= l.status.Grace
	}
	l.status.Behind, l.status.Unsent = behind, now < l.unsentUntil
	if len(l.lacks)+len(l.debts) > 0 || l.status.Unsent {
		l.soon(now)
	}
	l.cause = NoContact
	if now.Sub(l.answered) < l.status.Grace {
		l.cause = Behind
	}
}
