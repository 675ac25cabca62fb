package locks

import (
	"maps"
	"slices"
	"strings"
)

// plan is a transaction of etcd.
type plan struct {
	// The conditions.
	revisions map[string]uint64 // rows that must have these revisions, where 0 stands for a missing row
	values    map[string][]byte // rows that must have these values
	unwritten map[span]uint64   // spans that must have no row with a later revision

	// The writes. etcd refuses a transaction that both puts and deletes a row.
	puts    map[string]row
	deletes map[span]bool
}

// newPlan returns a plan whose only condition is the format.
func newPlan() *plan {
	return &plan{
		revisions: map[string]uint64{}, values: map[string][]byte{formatRow: []byte(format)}, unwritten: map[span]uint64{},
		puts: map[string]row{}, deletes: map[span]bool{},
	}
}

func (p *plan) put(name string, value []byte, lease int64) {
	delete(p.deletes, only(name))
	p.puts[name] = row{value: value, lease: lease}
}

func (p *plan) delete(names ...string) {
	for _, name := range names {
		p.deletes[only(name)] = true
	}
}

// plan runs a transaction on the snapshot. The plan is nil if there is nothing to write. Otherwise the outcome holds
// only if the plan is committed.
func (n *snapshot) plan(ops []Op) (Outcome, *plan) {
	out, after := n.run(ops)
	p := newPlan()
	for key, old := range n.pairs {
		at := keyRows + key
		next, stays := after[key]
		if !stays {
			p.delete(at + valueSuffix)
		}
		if old.Session != "" && old.Session != next.Session {
			p.delete(at+heldSuffix, at+aliveSuffix, at+delaySuffix, lockRow(old.Session, key))
		}
	}
	for key, next := range after {
		if next.ModifyIndex == pending {
			p.put(keyRows+key+valueSuffix, encodePair(next), 0)
		}
		if next.Session != "" && next.Session != n.pairs[key].Session {
			p.hold(key, n.sessions[next.Session])
		}
	}
	// A transaction that deletes all that it has written still needs an index for its results.
	needsIndex := out.Written == 0 && slices.ContainsFunc(out.Results, func(r Pair) bool { return r.ModifyIndex == pending })
	if out.Deleted > 0 || needsIndex {
		p.put(deletedRow, nil, 0)
	}
	if len(p.puts) == 0 {
		return out, nil
	}
	var trees []string
	for _, o := range ops {
		n.require(p, o)
		if o.Verb == DeleteTree {
			trees = append(trees, keyRows+o.Key)
		}
	}
	for _, prefix := range NewPrefixes(trees) {
		p.joinDeletes(prefix, n.rows)
	}
	return out, p
}

func (p *plan) hold(key string, s *leasedSession) {
	at := keyRows + key
	p.put(at+heldSuffix, []byte(s.Behavior), 0)
	p.put(at+aliveSuffix, nil, s.Lease)
	p.put(lockRow(s.ID, key), nil, s.Lease)
	p.delay(key, s.DelayLease)
}

// delay puts the delay row of a key on a lease. It does nothing if the lease is 0.
func (p *plan) delay(key string, lease int64) {
	if lease != 0 {
		p.put(keyRows+key+delaySuffix, nil, lease)
	}
}

func (p *plan) putStopwatch(s *leasedSession, lease int64) {
	p.put(stopwatchRows+s.ID, encode(stopwatch{s.delay(), s.DelayLease}), lease)
}

// require adds the conditions under which an operation has the same result in etcd as on the snapshot.
func (n *snapshot) require(p *plan, o Op) {
	at := keyRows + o.Key
	value, exists := n.rows[at+valueSuffix]
	switch {
	case n.revision == 0: // a guess may have any age, and may even be older than a restore of etcd
		for _, suffix := range suffixes {
			p.revisions[at+suffix] = n.rows[at+suffix].modified
		}
		if exists {
			p.values[at+valueSuffix] = value.value
		}
	case exists && !o.isTree():
		p.revisions[at+valueSuffix] = value.modified
	default:
		p.unwritten[spanOf(o.Key, o.isTree())] = n.revision
	}
	if o.Verb == GetTree {
		p.unwritten[only(deletedRow)] = n.revision
	}
	if s := n.sessions[o.Session]; s != nil {
		p.revisions[sessionRows+s.ID] = s.ModifyIndex
	}
}

// joinDeletes replaces the deletions of single rows below a prefix with a few ranges. The ranges leave out the rows
// that the plan puts, and those that it keeps, such as the lock delay of a deleted key.
func (p *plan) joinDeletes(prefix string, existing map[string]row) {
	kept := slices.Collect(maps.Keys(p.puts))
	for name := range existing {
		if !p.deletes[only(name)] {
			kept = append(kept, name)
		}
	}
	slices.Sort(kept)
	maps.DeleteFunc(p.deletes, func(s span, _ bool) bool { return strings.HasPrefix(s.start, prefix) })
	rest := below(prefix)
	for _, name := range slices.Compact(kept) {
		if strings.HasPrefix(name, prefix) {
			p.deletes[span{start: rest.start, end: name}] = true
			rest.start = name + "\x00"
		}
	}
	p.deletes[rest] = true
}

// free adds the writes that release or delete a key whose session has ended. The key's delay row stays.
func (n *snapshot) free(p *plan, key string) {
	at := keyRows + key
	pair, stays := n.freed(key)
	p.revisions[at+valueSuffix] = pair.ModifyIndex
	p.delete(at+heldSuffix, at+aliveSuffix)
	if !stays {
		p.delete(at + valueSuffix)
		p.put(deletedRow, nil, 0)
		return
	}
	p.put(at+valueSuffix, encodePair(pair), 0)
}

// applyTo changes rows as a commit of the plan at a revision has changed them in etcd.
func (p *plan) applyTo(rows map[string]row, revision uint64) {
	for s := range p.deletes {
		maps.DeleteFunc(rows, func(name string, _ row) bool { return s.contains(name) })
	}
	for name, r := range p.puts {
		r.modified = revision
		rows[name] = r
	}
}
