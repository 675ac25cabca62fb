package replication_test

import (
	"fmt"
	"io"
	"math/rand/v2"
	"slices"

	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/shard/internal/holders"
)

// The files world, member, link, disk and client simulate a map with one shard. They drive the state machine as package host does,
// through its exported methods alone. Each message, sync and verdict of a failure detector is an event, and nothing else makes time pass.

// world is some machines, and the events that are under way between them.
type world struct {
	oracle
	// random chooses the order of the events. If it is nil, they happen in the order of their causes.
	random *rand.Rand
	trace  io.Writer // may be nil

	copies   int
	machines []*machine
	events   []event
	retries  []event // which wait for a pause, and so are less likely to come next
	stalled  any     // the source whose events are held back, or nil
	lagging  *node   // a member that gets no messages, too briefly to be suspected; it may be nil
	loss     int     // one in so many messages is lost, or none if it is 0

	clock   uint64
	numbers uint64 // the last number of a run, a disk or a client session
	writers uint64
	// facts are the holders with keys that the KV store knows. One without a disk only says that the map has had keys.
	facts holders.List
	// retired are the disks for which an operator has told the members not to wait.
	retired []uint64
	runs    []*node // all that there have been
}

// machine is a host with its disk, on which one run of a member follows another.
type machine struct {
	name, zone string
	id         member.NodeID
	index      int
	disk       *disk // nil if it has none
	run        *node // nil while it is down
	epoch      uint64
	side       int    // of a partition
	skew       uint64 // of its clock
}

// event is something that will happen. Its source is a machine for a message, and a disk for a sync.
type event struct {
	source any
	happen func()
}

func (w *world) addMachine(name, zone string, hasDisk bool) *machine {
	m := &machine{name: name, zone: zone, id: member.NodeID{name[0]}, index: len(w.machines)}
	if hasDisk {
		m.disk = newDisk(w, m)
	}
	w.machines = append(w.machines, m)
	return m
}

// running returns the runs of the machines that are up.
func (w *world) running() (all []*node) {
	for _, m := range w.machines {
		if m.run != nil {
			all = append(all, m.run)
		}
	}
	return all
}

func (w *world) number() uint64 {
	w.numbers++
	return w.numbers
}

// oneIn reports true once in n times. Without a random order, it never does.
func (w *world) oneIn(n int) bool { return w.random != nil && n > 0 && w.random.IntN(n) == 0 }

func (w *world) later(source any, happen func()) { w.events = append(w.events, event{source, happen}) }

// step lets one event happen, unless that is stalled. It reports false if there is none.
func (w *world) step() bool {
	from := &w.events
	if len(w.retries) > 0 && (len(w.events) == 0 || w.oneIn(8)) {
		from = &w.retries
	}
	if len(*from) == 0 {
		return false
	}
	i := 0
	if w.random != nil {
		i = w.random.IntN(len(*from))
	}
	if e := (*from)[i]; e.source != w.stalled {
		*from = slices.Delete(*from, i, i+1)
		w.clock++
		e.happen()
		w.checkStep()
	}
	return true
}

// send delivers a message later, or has its sender find out that it is lost.
func (w *world) send(from, to *node, deliver, lose func()) {
	w.later(from.machine, func() {
		if w.reaches(from, to) {
			deliver()
		} else {
			w.retries = append(w.retries, event{from.machine, lose})
		}
	})
}

// reaches reports whether a message arrives now. Its sender may have crashed since it left.
func (w *world) reaches(from, to *node) bool {
	return to.isRunning() && to != w.lagging && from.machine.side == to.machine.side && !w.oneIn(w.loss)
}

// partition puts each machine on a side. The failure detectors notice that later.
func (w *world) partition(sideOf func(*machine) int) {
	for _, m := range w.machines {
		m.side = sideOf(m)
	}
	for _, n := range w.running() {
		n.detectLater()
	}
}

func (w *world) heal() { w.partition(func(*machine) int { return 0 }) }

// log adds a line to the trace.
func (w *world) log(format string, args ...any) {
	if w.trace != nil {
		fmt.Fprintf(w.trace, format+"\n", w.describe(args)...)
	}
}
