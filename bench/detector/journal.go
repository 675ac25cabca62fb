package detector

import (
	"sync"
	"time"
)

// sighting is one event that a node gave its application about a member.
type sighting struct {
	at                time.Duration
	observer, subject int
}

// journal collects the events of all nodes. For concurrent use: memberlist
// reports under locks of its own, so nothing here waits for anything.
type journal struct {
	nodes int

	mu   sync.Mutex
	gone []sighting    // of members that have left or died
	bad  []sighting    // of members shown as degraded
	open time.Duration // when a member was called unreachable for the first time
	live []bool        // [observer*nodes+subject], by the events of memberlist
}

func newJournal(nodes int) *journal {
	return &journal{nodes: nodes, live: make([]bool, nodes*nodes)}
}

// left notes that a member is gone: every such event counts.
func (j *journal) left(at time.Duration, observer, subject int) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.live[observer*j.nodes+subject] = false
	j.gone = append(j.gone, sighting{at, observer, subject})
}

// joined notes that a member is there.
func (j *journal) joined(observer, subject int) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.live[observer*j.nodes+subject] = true
}

// degraded notes that a member is shown as alive, and hard to reach.
func (j *journal) degraded(at time.Duration, observer, subject int) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.bad = append(j.bad, sighting{at: at, observer: observer, subject: subject})
}

// unreachable notes that an observer cannot say whether a member is alive.
func (j *journal) unreachable(at time.Duration) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.open == 0 {
		j.open = at
	}
}

// restart forgets what an observer knew.
func (j *journal) restart(observer int) {
	j.mu.Lock()
	defer j.mu.Unlock()
	clear(j.live[observer*j.nodes : (observer+1)*j.nodes])
}

// holds reports whether an observer holds a member to be there.
func (j *journal) holds(observer, subject int) bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.live[observer*j.nodes+subject]
}

// since returns the leave events from a time on, in order.
func (j *journal) since(at time.Duration) []sighting {
	j.mu.Lock()
	defer j.mu.Unlock()
	first := len(j.gone)
	for first > 0 && j.gone[first-1].at >= at {
		first--
	}
	return j.gone[first:len(j.gone):len(j.gone)]
}
