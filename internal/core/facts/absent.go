package facts

import (
	"slices"

	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// absent lets rounds go on while members are dead. It keeps for each member which writes it is known to
// have, so that one that dies holds back only the others.
type absent struct {
	context *context

	of      map[member.NodeID]proof
	last    *vector // what all that took part in the last one knew
	current *vector // what this node knew when it last agreed with a member
	hash    uint64  // the context root at that time

	// While seenByAll takes several rounds, seen is what all proofs in done have. Otherwise both are nil.
	seen stable
	done map[proof]bool
}

// proofWork is how many entries of vectors a round reads for the absent members: some 25 ms. All of them would take
// more than a second with 3,000 dead members and 1,000 writers.
const proofWork = 100_000

// vector is an encoded list of [wire.VectorEntry]. Members share it, and it never changes.
type vector struct{ entries []byte }

// proof is what a member has. With either vector, this node has all that the member had then.
type proof struct {
	counted bool    // it was a member when a round ended
	common  *vector // of the last round that it took part in
	agreed  *vector // when it last knew the same writes as this node
}

// onAgreement notes that a member knows the same writes as this node.
func (a *absent) onAgreement(id member.NodeID) {
	if a.current == nil || a.hash != a.context.hash {
		a.current, a.hash = new(vector), a.context.hash
		for _, o := range a.context.active() {
			a.current.entries = appendVector(a.current.entries, o.ref, o.known)
		}
	}
	p := a.of[id]
	p.agreed = a.current
	if a.of == nil {
		a.of = make(map[member.NodeID]proof)
	}
	a.of[id] = p
}

// onRound notes the end of a round, in which the present members have taken part.
func (a *absent) onRound(parts map[wire.Ref]*knowledge, present, members []Member) {
	of := make(map[member.NodeID]proof, len(members))
	common := new(vector)
	for _, ref := range refsOf(parts) {
		if k := parts[ref]; len(k.common) > 0 {
			common.entries = appendVector(common.entries, ref, k.common)
		}
	}
	for _, m := range members {
		p := proof{counted: true, common: common}
		if !includes(present, m) {
			p = a.proofOf(m.ID)
		}
		of[m.ID] = p
	}
	a.of, a.last, a.current = of, common, nil
}

// proofOf returns what an absent member has. One that has come and gone since the last round counts as if
// it had taken part in that, since it could have stayed away altogether. Otherwise a fleet in which hosts
// die as they start would never forget anything.
func (a *absent) proofOf(id member.NodeID) proof {
	p := a.of[id]
	if !p.counted {
		p.counted, p.common = true, a.last
	}
	return p
}

// seenByAll returns what all present members know, without the writes that an absent one may lack. If that is too
// much work for a round, it returns nothing, and the next round goes on.
func (a *absent) seenByAll(parts map[wire.Ref]*knowledge, present, members []Member) stable {
	if a.seen == nil {
		a.seen, a.done = commonOf(parts), make(map[proof]bool)
	}
	work := 0
	for _, m := range members {
		p := a.of[m.ID]
		if includes(present, m) || a.done[p] {
			continue
		}
		if work > proofWork {
			return nil
		}
		a.done[p] = true
		work += p.limit(a.seen)
	}
	all := commonOf(parts) // members may have joined since the first round
	all.limit(a.seen)
	a.seen, a.done = nil, nil
	return all
}

// limit reduces some writes to those of the proof, and returns how many entries it has read.
func (p proof) limit(all stable) (work int) {
	has := make(stable, len(all))
	for _, v := range []*vector{p.common, p.agreed} {
		if v == nil {
			continue
		}
		var walk wire.Vector
		walk.SetEntries(v.entries)
		for e := (wire.VectorEntry{}); walk.Next(&e); work++ {
			known := has[e.Ref]
			for _, r := range runsOf(&e) {
				known.add(r)
			}
			has[e.Ref] = known
		}
	}
	all.limit(has)
	return work + len(all)
}

// limit reduces the writes to those that others has, too.
func (s stable) limit(others stable) {
	for ref, common := range s { //purity:ok each is changed by itself
		s[ref] = common.both(others[ref])
	}
}

// includes reports whether a list that is ordered by ID has a member in an epoch.
func includes(members []Member, m Member) bool {
	at, found := slices.BinarySearchFunc(members, m.ID, byNode)
	return found && members[at] == m
}
