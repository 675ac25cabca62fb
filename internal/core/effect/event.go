package effect

import (
	"fmt"
	"net/netip"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

// Kind says what happened.
type Kind uint8

// The events. One vocabulary feeds the log, the metrics, the simulator's trace
// and the application.
const (
	// MemberJoined: a member is new in the view, or back after having left.
	MemberJoined Kind = iota + 1
	// MemberUpdated: a member changed its name or addresses, or restarted.
	MemberUpdated
	// MemberSuspected: By could not reach it.
	MemberSuspected
	// MemberUnreachable: nobody could reach ID for a whole suspicion, and too few
	// answered to say that it is dead: it may be behind a partition.
	MemberUnreachable
	// MemberSettled: ID has stayed for long enough after its return, which was reported with
	// Damped, so that applications may be told of it now.
	MemberSettled
	// MemberRefuted: a suspected or dead member proved that it lives.
	MemberRefuted
	// MemberDied: ID was declared dead. By is the member that had accused it.
	MemberDied
	// MemberLeft: it said goodbye, or an operator retired it after its death.
	MemberLeft
	// MemberForgotten: gone for longer than its retention; no longer listed.
	MemberForgotten
	// NameConflict: ID claims the name that By holds.
	NameConflict
	// NameResolved: ID now holds its name.
	NameResolved
	// SelfRefuted: By accused this node, which raised its incarnation. With Done, it was listed as dead or left.
	SelfRefuted
	// SelfOutdated: another member has a newer record with the signature of this node. The disk of
	// this node was rolled back or copied.
	SelfOutdated
	// MetaSet: Key of ID has a new Value.
	MetaSet
	// MetaDeleted: Key of ID is gone.
	MetaDeleted
	// ProbeAcked: a direct probe of ID was answered after Elapsed.
	ProbeAcked
	// ProbeFailed: nothing was heard of ID in a whole probe period. Of Total helpers
	// that were asked, Count said that they are well and did not reach it either.
	ProbeFailed
	// HealthChanged: Count is the new local health score.
	HealthChanged
	// Paused: this node was not running for Elapsed. That it heard nothing in that time is no
	// evidence against other members.
	Paused
	// JoinDone: the contact ID at Addr has sent its whole view.
	JoinDone
	// JoinFailed: nobody at Addr completed a join in time.
	JoinFailed
	// JoinRefused: the contact's member table is full or, with a Reason, its application does
	// not admit this node. By is this node if it is the one that does not admit the contact.
	JoinRefused
	// LeaveAcked: ID confirmed this node's goodbye, or is gone itself. Count is the number of such
	// members so far.
	LeaveAcked
	// SyncStarted: an anti-entropy exchange with ID began.
	SyncStarted
	// MessageReceived: a message of ID in Epoch, numbered Seq, on topic Key, came
	// after Hops. Own messages are not reported.
	MessageReceived
	// MessageMissed: Count messages of ID are lost for this node: no member that it could ask has
	// them.
	MessageMissed
	// ReceiptUpdated: Count of Total members have message Seq of this node. With Done, no more
	// will be reported. With Confirmed, all members have it but perhaps the laggards.
	ReceiptUpdated
	// QueryReceived: ID sent a query, numbered Seq in Epoch, on topic Key. Elapsed is the time left
	// for an answer. Queries of this node are reported too, if it matches their filter.
	QueryReceived
	// QueryAnswered: ID answered query Seq of this node with Value. Without Done, it only confirmed
	// that the query has arrived.
	QueryAnswered
	// MemberAccused: By could not reach ID. It is accuser number Count, of the Total that are
	// needed to declare ID dead. Until ID is a suspect, only a few members know of that.
	MemberAccused
	// MemberVouched: By reached ID, which this node could not reach, and which is not a
	// suspect yet. By is ID itself if it has answered after all.
	MemberVouched
	// ProbeLate: ID did not answer the first ping, but was reached after Elapsed
	// over Path, through By if that is a helper.
	ProbeLate
	// MemberReported: the application of By has reported how its requests to ID go: Reason is the
	// outcome, and Key the context that the application gave. Count applications doubt ID now;
	// with Total of them it is degraded.
	MemberReported
	// MemberDefended: only this node's application reports failures of ID; Count others report
	// success.
	MemberDefended
	// MemberDegraded: ID is alive and does its work badly; Reason says how that was found.
	MemberDegraded
	// MemberMended: ID is no longer degraded.
	MemberMended
	// SharedSet: the shared fact Key has another value, by write Seq of ID in Epoch.
	SharedSet
	// SharedDeleted: the shared fact Key is gone, by write Seq of ID in Epoch.
	SharedDeleted
	// SharedExpired: the shared fact Key has expired.
	SharedExpired
	// SharedHidden: the shared fact Key was leased by ID, which is gone. If ID returns without a
	// restart, a SharedSet follows.
	SharedHidden
	// ClockChecked: the wall clock of ID is wrong. It is Elapsed ahead of most others, or behind
	// them if that is negative. If it is zero, the clock is right again.
	ClockChecked
	// SendEnded: message Seq, which this node sent to ID alone, has arrived if Done is set.
	// Otherwise Reason says why it has not. If Seq is 0, the event only says that there is room for another message.
	SendEnded
	// SelfMisplaced: By does not reach this node at its advertised address, and sees its
	// datagrams come from Addr.
	SelfMisplaced
	// MemberRejected: this node's application does not admit ID. Reason is the application's text.
	MemberRejected
	// SelfRejected: By does not admit this node. Reason is the text from the application of By.
	SelfRejected
	// MetaOverdue: ID has published metadata that this node has not got for some seconds. With Done, it
	// has arrived, or no longer counts.
	MetaOverdue
	// MemberCrashed: ID was dead already, and is now proven to have crashed. If the proof comes
	// with the verdict, there is only MemberDied.
	MemberCrashed
	// SuspicionConfirmed: ID was a suspect already, and now has enough accusers for a verdict. If
	// they come with the suspicion, there is only MemberSuspected.
	SuspicionConfirmed
	// MemberObsolete: ID at Addr is refused, since its protocol is too old. Reason says what to do.
	MemberObsolete
	// MemberReplaced: ID was gone already, and By has now taken its name. If the name passes on as it
	// goes, there is only MemberDied or MemberLeft.
	MemberReplaced
	// RequestReceived: ID sent a request, numbered Seq in Epoch, on topic Key. Elapsed is the time left for a reply.
	// With Done, the request was meant for another epoch of this node, and no handler may run.
	RequestReceived
	// ReplyReceived: ID replied to request Seq of this node with Value. Count is the wire.CallKind.
	ReplyReceived
	kindEnd
)

var kindNames = [...]string{
	MemberJoined: "member-joined", MemberUpdated: "member-updated", MemberSuspected: "member-suspected",
	MemberUnreachable: "member-unreachable",
	MemberCrashed:     "member-crashed", SuspicionConfirmed: "suspicion-confirmed",
	MemberSettled: "member-settled", MemberReplaced: "member-replaced",
	MemberRefuted: "member-refuted", MemberDied: "member-died", MemberLeft: "member-left",
	MemberForgotten: "member-forgotten", NameConflict: "name-conflict", NameResolved: "name-resolved",
	SelfRefuted: "self-refuted", SelfOutdated: "self-outdated", MetaSet: "fact-set", MetaDeleted: "fact-deleted",
	ProbeAcked: "probe-acked", ProbeFailed: "probe-failed", HealthChanged: "health-changed", Paused: "paused",
	JoinDone: "join-done", JoinFailed: "join-failed", JoinRefused: "join-refused", LeaveAcked: "leave-acked",
	SyncStarted: "sync-started", MessageReceived: "message-received", MessageMissed: "message-missed",
	ReceiptUpdated: "receipt-updated", QueryReceived: "query-received", QueryAnswered: "query-answered",
	MemberAccused: "member-accused", ProbeLate: "probe-late", MemberVouched: "member-vouched",
	SharedSet: "shared-set", SharedDeleted: "shared-deleted", SharedExpired: "shared-expired", SharedHidden: "shared-hidden",
	ClockChecked:   "clock-checked",
	SendEnded:      "send-ended",
	SelfMisplaced:  "self-misplaced",
	MetaOverdue:    "meta-overdue",
	MemberRejected: "member-rejected", SelfRejected: "self-rejected", MemberObsolete: "member-obsolete",
	MemberReported: "member-reported", MemberDefended: "member-defended",
	MemberDegraded: "member-degraded", MemberMended: "member-mended",
	RequestReceived: "request-received", ReplyReceived: "reply-received",
}

// String returns the kind's name.
func (k Kind) String() string {
	if k == 0 || k >= kindEnd {
		return "unknown"
	}
	return kindNames[k]
}

// Path is how a member was reached, or how an accusation of it came.
type Path uint8

// The paths.
const (
	// PathDirect: the first ping.
	PathDirect Path = iota + 1
	// PathRepeated: the second.
	PathRepeated
	// PathHelper: a ping by a helper.
	PathHelper
	// PathStream: a ping on a stream.
	PathStream
	// PathWitness: from a witness of the member.
	PathWitness
	// PathGossip: from a member that passed it on.
	PathGossip
	// PathRefused: from the host of the member, which refuses streams to its port.
	PathRefused
)

var pathNames = [...]string{
	0: "", PathDirect: "direct", PathRepeated: "repeated", PathHelper: "helper", PathStream: "stream",
	PathWitness: "witness", PathGossip: "gossip", PathRefused: "refused",
}

// String returns the path in one word, empty for none.
func (p Path) String() string { return pathNames[p] }

// Shared reports whether the kind is about a shared fact.
func (k Kind) Shared() bool { return k >= SharedSet && k <= SharedHidden }

// Event is one thing that happened. Fields that a kind does not name are zero.
// Key and Value are shared and must not be changed.
type Event struct {
	Kind    Kind
	ID      member.NodeID // the member that it is about
	Name    member.Name   // of ID, where known
	Claim   member.Claim  // about ID, after the event
	By      member.NodeID // the member that said so, or the other party
	Addr    netip.AddrPort
	Key     string
	Value   []byte
	Hops    uint8 // how many members a write or message came through; 0: written here, or it came by anti-entropy and the way is not known
	Count   int
	Elapsed time.Duration
	Epoch   member.Epoch // of ID, in which it numbered the message
	Former  member.Epoch // the epoch of ID before it came back or restarted; 0 if not known
	Seq     uint64       // of a message or query; from 1 in each epoch
	Total   int          // ReceiptUpdated: members that were alive or suspect when it was published
	Reason  string       // a constant text, unless the comment of the kind says otherwise
	Path    Path         // of an answer to a probe, or of an accusation; zero: none, or this node's own
	Damped  bool         // the member is flapping, so applications are not told
	Done    bool
	Ordered bool // MessageReceived: after all earlier ones of its origin
	Direct  bool // MessageReceived: ID sent it to this node alone

	Confirmed bool // see ReceiptUpdated
}

// Describe returns one line for traces and conversation tests.
func (e *Event) Describe() string {
	var b strings.Builder
	add := func(set bool, format string, args ...any) {
		if set {
			fmt.Fprintf(&b, format, args...)
		}
	}
	b.WriteString(e.Kind.String())
	add(!e.ID.IsZero(), " %s", e.ID.Short())
	add(e.Claim.State.Valid(), " %s", e.Claim)
	add(!e.By.IsZero(), " by %s", e.By.Short())
	add(e.Addr.IsValid(), " at %s", e.Addr)
	add(e.Seq != 0, " %d.%d", e.Epoch, e.Seq)
	if e.Kind.Shared() {
		add(true, " %s hops=%d", e.Key, e.Hops)
	} else {
		add(e.Key != "" || len(e.Value) > 0, " %s=%q hops=%d", e.Key, e.Value, e.Hops)
	}
	add(e.Reason != "", " (%s)", e.Reason)
	add(e.Count != 0, " count=%d", e.Count)
	add(e.Total != 0, " of=%d", e.Total)
	add(e.Path != 0, " over %s", e.Path)
	add(e.Elapsed != 0, " after %s", e.Elapsed)
	add(e.Damped, " damped")
	add(e.Ordered, " ordered")
	add(e.Direct, " direct")
	add(e.Done, " done")
	return b.String()
}
