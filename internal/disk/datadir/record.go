package datadir

import (
	"encoding/binary"
	"errors"
	"fmt"
	"iter"
	"net/netip"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/catchup"
	"github.com/hearsay-gossip/hearsay/internal/disk/snapshot"
	"github.com/hearsay-gossip/hearsay/member"
)

// PeersMax bounds the peers remembered. A thousand contacts find any cluster
// that still exists; more would be old addresses.
const PeersMax = 1024

// State is what survives a restart.
type State struct {
	// Epoch is the last epoch of the node; 0 before its first start. See [member.NextEpoch].
	Epoch member.Epoch
	// Left: an operator made the node leave, so it does not return by itself to
	// the peers it knew.
	Left bool
	// Facts are the node's own metadata. They are saved and restored in the order given.
	Facts []Fact
	// Peers are members it knew, the best contacts first; at most PeersMax are
	// kept.
	Peers []Peer
	// CatchUp says whether the shared facts are those of a cluster. It is nil before the first start, and
	// if release 0.5 or an earlier one has written the state; see [catchup.Presumed].
	CatchUp *catchup.Saved

	lineage uint64 // see [Keeper.Lineage]
}

// KnowsItsCluster reports whether the node has finished an initial sync, and returns to its peers by itself.
func (s *State) KnowsItsCluster() bool {
	return s.CatchUp != nil && s.CatchUp.State == catchup.Loaded && !s.Left
}

// AbandonSync forgets an initial sync that has not finished, so that the node does not wait for that cluster.
// It also changes the copies of s, which share its CatchUp.
func (s *State) AbandonSync() {
	if s.CatchUp != nil && s.CatchUp.State != catchup.Loaded {
		*s.CatchUp = catchup.Saved{}
	}
}

// Fact is one key of the node's own metadata.
type Fact struct {
	Key   string
	Value []byte
}

// Peer is a member as it was last known.
type Peer struct {
	ID    member.NodeID
	Name  member.Name
	Epoch member.Epoch
	State member.State
	Addr  netip.AddrPort
	// Since and Lapsed are as in view.Member. They are saved only for a peer that has left, and not by release 0.4.
	Since  time.Time
	Lapsed bool
	// Away is how long this node has run since the peer left, up to [AwayMax]. It is AwayMax if an operator has retired the peer.
	Away time.Duration
	// Missed is when the node found that the peer had not returned after a restart of the cluster; zero if it has not.
	Missed time.Time
	// Diskless is set if the peer has said that it has no data directory in Epoch.
	Diskless bool
}

// The types of records.
const (
	recordEpoch = iota + 1
	recordLeft
	recordFact
	recordPeer
	recordLeave    // follows the record of its peer; earlier releases skip it
	recordCatchUp  // release 0.5 skips it
	recordAbsence  // follows the record of its peer; release 0.11 skips it
	recordLineage  // release 0.11 drops it, since it saves only the records that it knows
	recordDiskless // follows the record of its peer; release 0.12 skips it
)

// ErrRecord is returned for a record that is undamaged but does not decode, since another program
// wrote it.
var ErrRecord = errors.New("malformed record")

// records encodes a state. The payload is only valid until the next record.
func (s *State) records() iter.Seq[snapshot.Record] {
	return func(yield func(snapshot.Record) bool) {
		var b []byte
		emit := func(kind uint8, payload []byte) bool {
			b = payload[:0]
			return yield(snapshot.Record{Type: kind, Payload: payload})
		}
		left := byte(0)
		if s.Left {
			left = 1
		}
		if !emit(recordEpoch, binary.BigEndian.AppendUint64(b, uint64(s.Epoch))) || !emit(recordLeft, append(b, left)) {
			return
		}
		if s.CatchUp != nil && !emit(recordCatchUp, s.CatchUp.Append(b)) {
			return
		}
		if s.lineage != 0 && !emit(recordLineage, binary.BigEndian.AppendUint64(b, s.lineage)) {
			return
		}
		for _, f := range s.Facts {
			if !emit(recordFact, f.append(b)) {
				return
			}
		}
		for _, p := range s.Peers[:min(len(s.Peers), PeersMax)] {
			if !emit(recordPeer, p.append(b)) {
				return
			}
			if p.State == member.Left && !p.Since.IsZero() && !emit(recordLeave, p.appendLeave(b)) {
				return
			}
			if p.Diskless && !emit(recordDiskless, append(b, p.ID[:]...)) {
				return
			}
			hasAbsence := p.Away > 0 || !p.Missed.IsZero()
			if hasAbsence && !emit(recordAbsence, p.appendAbsence(b)) {
				return
			}
		}
	}
}

func (f Fact) append(b []byte) []byte {
	b = binary.BigEndian.AppendUint16(b, uint16(len(f.Key)))
	b = append(b, f.Key...)
	return append(b, f.Value...)
}

func (p Peer) append(b []byte) []byte {
	b = append(b, p.ID[:]...)
	b = binary.BigEndian.AppendUint64(b, uint64(p.Epoch))
	b = append(b, byte(p.State))
	b = binary.BigEndian.AppendUint16(b, p.Addr.Port())
	b = append(b, byte(len(p.Name)))
	b = append(b, p.Name...)
	return append(b, p.Addr.Addr().AsSlice()...)
}

// leaveSize is the length of a recordLeave: the peer, Since in seconds since 1970, and Lapsed.
const leaveSize = member.NodeIDSize + 8 + 1

func (p Peer) appendLeave(b []byte) []byte {
	b = binary.BigEndian.AppendUint64(append(b, p.ID[:]...), uint64(p.Since.Unix()))
	if p.Lapsed {
		return append(b, 1)
	}
	return append(b, 0)
}

// absenceSize is the length of a recordAbsence: the peer, Away in seconds, and Missed in seconds since 1970, or 0.
const absenceSize = member.NodeIDSize + 4 + 8

func (p Peer) appendAbsence(b []byte) []byte {
	b = binary.BigEndian.AppendUint32(append(b, p.ID[:]...), uint32(p.Away/time.Second))
	if p.Missed.IsZero() {
		return binary.BigEndian.AppendUint64(b, 0)
	}
	return binary.BigEndian.AppendUint64(b, uint64(p.Missed.Unix()))
}

// decodeAbsence reads a recordAbsence after the ID of its peer.
func (p *Peer) decodeAbsence(b []byte) {
	p.Away = time.Duration(binary.BigEndian.Uint32(b)) * time.Second
	if missed := int64(binary.BigEndian.Uint64(b[4:])); missed != 0 {
		p.Missed = time.Unix(missed, 0)
	}
}

// decode reads what records wrote. After damage there may be parts of several states, the oldest
// first; the last record of each key and of each peer counts.
func decode(records []snapshot.Record) (State, error) {
	var s State
	keys, peers := make(map[string]int), make(map[member.NodeID]int)
	for i, r := range records {
		ok := true
		switch r.Type {
		case recordEpoch:
			if ok = len(r.Payload) == 8; ok {
				s.Epoch = member.Epoch(binary.BigEndian.Uint64(r.Payload))
			}
		case recordLineage:
			if ok = len(r.Payload) == 8; ok {
				s.lineage = binary.BigEndian.Uint64(r.Payload)
			}
		case recordLeft:
			if ok = len(r.Payload) == 1 && r.Payload[0] <= 1; ok {
				s.Left = r.Payload[0] == 1
			}
		case recordCatchUp:
			var saved catchup.Saved
			saved, ok = catchup.ParseSaved(r.Payload)
			s.CatchUp = &saved
		case recordFact:
			var f Fact
			f, ok = decodeFact(r.Payload)
			s.Facts = put(s.Facts, keys, f.Key, f)
		case recordPeer:
			var p Peer
			p, ok = decodePeer(r.Payload)
			s.Peers = put(s.Peers, peers, p.ID, p)
		case recordLeave:
			if ok = len(r.Payload) == leaveSize; !ok {
				break
			}
			if at, found := peers[member.NodeID(r.Payload)]; found && s.Peers[at].State == member.Left {
				s.Peers[at].Since = time.Unix(int64(binary.BigEndian.Uint64(r.Payload[member.NodeIDSize:])), 0)
				s.Peers[at].Lapsed = r.Payload[leaveSize-1] == 1
			}
		case recordDiskless:
			ok = len(r.Payload) == member.NodeIDSize
			if !ok {
				break
			}
			if at, found := peers[member.NodeID(r.Payload)]; found {
				s.Peers[at].Diskless = true
			}
		case recordAbsence:
			ok = len(r.Payload) == absenceSize
			if !ok {
				break
			}
			if at, found := peers[member.NodeID(r.Payload)]; found {
				s.Peers[at].decodeAbsence(r.Payload[member.NodeIDSize:])
			}
		}
		if !ok {
			return State{}, fmt.Errorf("record %d of type %d: %w", i, r.Type, ErrRecord)
		}
	}
	return s, nil
}

// put adds a value to a list, in the place of one with the same key.
func put[K comparable, V any](list []V, places map[K]int, key K, v V) []V {
	if i, found := places[key]; found {
		list[i] = v
		return list
	}
	places[key] = len(list)
	return append(list, v)
}

func decodeFact(b []byte) (Fact, bool) {
	if len(b) < 2 {
		return Fact{}, false
	}
	n := int(binary.BigEndian.Uint16(b))
	if b = b[2:]; n == 0 || n > len(b) {
		return Fact{}, false
	}
	return Fact{Key: string(b[:n]), Value: b[n:]}, true
}

func decodePeer(b []byte) (p Peer, ok bool) {
	const fixed = member.NodeIDSize + 8 + 1 + 2 + 1
	if len(b) < fixed {
		return p, false
	}
	copy(p.ID[:], b)
	b = b[member.NodeIDSize:]
	p.Epoch = member.Epoch(binary.BigEndian.Uint64(b))
	p.State = member.State(b[8])
	port := binary.BigEndian.Uint16(b[9:])
	name, b := int(b[11]), b[12:]
	if name > len(b) {
		return p, false
	}
	p.Name = member.Name(b[:name])
	addr, ok := netip.AddrFromSlice(b[name:])
	p.Addr = netip.AddrPortFrom(addr, port)
	return p, ok && p.State.Valid() && p.Name.Validate() == nil
}
