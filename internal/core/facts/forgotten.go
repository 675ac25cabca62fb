package facts

import (
	"cmp"
	"slices"
)

// forgottenDeletions are the last deletions that this node has forgotten.
//
// Members forget a deletion when all of them have seen it. Each then knows the dot of the deleted
// value, and never accepts it again. But a node that was not a member at that time, such as one
// that has been cut off since its start, took no part in this. It may have an older value of the
// key, whose dot no member knows. So each node keeps short records of the last deletions that it
// has forgotten. The members need not have the same records. The records are sent together with the
// dots of these deletions. It is enough if one node has a record, since an audit tells the others
// which entries are dead.
//
// These are the dormant death certificates of Demers et al. (1987 section 2.2). Each takes about 40 bytes on disk and
// 200 in memory.
type forgottenDeletions struct {
	byKey map[string]*Entry // the latest of each key
	order []*Entry          // all of them
	// horizon is the latest time of a deletion that all members have seen and this node has
	// forgotten. All later writes of these members have later times.
	horizon Time
}

// asForgotten returns what the log keeps of a deletion, or of an expired value, when it is
// forgotten.
func (e *Entry) asForgotten() *Entry {
	record := e.withoutValue()
	record.time, record.state = e.time, forgotten
	return record
}

// forgotten reports whether the entry is the record of a forgotten deletion.
func (e *Entry) forgotten() bool { return e.state&forgotten == forgotten }

// add adds the record of a forgotten deletion, which must be in the log as well.
func (f *forgottenDeletions) add(e *Entry) {
	if f.byKey == nil {
		f.byKey = make(map[string]*Entry)
	}
	if last, exists := f.byKey[e.Key()]; !exists || e.beats(last) {
		f.byKey[e.Key()] = e
	}
	f.order = append(f.order, e)
}

// covers reports whether a forgotten deletion of the same key is later than a write.
func (f *forgottenDeletions) covers(e *Entry) bool {
	last, exists := f.byKey[e.Key()]
	return exists && !e.beats(last)
}

// trim drops the earliest records if there are more than most. Those dated ahead stay, so that new writes
// of their keys are dated later still. It has to go through whole logs, so it drops an eighth more than it
// must, and is needed less often.
func (f *forgottenDeletions) trim(most int) {
	if len(f.order) <= most {
		return
	}
	slices.SortStableFunc(f.order, func(a, b *Entry) int { return cmp.Compare(a.time, b.time) })
	excess := len(f.order) - most + most/8
	gone, origins := make(map[*Entry]bool, excess), make(map[*origin]bool)
	for _, e := range f.order[:excess] {
		gone[e], origins[e.origin] = true, true
		if f.byKey[e.Key()] == e {
			delete(f.byKey, e.Key())
		}
	}
	f.order = slices.Clone(f.order[excess:])
	for o := range origins { //purity:ok each is changed by itself
		o.log.drop(func(e *Entry) bool { return gone[e] })
	}
}
