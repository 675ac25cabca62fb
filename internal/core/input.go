package core

import (
	"net/netip"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/broadcast"
	"github.com/hearsay-gossip/hearsay/internal/core/catchup"
	"github.com/hearsay-gossip/hearsay/internal/core/copies"
	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/core/facts"
	"github.com/hearsay-gossip/hearsay/internal/core/parts/confirm"
	"github.com/hearsay-gossip/hearsay/internal/core/parts/loading"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// Input is one thing that a driver tells a [Machine]: a payload that arrived, the time, or a
// command. Only the types of this package are inputs. A driver may reuse them, since a step keeps
// nothing of its input, except where a type says so.
type Input interface{ input() }

// Receive is a payload whose sender was authenticated. Payload is only read during the step.
type Receive struct {
	From    effect.Peer
	Payload []byte
	// Waited is how long a datagram has been on this host, in the socket and in the driver. It is 0 for a frame, since
	// a stream does not tell. Pings and requests for pings that nobody awaits any more are dropped.
	Waited time.Duration
}

// Outdated says that a payload was refused because its sender used an epoch that is over. The
// sender may not know of the later epoch, if another process runs with its key. So it is told.
type Outdated struct{ From effect.Peer }

// Tick lets the machine do what has come due. A driver must hand in the payloads that have
// arrived first. Otherwise a probe may time out although its answer is there.
type Tick struct{}

// Unread says that a datagram has waited for some time, and the driver could not hand it in yet. A driver that knows
// this gives it before a Tick, if [Machine.Overdue] says so. The answer that is missing may be among those datagrams.
type Unread struct{ Waited time.Duration }

// Flush sends the messages that were collected, but lets no timeout expire. It is for a driver
// that has more input to hand in before it may give a Tick.
type Flush struct{}

// Join asks the nodes at some addresses for their view of the cluster. For each address, an event
// says how that ended: JoinDone, JoinRefused or JoinFailed.
type Join struct {
	Addrs []netip.AddrPort
	// Insist asks each contact for its own view, even if it is busy. Such a join replaces those that are open
	// at its address, which then have no event.
	Insist bool
}

// Fetch asks a member for all that it knows and this node lacks: members, metadata and shared facts.
// [Machine.Fetched] says when that has arrived. A fetch replaces the one before it, and is not
// repeated if a message is lost.
type Fetch struct{ From member.NodeID }

// Progress says that a part of a frame has passed a stream, to or from an authenticated peer. A driver gives it about
// once a second for a frame that takes longer than that. Addr is the other end of the stream.
type Progress struct {
	Peer member.NodeID
	Addr netip.AddrPort
}

// Unreachable says that no stream to an address could be opened or kept. Refused is set if the
// host has answered that no process listens there.
type Unreachable struct {
	Addr    netip.AddrPort
	Refused bool
}

// Seeds replaces the addresses at which the cluster may be found when no other member is known
// to live. The slices are kept.
type Seeds catchup.Seeds

// Former names the members that this node counted on before it was restarted: the live ones, and on the
// smaller side of a partition also those that it missed. It must be the first input. The slice is kept.
type Former struct{ Names []member.Name }

// CatchUp makes the node get its cluster's data, and decide when it has it; see package catchup. A driver gives it at the
// start, after [Former] and the first [Seeds]. A machine that gets none counts as ready.
type CatchUp loading.Options

// FoundingSaved answers [catchup.Status.AwaitsDisk]: the disk has the state, or has failed.
type FoundingSaved struct{}

// LackedKey says whether another node of the cluster uses a ring key that this node lacks.
type LackedKey struct{ Lacked bool }

// Bootstrap makes a node go on with the data that it has, and take that data for current. The step sets Busy, and
// changes nothing, if the node is getting the data from a member.
type Bootstrap struct{ Busy bool }

// PeersGone says that no peer of the last run counts any more, which ends [catchup.Status.Unconfirmed].
type PeersGone struct{}

// ContactSeeds sends this node's record to the addresses of seeds, on one lane. A new node that waits there then finds this cluster.
type ContactSeeds struct {
	Addrs []netip.AddrPort
	Lane  effect.Lane
}

// Addresses says where others reach this node from now on, best first. The slice is
// kept.
type Addresses struct{ Addrs []netip.AddrPort }

// Put writes a key of this node's metadata. The step sets Err: an error of package metadata,
// wrapped.
type Put struct {
	Key   string
	Value []byte
	More  bool // another write follows at once, and may share the broadcast
	Err   error
}

// Delete deletes a key of this node's metadata. The step sets Err as for Put.
type Delete struct {
	Key  string
	More bool
	Err  error
}

// Leave makes this node leave the cluster. The step sets Asked to the number of members that are
// asked to confirm its goodbye. An event LeaveAcked follows for each one that confirms it, or is
// gone itself.
type Leave struct{ Asked int }

// PrepareLeave says that a [Leave] follows as soon as the messages of this node have been sent.
type PrepareLeave struct{}

// Stop is the last input of a node that is closed. The step sends waiting writes, as far as that needs no answer.
type Stop struct{}

// Retire turns a dead or unreachable member into one that has left. The step sets OK to false for any
// other member. With a Name instead of an ID, it is one of [Former] that is not in the table.
type Retire struct {
	ID   member.NodeID
	Name member.Name
	// IsLast says, with a Name, that all other peers of the last run have left. The node is then the last
	// member of its cluster; see [catchup.PeersLeft].
	IsLast bool
	OK     bool
}

// Reconsider asks [Config.Admit] about all members again. With an ID, it lets only that
// node, which was rejected, introduce itself again.
type Reconsider struct{ ID member.NodeID }

// Report says how the requests of this node's application to a member went. If they fail, the
// member is probed soon, and others that use it are asked what they see; see package opinion.
// Context is cut to wire.OpinionContextMax bytes.
type Report struct {
	Peer    member.NodeID
	Outcome wire.Outcome
	Context string
}

// Publish sends a message to all members. Those that match Filter report it to their
// applications. Topic and Payload are copied.
//
// The step sets the other fields, and Payload to the copy, which must not be changed. Seq is the
// number of the message in this node's epoch. Live is how many members carry the message, this
// node included. Self is whether this node matches Filter. Err is an error of package broadcast,
// wrapped: ErrTopic, ErrSize, ErrFilter or ErrBackpressure. Events ReceiptUpdated say how many
// members have the message.
type Publish struct {
	Topic   string
	Payload []byte
	Ordered bool
	Filter  broadcast.Filter
	Insist  bool // the caller cannot wait, so the message is taken even if there is no [Machine.Room]
	Seq     uint64
	Live    int
	Self    bool
	Err     error
}

// Send sends a message to one member. Topic and Payload are copied. With Once, the message goes
// in one datagram, which may be lost, and no event follows. Otherwise an event SendEnded says
// whether it has arrived, and Call may make the message a request or a reply.
//
// The step sets the other fields. Seq is the number of the message. Arrived is set if To is this
// node, so that the message has arrived already. Err is an error of package broadcast, wrapped:
// ErrTopic, ErrSize, ErrBackpressure, ErrUnknown or ErrGone.
type Send struct {
	To      member.NodeID
	Topic   string
	Payload []byte
	Call    wire.Call
	Once    bool
	Seq     uint64
	Arrived bool
	Err     error
}

// Withdraw stops sending a message to one member. The message may still arrive, and no event
// SendEnded follows.
type Withdraw struct {
	To  member.NodeID
	Seq uint64
}

// Ask sends a query to the members that match Filter. Each answer is an event QueryAnswered,
// until Timeout or [EndQuery]. The step sets Seq, Live and Err as for Publish; Err may also be
// broadcast.ErrQueries. If there were too many queries, the step ends one that all members have
// answered, and sets Ended to its number; otherwise Ended is 0.
type Ask struct {
	Topic   string
	Payload []byte
	Filter  broadcast.Filter
	Timeout time.Duration
	WantAck bool
	Seq     uint64
	Live    int
	Ended   uint64
	Err     error
}

// EndQuery ends a query of this node before its timeout.
type EndQuery struct {
	Epoch member.Epoch
	Seq   uint64
}

// Answer answers a query that was reported as QueryReceived. There may be several answers. The
// step keeps Payload, and sets Err: broadcast.ErrSize, or broadcast.ErrExpired if the timeout of
// the query is over.
type Answer struct {
	Asker   member.NodeID
	Epoch   member.Epoch
	Seq     uint64
	Payload []byte
	Err     error
}

// Write gives a shared fact a value; see [facts.Change]. The step sets Dot, and Err: an error of
// package facts, wrapped.
type Write struct {
	facts.Change
	Dot wire.Dot
	Err error
}

// Erase deletes a shared fact. If the key has no value here, it does nothing, unless Anyway is
// set: another member may have a value that has not arrived yet. The step sets Err, and Dot,
// which is zero if nothing was deleted.
type Erase struct {
	Key    string
	Anyway bool
	// Before, unless it is 0, spares a value that was written at or after that time, in milliseconds since 1970.
	Before int64
	Dot    wire.Dot
	Err    error
}

// Confirm waits until readers at the other members see all writes of shared facts that this node has made so
// far; see [confirm.Wait]. The machine keeps the input until it sets Done, in this step or a later one.
type Confirm confirm.Wait

// Replicate waits for copies of a write of shared facts; see [copies.Wait]. The machine keeps the input until it
// sets Outcome, in this step or a later one, or until it is abandoned.
type Replicate copies.Wait

// Abandon gives up a wait for copies.
type Abandon struct{ Wait *Replicate }

// Saved ends the save that [Output.Save] has asked for.
type Saved struct{ Failed bool }

// Clock says what the wall clock shows, in nanoseconds since 1970. A driver sends it when the wall
// clock and the machine's time have moved apart.
type Clock struct{ Wall int64 }

func (*Write) input()        {}
func (*Erase) input()        {}
func (*Confirm) input()      {}
func (*Replicate) input()    {}
func (*Abandon) input()      {}
func (*Saved) input()        {}
func (*Clock) input()        {}
func (*Publish) input()      {}
func (*Send) input()         {}
func (*Withdraw) input()     {}
func (*Ask) input()          {}
func (*EndQuery) input()     {}
func (*Answer) input()       {}
func (*Receive) input()      {}
func (*Outdated) input()     {}
func (*Report) input()       {}
func (*Reconsider) input()   {}
func (Tick) input()          {}
func (*Unread) input()       {}
func (Flush) input()         {}
func (*Fetch) input()        {}
func (*Join) input()         {}
func (*Unreachable) input()  {}
func (*Progress) input()     {}
func (PeersGone) input()     {}
func (*ContactSeeds) input() {}
func (*Former) input()       {}
func (*Seeds) input()        {}
func (FoundingSaved) input() {}
func (*CatchUp) input()      {}
func (*LackedKey) input()    {}
func (*Bootstrap) input()    {}
func (*Addresses) input()    {}
func (*Put) input()          {}
func (*Delete) input()       {}
func (PrepareLeave) input()  {}
func (Stop) input()          {}
func (*Leave) input()        {}
func (*Retire) input()       {}
