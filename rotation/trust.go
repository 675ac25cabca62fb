package rotation

import (
	"crypto/hmac"
	"crypto/sha256"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/seal"
	"github.com/hearsay-gossip/hearsay/view"
)

// This file decides whom a member believes, from whom it takes keys, and to whom it gives them.
//
// Until its key is removed, an expelled node can write any shared fact, and join under other node
// keys. But it cannot forge the account of another member, and it cannot prove the new key. So
// exclusions are in accounts, and whatever makes them weaker must come with such a proof.

// proofSize is the length of a proof in bytes, half of an HMAC-SHA256.
const proofSize = 16

// proofOf returns what a node publishes to show that it has a key. It is useless to other nodes,
// since each signs its own metadata.
func proofOf(ring *seal.Ring, key seal.KeyID, holder member.NodeID) []byte {
	return sign(ring, key, "hearsay key holder", holder)
}

// sign returns what only holders of a key can say about a node.
func sign(ring *seal.Ring, key seal.KeyID, claim string, about member.NodeID) []byte {
	secret, _ := ring.Secret(key)
	mac := hmac.New(sha256.New, secret[:])
	mac.Write([]byte(claim))
	mac.Write(about[:])
	return mac.Sum(nil)[:proofSize]
}

// pending reports whether an expulsion is unfinished here: the ring has a leaked key.
func (m *machine) pending() bool { return slices.ContainsFunc(m.ring.KeyIDs(), m.isLeaked) }

// trusts reports whether no expelled node is supposed to have a key.
func (m *machine) trusts(key seal.KeyID) bool { return !m.isLeaked(key) && !m.plan[key].isRemoved() }

// trusted reports whether the writer of an account has proven a key that this member trusts.
func (m *machine) trusted(a *account) bool {
	return a != nil && slices.ContainsFunc(a.proven, m.trusts)
}

// proves reports whether a member has shown what it must: a trusted key while a node is expelled, and else nothing.
func (m *machine) proves(id member.NodeID) bool { return !m.guarded() || m.trusted(m.peers[id]) }

func (m *machine) guarded() bool {
	return m.pending() || m.any(func(b *ban) bool { return b.Expelled })
}

// successor returns the new key of the unfinished expulsion; zero if this member has none.
func (m *machine) successor() seal.KeyID {
	for _, id := range m.ring.KeyIDs() {
		if m.pending() && m.trusts(id) && m.expels(id) {
			return id
		}
	}
	return seal.KeyID{}
}

func (m *machine) hasSuccessor() bool { return m.successor() != seal.KeyID{} }

// believe takes from an account what its writer may decide.
func (m *machine) believe(from member.NodeID, a *account) {
	a.proven = slices.DeleteFunc(m.ring.KeyIDs(), func(id seal.KeyID) bool { return !hmac.Equal(a.proofs[id], proofOf(m.ring, id, from)) })
	if m.expelled(from) {
		for _, key := range a.proven {
			m.noteHolder(from, key)
		}
		return
	}
	if m.mayExpel(from, a) {
		for _, b := range a.Bans {
			m.add(b)
		}
		if slices.ContainsFunc(a.Leaked, func(id seal.KeyID) bool { return m.has(id) && !m.isLeaked(id) }) {
			m.Awaited = nil // the expelled node may have put others of its own on a list
		}
		m.leak(a.Leaked...)
	}
	if !m.proves(from) {
		return
	}
	m.plan = m.plan.merge(a.plan)
	m.noteSealed(a)
	m.heed(a.Retired)
	for _, b := range a.Bans {
		if !b.Lifted {
			m.noteHolder(b.Node, b.Proven)
		}
	}
	if len(m.Clean) == 0 && m.trusted(a) {
		m.Clean = slices.Clone(a.Clean)
	}
	lists := slices.Clip(a.Granted)
	if a.Absent != nil {
		lists = append(lists, *a.Absent)
	}
	for i := range lists {
		if key := lists[i].Key; slices.Contains(a.proven, key) && m.trusts(key) {
			m.await(&lists[i])
		}
	}
	m.lift(func(b *ban) bool { return m.lifts(from, a, b) })
	if a.has(m.ring.Primary()) {
		m.Outdated = m.Outdated.without(from)
	}
}

// lifts reports whether an account ends a ban.
func (m *machine) lifts(from member.NodeID, a *account, b *ban) bool {
	// A key that was removed is proven by one that came after it.
	proves := slices.Contains(a.proven, b.Key) && m.trusts(b.Key) || m.plan[b.Key].isRemoved() && m.trusted(a)
	says := a.says(ban{Node: b.Node, Key: b.Key, Expelled: b.Expelled, Lifted: true})
	switch {
	case b.Expelled:
		return says && proves
	case b.Node == from:
		return proves
	}
	return says && (proves || !m.has(b.Key) && m.trusted(a)) // the key may be one that never came into use
}

// mayExpel reports whether the writer of an account may begin an expulsion. Any member may. But once
// the key of an unfinished one is here, only its recipients may.
func (m *machine) mayExpel(from member.NodeID, a *account) bool {
	if !m.hasSuccessor() || len(a.proven) == 0 || m.trusted(a) {
		return len(a.proven) > 0
	}
	lists := m.lists(nil)
	return len(lists) > 0 && every(lists, func(list nodeSet) bool { return list.has(from) })
}

// adopt makes a ring and a plan the present ones, once the ring is on disk. With other keys, other
// accounts can be believed.
func (m *machine) adopt(ring *seal.Ring, p plan) {
	same := ring.Equal(m.ring)
	m.ring, m.plan = ring, p
	m.noteServed()
	if same {
		return
	}
	for _, id := range slices.SortedFunc(maps.Keys(m.peers), member.NodeID.Compare) {
		m.believe(id, m.peers[id])
	}
}

// outdate notes the members that a change of the ring leaves behind, whatever the reason: the next
// ring lacks a key of the present one, and they are not known to have its primary key.
func (m *machine) outdate(next *seal.Ring, members []view.Member) {
	if !slices.ContainsFunc(m.ring.KeyIDs(), func(id seal.KeyID) bool { _, kept := next.Secret(id); return !kept }) {
		return
	}
	for _, mem := range m.remembered(members) {
		if !mem.Self && (!m.peers[mem.ID].has(next.Primary()) || !m.proves(mem.ID)) {
			m.Outdated = m.Outdated.with(mem.ID)
		}
	}
}

// leaveOut bans the members in omit that lack a key from it. If there is no room for a ban, the
// member still becomes outdated.
func (m *machine) leaveOut(key seal.KeyID, members []view.Member, omit Members, now time.Time) {
	for _, mem := range m.nameable(members) {
		if !mem.Self && omit.has(&mem) && !m.peers[mem.ID].has(key) {
			m.add(ban{Node: mem.ID, Key: key, Time: now.Unix()})
		}
	}
}

// shutOut reports whether a node was left out of a key replacement, and has not got the key since.
func (m *machine) shutOut(id member.NodeID) bool {
	return m.Outdated.has(id) || m.banned(id)
}

// tidy forgets what has no effect any more.
func (m *machine) tidy(members []view.Member, now time.Time) {
	m.tidyFormer(now)
	m.tidyExclusions(members, now)
}

// tidyFormer reads all former members, so it is too slow for each event of a join.
func (m *machine) tidyFormer(now time.Time) {
	m.former = slices.DeleteFunc(m.former, func(old view.Member) bool { return expired(&old, now) })
}

// tidyExclusions must run before each account is published, or members would teach each other again what
// they have just forgotten.
func (m *machine) tidyExclusions(members []view.Member, now time.Time) {
	m.Leaked = slices.DeleteFunc(m.Leaked, func(id seal.KeyID) bool { return !m.has(id) && m.plan[id].isRemoved() })
	if !m.pending() {
		m.Recipients = nil
	}
	m.noteClean()
	m.tidyAwaited(members, now)
	m.tidyRetired(members, now)
	if len(m.Bans)+len(m.Outdated) == 0 {
		return
	}
	known := setOf(m.remembered(members))
	m.Outdated = slices.DeleteFunc(m.Outdated, func(id member.NodeID) bool { return !known.has(id) })
	m.Bans = slices.DeleteFunc(m.Bans, func(b ban) bool {
		old := now.Sub(time.Unix(b.Time, 0)) > banMemory
		if b.Expelled {
			return old && b.Lifted && !known.has(b.Node)
		}
		return old && (b.Lifted || !known.has(b.Node))
	})
}

// copyRing is the way that is left when a node takes no key. A running agent would wait for the
// members that it remembers before it used the key of the file, and at a start the ring in the data
// directory wins. The facts must go since no member may be able to write a note.
const copyRing = "stop the receiver, delete any ring.key in its data directory (after an expulsion also facts), copy ring.key to it from a member, and start it again"

// Why a member refuses a key. The operator at the sender reads them.
var (
	errUnproven = errors.New("the receiver shares no key with the sender, and still lists other members as alive or suspect: " + copyRing)
	errRemoved  = errors.New("the key was removed from this cluster")
	errStranger = errors.New("the receiver does not remember the sender as a member: try from another member; or " + copyRing)
	errShutOut  = errors.New("the receiver has left the sender out of a key replacement: try from another member; or " + copyRing)
	errUntold   = errors.New("the sender does not say whether the receiver has missed an expulsion, since it is not ready: try from another member; or " + copyRing)
	errPending  = errors.New("a member is being expelled: the receiver takes no other key until that is finished")
)

// refuses returns why this member does not take a key from a node, or nil. proven says whether the
// sender has a key of this member's ring, and cutOff whether this member is cut off from most others.
func (m *machine) refuses(from member.NodeID, proven bool, key seal.KeyID, members []view.Member, cutOff bool) error {
	switch {
	case !m.trusts(key):
		return errRemoved
	case m.banned(from):
		return errShutOut
	case proven && m.pending() && (m.hasSuccessor() || !m.expels(key)) && !m.trusted(m.peers[from]):
		return errPending
	case proven:
		return nil
	case !cutOff && !m.lost(from, members):
		return errUnproven
	case m.shutOut(from):
		return errShutOut
	case !slices.ContainsFunc(m.remembered(members), func(mem view.Member) bool { return mem.ID == from && mayReturn(&mem) }):
		return errStranger
	}
	return nil
}

// alone reports whether no other member is live, except expelled ones.
func (m *machine) alone(members []view.Member) bool {
	return !slices.ContainsFunc(members, func(o view.Member) bool { return !o.Self && o.Live() && !m.expelled(o.ID) })
}

// lost reports whether a node was inside when this member last knew of it, and is out of reach since. The
// members that have missed a key may be the larger part, so that they do not count as cut off.
func (m *machine) lost(id member.NodeID, members []view.Member) bool {
	former := containsMember(m.former, id)
	i := slices.IndexFunc(members, func(mem view.Member) bool { return mem.ID == id })
	if i < 0 {
		return former
	}
	a := m.peers[id]
	proven := a != nil && len(a.proven) > 0
	return !members[i].Live() && proven && !m.hasSuccessor() && (former || !m.pending())
}

// forbids returns why no command may give a key to a node, or nil.
func (m *machine) forbids(to member.NodeID, key seal.KeyID) error {
	switch {
	case m.expelled(to):
		return ErrExpelled
	case m.pending() && (key != m.successor() || !m.Recipients.has(to)):
		return ErrExpelling
	}
	return nil
}

// withholds returns why a node gets a key only from an operator who names it. It is empty if the
// node gets the key together with all others. A node that is cut off is listed as alive for a
// while, and a delivery reaches it.
func (m *machine) withholds(to member.NodeID, key seal.KeyID) string {
	leftOut := m.Outdated.has(to) || m.any(func(b *ban) bool { return b.Node == to && b.Key != key })
	switch {
	case m.entitled(to) || !leftOut && m.proves(to):
		return ""
	case !leftOut && m.peers[to] == nil:
		return ReasonOld
	}
	return ReasonLeftOut
}
