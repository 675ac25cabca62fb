package core

import (
	"bytes"
	"maps"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/core/catchup"
	"github.com/hearsay-gossip/hearsay/core/freshness"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/wire"
)

// Fetch asks a member for all that it knows and this node lacks: members, metadata and shared facts.
// [Machine.Fetched] says when that has arrived. A fetch replaces the one before it, and is not
// repeated if a message is lost.
type Fetch struct{ From member.NodeID }

func (*Fetch) input() {}

// fetch is anti-entropy with a known end: it is complete when this node holds what the member has said
// that it has. It does not matter who sends the data, or what becomes of a transfer.
//
//	A  digest, with one hash that cannot match, so that silence never stands for agreement
//	B  entries, which name the records and the metadata that A must get
//	A  wants for those, and a want for the vector
//	B  records and metadata; its vector, which names the writes that A must get
//
// All go by stream, where a member answers in order. So the vector is no older than the entries.
//
// An owner may begin a new generation meanwhile, as when it restarts. That voids what was listed, so A must get
// the new one, as far as it is announced when A has all else.
type fetch struct {
	from      member.NodeID
	began     Time // when the digest was sent, to the millisecond as its echo
	factsAsOf Time // as of when the answer is evidence for facts; see [freshness.Ledger.Weigh]
	stage     fetchStage
	missing   map[member.NodeID]wire.Stamp // of the entries, those that this node neither holds nor has refused
	target    []byte                       // the body of the member's vector
	earlier   [][]byte                     // the targets of unfinished fetches from other members; see showsEarlier
	pending   []wire.Stamp                 // metadata that was announced and not here when the vector came

	generations map[member.NodeID]wire.Generation   // of each owner, the one that is held or waited for
	announced   map[member.NodeID]freshness.Version // unlike those of metaSync, they do not expire on a slow link
	follows     int                                 // since a fetch was last complete; see followsMax

	arrived  bool   // a stream has brought data since the last look
	known    uint64 // hash of all that was known at the last look
	progress uint64
}

type fetchStage uint8

const (
	fetchIdle fetchStage = iota
	fetchWanted
	fetchEntries
	fetchVector
	fetchWrites
	fetchComplete
)

const allSlices = ^uint64(0)

// questionMax is how long the answer to a question of a fetch is waited for.
const questionMax = 5 * time.Second

// followsMax is how often a node that has all else waits for new generations. Without a limit, an owner that
// restarts faster than its metadata travels would keep it loading for ever.
const followsMax = 3

// awaitsVector reports whether the next vector of the member may be for the fetch.
func (f *fetch) awaitsVector(now Time) bool {
	return f.stage == fetchVector && now.Sub(f.began) < questionMax
}

// mayAdvance reports whether [Machine.Fetched] may have news.
func (f *fetch) mayAdvance() bool { return f.arrived || f.stage == fetchWrites }

// wantFetch replaces the fetch by one from a member.
func (m *Machine) wantFetch(from member.NodeID) {
	f := m.fetch
	if f.stage == fetchWrites && f.from != from && len(f.earlier) < earlierMax {
		f.earlier = append(f.earlier, f.target)
	}
	*f = fetch{from: from, stage: fetchWanted, known: m.knowledge(), progress: f.progress, follows: f.follows, earlier: f.earlier}
}

// earlierMax bounds the targets that are kept of unfinished fetches.
const earlierMax = 4

// showsEarlier reports whether the writes of live members are here that earlier sources have named. A transfer leaves
// out a write that was replaced. If it breaks off before the one that replaced it, and the next source lacks that, readers
// would see the later writes of that writer without either. Writes of other writers may be gone with the source.
func (m *Machine) showsEarlier() bool {
	if len(m.fetch.earlier) == 0 {
		return true
	}
	live := make(map[wire.Ref]bool)
	for i := 1; i < m.swim.Len(); i++ {
		if v := m.swim.Member(i); !v.Claim.State.Gone() {
			live[wire.RefOf(v.ID, v.Claim.Epoch)] = true
		}
	}
	for _, target := range m.fetch.earlier {
		var v wire.Vector
		_ = v.Decode(target) // it was decoded when it arrived
		for writer := range m.facts.Gaps(v) {
			if live[writer] {
				return false
			}
		}
	}
	return true
}

// startFetch begins a fetch that is wanted, as soon as no transfer of members is arriving. If the
// member is unknown, no answer will come.
func (m *Machine) startFetch(now Time) {
	f := m.fetch
	if f.stage != fetchWanted || m.incoming.Busy(now) {
		return
	}
	f.stage, f.began = fetchEntries, now-now%Time(time.Millisecond)
	if addr, known := m.swim.Addr(f.from); known {
		m.sync.Insist(now, Peer{ID: f.from, Addr: addr, Lane: Stream})
	}
}

// onFetchEntries notes what is missing, if some entries answer the fetch. asked is when their digest was sent.
func (m *Machine) onFetchEntries(from Peer, entries wire.Entries, asked, factsAsOf Time) {
	f := m.fetch
	if f.stage != fetchEntries || from.ID != f.from || from.Lane != Stream || asked < f.began {
		return
	}
	f.missing = make(map[member.NodeID]wire.Stamp)
	f.announced = make(map[member.NodeID]freshness.Version)
	f.generations = make(map[member.NodeID]wire.Generation)
	for i := 1; i < m.swim.Len(); i++ {
		id := m.swim.IDOf(i)
		f.generations[id], _ = m.metadata.Stamp(id)
	}
	for s := (wire.Stamp{}); entries.Next(&s); {
		if !m.holds(s.ID, s) {
			f.missing[s.ID], f.generations[s.ID] = s, s.Generation
		}
	}
	f.stage, f.factsAsOf = fetchVector, factsAsOf
	m.out.Open(from.ID, from.Addr, from.Lane)
	m.out.Add(&wire.Vector{Want: true, Covered: allSlices})
}

// holds reports whether this node has the record and the metadata that a stamp names, or later ones, or does
// not want them. It may disagree on the state of the member, which a suspicion has to decide.
func (m *Machine) holds(id member.NodeID, s wire.Stamp) bool {
	if id == m.cfg.ID || m.admission.Ignores(s) {
		return true
	}
	v, known := m.swim.Lookup(id)
	if m.swim.WantsRecord(&s) && !v.Claim.SameIncarnation(s.Claim) {
		return false
	}
	wanted, _ := m.metadata.Wanted(id) // with a part of a later generation, it asks for no earlier one
	return !known || wanted > s.Generation || m.ledgerNode.HasMetadata(id, freshness.Version{Generation: s.Generation, Version: s.Version})
}

// stampOf returns the stamp of a known member that names what was announced.
func (m *Machine) stampOf(id member.NodeID, a freshness.Version) wire.Stamp {
	v, _ := m.swim.Lookup(id)
	return wire.Stamp{ID: id, Claim: v.Claim, Generation: a.Generation, Version: a.Version}
}

// followOwners makes the fetch wait for the generations that were begun during it, and reports whether any is
// missing. If its owner dies before anybody has it all, the next fetch does not list it.
func (m *Machine) followOwners() bool {
	f := m.fetch
	if f.follows == followsMax {
		return false
	}
	for i := 1; i < m.swim.Len(); i++ {
		id := m.swim.IDOf(i)
		if f.announced[id].Generation <= f.generations[id] || m.swim.IsGone(id) {
			continue
		}
		if s := m.stampOf(id, f.announced[id]); !m.holds(id, s) {
			f.missing[id], f.generations[id] = s, s.Generation
		}
	}
	if len(f.missing) == 0 {
		return false
	}
	f.follows++
	return true
}

// knowledge returns a hash of the members, their metadata and the writes of shared facts.
func (m *Machine) knowledge() uint64 {
	roots, _ := m.facts.Roots()
	return uint64(m.sync.Root()) ^ roots.Context
}

// isUnderWay reports whether a fetch is wanted or has begun, and is not complete.
func (f *fetch) isUnderWay() bool { return f.stage != fetchIdle && f.stage != fetchComplete }

// onMessage notes that a message has arrived, which may have brought data.
func (f *fetch) onMessage(from Peer, t wire.Type) {
	hasData := t == wire.TypeRange || t == wire.TypeDelta || t == wire.TypeState || t == wire.TypeRecord
	if hasData && from.Lane == Stream && f.isUnderWay() {
		f.arrived = true
	}
}

// onFetchVector shows a vector to the fetch, and reports whether it needs no other handling. body is the encoded vector.
func (m *Machine) onFetchVector(from Peer, v *wire.Vector, body []byte) (handled bool) {
	f := m.fetch
	isAwaited := f.stage == fetchVector && from.ID == f.from && from.Lane == Stream
	if !isAwaited || !v.Ask || v.Covered != allSlices {
		return false
	}
	f.stage, f.target = fetchWrites, bytes.Clone(body)
	for i := 1; i < m.swim.Len(); i++ {
		if id := m.swim.IDOf(i); m.metaSync.Pending(id) {
			f.pending = append(f.pending, m.stampOf(id, m.metaSync.Announced(id)))
		}
	}
	return m.facts.Holding() // the writes are on their way, and would come twice
}

// Fetched returns the state of the last [Fetch].
func (m *Machine) Fetched(now Time) catchup.Fetch {
	f := m.fetch
	if known := m.knowledge(); f.arrived && known != f.known {
		f.known = known
		f.progress++
	}
	f.arrived = false
	if f.announced != nil {
		m.metaSync.CopyAnnounced(f.announced)
	}
	if f.stage == fetchWrites {
		maps.DeleteFunc(f.missing, m.holds)
		f.pending = slices.DeleteFunc(f.pending, func(s wire.Stamp) bool { return !m.metaSync.Pending(s.ID) || m.holds(s.ID, s) })
		var v wire.Vector
		hasListed := len(f.missing) == 0 && len(f.pending) == 0 && v.Decode(f.target) == nil && m.facts.ShowsAll(v)
		if hasListed && m.showsEarlier() && !m.followOwners() {
			m.ledger.Prove(now, freshness.Metadata, f.from, f.began)
			m.ledger.Prove(now, freshness.Facts, f.from, f.factsAsOf)
			*f = fetch{stage: fetchComplete, progress: f.progress}
		}
	}
	_, coming := m.facts.Coming(now)
	return catchup.Fetch{
		Answered: f.stage >= fetchWrites, Complete: f.stage == fetchComplete, Partial: len(f.missing) > 0,
		Progress: f.progress, Arriving: coming > 0,
	}
}
