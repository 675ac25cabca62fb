package freshness

import (
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/core/effect"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/wire"
)

// Node is what a Ledger needs of its node.
type Node interface {
	// HasMetadata reports whether a version is here, or no longer counts.
	HasMetadata(owner member.NodeID, v Version) bool
	// HasFacts reports whether readers see all writes that the body of a vector names.
	HasFacts(vector []byte) bool
	// MissingFact returns a write that the body of a vector names, and that is not known here.
	MissingFact(vector []byte) (ref wire.Ref, seq uint64, missing bool)
	// Loading reports whether a large transfer is arriving.
	Loading(now member.Time) bool
	IsAlive(id member.NodeID) bool
	// Absent appends the other members that are not alive, and returns how many are, with this node.
	Absent(dst []Absence) (absent []Absence, alive int)
	// Unanswered reports whether this node has met no member yet, and has a seed that may be one.
	Unanswered() bool
	// Unmet returns what Status.Unmet says.
	Unmet() []member.Name

	// AskMetadata asks for the metadata of an owner that is missing.
	AskMetadata(now member.Time, owner member.NodeID, overdue bool)
	// AskFacts asks a peer for the writes of facts that are missing.
	AskFacts(now member.Time, peer member.NodeID)
	// AskAnybody pings some member, whose answer may be evidence.
	AskAnybody(now member.Time)
	// Sample returns some other members that are alive; all of them if there are no more than that.
	Sample(most int) []member.NodeID
	// Ping pings a member, on a stream or on the lane that is likely to work.
	Ping(now member.Time, id member.NodeID, stream bool)
}

// Config holds what a Ledger needs. All fields are required.
type Config struct {
	Node   Node
	Out    *effect.Out
	Period time.Duration // of probes
	// Window is the longest time that the members behind one partition take to be found missing.
	Window time.Duration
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

	proven   [kinds]member.Time // the latest evidence, or none
	answered member.Time        // when a peer last answered a ping
	sluggish bool               // that answer was late, so more pings would only add to a queue
	warned   member.Time        // when a peer last answered that it is unsure
	held     member.Time        // the earliest evidence that a lack or the debt holds on to; member.Never if none does

	lacks  []*lack
	lackOf map[member.NodeID]*lack
	debt   debt
	call   rollCall
	turn   int // see Explain

	alone   bool        // no other member is alive, and none may be elsewhere
	company bool        // another member is alive
	joined  member.Time // since when it has company
	cutOff  member.Time // since when this node is on the smaller side; member.Never if it is not
	// away are the members that were missing then. After the partition, the node is unsure until it has
	// compared with one of them, or with a member that is sure: those of its own side have no more than it.
	away     []member.NodeID
	returned member.Time // when the partition ended
	changed  bool        // members have changed since the last review
	review   member.Time // when the next one is due
	last     member.Time // of the last one
	hurried  member.Time // when this node last pinged for want of evidence
}

// debt is the writes of facts that one peer had, while some of them are not here.
type debt struct {
	peer   member.NodeID
	vector []byte      // nil: there is no debt
	asOf   member.Time // when the peer was asked for the vector
	since  member.Time // when the first vector came
	got    member.Time // when the present one came
	proven member.Time // the evidence at since
	ask    member.Time // when to ask for the writes next
}

// In probe periods.
const (
	// gracePeriods is for how long evidence makes a node current. It gets some in each period, and has
	// time for about ten more attempts if that fails.
	gracePeriods = 3
	// debtKept is for how long a debt counts if its peer does not confirm it.
	debtKept = 60
)

// New returns the ledger of a node that knows only itself.
func New(now member.Time, cfg Config) *Ledger {
	l := &Ledger{cfg: cfg, held: member.Never, cutOff: member.Never, review: member.Never, proven: [kinds]member.Time{none, none}, hurried: none, warned: none}
	l.call.next = member.Never
	l.status.Grace = l.periods(gracePeriods)
	l.reviewMembers(now)
	return l
}

func (l *Ledger) periods(n int) time.Duration { return time.Duration(n) * l.cfg.Period }

// evidence returns the time of the older evidence, or none.
func (l *Ledger) evidence() member.Time { return min(l.proven[Metadata], l.proven[Facts]) }

// Status returns the result. It takes no longer in a large cluster.
func (l *Ledger) Status() Status {
	s := l.status
	s.Apart = l.cutOff != member.Never || s.Unmet != nil
	s.Proven = min(l.evidence(), l.held, l.cutOff)
	switch {
	case l.alone:
		s.Proven = member.Never
	case min(l.evidence(), l.held) == none || s.Unmet != nil:
		s.Cause = NeverSynced
	case l.cutOff != member.Never:
		s.Cause = Minority
	}
	return s
}

// Answered notes that a peer has answered the ping that was sent at some time.
func (l *Ledger) Answered(now member.Time, peer member.NodeID, asked member.Time) {
	if l.call.answered(peer) {
		l.OnMembers(now)
	}
	l.answered, l.sluggish = now, now.Sub(asked) >= l.cfg.Period/2
}

// behindMost reports whether this node may be cut off from most members, or has not caught up with them since.
func (l *Ledger) behindMost() bool { return l.away != nil || l.status.Unmet != nil }

// Unsure reports whether this node may lack data that a peer lacks, too. Its answers are then no evidence
// for that peer.
func (l *Ledger) Unsure(peer member.NodeID) bool {
	return l.behindMost() || slices.ContainsFunc(l.status.Behind, func(id member.NodeID) bool { return id != peer })
}

// Weigh returns the time to pass to Prove or Owes for an answer to a question that was asked at asOf.
func (l *Ledger) Weigh(now member.Time, peer member.NodeID, asOf member.Time, unsure bool) member.Time {
	if l.changed && l.behindMost() { // the peer may just have returned
		l.reviewMembers(now)
	}
	if unsure && !slices.Contains(l.away, peer) {
		l.warned = now
		return none
	}
	return asOf
}

// Fetched notes that all is here that a peer had at some time.
func (l *Ledger) Fetched(asOf member.Time) {
	if l.behindMost() {
		return
	}
	l.proven = [kinds]member.Time{max(l.proven[Metadata], asOf), max(l.proven[Facts], asOf)}
}

// Prove notes that a peer had nothing of a kind at some time that is not here now, apart from the
// lacks that were noted. That proves nothing while a large transfer shows that another peer has more.
func (l *Ledger) Prove(now member.Time, kind Kind, peer member.NodeID, asOf member.Time) {
	if l.cfg.Node.Loading(now) {
		return
	}
	l.proven[kind] = max(l.proven[kind], asOf)
	if d := &l.debt; kind == Facts && d.vector != nil && d.peer == peer && asOf >= d.asOf {
		*d = debt{}
	}
	if l.cutOff == member.Never && l.away != nil && l.evidence() >= l.returned {
		l.away = nil
	}
}

// Owes takes the vector of the writes of facts that a peer had at some time. It keeps a copy.
func (l *Ledger) Owes(now member.Time, peer member.NodeID, asOf member.Time, vector []byte) {
	switch d := &l.debt; {
	case l.cfg.Node.HasFacts(vector):
		l.Prove(now, Facts, peer, asOf)
	case d.vector == nil:
		*d = debt{peer, slices.Clone(vector), asOf, now, now, l.proven[Facts], now.Add(l.cfg.Period / 2)}
		l.held = min(l.held, d.proven)
		l.soon(now)
	case l.WantsVector(now, peer):
		d.vector, d.asOf, d.got = slices.Clone(vector), asOf, now
	}
}

// WantsVector reports whether it is of use to ask a peer for its vector. A debt is replaced now and
// then, since a vector may name writes that were given up meanwhile. The pauses double, so that a node
// that lags by a constant time pays its debt before that.
func (l *Ledger) WantsVector(now member.Time, peer member.NodeID) bool {
	d := &l.debt
	pause := min(max(d.got.Sub(d.since), l.periods(2)), l.periods(debtKept/2))
	return d.vector == nil || d.peer == peer && now.Sub(d.got) >= pause
}

// Needs reports whether the evidence of a kind is older than the next probe should have left it.
func (l *Ledger) Needs(now member.Time, kind Kind) bool { return now >= l.neededAt(l.proven[kind]) }

func (l *Ledger) neededAt(proven member.Time) member.Time {
	if proven == none {
		return 0
	}
	return proven.Add(l.periods(3) / 2)
}

// OnMembers notes that the state of a member has changed, or the seeds have.
func (l *Ledger) OnMembers(now member.Time) {
	l.changed = true
	if l.company {
		l.soon(now)
		return
	}
	l.reviewMembers(now) // at once, since a node that was alone may not stay current
}

// OnPause notes that this node was not running, and could get nothing.
func (l *Ledger) OnPause(now member.Time) {
	l.call.tries = 0
	for _, k := range l.lacks {
		k.first.at, k.latest.at, k.confirmed = now, now, now
	}
}

// soon makes a review due, at most four times a period.
func (l *Ledger) soon(now member.Time) {
	l.review = min(l.review, max(now+1, l.last.Add(l.cfg.Period/4)))
}

// hurryAt returns when to ping next for want of evidence: four times a period while the node is
// still current or has just joined, and then once.
func (l *Ledger) hurryAt() member.Time {
	if !l.company {
		return member.Never
	}
	// The exchanges that follow a join come first.
	needed, pause := max(l.neededAt(l.evidence()), l.joined.Add(l.cfg.Period/2)), l.cfg.Period
	if l.hurried == none {
		return needed
	}
	if l.hurried.Sub(max(l.evidence(), l.joined)) < l.status.Grace {
		pause /= 4
	}
	return max(needed, l.hurried.Add(pause))
}

// Deadline returns when Tick has something to do.
func (l *Ledger) Deadline() member.Time { return min(l.review, l.hurryAt(), l.call.deadline()) }

// Tick reviews what holds the evidence back, and looks for new evidence.
func (l *Ledger) Tick(now member.Time) {
	if now < l.Deadline() {
		return
	}
	l.last, l.review = now, member.Never
	l.tickCall(now)
	if l.changed {
		l.reviewMembers(now)
	}
	l.reviewLacks(now)
	l.reviewDebt(now)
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
	if age := now.Sub(l.evidence()); l.evidence() != none && age > l.periods(2) && age < l.status.Grace {
		l.cfg.Node.AskAnybody(now)
	}
}

func (l *Ledger) reviewMembers(now member.Time) {
	absent, alive := l.cfg.Node.Absent(nil)
	if l.alone {
		l.proven = [kinds]member.Time{now, now}
	}
	since, smaller, missing := l.side(absent, alive)
	switch {
	case smaller:
		l.cutOff, l.away = min(l.cutOff, since.Add(-l.cfg.Period)), missing // a probe has failed before the first suspicion
	case !slices.ContainsFunc(l.away, l.cfg.Node.IsAlive):
		l.cutOff, l.away = member.Never, nil
	case l.cutOff != member.Never:
		l.proven = [kinds]member.Time{min(l.proven[Metadata], l.cutOff), min(l.proven[Facts], l.cutOff)}
		l.cutOff, l.returned = member.Never, now
	}
	unmet := l.cfg.Node.Unmet()
	unanswered := l.cfg.Node.Unanswered() || unmet != nil
	if unanswered || l.status.Unmet != nil {
		l.proven = [kinds]member.Time{none, none}
	}
	l.status.Unmet = unmet
	if !l.company {
		l.joined = now
	}
	l.changed, l.company, l.status.Missing = false, alive > 1, missing
	l.alone = !l.company && !smaller && !unanswered
}

func (l *Ledger) reviewDebt(now member.Time) {
	switch d := &l.debt; {
	case d.vector == nil:
	case l.cfg.Node.HasFacts(d.vector):
		l.Prove(now, Facts, d.peer, d.asOf)
	case !l.cfg.Node.IsAlive(d.peer) || now.Sub(d.got) >= l.periods(debtKept):
		*d = debt{}
	case now >= d.ask:
		d.ask = now.Add(l.cfg.Period / 2)
		if now.Sub(d.since) >= l.status.Grace {
			d.ask = now.Add(l.periods(2))
		}
		l.cfg.Node.AskFacts(now, d.peer)
	}
}

// summarize sets what follows from the lacks and the debt.
func (l *Ledger) summarize(now member.Time) {
	var behind []member.NodeID
	l.held = member.Never
	for _, k := range l.lacks {
		l.held = min(l.held, k.first.proven)
		if k.overdue {
			behind = append(behind, k.owner)
		}
	}
	if d := &l.debt; d.vector != nil {
		l.held = min(l.held, d.proven)
		if now.Sub(d.since) >= l.status.Grace && !slices.Contains(behind, d.peer) {
			behind = append(behind, d.peer)
		}
	}
	if l.held != member.Never {
		l.soon(now)
	}
	l.status.Behind, l.status.Cause = behind, NoContact
	warned := l.warned != none && now.Sub(l.warned) < l.status.Grace
	if inContact := now.Sub(l.answered) < l.status.Grace; inContact && (warned || l.held != member.Never || l.cfg.Node.Loading(now)) {
		l.status.Cause = Behind
	}
}
