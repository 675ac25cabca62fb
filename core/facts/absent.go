package facts

import (
	"slices"

	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/wire"
)

// absent lets rounds go on while members are dead. It keeps for each member which writes it is known to
// have, so that one that dies holds back only the others.
//
// A dead member may also have writes of an epoch that has ended. So an epoch is given up only when all dead
// members have taken part in a round since its end, or are forgotten. Until then its writer may return
// with writes of its own, and holds back deletions like a dead member.
type absent struct {
	context *context

	of      map[member.NodeID]proof
	rounds  uint64     // how many have ended here
	last    *vector    // what all that took part in the last one knew
	current *vector    // what this node knew when it last agreed with a member
	hash    uint64     // the context root at that time
	pending []departed // epochs that have ended, and are not given up yet
}

// vector is an encoded list of [wire.VectorEntry]. Members share it, and it never changes.
type vector struct{ entries []byte }

// proof is what a member has. With either vector, this node has all that the member had then.
type proof struct {
	counted bool    // it was a member when a round ended
	round   uint64  // the last round that it took part in
	common  *vector // of that round
	agreed  *vector // when it last knew the same writes as this node
}

// departed is an epoch, and the first round after its end.
type departed struct {
	Member
	round uint64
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

// onRound notes the end of a round, in which the present members have taken part. over are the epochs
// that have ended since the last one. It returns the last round that no dead member has missed.
func (a *absent) onRound(parts map[wire.Ref]*knowledge, present, members, over []Member) (complete uint64) {
	a.rounds++
	a.pending = slices.DeleteFunc(a.pending, func(d departed) bool { return includes(members, d.Member) })
	for _, m := range over {
		a.pending = append(a.pending, departed{m, a.rounds})
	}
	of := make(map[member.NodeID]proof, len(members))
	for _, d := range a.pending {
		of[d.ID] = a.proofOf(d.ID)
	}
	common := new(vector)
	for _, ref := range refsOf(parts) {
		if k := parts[ref]; len(k.common) > 0 {
			common.entries = appendVector(common.entries, ref, k.common)
		}
	}
	complete = a.rounds
	for _, m := range members {
		p := proof{counted: true, round: a.rounds, common: common}
		if !includes(present, m) {
			p = a.proofOf(m.ID)
		}
		of[m.ID], complete = p, min(complete, p.round)
	}
	a.of, a.last, a.current = of, common, nil
	return complete
}

// proofOf returns what an absent member has. One that has come and gone since the last round counts as if
// it had taken part in that, since it could have stayed away altogether. Otherwise a fleet in which hosts
// die as they start would never forget anything.
func (a *absent) proofOf(id member.NodeID) proof {
	p := a.of[id]
	if !p.counted {
		p.counted, p.round, p.common = true, a.rounds-1, a.last
	}
	return p
}

// release returns the epochs that have ended before a round, and forgets them.
func (a *absent) release(round uint64) (over []Member) {
	a.pending = slices.DeleteFunc(a.pending, func(d departed) bool {
		if d.round <= round {
			over = append(over, d.Member)
		}
		return d.round <= round
	})
	return over
}

// seenByAll returns what all present members know, without the writes that an absent one may lack.
func (a *absent) seenByAll(parts map[wire.Ref]*knowledge, present, members []Member) stable {
	all := commonOf(parts)
	done := make(map[proof]bool)
	for _, m := range members {
		if !includes(present, m) {
			a.of[m.ID].limit(all, done)
		}
	}
	for _, d := range a.pending {
		if _, restarted := slices.BinarySearchFunc(members, d.ID, byNode); !restarted {
			a.of[d.ID].limit(all, done)
		}
	}
	return all
}

// limit reduces some writes to those of the proof, unless done has an equal one.
func (p proof) limit(all stable, done map[proof]bool) {
	if done[p] {
		return
	}
	done[p] = true
	has := make(map[wire.Ref]runs, len(all))
	for _, v := range []*vector{p.common, p.agreed} {
		if v == nil {
			continue
		}
		var walk wire.Vector
		walk.SetEntries(v.entries)
		for e := (wire.VectorEntry{}); walk.Next(&e); {
			known := has[e.Ref]
			for _, r := range runsOf(&e) {
				known.add(r)
			}
			has[e.Ref] = known
		}
	}
	for ref, common := range all { //purity:ok each is changed by itself
		all[ref] = common.both(has[ref])
	}
}

// includes reports whether a list that is ordered by ID has a member in an epoch.
func includes(members []Member, m Member) bool {
	at, found := slices.BinarySearchFunc(members, m.ID, byNode)
	return found && members[at] == m
}
