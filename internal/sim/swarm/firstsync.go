package swarm

import (
	"errors"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/catchup"
	"github.com/hearsay-gossip/hearsay/internal/sim/check"
	"github.com/hearsay-gossip/hearsay/member"
)

// firstSync checks when nodes say that they are loaded (D6). It is nil in schedules in which they do not decide that.
type firstSync struct {
	*play
	history   *history
	discovery *discovery

	all     []*loader // also those that have ended
	running []*loader // by slot; nil while it is down
}

// loader is a process, with what it has said of its data.
type loader struct {
	*process
	status catchup.Status // after the last step
	stints []stint
	// wasLoaded: it has been loaded, in this process or by its disk.
	wasLoaded bool
	// wasReady and wasSettled are about this process.
	wasReady, wasSettled bool
}

// stint is a time in which a process was loaded.
type stint struct {
	lineage     catchup.Lineage
	from, until time.Duration
}

const (
	// reactsIn is how long a node may take to act on what it knows of its members.
	reactsIn = 2 * time.Second
	// gatherMax is from how many members a node fetches before it founds a cluster.
	gatherMax = 8
)

func newFirstSync(h *history, d *discovery) *firstSync {
	if d == nil {
		return nil
	}
	return &firstSync{play: h.play, history: h, discovery: d, running: make([]*loader, h.c.Len())}
}

// started begins to follow a process.
func (fs *firstSync) started(p *process) {
	if fs != nil {
		l := &loader{process: p}
		fs.all, fs.running[p.slot] = append(fs.all, l), l
	}
}

// stopping ends the stint of a process.
func (fs *firstSync) stopping(slot int) {
	if fs != nil {
		fs.running[slot].endStint(fs.c.Now())
		fs.running[slot] = nil
	}
}

func (l *loader) endStint(now time.Duration) {
	if last := len(l.stints) - 1; last >= 0 {
		l.stints[last].until = min(l.stints[last].until, now)
	}
}

// isLoaded reports whether a status is that of a loaded node, and not of one that has yet to begin.
func isLoaded(s catchup.Status) bool { return s.Err == nil && s.Saved.State == catchup.Loaded }

// stepped checks a node whose status has changed.
func (fs *firstSync) stepped(slot int) {
	if fs == nil {
		return
	}
	l := fs.running[slot]
	was, is := l.status, l.Loading()
	if is == was {
		return
	}
	l.status = is
	// A node that has the data of one cluster may go on to wait for that of another.
	why, _ := errors.AsType[catchup.Error](is.Err)
	savesLoaded := was != catchup.Status{} && was.Saved.State != catchup.Loaded && is.Saved.State == catchup.Loaded
	waitsForMore := !l.wasReady && errors.Is(why, catchup.ErrLoading) && why.Shows == catchup.Everything
	if is.Err != nil && (savesLoaded || waitsForMore) {
		fs.loaded(l, was)
		l.wasReady = true
	}
	l.wasLoaded = l.wasLoaded || is.Saved.State == catchup.Loaded
	if was.Saved.State == catchup.Syncing && is.Saved.State == catchup.Searching {
		fs.checker.Fail(check.D6, slot, "it has forgotten that it has met a cluster")
	}
	if is.GetsFacts && is.Saved.State != catchup.Syncing && is.Saved.State != catchup.Loaded {
		fs.checker.Fail(check.D6, slot, "it gets facts without saving that it may have only a part")
	}
	if l.wasSettled && was.Err == nil && is.Err != nil && !fs.hasOtherCluster(l) {
		fs.checker.Fail(check.D6, slot, "it has synced, and waits again although there is at most one newcomer")
	}
	l.wasSettled = l.wasSettled || is.Settled
	if isLoaded(was) && isLoaded(is) && was.Saved == is.Saved {
		return
	}
	l.endStint(fs.c.Now())
	if isLoaded(is) {
		fs.loaded(l, was)
		l.stints, l.wasReady = append(l.stints, stint{is.Saved.Lineage, fs.c.Now(), never}), true
	}
}

// shares reports whether two lineages have a cluster in common.
func shares(a, b catchup.Lineage) bool {
	return slices.ContainsFunc(a[:], func(f catchup.Founding) bool { return f != catchup.Founding{} && slices.Contains(b[:], f) })
}

// hasOtherCluster reports whether more than one node has been outside the cluster of a process.
func (fs *firstSync) hasOtherCluster(l *loader) bool {
	own, first := l.status.Saved.Lineage, -1
	return slices.ContainsFunc(fs.all, func(other *loader) bool {
		its := other.status.Saved.Lineage
		mayBeOutside := !its.Known() && fs.running[other.slot] == other
		if own.Union(its) == own && !mayBeOutside {
			return false
		}
		if first < 0 {
			first = other.slot
		}
		return other.slot != first
	})
}

// loaded checks a process that has become loaded, by a sync or by the founding rule.
func (fs *firstSync) loaded(l *loader, was catchup.Status) {
	if h := &fs.discovery.hosts[l.slot]; h.bootstrapped {
		h.bootstrapped = false
		return
	}
	// A member that restarts has the data on its disk before it is loaded.
	hasFetched := func(other *loader) bool {
		met := l.members[other.slot].first
		its := other.status.Saved.Lineage
		isOfItsCluster := l.wasReady || !was.Saved.Lineage.Known() || shares(its, l.status.Saved.Lineage)
		return other.slot != l.slot && other.wasLoaded && isOfItsCluster && met != never && fs.showsAll(l, other, met)
	}
	switch {
	case l.wasReady && was.Saved == l.status.Saved: // it may have lost its source, and has kept its own data
	case slices.ContainsFunc(fs.all, func(source *loader) bool { return fs.hasSynced(l, source) }):
	case l.wasReady || was.Saved.State == catchup.Syncing:
		if !slices.ContainsFunc(fs.all, hasFetched) {
			fs.checker.Fail(check.D6, l.slot, "it goes on with a part of a cluster's data")
		}
	case was.GetsFacts:
		fs.checker.Fail(check.D6, l.slot, "it is loaded, and lacks writes of each loaded member that it may have asked")
	case was.Saved.State == catchup.Loaded && was.Saved.Lineage.Known() && !shares(was.Saved.Lineage, l.status.Saved.Lineage):
		fs.checker.Fail(check.D6, l.slot, "it was loaded, and founds another cluster")
	case fs.c.Clock(l.slot)-l.clockBegan < catchup.Patience-reactsIn: // later it may do without a member
		fs.gathered(l)
	}
}

// gathered checks that a process which goes on without a source has found its former peers, and
// has what its members had.
func (fs *firstSync) gathered(l *loader) {
	missing := slices.Clone(l.peers)
	for i := range l.Len() { // a former peer of its own name is its predecessor
		missing = slices.DeleteFunc(missing, func(name member.Name) bool { return name == l.Member(i).Name })
	}
	if len(missing) > 0 {
		fs.checker.Fail(check.D6, l.slot, "it goes on without waiting for its former peer %s", missing[0])
	}
	for slot, other := range fs.running {
		met := l.members[slot].first
		asked := other != nil && other != l && met != never && !fs.c.StateOf(l.slot, slot).Gone() && l.Len() <= 1+gatherMax
		if asked && !fs.showsAll(l, other, met) {
			fs.checker.Fail(check.D6, l.slot, "it goes on without writes that a live member had when they met")
		}
	}
}

// hasSynced reports whether a process has all that another one had at the first time at which it could be a source.
func (fs *firstSync) hasSynced(l, source *loader) bool {
	met := l.members[source.slot].first
	return source.slot != l.slot && met != never && slices.ContainsFunc(source.stints, func(s stint) bool {
		return shares(s.lineage, l.status.Saved.Lineage) && s.until >= met-reactsIn && fs.showsAll(l, source, max(met, s.from))
	})
}

// showsAll reports whether the readers of a process are shown all writes that another one knew before a time.
func (fs *firstSync) showsAll(l, other *loader, before time.Duration) bool {
	for number, c := range other.copies {
		if c.holding == unknown || c.by >= before {
			continue
		}
		w := fs.history.all[number]
		is, _ := holdingOf(l.Machine, w)
		_, shown := l.SharedShown().Get(w.entry.Key())
		if is == unknown || (is == value && !shown) {
			return false
		}
	}
	return true
}

// agree waits until the nodes of the core are loaded and have ended their merges, and reports whether the run goes on.
func (fs *firstSync) agree(core []int) bool {
	if fs == nil {
		return true
	}
	differs := func(slot int) bool {
		s := fs.running[slot].status
		return !isLoaded(s) || (!s.Settled && len(core) > 1)
	}
	if !fs.await(fs.s.healLimit(), func() bool { return !slices.ContainsFunc(core, differs) }) && fs.goesOn() {
		fs.checker.Fail(check.D6, core[slices.IndexFunc(core, differs)], "long after the faults it is not loaded, or still merges")
	}
	return fs.goesOn()
}
