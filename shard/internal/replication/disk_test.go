package replication_test

import (
	"maps"
	"slices"

	"github.com/hearsay-gossip/hearsay/shard/internal/holders"
	"github.com/hearsay-gossip/hearsay/shard/internal/replica"
	"github.com/hearsay-gossip/hearsay/shard/internal/replication"
)

// syncs is a [replication.Disk].
type syncs struct {
	synced      uint64
	subscribers []*replication.Durable
}

func (d *syncs) Synced() uint64 { return d.synced }

func (d *syncs) Notify(subscriber *replication.Durable) {
	d.subscribers = append(d.subscribers, subscriber)
}

func (d *syncs) advance(ticket uint64) {
	subscribers := d.subscribers
	d.synced, d.subscribers = max(d.synced, ticket), nil
	for _, subscriber := range subscribers {
		subscriber.HandleSync(d)
	}
}

// disk is what a machine keeps of the map from one run to the next.
type disk struct {
	machine *machine
	id      uint64
	copy    *replica.Replica
	note    holders.Note
	holders holders.List
	ever    replica.Vector // all changes that it has ever had

	hasFailed       bool // it syncs nothing until it is mended
	hasEndedUnsaved bool // its last run has ended before the disk had synced again
}

func newDisk(w *world, m *machine) *disk {
	return &disk{machine: m, id: w.number(), copy: replica.New(), ever: replica.Vector{}}
}

// log is the [replication.Log] of one run.
type log struct {
	syncs
	node    *node
	disk    *disk
	pending []func()       // the entries that are not synced yet
	given   replica.Vector // the vector that the disk will have with all of them
	isDue   bool           // a sync is under way

	hasMissedSync bool // the disk has failed, and has not synced since
}

func (l *log) Ticket() uint64 { return l.synced + uint64(len(l.pending)) }

func (l *log) Change(_ int, c replica.Change) uint64 {
	if l.given[c.Writer]+1 != c.N {
		l.node.world.fail("the disk of %v gets the change %v after %v", l.node, c.Dot, l.given)
	}
	l.given[c.Writer] = c.N
	return l.add(func() { l.disk.copy.Apply(c) })
}

func (l *log) Note(_ int, n holders.Note) uint64 { return l.add(func() { l.disk.note = n }) }

func (l *log) Replace(_ int, from, to *replica.Replica, n holders.Note) uint64 {
	if from != nil && !maps.Equal(from.Seen, l.given) {
		l.node.world.fail("the disk of %v has %v, and gets the differences from %v", l.node, l.given, from.Seen)
	}
	l.given = maps.Clone(to.Seen)
	return l.add(func() { l.disk.copy, l.disk.note = to, n })
}

func (l *log) setHolders(all holders.List) { l.add(func() { l.disk.holders = all }) }

func (l *log) add(entry func()) (ticket uint64) {
	l.pending = append(l.pending, entry)
	l.syncLater()
	return l.Ticket()
}

// syncLater has the disk sync the entries that wait now. Those that come meanwhile need the next sync.
func (l *log) syncLater() {
	if l.isDue || len(l.pending) == 0 {
		return
	}
	l.isDue = true
	ticket := l.Ticket()
	l.node.world.later(l.disk, func() {
		l.isDue = false
		l.hasMissedSync = l.disk.hasFailed
		if l.node.isRunning() && !l.disk.hasFailed {
			l.sync(ticket)
			l.syncLater()
		}
	})
}

// flush syncs all entries now, unless the disk has failed.
func (l *log) flush() {
	if !l.disk.hasFailed {
		l.sync(l.Ticket())
	}
}

// sync writes the entries up to a ticket, and announces that to this member and to its peers.
func (l *log) sync(ticket uint64) {
	if ticket <= l.synced {
		return
	}
	w, before := l.node.world, l.disk.copy.Seen
	if w.trace != nil {
		before = maps.Clone(before)
	}
	l.write(int(ticket - l.synced))
	l.hasMissedSync = false
	if w.trace != nil && !maps.Equal(before, l.disk.copy.Seen) {
		w.log("%v: disk has %v", l.node, l.disk.copy.Seen)
	}
	l.advance(ticket)
	for _, k := range l.node.links() {
		k.announceSync()
	}
	l.node.wake()
}

func (l *log) write(entries int) {
	for _, entry := range l.pending[:entries] {
		entry()
		l.disk.ever.Add(l.disk.copy.Seen)
	}
	l.pending = slices.Delete(l.pending, 0, entries)
}

// cut ends the log as a power cut does. Some of the entries that were not synced may have reached the disk.
func (l *log) cut() {
	if random := l.node.world.random; random != nil && !l.disk.hasFailed {
		l.write(random.IntN(len(l.pending) + 1))
	}
}
