package swarm

import (
	"cmp"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/core/catchup"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/sim/check"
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
	// wrong is since when it has published the wrong mark, or ignores an older cluster; never if it does not.
	wrong time.Duration
}

// stint is a time in which a process was loaded.
type stint struct {
	founding    catchup.Founding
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
		l := &loader{process: p, wrong: never}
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
	l.wasLoaded = l.wasLoaded || is.Err == nil || (was == catchup.Status{} && is.Saved.State == catchup.Loaded)
	if is.Saved.State == catchup.Loaded && !l.wasLoaded {
		fs.checker.Fail(check.D6, slot, "it saves that it is loaded before it has been")
	}
	if was.Saved.Founding != (catchup.Founding{}) && is.Saved.State == catchup.Searching {
		fs.checker.Fail(check.D6, slot, "it has forgotten that it has met a cluster")
	}
	if isLoaded(was) && isLoaded(is) && was.Saved == is.Saved {
		return
	}
	l.endStint(fs.c.Now())
	if isLoaded(is) {
		fs.loaded(l, was)
		l.stints = append(l.stints, stint{is.Saved.Founding, fs.c.Now(), never})
	}
}

// loaded checks a process that has become loaded, by a sync or by the founding rule.
func (fs *firstSync) loaded(l *loader, was catchup.Status) {
	if h := &fs.discovery.hosts[l.slot]; h.bootstrapped {
		h.bootstrapped = false
		return
	}
	switch {
	case l.status.Settled && was.Saved.State == catchup.Searching:
		fs.checker.Fail(check.D6, l.slot, "it has synced without saving that it may have only a part")
	case l.status.Settled:
		if !slices.ContainsFunc(fs.all, func(source *loader) bool { return fs.hasSynced(l, source) }) {
			fs.checker.Fail(check.D6, l.slot, "it is loaded, and lacks writes of each loaded member that it may have asked")
		}
	case was.Saved.State == catchup.Syncing && was.Saved.Founding != catchup.Founding{}:
		fs.checker.Fail(check.D6, l.slot, "it goes on with a part of its first sync")
	case was.Saved.State == catchup.Loaded && was.Saved.Founding != catchup.Founding{} && was.Saved != l.status.Saved:
		fs.checker.Fail(check.D6, l.slot, "it was loaded, and founds another cluster")
	case fs.c.Clock(l.slot)-l.clockBegan < catchup.Patience-reactsIn: // later it may do without a member
		fs.gathered(l)
	}
}

// gathered checks that a process which goes on without a source has found its former peers, unless a younger
// cluster is serving already, and has what its members had.
func (fs *firstSync) gathered(l *loader) {
	missing := slices.Clone(l.peers)
	for i := range l.Len() { // a former peer of its own name is its predecessor
		missing = slices.DeleteFunc(missing, func(name member.Name) bool { return name == l.Member(i).Name })
	}
	isYounger := func(f catchup.Founding) bool {
		own := l.status.Saved.Founding
		return cmp.Or(cmp.Compare(own.Time, f.Time), cmp.Compare(own.Node, f.Node), cmp.Compare(own.Gaps, f.Gaps)) < 0
	}
	if len(missing) > 0 && !fs.knowsLoaded(l, isYounger) {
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
		return s.founding == l.status.Saved.Founding && s.until >= met-reactsIn && fs.showsAll(l, source, max(met, s.from))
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

// watch checks from now on that nodes tell whether they are loaded, and do not stay so beside an older cluster.
func (fs *firstSync) watch() {
	if fs == nil {
		return
	}
	fs.c.After(reactsIn, fs.watch)
	for slot, l := range fs.running {
		if l == nil {
			continue
		}
		_, marked := l.Meta(fs.c.ID(slot), catchup.Key)
		isIdle := fs.c.Paused(slot) || l.Member(0).Claim.State.Gone() || l.Overdue(fs.clockOf(slot))
		switch isWrong := marked == isLoaded(l.status) || fs.ignoresOlder(l); {
		case isIdle || !isWrong:
			l.wrong = never
		case l.wrong == never:
			l.wrong = fs.c.Now()
		case fs.c.Now()-l.wrong > reactsIn:
			fs.checker.Fail(check.D6, slot, "it is loaded: %v; it tells the opposite, or knows a loaded member of an older cluster", isLoaded(l.status))
		}
	}
}

// ignoresOlder reports whether a process is loaded, although a live member has told it of an older cluster.
func (fs *firstSync) ignoresOlder(l *loader) bool {
	if !isLoaded(l.status) || l.Len() > 1+gatherMax { // larger clusters would take too long
		return false
	}
	return fs.knowsLoaded(l, func(f catchup.Founding) bool { return f.Time < l.status.Saved.Founding.Time })
}

// knowsLoaded reports whether a live member has told a process that it is loaded, with a founding that meets a condition.
func (fs *firstSync) knowsLoaded(l *loader, holds func(catchup.Founding) bool) bool {
	for i := 1; i < l.Len(); i++ {
		v := l.Member(i)
		_, marked := l.Meta(v.ID, catchup.Key)
		text, _ := l.Meta(v.ID, catchup.SavedKey)
		saved, _ := catchup.ParsePublished(text)
		if saved.State == catchup.Loaded && holds(saved.Founding) && !marked && !v.Claim.State.Gone() {
			return true
		}
	}
	return false
}

// agree waits until the nodes of the core are loaded, as members of one cluster, and reports whether the run goes on.
func (fs *firstSync) agree(core []int) bool {
	if fs == nil {
		return true
	}
	differs := func(slot int) bool {
		s := fs.running[slot].status
		return !isLoaded(s) || s.Saved != fs.running[core[0]].status.Saved
	}
	if !fs.await(fs.s.healLimit(), func() bool { return !slices.ContainsFunc(core, differs) }) && fs.goesOn() {
		fs.checker.Fail(check.D6, core[slices.IndexFunc(core, differs)], "long after the faults it is not loaded, or of another cluster than the others")
	}
	return fs.goesOn()
}
