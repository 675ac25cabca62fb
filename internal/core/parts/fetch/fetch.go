package fetch

import (
	"bytes"
	"maps"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/catchup"
	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/core/facts"
	"github.com/hearsay-gossip/hearsay/internal/core/freshness"
	"github.com/hearsay-gossip/hearsay/internal/core/internal/flow"
	"github.com/hearsay-gossip/hearsay/internal/core/metadata"
	"github.com/hearsay-gossip/hearsay/internal/core/swim"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// Node is what a [Fetcher] needs of other parts.
type Node interface {
	// Root returns the hash of the members and their metadata.
	Root() wire.Root
	// Insist sends a member a digest that it must answer.
	Insist(now member.Time, to effect.Peer)
	// Ignores reports whether a stamp is about a node that this one does not admit.
	Ignores(s wire.Stamp) bool
	// HasMetadata reports whether a version is here, or no longer counts.
	HasMetadata(owner member.NodeID, v freshness.Version) bool
	// Pending returns the metadata of a member that was announced and has not arrived yet; false if there is none.
	Pending(id member.NodeID) (freshness.Version, bool)
	// CopyAnnounced puts the latest announcement of each member into a map.
	CopyAnnounced(into map[member.NodeID]freshness.Version)
}

// Config has what a [Fetcher] needs. All fields are required.
type Config struct {
	Node     Node
	ID       member.NodeID
	Swim     *swim.Machine
	Metadata *metadata.Store
	Facts    *facts.Store
	Ledger   *freshness.Ledger
	Incoming *flow.Receiver // the transfers of members to this node
	Out      *effect.Out
}

// Fetcher finds out when the node has everything that a source had. Under constant writes the two nodes may never
// be equal, so the source's answer fixes the target. The fetcher makes one fetch at a time, whose stage only advances.
// A fetch is complete only when readers see the whole target.
type Fetcher struct {
	node     Node
	id       member.NodeID
	swim     *swim.Machine
	metadata *metadata.Store
	facts    *facts.Store
	ledger   *freshness.Ledger
	incoming *flow.Receiver
	out      *effect.Out

	bytes int           // of the facts that have arrived during fetches
	delay time.Duration // see [catchup.Fetch.Delay]

	fetch
}

// New returns an idle fetcher.
func New(cfg Config) *Fetcher {
	return &Fetcher{
		node: cfg.Node, id: cfg.ID, swim: cfg.Swim, metadata: cfg.Metadata, facts: cfg.Facts, ledger: cfg.Ledger,
		incoming: cfg.Incoming, out: cfg.Out,
	}
}

// fetch is the state of the last fetch.
type fetch struct {
	from       member.NodeID
	began      member.Time // when the digest was sent, to the millisecond as its echo
	first      member.Time // the same for the first of the digests that the member has not answered
	factsAsOf  member.Time // as of when the answer is evidence for facts; see [freshness.Ledger.Weigh]
	stage      stage
	askedFacts bool                         // the request for the writes went with the digest
	source     wire.Stamp                   // what the member's entries say of itself
	missing    map[member.NodeID]wire.Stamp // of the entries, those that this node neither holds nor has refused
	target     []byte                       // the body of the member's vector
	earlier    [][]byte                     // the targets of unfinished fetches from other members; see showsEarlier
	pending    []wire.Stamp                 // metadata that was announced and not here when the vector came

	generations map[member.NodeID]wire.Generation   // of each owner, the one that is held or waited for
	announced   map[member.NodeID]freshness.Version // unlike those of Node.Pending, they do not expire on a slow link
	follows     int                                 // since a fetch was last complete; see FollowsMax

	arrived  bool   // a stream has brought data since the last look
	isNews   bool   // the member has declined since the last look
	known    uint64 // hash of all that was known at the last look
	progress uint64
	advanced member.Time // see [catchup.Fetch]
}

// stage says what a fetch waits for.
type stage uint8

const (
	idle   stage = iota
	wanted       // for the end of a transfer of members
	awaitsEntries
	declined // still for the entries, although a vector without entries has shown that the member is busy
	awaitsVector
	awaitsData // for what the entries and the vector have named
	complete
)

// acceptsEntries reports whether the digest has been sent, and no entries have answered it yet.
func (s stage) acceptsEntries() bool { return s == awaitsEntries || s == declined }

// questionMax is how long the answer to a question of a fetch is waited for.
const questionMax = 5 * time.Second

// FollowsMax is how often a node that has all else waits for new generations. Without a limit, an owner that
// restarts faster than its metadata travels would keep it loading for ever.
const FollowsMax = 3

// AwaitsVector reports whether the next vector of the member may be for the fetch.
func (f *Fetcher) AwaitsVector(now member.Time) bool {
	return (f.stage.acceptsEntries() || f.stage == awaitsVector) && now.Sub(f.began) < questionMax
}

// AwaitsMembers reports whether records or metadata are missing that the member has listed.
func (f *Fetcher) AwaitsMembers() bool { return len(f.missing) > 0 }

// MayAdvance reports whether [Fetcher.Status] may have news.
func (f *Fetcher) MayAdvance() bool { return f.arrived || f.isNews || f.stage == awaitsData }

// SetDelay notes how long a join has taken.
func (f *Fetcher) SetDelay(took time.Duration) { f.delay = took }

// Want replaces the fetch by one from a member. It is not repeated if a message is lost. With takesLate, the member's
// answer to the replaced fetch still counts. Otherwise one that is slower than the retries is never heard.
func (f *Fetcher) Want(from member.NodeID, takesLate bool) {
	if f.stage == awaitsData && f.from != from && len(f.earlier) < earlierMax {
		f.earlier = append(f.earlier, f.target)
	}
	first := member.Never
	if takesLate && f.from == from && f.stage <= awaitsVector {
		first = f.first
	}
	f.fetch = fetch{from: from, first: first, stage: wanted, known: f.knowledge(), progress: f.progress, follows: f.follows, earlier: f.earlier}
}

// earlierMax bounds the targets that are kept of unfinished fetches.
const earlierMax = 4

// showsEarlier reports whether the writes of live members are here that earlier sources have named. A transfer leaves
// out a write that was replaced. If it breaks off before the one that replaced it, and the next source lacks that, readers
// would see the later writes of that writer without either. Writes of other writers may be gone with the source; see seekEarlier.
func (f *Fetcher) showsEarlier() bool {
	if len(f.earlier) == 0 {
		return true
	}
	live := make(map[wire.Ref]bool)
	for i := 1; i < f.swim.Len(); i++ {
		if v := f.swim.Member(i); !v.Claim.State.Gone() {
			live[wire.RefOf(v.ID, v.Claim.Epoch)] = true
		}
	}
	for _, target := range f.earlier {
		var v wire.Vector
		_ = v.Decode(target) // it was decoded when it arrived
		for writer := range f.facts.Gaps(v) {
			if live[writer] {
				return false
			}
		}
	}
	return true
}

// seekEarlier has the store look at all members for the remaining writes that earlier sources have named.
// The node does not wait for these writes. They may no longer exist, and would then keep it unready forever.
func (f *Fetcher) seekEarlier(now member.Time) {
	for _, target := range f.earlier {
		var v wire.Vector
		_ = v.Decode(target) // it was decoded when it arrived
		f.facts.Seek(now, v)
	}
}

// Start ends a step. It begins a fetch that is wanted, as soon as no transfer of members is arriving.
// If the member is unknown, no answer will come.
func (f *Fetcher) Start(now member.Time) {
	if f.stage != wanted || f.incoming.Busy(now) {
		return
	}
	f.stage, f.began = awaitsEntries, now-now%member.Time(time.Millisecond)
	f.first = min(f.first, f.began)
	if addr, known := f.swim.Addr(f.from); known {
		source := effect.Peer{ID: f.from, Addr: addr, Lane: effect.Stream}
		f.node.Insist(now, source)
		f.out.Open(source.ID, source.Addr, source.Lane)
		f.out.Add(&wire.Vector{Want: true, Covered: wire.AllSlices})
		f.askedFacts = f.facts.AskFirst(now, source)
	}
}

// OnEntries notes what is missing, if some entries answer the fetch, and reports whether they do. asked is when their digest was sent.
func (f *Fetcher) OnEntries(from effect.Peer, entries wire.Entries, asked, factsAsOf member.Time) bool {
	if !f.stage.acceptsEntries() || from.ID != f.from || from.Lane != effect.Stream || asked < f.first {
		return false
	}
	f.missing = make(map[member.NodeID]wire.Stamp)
	f.announced = make(map[member.NodeID]freshness.Version)
	f.generations = make(map[member.NodeID]wire.Generation)
	for i := 1; i < f.swim.Len(); i++ {
		id := f.swim.IDOf(i)
		f.generations[id], _ = f.metadata.Stamp(id)
	}
	for s := (wire.Stamp{}); entries.Next(&s); {
		if s.ID == f.from {
			f.source = s
		}
		if !f.Holds(s.ID, s) {
			f.missing[s.ID], f.generations[s.ID] = s, s.Generation
		}
	}
	f.stage, f.began, f.factsAsOf = awaitsVector, min(f.began, asked), factsAsOf
	return true
}

// Holds reports whether this node has the record and the metadata that a stamp names, or later ones, or does
// not want them. It may disagree on the state of the member, which a suspicion has to decide.
func (f *Fetcher) Holds(id member.NodeID, s wire.Stamp) bool {
	if id == f.id || f.node.Ignores(s) {
		return true
	}
	v, known := f.swim.Lookup(id)
	if f.swim.WantsRecord(&s) && !v.Claim.SameIncarnation(s.Claim) {
		return false
	}
	generation, _ := f.metadata.Wanted(id) // with a part of a later generation, it asks for no earlier one
	return !known || generation > s.Generation || f.node.HasMetadata(id, freshness.Version{Generation: s.Generation, Version: s.Version})
}

// stampOf returns the stamp of a known member that names what was announced.
func (f *Fetcher) stampOf(id member.NodeID, a freshness.Version) wire.Stamp {
	v, _ := f.swim.Lookup(id)
	return wire.Stamp{ID: id, Claim: v.Claim, Generation: a.Generation, Version: a.Version}
}

// followOwners makes the fetch wait for the generations that were begun during it, and reports whether any is
// missing. If its owner dies before anybody has it all, the next fetch does not list it.
func (f *Fetcher) followOwners() bool {
	if f.follows == FollowsMax {
		return false
	}
	for i := 1; i < f.swim.Len(); i++ {
		id := f.swim.IDOf(i)
		if f.announced[id].Generation <= f.generations[id] || f.swim.IsGone(id) {
			continue
		}
		if s := f.stampOf(id, f.announced[id]); !f.Holds(id, s) {
			f.missing[id], f.generations[id] = s, s.Generation
		}
	}
	if len(f.missing) == 0 {
		return false
	}
	f.follows++
	return true
}

// knowsOtherRun reports whether this node's record or metadata of the member is from another run than the answer.
// A member that has started from an old disk seems loaded by the metadata of its last run, until it learns of that.
func (f *Fetcher) knowsOtherRun() bool {
	if f.source.Generation == 0 { // the run that has answered has no mark to hide
		return false
	}
	epoch, _ := f.swim.EpochOf(f.from)
	generation, _ := f.metadata.Wanted(f.from)
	return epoch > f.source.Claim.Epoch || generation > f.source.Generation
}

// knowledge returns a hash of the members, their metadata and the writes of shared facts.
func (f *Fetcher) knowledge() uint64 {
	roots, _ := f.facts.Roots()
	return uint64(f.node.Root()) ^ roots.Context
}

// Forgo stops waiting for the record and the metadata of a member, since they have arrived and were refused.
func (f *Fetcher) Forgo(id member.NodeID) { delete(f.missing, id) }

// isUnderWay reports whether a fetch is wanted or has begun, and is not complete.
func (f *Fetcher) isUnderWay() bool { return f.stage != idle && f.stage != complete }

// OnMessage notes that a message has arrived, which may have brought data.
func (f *Fetcher) OnMessage(from effect.Peer, t wire.Type, size int) {
	hasData := t == wire.TypeRange || t == wire.TypeDelta || t == wire.TypeState || t == wire.TypeRecord
	if hasData && from.Lane == effect.Stream && f.isUnderWay() {
		f.arrived = true
		if t == wire.TypeRange {
			f.bytes += size
		}
	}
}

// OnVector shows a vector to the fetch, and reports whether it needs no other handling. body is the encoded vector.
func (f *Fetcher) OnVector(from effect.Peer, v *wire.Vector, body []byte) (handled bool) {
	if from.ID != f.from || from.Lane != effect.Stream || !v.Ask || v.Covered != wire.AllSlices {
		return false
	}
	if f.stage.acceptsEntries() {
		f.stage, f.isNews = declined, true
	}
	if f.stage != awaitsVector {
		return false
	}
	f.stage, f.target = awaitsData, bytes.Clone(body)
	for i := 1; i < f.swim.Len(); i++ {
		id := f.swim.IDOf(i)
		if announced, pending := f.node.Pending(id); pending {
			f.pending = append(f.pending, f.stampOf(id, announced))
		}
	}
	return f.askedFacts || f.facts.Holding() // the writes are on their way, and would come twice
}

// OnProgress notes that a slow frame has advanced on the stream to a peer, which counts if that peer is sending a batch.
func (f *Fetcher) OnProgress(now member.Time, id member.NodeID) {
	sendsMembers, _, _ := f.incoming.Source(now)
	sendsFacts, _ := f.facts.Coming(now)
	if id == sendsMembers || id == sendsFacts {
		f.advanced = now
	}
}

// Status returns the state of the last fetch, which it completes if all has arrived.
func (f *Fetcher) Status(now member.Time) catchup.Fetch {
	if known := f.knowledge(); f.arrived && known != f.known {
		f.known = known
		f.progress++
	}
	f.arrived, f.isNews = false, false
	if f.announced != nil {
		f.node.CopyAnnounced(f.announced)
	}
	if f.isCollecting() {
		maps.DeleteFunc(f.missing, f.Holds)
		f.pending = slices.DeleteFunc(f.pending, func(s wire.Stamp) bool {
			_, pending := f.node.Pending(s.ID)
			return !pending || f.Holds(s.ID, s)
		})
		var v wire.Vector
		hasListed := len(f.missing) == 0 && len(f.pending) == 0 && v.Decode(f.target) == nil && f.facts.KnowsAll(v) && !f.facts.ShowsPart()
		if hasListed && f.showsEarlier() && !f.followOwners() {
			f.ledger.ProveBySource(now, freshness.Metadata, f.from, f.began)
			f.ledger.ProveBySource(now, freshness.Facts, f.from, f.factsAsOf)
			f.seekEarlier(now)
			f.fetch = fetch{stage: complete, progress: f.progress}
		}
	}
	sender, coming := f.facts.Coming(now)
	return catchup.Fetch{
		Stage: f.reportedStage(), Receiving: f.incoming.Busy(now), Advanced: f.advanced,
		Sent: f.began, Delay: f.delay, Sender: sender, Bytes: f.bytes,
		Progress: f.progress, Arriving: coming > 0, Refuses: f.facts.HasRefused(),
	}
}

// isCollecting reports whether the fetch has a valid answer, and waits for the data that the answer names.
func (f *Fetcher) isCollecting() bool { return f.stage == awaitsData && !f.knowsOtherRun() }

// reportedStage returns the stage in the terms of package catchup, which does not know the messages of a fetch.
func (f *Fetcher) reportedStage() catchup.Stage {
	switch {
	case f.stage == wanted:
		return catchup.Held
	case f.stage == declined:
		return catchup.Declined
	case f.stage == complete:
		return catchup.Complete
	case !f.isCollecting():
		return catchup.Unanswered
	case f.AwaitsMembers():
		return catchup.LacksMembers
	}
	return catchup.HasMembers
}
