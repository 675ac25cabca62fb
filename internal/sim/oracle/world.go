package oracle

import (
	"slices"
	"time"
)

// world follows the faults, to know when a bound has passed. The cluster is whole when all links between running
// nodes have been sound for the times of guarantee 3: to meet, and then to converge. The nodes can only shorten
// these times, by showing the truth sooner.
type world struct {
	whole bool
	// steady: it is whole, or all faults since began at one instant, broke. parted: that holds for links, while
	// processes may have started and stopped later.
	steady, parted bool
	broke          time.Duration
	since          time.Duration // the last change, or when it became whole
	met            time.Duration // when the running nodes had met since then; 0: not yet
	regrouped      time.Duration // the same for each group between which data can pass, if it is not steady
	members        int           // how many counted at that time
	noisy          time.Duration // random faults have an effect until then
	failure        *int          // the node whose end, in a cluster at rest, was the last change
	mended         bool          // the one fault since it was whole has ended soon
	sure           time.Duration // while it is whole: the messages since then must arrive
	next           time.Duration // of the checks that look at all pairs of nodes
}

// pairsEvery is the time between two checks of all pairs. It is no multiple of a probe period, so that the checks
// meet all parts of one.
const pairsEvery = 2170 * time.Millisecond

// changed notes that a process or a link has.
func (o *Oracle) changed() {
	w, now := &o.world, o.c.Now()
	o.lenient(OtherFault, o.load.judged)
	o.load.judged = false
	for _, write := range o.store.all {
		write.confined = write.confined && o.isolated(write.by.node)
	}
	if w.whole {
		w.broke = now
	}
	if now != w.since {
		w.mended = w.steady && now != w.broke && now-w.broke <= o.bounds.Repair
	}
	w.whole, w.steady = false, w.steady && now == w.broke
	w.since, w.met, w.regrouped, w.failure = now, 0, 0, nil
	o.reviewReunions()
}

// Relinked says that [Cluster.Link] has changed.
func (o *Oracle) Relinked() {
	o.changed()
	o.world.parted = o.world.parted && o.c.Now() == o.world.broke
}

// Disturbed says that faults of unknown effect, such as random loss, go on for a time. If it names nodes, the links
// between the others are spared.
func (o *Oracle) Disturbed(d time.Duration, nodes ...int) {
	for i := range o.nodes {
		if n := &o.nodes[i]; len(nodes) == 0 || slices.Contains(nodes, i) {
			n.rough = max(n.rough, o.c.Now()+d)
		}
	}
	o.Noisy(d)
}

// Noisy is [Oracle.Disturbed] for faults through which data must flow in time, such as duplicates or a little loss.
func (o *Oracle) Noisy(d time.Duration) {
	o.world.noisy = max(o.world.noisy, o.c.Now()+d)
	o.changed()
	o.world = world{noisy: o.world.noisy, next: o.world.next}
}

// Tick checks the rules that have a bound in time.
func (o *Oracle) Tick() {
	w, now := &o.world, o.c.Now()
	if w.failure != nil {
		o.failureKnown(*w.failure)
	}
	running := o.running()
	for _, i := range running {
		knows := func(other int) bool { return other != i && o.listsLive(i, other) }
		if r := o.nodes[i].run; r.joined == 0 && slices.ContainsFunc(running, knows) {
			r.joined = now
		}
	}
	if now < w.next {
		return
	}
	w.next = now + pairsEvery
	for _, i := range running {
		o.inOrder(o.nodes[i].run)
	}
	o.checkLoad(running)
	sides := w.parted && !w.whole && now-w.since >= o.bounds.Notice
	if sides {
		o.smallerSides()
	}
	if !w.whole && now > w.noisy && o.load.causes == 0 && len(running) > 0 && o.allSound(running) {
		o.awaitWhole(running)
	}
	o.awaitRegrouping(running)
	due := now-max(w.since, w.regrouped) >= o.bounds.Notice
	covered := o.checkReunions(running)
	if !w.whole {
		o.countTime(len(running), covered, w.timed() && due, sides)
	}
	if !w.timed() {
		return
	}
	for _, group := range o.groups(running, Sound) {
		if !o.allSound(group) {
			continue
		}
		if w.steady || due {
			o.stayAlive(group)
		}
		if due && !o.awaitsHolders(group) {
			o.stayCurrent(group)
		}
	}
	if !due {
		return
	}
	if w.whole {
		o.repaired(running)
	}
	if w.whole && now-w.since >= o.bounds.Meet {
		o.lossesKnown(running)
	}
	for _, group := range o.groups(running, Audible) {
		o.sayBehind(group)
	}
	for _, group := range o.groups(running, Usable) {
		o.flow(group)
		if !o.awaitsHolders(group) {
			o.offer(group, o.bounds.Notice)
		}
	}
}

// timed reports whether it is known when the bounds began.
func (w *world) timed() bool { return w.steady || w.regrouped > 0 }

// awaitRegrouping lets the bounds begin anew after several faults, once all nodes list those that they reach.
func (o *Oracle) awaitRegrouping(running []int) {
	w, now := &o.world, o.c.Now()
	if w.timed() || now <= w.noisy || o.load.causes > 0 {
		return
	}
	if !slices.ContainsFunc(o.groups(running, Usable), func(group []int) bool { return !o.listEachOther(group) }) {
		w.regrouped = now
	}
}

// countTime counts the time until the next check of all pairs as one under faults. covered is for how many of the running nodes a
// bound on their data was checked.
func (o *Oracle) countTime(running, covered int, allTimed, sides bool) {
	t := &o.Tally
	if allTimed {
		t.AllTimed += pairsEvery
		covered = running
	}
	if allTimed || covered > 0 || sides || o.load.judged {
		t.Timed += pairsEvery
	}
	t.Faulty += pairsEvery
	t.NodesFaulty += time.Duration(running) * pairsEvery
	t.NodesTimed += time.Duration(covered) * pairsEvery
}

// awaitWhole ends the time that nodes with sound links have to recover, when it is over or they need no more.
func (o *Oracle) awaitWhole(running []int) {
	w, now := &o.world, o.c.Now()
	silent := o.where(o.fellSilent)
	met, recovered := true, len(silent) < len(running) // otherwise to be current is no sign of recovery
	for _, a := range running {
		for b, n := range o.nodes {
			if n.run == nil {
				recovered = recovered && !o.listsLive(a, b)
			} else {
				met = met && o.c.Lists(a, b) == Alive
			}
		}
		recovered = recovered && o.c.Current(a)
	}
	overdue := now-max(w.since, w.noisy) >= o.bounds.Meet
	if w.met == 0 && (met || overdue) {
		w.met, w.members = now, len(o.where(o.counted))
	}
	switch {
	case met && recovered:
		o.becomeWhole(running)
	case w.met > 0 && now-w.met >= o.bounds.Notice:
		o.becomeWhole(running)
		if 2*len(running) > w.members && !o.awaitsHolders(running) { // otherwise they have only just become a majority, if at all
			o.stayCurrent(running)
		}
	}
}

func (o *Oracle) becomeWhole(running []int) {
	w := &o.world
	w.regrouped = 0
	w.whole, w.steady, w.parted, w.since, w.sure = true, true, true, o.c.Now(), o.c.Now()
	if w.mended {
		w.sure = w.broke
	}
	for i := range o.nodes {
		n := &o.nodes[i]
		n.member, n.retired = n.run != nil, false
		n.counts = o.counted(i)
		if n.member && n.run.settled == 0 {
			n.run.settled = w.since
		}
	}
}

// counted reports whether a node runs, or half of those that do may count it.
func (o *Oracle) counted(i int) bool {
	counting := slices.DeleteFunc(o.running(), func(a int) bool { return !o.mayCount(a, i) })
	return o.nodes[i].run != nil || 2*len(counting) >= len(o.running())
}

// mayCount reports whether a node may count one that is down: it may have missed the news of its goodbye, or have it
// on its disk. Its answers can only rule that out, which makes a majority easier to reach.
func (o *Oracle) mayCount(node, down int) bool {
	n := &o.nodes[down]
	if n.left != nil && o.nodes[node].run.began >= n.stopped && !o.c.Current(node) {
		return true
	}
	return !n.released && o.c.Lists(node, down) != Unlisted
}

func (o *Oracle) allSound(nodes []int) bool {
	for i, a := range nodes {
		if slices.ContainsFunc(nodes[:i+1], func(b int) bool { return o.c.Link(a, b) != Sound }) {
			return false
		}
	}
	return true
}

// groups divides nodes into those that chains of good enough links connect.
func (o *Oracle) groups(nodes []int, least Link) (all [][]int) {
	for rest := slices.Clone(nodes); len(rest) > 0; {
		group := []int{rest[0]}
		rest = rest[1:]
		for i := 0; i < len(group); i++ {
			rest = slices.DeleteFunc(rest, func(b int) bool {
				joins := o.c.Link(group[i], b) >= least
				if joins {
					group = append(group, b)
				}
				return joins
			})
		}
		all = append(all, group)
	}
	return all
}

// Unsettled calls fail for what nodes that reach each other still have to do after the last fault, and reports
// whether there is anything. With a nil fail it only reports.
func (o *Oracle) Unsettled(core []int, fail func(rule Rule, node int, what string)) (unsettled bool) {
	defer func(was func(Rule, int, string)) { o.fail = was }(o.fail)
	o.fail = func(rule Rule, node int, what string) {
		if unsettled = true; fail != nil {
			fail(rule, node, what)
		}
	}
	o.stayAlive(core)
	o.converge(core)
	o.stayCurrent(core)
	o.offer(core, 0)
	if o.healed > 0 {
		o.heard(core)
	}
	for _, i := range core {
		o.nodes[i].away = o.nodes[i].away && unsettled
	}
	return unsettled
}

// End checks that nodes which have settled have lost nothing.
func (o *Oracle) End(core []int) {
	o.stay(core)
	o.heard(core)
}
