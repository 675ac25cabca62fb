package core

import "github.com/hearsay-gossip/hearsay/core/facts"

// loading follows a node that has started without shared facts until it has those of a member.
type loading struct {
	facts *facts.Store
	// waits is set from a start without facts until the node has had those of a member.
	waits bool
	// want is the hash of the writes that a member has told of last; 0: none has told of any.
	want uint64
}

func newLoading(store *facts.Store) loading {
	_, any := store.Roots()
	return loading{facts: store, waits: !any}
}

// running reports whether a member has told of facts that this node still waits for.
func (l *loading) running() bool { return l.waits && l.want != 0 }

// expect notes the hash of the writes that a member knows.
func (l *loading) expect(hash uint64) {
	if hash != 0 {
		l.want = hash
		l.check()
	}
}

// check ends the loading if readers see all expected writes. Call it when facts have arrived.
func (l *loading) check() {
	if !l.running() {
		return
	}
	if roots, _ := l.facts.Roots(); roots.Context == l.want && !l.facts.Holding() {
		l.waits = false
	}
}
