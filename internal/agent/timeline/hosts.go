package timeline

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/door"
	"github.com/hearsay-gossip/hearsay/member"
)

// The last entry about a member or an instance must stay true. But a node has no event for a member that was gone before
// the node knew it, and gets none of its services. So the timeline saves what it has last said, and compares that with
// what the next run finds.

// sinceError is by how much two nodes, or two runs of one node, may disagree on the time of a death.
const sinceError = 2 * time.Second

// host is what the entries have last said about the node of a name. Its JSON form is stored. A record with only a name
// erases the earlier ones.
type host struct {
	Node      string     `json:"node"`
	Epoch     uint64     `json:"epoch,omitempty"` // of the latest member with that name; 0 if none is listed
	IsGone    bool       `json:"gone,omitempty"`  // that member has died or left
	Instances []instance `json:"instances,omitempty"`

	step uint64 // of [hosts], when the record was made
}

func (h *host) isEmpty() bool { return h.Epoch == 0 && len(h.Instances) == 0 }

// hosts is guarded by the lock of the timeline.
type hosts struct {
	ledger[host]
	byNode map[string]*host
	// step grows whenever the lock is taken for a change. A record of the present step has not reached the saver, and may still change.
	step uint64

	met         map[member.NodeID]bool // the members whose further changes have events
	hasCompared bool                   // the live members have been compared with the records of the last run

	unlisted   map[instanceKey]time.Time // since when the catalog lacks each instance whose removal has no entry yet
	restarting map[string]time.Time      // by name, when each absent node came back in another run, for restartTime
	failed     map[checkKey]time.Time    // when each check was removed with its owner while it did not pass
}

func newHosts() hosts {
	return hosts{
		byNode: make(map[string]*host), met: make(map[member.NodeID]bool), unlisted: make(map[instanceKey]time.Time),
		restarting: make(map[string]time.Time), failed: make(map[checkKey]time.Time),
	}
}

func (s *hosts) load(files *series, records []*host, now time.Time) {
	for _, h := range records {
		s.byNode[h.Node] = h
	}
	s.sweep(now)
	for _, h := range s.byNode {
		for _, in := range h.Instances {
			s.unlisted[instanceKey{h.Node, in.ID}] = now
		}
	}
	s.begin(files, len(s.byNode), len(records))
}

// of returns the record of a node, which must not be changed.
func (s *hosts) of(node string) *host {
	if h := s.byNode[node]; h != nil {
		return h
	}
	return &host{Node: node}
}

// edit returns the record of a node for a change.
func (s *hosts) edit(node string) *host {
	old := s.byNode[node]
	if old != nil && old.step == s.step {
		return old
	}
	h := new(*s.of(node))
	h.Instances, h.step = slices.Clone(h.Instances), s.step
	s.byNode[node] = h
	s.replace(old, h)
	return h
}

func (s *hosts) sweep(now time.Time) {
	maps.DeleteFunc(s.byNode, func(_ string, h *host) bool { return h.isEmpty() && !s.unsaved[h] })
	maps.DeleteFunc(s.failed, func(_ checkKey, removed time.Time) bool { return now.Sub(removed) > goneKept })
}

func (s *hosts) all() []*host { return slices.Collect(maps.Values(s.byNode)) }

// remember notes the state of a member, unless a later one has its name.
func (s *hosts) remember(m *hearsay.Member) {
	s.met[m.ID] = true
	old := s.of(m.Name)
	isSame := m.Epoch == old.Epoch && old.IsGone != m.Live()
	isSuperseded := m.Epoch < old.Epoch && !m.Live()
	if !isSame && !isSuperseded {
		h := s.edit(m.Name)
		h.Epoch, h.IsGone = m.Epoch, !m.Live()
	}
}

// forget notes that no member has a name any more.
func (s *hosts) forget(node string) {
	h := s.edit(node)
	h.Epoch, h.IsGone = 0, false
}

// noteEvent takes an event, completes its entry, and reports whether that is news.
func (s *hosts) noteEvent(e *hearsay.Event, entry *Entry) bool {
	s.step++
	m := &e.Member
	old := s.of(m.Name)
	isSameRun := old.Epoch == m.Epoch
	switch e.Kind {
	case hearsay.Joined, hearsay.Recovered, hearsay.Left:
		s.remember(m)
	case hearsay.Died:
		s.remember(m)
		return !isSameRun || !old.IsGone // a review may have come first
	case hearsay.Updated:
		if isSameRun || m.Self {
			entry.Detail = moved
		} else if old.Epoch != 0 {
			entry.Detail = restarted
		}
		s.remember(m)
	case hearsay.Forgotten:
		delete(s.met, m.ID)
		if isSameRun {
			s.forget(m.Name)
		}
	}
	return true
}

// reviewHosts records what has become of members and instances without an event.
func (t *Timeline) reviewHosts() {
	if t.node == nil {
		return
	}
	isLoading := t.isLoading()
	members := slices.Concat(t.node.Members(), door.Inside.Missing(t.node))
	now := time.Now()
	t.mu.Lock()
	defer t.mu.Unlock()
	s := &t.hosts
	s.step++
	for i := range members { // first the dead, whose names others may have taken
		if m := &members[i]; !m.Live() && !s.met[m.ID] {
			t.noteFoundGone(m, now)
		}
	}
	if !isLoading {
		if !s.hasCompared {
			s.hasCompared = true
			t.compareLive(members, now)
		}
		t.reviewInstances(members, now)
	}
	if len(s.unsaved) > 0 {
		t.saver.touch()
	}
}

// noteFoundGone takes a member that was gone when this run first heard of it.
func (t *Timeline) noteFoundGone(m *hearsay.Member, now time.Time) {
	old, at := t.hosts.of(m.Name), notAfter(m.Since, now)
	isNews := at.After(cmp.Or(t.lastRun, t.started).Add(sinceError))
	if old.Epoch == m.Epoch {
		// After a rollback, the entries may be newer than the record.
		isNews = !old.IsGone && at.After(t.lastRun.Add(-inheritTime))
	}
	if isNews {
		e := Entry{Time: at, Kind: hearsay.Died.String(), Member: m.Name}
		if m.State == member.Left {
			e.Kind = hearsay.Left.String()
		}
		if m.State == member.Left && m.Accuser == m.ID {
			e.Detail = gracefulLeave
		}
		t.offerMember(&e)
	}
	if old.Epoch <= m.Epoch {
		t.noteFormerInstances(m, at)
	}
	t.hosts.remember(m)
}

// compareLive records which members have started, returned or disappeared since the last run.
func (t *Timeline) compareLive(members []hearsay.Member, now time.Time) {
	isListed := make(map[string]bool, len(members))
	for i := range members {
		m := &members[i]
		isListed[m.Name] = true
		if !m.Live() || m.NameConflict {
			continue
		}
		old := t.hosts.of(m.Name)
		began := notAfter(time.Unix(0, int64(m.Epoch)*int64(member.EpochResolution)), now)
		if began.Before(t.lastRun) && !m.MetaOverdue { // it has not restarted, so no instance is about to come back
			t.removeUnlisted(m.Name)
		}
		isNewRun := old.Epoch < m.Epoch && !t.lastRun.IsZero() && began.After(t.lastRun)
		switch {
		case m.Self: // its starts have entries of their own
		case isNewRun && old.Epoch != 0 && !old.IsGone:
			t.offerMember(&Entry{Time: began, Kind: hearsay.Updated.String(), Member: m.Name, Detail: restarted})
		case isNewRun:
			t.offerMember(&Entry{Time: began, Kind: hearsay.Joined.String(), Member: m.Name})
		case old.IsGone && !t.hasDiedMeanwhile(m):
			t.offerMember(&Entry{Time: now, Kind: hearsay.Recovered.String(), Member: m.Name})
		case old.IsGone:
			continue
		}
		t.hosts.remember(m)
	}
	for _, node := range slices.Sorted(maps.Keys(t.hosts.byNode)) {
		_, hasJustJoined := t.node.Lookup(node)
		if t.hosts.of(node).Epoch != 0 && !isListed[node] && !hasJustJoined {
			t.offerMember(&Entry{Time: now, Kind: hearsay.Forgotten.String(), Member: node})
			t.hosts.forget(node)
		}
	}
}

// hasDiedMeanwhile reports whether a member is gone by now, although it was live in the list that is under review.
func (t *Timeline) hasDiedMeanwhile(m *hearsay.Member) bool {
	present, isListed := t.node.LookupID(m.ID)
	return !isListed || !present.Live()
}
