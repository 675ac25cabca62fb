package demo

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/frontend/trace"
	"github.com/hearsay-gossip/hearsay/member"
)

// outlook says what is still to come for the news of a trail.
type outlook struct {
	// ending is a sentence that says why the news no longer spreads. It is empty while the news is current.
	ending  string
	refuted bool  // the news is a suspicion or death, and its subject has proven it wrong
	missing []int // the running nodes that lack the news, and can still get it
}

// circumstances is what an outlook depends on, besides the trails.
type circumstances struct {
	index   map[member.NodeID]int
	running []int
	began   []time.Time // by node: when it was started; zero while it is down
	alive   map[member.NodeID]claim
}

// circumstances must be called before the trails are locked.
func (c *cluster) circumstances() *circumstances {
	now := &circumstances{index: c.index, running: c.running(), began: make([]time.Time, len(c.places))}
	c.mu.Lock()
	for i, p := range c.places {
		if p.node != nil {
			now.began[i] = p.began
		}
	}
	c.mu.Unlock()
	c.journal.mu.Lock()
	defer c.journal.mu.Unlock()
	now.alive = maps.Clone(c.journal.alive)
	return now
}

// outlookOf returns the outlook of one of all trails.
func (now *circumstances) outlookOf(t *trail, all []*trail) outlook {
	subject, ours := now.index[t.news.Subject]
	if !ours {
		subject = nobody
	}
	if !t.news.Kind.Update() {
		accused, alive := claimOf(t), now.alive[t.news.Subject]
		switch {
		case alive.epoch > accused.epoch:
			return outlook{ending: "This no longer holds, because the node has restarted.", refuted: true}
		case accused.before(alive):
			return outlook{ending: "This was refuted: the node has told the others that it is alive.", refuted: true}
		}
	}
	for _, other := range slices.Backward(all) {
		if other.replaces(t) && !now.isLost(other) {
			return outlook{ending: fmt.Sprintf("Replaced by a later update: %s.", other.title)}
		}
	}
	if t.news.Kind == trace.Metadata && ours && !now.ranAt(subject, t.began) {
		return outlook{ending: "This no longer spreads, because the node that published it has stopped."}
	}
	if now.isLost(t) {
		return outlook{ending: "Lost with the nodes that had it. All of them have stopped, and the nodes of this demo have no disks."}
	}
	// A node that starts later gets the stored data, but no earlier message or accusation.
	isStored := t.news.Kind == trace.Fact || t.news.Kind == trace.Metadata
	return outlook{missing: slices.DeleteFunc(slices.Clone(now.running), func(i int) bool {
		// A member does not report what is said about itself.
		return t.has(i) || i == subject || (!isStored && !now.ranAt(i, t.began))
	})}
}

// isLost reports whether each node that has learnt some news has stopped since.
func (now *circumstances) isLost(t *trail) bool {
	for i, at := range t.heard {
		if now.ranAt(i, at) {
			return false
		}
	}
	return true
}

// ranAt reports whether a node has been running since some time.
func (now *circumstances) ranAt(i int, at time.Time) bool {
	return !now.began[i].IsZero() && !now.began[i].After(at)
}

// claimOf returns the claim that a suspicion or death is about.
func claimOf(t *trail) claim { return claim{uint64(t.news.Epoch), t.news.Seq} }

// replaces reports whether nodes that get the news of t no longer need that of another trail.
func (t *trail) replaces(old *trail) bool {
	switch old.news.Kind {
	case trace.Fact:
		return t.news.Kind == trace.Fact && t.id > old.id && t.entry.key == old.entry.key
	case trace.Metadata:
		return t.news.Kind == trace.Metadata && t.id > old.id && t.entry == old.entry
	case trace.Suspicion:
		return t.news.Kind == trace.Death && t.news.Subject == old.news.Subject && !claimOf(t).before(claimOf(old))
	default:
		return false
	}
}
