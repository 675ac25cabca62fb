// Package oracle checks a cluster against docs/guarantees.md. It knows only what a user could know: the calls
// that were made and what they returned, what each node's readers are shown, and the truth about processes,
// disks and links. It imports nothing of hearsay, so it serves simulated and real nodes alike.
//
// A driver reports calls and faults as they happen, calls [Oracle.Look] when the facts of a node may have
// changed, and [Oracle.Tick] a few times a second. After the last fault it waits until [Oracle.Unsettled]
// finds nothing, and calls [Oracle.End].
//
// What must never happen is checked always. What must happen within a bound is checked while it is known
// when the bound began: in a cluster that was whole, and has had one set of faults since.
//
// For messages, the oracle is stricter than the guarantees: once any remaining member has a message, its delivery is
// checked even if the sender has stopped. The simulator has no encryption and runs only one release, so
// rotation/oracle_test.go and TestRollingUpgrade in test/e2e apply the oracle to real nodes.
package oracle

import (
	"fmt"
	"time"
)

// Cluster is what the oracle can see. Nodes are identities, numbered from 0.
type Cluster interface {
	// Now and Link are the truth. The link of a node to itself is [Sound] unless the node is slow or frozen.
	Now() time.Duration
	Link(a, b int) Link
	// The rest is what the readers of a running node are shown.
	Fact(node int, key string) (value string, exists bool)
	Meta(node, owner int, key string) string
	Lists(node, other int) State
	Current(node int) bool
	// Offered returns the instances that a lookup returns, and false if the node refuses lookups.
	Offered(node int) ([]Instance, bool)
}

// Link is how well two nodes reach each other.
type Link uint8

// The links, from bad to good.
const (
	Severed Link = iota // nothing passes, either way
	Broken              // something may pass
	Audible             // a ping and its answer pass
	Usable              // data of any size passes in some way
	Sound
)

// State is how one node lists another.
type State uint8

// The states.
const (
	Unlisted State = iota // or it has left
	Alive
	Suspect
	Dead
)

// Bounds are the times of the guarantees, for the settings of a cluster.
type Bounds struct {
	// Notice is how long data may take around a fault, and a node to say that it is stale.
	Notice time.Duration
	// Meet is how long nodes may take to find each other after a fault.
	Meet time.Duration
	// Crash and Silence are how soon a single failure is known; 0: the settings promise nothing.
	Crash, Silence time.Duration
	// Repair is the longest fault of links that loses no message; 0: the settings promise nothing.
	Repair time.Duration
	// Forget is how long a silent member counts.
	Forget time.Duration
}

// Oracle checks one run of a cluster. Not for concurrent use.
type Oracle struct {
	Tally Tally // of this run, so each count of runs is 0 or 1
	// Refusing is set if a host refuses connections while its node is down.
	Refusing bool
	// FewRecords is set if a store may drop the record of a write as soon as its writer has overwritten it. With the
	// default limits, that takes many thousands of writes.
	FewRecords bool
	// NoHelpers is set if members make no indirect probes. Agents have no such setting.
	NoHelpers bool

	c      Cluster
	bounds Bounds
	fail   func(rule Rule, node int, what string)
	nodes  []node
	world  world
	load   load
	skewed bool
	healed time.Duration // since when all messages must arrive; 0: not yet
	store  store
	sent   map[uint64]*message
	order  []*message

	reunions []*reunion
}

// node is an identity, over its restarts.
type node struct {
	run      *run  // nil while it is down
	left     *Data // what its last run had at its end
	stopped  time.Duration
	refuses  bool          // its host refuses connections since then
	lostData time.Duration // when it last started without that
	disk     *Data         // what it has saved last, if the driver tells
	lostDisk time.Duration // when it last started without that, too
	rough    time.Duration // until when faults of unknown effect may keep data from flowing to it or from it
	answered time.Duration // when it last began to answer as an agent; 0: never
	expelled bool
	rewound  bool // it has started with a clock that went back
	away     bool // it was down during an expulsion, so it may set its data aside until it has settled

	counts   bool // it has run, and the others may count it as a member
	member   bool // it ran when the cluster was last whole
	retired  bool // since then
	released bool // a whole cluster has seen it retired, or its host refuse connections
}

// run is a process of a node.
type run struct {
	*Data
	node    int
	began   time.Duration
	settled time.Duration // when it was first part of a whole cluster; 0: not yet
	joined  time.Duration // when it first listed another member; 0: not yet
	slept   time.Duration // how long its clock stood still while it was new
	answers time.Duration // since when it is an agent that answers; 0: not yet
	met     []int         // the nodes that it has listed
	looked  bool
	writes  []*Write
	puts    []put
	serves  []Instance    // the usable ones
	changed time.Duration // when it last changed these or its metadata
	got     map[*message]bool
	missed  map[int]int // by sender
	named   map[int]int // in how many of its warnings in a row each member was

	bootstrapped bool // an operator has told it to go on, and it has not answered since
}

// New returns an oracle for a number of nodes. It calls fail for each violation.
func New(c Cluster, nodes int, bounds Bounds, fail func(rule Rule, node int, what string)) *Oracle {
	o := &Oracle{c: c, bounds: bounds, fail: fail, nodes: make([]node, nodes), sent: make(map[uint64]*message)}
	o.store.byKey = make(map[string][]*Write)
	o.subject(3, 6, 9)
	return o
}

// Started says that a node runs. data is what [Oracle.Stopped] or [Oracle.Backup] returned, and nil for an empty disk.
func (o *Oracle) Started(i int, data *Data) {
	n := &o.nodes[i]
	if o.except(Expulsion, n.away) {
		data = nil
	}
	if data == nil || data != n.left {
		n.lostData = o.c.Now()
		if data == nil || data != n.disk {
			n.lostDisk = o.c.Now()
		}
	}
	if data != nil && len(data.shown) > 0 {
		o.subject(7)
	}
	n.counts, n.released = true, false
	n.run = &run{
		Data: data.clone(), node: i, began: o.c.Now(),
		got: make(map[*message]bool), missed: make(map[int]int),
	}
	o.changed()
	o.world.steady = false // it may find no seed
}

// Stopped says that the process of a node has ended, and whether its host refuses connections from now on. It
// returns what the node had.
func (o *Oracle) Stopped(i int, refuses bool) *Data {
	n := &o.nodes[i]
	n.left, n.stopped, n.run = n.run.Data, o.c.Now(), nil
	n.refuses = refuses
	rested := o.world.whole && o.c.Now()-o.world.since >= o.bounds.Notice
	o.keepJudging(o.load.causes > 0, o.changed)
	if rested {
		o.world.failure = &i
		n.released = refuses
	}
	return n.left
}

// Backup returns what a node has now, or had when it stopped.
func (o *Oracle) Backup(i int) *Data {
	if r := o.nodes[i].run; r != nil {
		return r.clone()
	}
	return o.nodes[i].left
}

// Skewed says that the clock of some node is wrong.
func (o *Oracle) Skewed() { o.skewed = true }

// Retired says that an operator has retired a node with force-leave.
func (o *Oracle) Retired(i int) {
	n := &o.nodes[i]
	n.retired = true
	if o.world.whole && n.run == nil {
		n.released = true
	}
}

// Expelled says that an operator has expelled a node.
func (o *Oracle) Expelled(i int) {
	o.nodes[i].expelled = true
	for j := range o.nodes {
		o.nodes[j].away = o.nodes[j].away || o.nodes[j].run == nil
	}
}

// where returns the nodes of which something is true.
func (o *Oracle) where(is func(node int) bool) (all []int) {
	for i := range o.nodes {
		if is(i) {
			all = append(all, i)
		}
	}
	return all
}

func (o *Oracle) running() []int { return o.where(func(i int) bool { return o.nodes[i].run != nil }) }

func (o *Oracle) subject(guarantees ...int) {
	for _, g := range guarantees {
		o.Tally.Subject[g] = 1
	}
}

// checked counts a rule.
func (o *Oracle) checked(rule Rule) {
	o.subject(Rules[rule].Guarantee)
	o.Tally.Rules[rule], o.Tally.Checked[Rules[rule].Guarantee] = 1, 1
}

// except counts an exception if it applies, and reports whether it does.
func (o *Oracle) except(e Exception, applies bool) bool {
	if applies {
		o.Tally.Exceptions[e] = 1
	}
	return applies
}

// Except is except for a checker that looks inside the nodes, so that its exceptions are stated and counted, too.
func (o *Oracle) Except(e Exception, applies bool) bool { return o.except(e, applies) }

func (o *Oracle) failf(rule Rule, node int, format string, args ...any) {
	o.fail(rule, node, fmt.Sprintf(format, args...))
}
