package replication_test

import (
	"maps"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/shard/internal/holders"
	"github.com/hearsay-gossip/hearsay/shard/internal/message"
	"github.com/hearsay-gossip/hearsay/shard/internal/place"
	"github.com/hearsay-gossip/hearsay/shard/internal/replica"
	"github.com/hearsay-gossip/hearsay/shard/internal/replication"
)

// node is one run of a member, and the [replication.Env] of its shard.
type node struct {
	world   *world
	machine *machine
	status  place.Status
	shard   *replication.Shard
	log     *log // nil without a disk
	ledger  replication.Ledger

	others []other // by the index of their machines
	view   *replication.View
	isDue  bool     // a call of work is under way
	onEnd  []func() // interrupt the calls that it has been sent

	isClaiming     bool
	mayHaveHadKeys bool
	hasCopyOnDisk  bool // the disk has had a complete copy before it named another holder

	client
	history
}

// other is what a member knows of the latest run on another machine.
type other struct {
	node     *node
	status   place.Status
	presence presence
	link     *link // set while it is reachable
}

// presence is the verdict of a member's failure detector on another.
type presence uint8

const (
	dropped presence = iota
	suspected
	reachable
)

// start begins a run on a machine that is down.
func (w *world) start(m *machine) *node {
	m.epoch++
	n := &node{world: w, machine: m, others: make([]other, len(w.machines))}
	n.status = place.Status{ID: m.id, Epoch: m.epoch, Run: w.number(), Zone: m.zone, Phase: place.Greeting, Revision: 1, Protocol: place.Protocol}
	n.ever, n.seen = replica.Vector{}, replica.Vector{}
	n.shard = replication.New(0, w.copies, n)
	m.run = n
	w.runs = append(w.runs, n)
	w.log("%v: starts", n)
	if d := m.disk; d != nil {
		n.status.Disk = d.id
		n.log = &log{node: n, disk: d, given: maps.Clone(d.copy.Seen)}
		n.ledger.Restore(slices.Clone(d.holders), holders.Holder{}, time.Time{})
		n.log.setHolders(n.ledger.Holders())
		n.shard.Load(n.log, d.copy.Clone(), d.note, 0)
		n.hasCopyOnDisk, n.hasLoadedCopy = n.shard.IsSaved(), n.shard.IsSaved()
	}
	for _, peer := range w.running() { // from the metadata
		if peer != n {
			n.others[peer.machine.index] = other{node: peer, status: peer.status, presence: n.trueVerdict(peer)}
		}
	}
	n.refresh()
	n.readFacts()
	return n
}

func (n *node) readFacts() {
	w := n.world
	if len(w.facts) > 0 && !n.view.Any(place.Between(place.Copying, place.Leaving)) {
		n.mayHaveHadKeys = true
	}
	withDisks := w.facts.Where(func(h holders.Holder) bool { return h.Disk != 0 })
	n.editLedger(func() { n.ledger.Adopt(withDisks, n.status.Disk, time.Time{}) })
}

func (n *node) isRunning() bool { return n.machine.run == n }

// crash ends the run at once.
func (n *node) crash() {
	n.world.log("%v: crashes", n)
	if n.log != nil {
		n.log.cut()
	}
	n.end()
	n.world.noteFault()
}

func (n *node) end() {
	n.machine.run = nil
	n.world.noteEnd(n)
	for _, f := range n.onEnd {
		f()
	}
	for _, peer := range n.world.running() {
		peer.detectLater()
	}
}

// close begins a graceful stop. With keeps, the member leaves its copy on its disk.
func (n *node) close(keeps bool) {
	next := place.Leaving
	if n.status.Phase == place.Serving {
		next = place.Draining
	}
	n.status.Keeps = keeps && n.log != nil && n.status.Health != place.Failed
	n.enter(next)
}

func (n *node) isClosing() bool { return n.status.Phase >= place.Draining }

func (n *node) enter(next place.Phase) {
	n.world.log("%v: is %v", n, next)
	n.status.Phase = next
	n.hasServed = n.hasServed || next == place.Serving
	n.amend()
}

// amend announces a change of the member's status.
func (n *node) amend() {
	n.status.Revision++
	n.refresh()
}

// learn takes the status of another run, unless the member has a newer one.
func (n *node) learn(of *node, status place.Status) {
	o := &n.others[of.machine.index]
	if of.machine == n.machine || status.Compare(o.status) <= 0 {
		return
	}
	if o.node != of {
		o.node, o.presence = of, reachable
		n.detectLater()
	}
	o.status = status
	n.refresh()
}

// trueVerdict returns what the failure detector will come to say about another run.
func (n *node) trueVerdict(of *node) presence {
	switch {
	case of.machine.side != n.machine.side:
		return suspected
	case of.isRunning():
		return reachable
	}
	return dropped
}

// detectLater has the failure detector correct its verdicts, one by one. It suspects a member before it drops it.
func (n *node) detectLater() {
	for i := range n.others {
		o := &n.others[i]
		if o.node == nil || o.presence == n.trueVerdict(o.node) {
			continue
		}
		n.world.later(n.machine, func() {
			verdict := n.trueVerdict(o.node)
			switch {
			case !n.isRunning(), o.presence == verdict:
				return
			case o.presence == reachable:
				verdict = suspected
			case o.presence == dropped && !o.node.isRunning(): // a partition does not bring it back
				return
			}
			n.judge(o, verdict)
		})
	}
}

func (n *node) judge(o *other, verdict presence) {
	if o.status.Phase != place.Gone {
		n.world.log("%v: %v is %v", n, o.node, verdict)
	}
	o.presence = verdict
	n.refresh()
	n.detectLater()
}

// refresh derives the view from what the member knows of the others.
func (n *node) refresh() {
	m := replication.Members{
		Self:     n.status,
		Statuses: map[uint64]place.Status{n.status.Run: n.status}, Peers: map[uint64]replication.Peer{},
	}
	if n.view != nil {
		m.Layout = n.view.Layout
	}
	haveLinksChanged := n.view == nil
	for i := range n.others {
		o := &n.others[i]
		haveLinksChanged = n.updateLink(o) || haveLinksChanged
		switch {
		case o.link != nil:
			m.Statuses[o.status.Run], m.Peers[o.status.Run] = o.status, o.link
		case o.presence == suspected && o.status.Phase != place.Gone:
			m.Absent = append(m.Absent, o.status)
		}
	}
	members := place.Members{Statuses: m.Statuses, Missing: len(m.Absent)}
	isNewLayout := haveLinksChanged || !m.IsFor(members)
	if isNewLayout {
		m.Layout = layoutOf(members, n.world.copies)
	}
	n.view = replication.NewView(n.view, m)
	n.editLedger(func() { n.ledger.NoteView(n.view, n.NameOf, time.Time{}) })
	if isNewLayout {
		n.noteLayout()
		n.shard.SetView(n.view)
	}
	n.wake()
}

// updateLink gives the member a link to another run for as long as that is reachable, and reports whether the link has changed.
func (n *node) updateLink(o *other) (hasChanged bool) {
	isReachable := o.presence == reachable && o.status.Phase != place.Gone
	if o.link != nil && (!isReachable || o.link.to != o.node) {
		o.link.isDropped, o.link = true, nil
		n.mayHaveHadKeys, hasChanged = true, true
	}
	if isReachable && o.link == nil {
		o.link, hasChanged = &link{from: n, to: o.node}, true
		// The other may have sent changes while this member doubted it.
		o.link.announceSync()
		if back := o.node.linkTo(n); back != nil { // as a new connection does
			back.announced = 0
			back.announceSync()
		}
	}
	if o.link != nil {
		o.link.status = o.status
	}
	return hasChanged
}

func (n *node) links() (all []*link) {
	for i := range n.others {
		if k := n.others[i].link; k != nil {
			all = append(all, k)
		}
	}
	return all
}

// linkTo returns the link to another run, or nil if that is not reachable.
func (n *node) linkTo(peer *node) *link {
	if k := n.others[peer.machine.index].link; k != nil && k.to == peer {
		return k
	}
	return nil
}

// wake has the member look for work.
func (n *node) wake() {
	if n.isDue {
		return
	}
	n.isDue = true
	n.world.later(n.machine, func() {
		n.isDue = false
		if n.isRunning() {
			n.work()
		}
	})
}

// afterPause runs a function after the pause of a retry, and then has the member look for work.
func (n *node) afterPause(f func()) {
	n.world.retries = append(n.world.retries, event{n.machine, func() {
		if n.isRunning() {
			f()
			n.wake()
		}
	}})
}

// work does what the goroutines of a host do when something has changed.
func (n *node) work() {
	n.reviewHealth()
	if p := n.shard.Primary(); p != nil {
		p.Tick()
	}
	n.claim()
	for _, k := range n.links() {
		k.tell()
		k.converse()
	}
	n.reviewLedger()
	n.reviewPhase()
}

func (n *node) isKnownToAll() bool {
	return !slices.ContainsFunc(n.links(), func(k *link) bool { return k.told.Phase != n.status.Phase })
}

// reviewPhase moves the member on to its next phase, if it is ready for that.
func (n *node) reviewPhase() {
	v, s := n.view, n.shard
	switch n.status.Phase {
	case place.Greeting:
		if n.isKnownToAll() {
			n.enter(place.Copying)
		}
	case place.Copying:
		if !v.Any(place.Phase.Serves) || s.IsPlaced() {
			n.enter(place.Serving)
		}
	case place.Draining:
		if !v.Any(place.Phase.WillServe) || s.IsPlaced() {
			n.enter(place.Leaving)
		}
	case place.Leaving:
		hasHeir := v.Any(place.Between(place.Greeting, place.Serving))
		isFinal := s.IsEmpty() || s.IsAdvised()
		if !hasHeir || (isFinal && n.isKnownToAll()) {
			n.leave()
		}
	case place.Gone:
		if n.isKnownToAll() {
			n.stop()
		}
	case place.Waiting, place.Serving:
	}
}

func (n *node) leave() {
	var mayGetMore []uint64
	n.editLedger(func() { mayGetMore = n.ledger.NoteStop(n.view) })
	n.shard.NoteHolders(mayGetMore...)
	if n.shard.IsEmpty() && n.status.Disk != 0 { // so that nobody waits for it
		n.world.deleteFact(n.status.Disk)
		n.status.Disk = 0
	}
	n.enter(place.Gone)
}

func (n *node) stop() {
	if n.log != nil {
		n.log.flush()
		n.world.noteStop(n)
	}
	n.end()
	if !n.shard.IsReleased() || n.log != nil && n.log.disk.hasFailed { // Close reports that
		n.world.noteFault()
	}
}

// reviewHealth says in the member's status whether its disk works. One that hangs is slow before it has failed.
func (n *node) reviewHealth() {
	if n.log == nil {
		return
	}
	d, health := n.log.disk, place.Working
	if d.hasFailed {
		health = min(n.status.Health+1, place.Failed)
	}
	namesNoPeer := d.hasFailed && n.hasCopyOnDisk && !d.holders.HasCurrent()
	if health != n.status.Health || namesNoPeer != n.status.NamesNoPeer {
		n.status.Health, n.status.NamesNoPeer = health, namesNoPeer
		n.amend()
	}
}

func (n *node) editLedger(edit func()) {
	before := n.ledger.Holders()
	edit()
	if after := n.ledger.Holders(); n.log != nil && !slices.Equal(before, after) {
		n.log.setHolders(after)
	}
}

// reviewLedger gives up the holders that will not return, and notes whether the map has gone on without the absent ones.
func (n *node) reviewLedger() {
	w, s := n.world, n.shard
	if n.status.Phase == place.Gone {
		return
	}
	for _, absent := range n.ledger.Absent() {
		if absent.IsAwaited() && n.isGone(absent) {
			n.editLedger(func() { n.ledger.GiveUp(absent) })
			n.status.GivenUp++
			n.amend()
		}
	}
	isWhole := s.IsPlaced() && !s.IsUnavailable() && !s.IsDoubted()
	if n.status.Phase == place.Serving && isWhole && n.ledger.IsOutdated(n.view) {
		n.editLedger(func() {
			for _, removed := range n.ledger.MarkAbsentBehind(n.view) {
				w.deleteFact(removed.Disk)
			}
		})
	}
	if s.Copy().Len() > 0 && !n.isClosing() && w.facts.Find(n.status.Disk) == nil {
		w.facts.Add(holders.Holder{
			Disk: n.status.Disk, ID: n.status.ID, Epoch: n.status.Epoch, Name: n.machine.name, Zone: n.status.Zone, Behind: true, Unseen: true,
		})
	}
}

func (n *node) isGone(absent holders.Holder) bool {
	last := n.others[n.world.machineOf(absent.ID).index].status
	hasEndedWithoutFiles := last.Phase == place.Gone && last.Epoch >= absent.Epoch && last.Disk != absent.Disk
	return absent.ID == n.status.ID || hasEndedWithoutFiles || slices.Contains(n.world.retired, absent.Disk)
}

func (w *world) deleteFact(disk uint64) {
	w.facts = w.facts.Where(func(h holders.Holder) bool { return h.Disk != disk })
}

func (w *world) machineOf(id member.NodeID) *machine {
	return w.machines[slices.IndexFunc(w.machines, func(m *machine) bool { return m.id == id })]
}

func (n *node) knowledge() message.Promises {
	return message.Promises{MayHaveHadKeys: n.mayHaveHadKeys, Disk: n.diskID(), Holders: n.ledger.Holders()}
}

func (n *node) diskID() uint64 {
	if n.log == nil {
		return 0
	}
	return n.log.disk.id
}

// The methods of [replication.Env].

func (n *node) NewWriter() uint64 {
	n.world.writers++
	return n.world.writers
}

func (n *node) NameOf(id member.NodeID) string { return n.world.machineOf(id).name }

func (n *node) FateOf(id member.NodeID) replication.Fate {
	switch o := n.others[n.world.machineOf(id).index]; {
	case o.presence != suspected, o.status.Phase == place.Gone:
		return replication.Stopped
	case n.trueVerdict(o.node) == suspected:
		return replication.Silent
	}
	return replication.Undecided
}

func (n *node) AwaitsOthers() bool {
	return slices.ContainsFunc(n.ledger.Absent(), holders.Holder.IsAwaited)
}

func (n *node) Changed()              { n.wake() }
func (n *node) Resized()              { n.ever.Add(n.shard.Copy().Seen) }
func (n *node) Proposed(replica.Item) {}
func (n *node) SteppedDown()          { n.world.log("%v: steps down", n) }

func (n *node) Violated(invariant string) { n.world.fail("%v expected that %s", n, invariant) }
