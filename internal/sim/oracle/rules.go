package oracle

import "time"

// Guarantees is how many docs/guarantees.md has. They are numbered from 1.
const Guarantees = 11

// Rule is one claim of a guarantee.
type Rule uint8

// The rules.
const (
	Copies Rule = iota
	OnDisks
	OnOwnDisk
	WriteStays
	DeletionStays
	Flows
	Converges
	Visible
	Order
	SaysBehind
	SaysMinority
	SaysHalfLost
	StaysCurrent
	NoGuess
	Founding
	KeepsData
	Answers
	Offers
	Withdrawn
	CrashKnown
	LossesKnown
	StaysAlive
	Once
	OrReported
	Repaired
	BoundedWork
	Calms
	Spared
	NamesNobody
)

// Rules has the guarantee of each rule, and its claim.
var Rules = [...]struct {
	Guarantee int
	Claim     string
}{
	Copies:        {1, "as many members show a write as have confirmed it"},
	OnDisks:       {1, "as many disks have a write as have confirmed it"},
	OnOwnDisk:     {1, "a plain write is on its node's disk when it returns"},
	WriteStays:    {1, "a write stays while a copy does"},
	DeletionStays: {2, "a deleted value does not return"},
	Flows:         {3, "writes take any path that works"},
	Converges:     {3, "all show the same after the faults"},
	Visible:       {4, "live members show a write that was answered"},
	Order:         {5, "one writer's writes are shown in order"},
	SaysBehind:    {6, "a member that lacks what most have is stale"},
	SaysMinority:  {6, "the smaller side of a partition is stale"},
	SaysHalfLost:  {6, "so are the survivors if half of the hosts fall silent"},
	StaysCurrent:  {6, "a healthy majority is current, beside at most one slow member"},
	NoGuess:       {7, "an agent that answers has what all others had"},
	Founding:      {7, "a new agent founds a cluster only if it has met none with facts, and no seed is silent"},
	KeepsData:     {7, "a member keeps its data over a restart"},
	Answers:       {8, "healthy members answer, beside at most one slow member"},
	Offers:        {8, "usable instances are offered, and no others"},
	Withdrawn:     {8, "the instances of a single dead host go in time"},
	CrashKnown:    {9, "a single failure is known in time"},
	LossesKnown:   {9, "any number of failures is known in the end"},
	StaysAlive:    {9, "a member that answers is not declared dead"},
	Once:          {10, "no message comes twice"},
	OrReported:    {10, "a message arrives or is reported as missed"},
	Repaired:      {10, "a short fault of links loses no message"},
	BoundedWork:   {11, "delay causes a bounded share of extra traffic"},
	Calms:         {11, "traffic is back to normal after an overload"},
	Spared:        {11, "a slow member or a busy client holds up no writes between others"},
	NamesNobody:   {11, "after an overload warnings do not keep naming a member that runs"},
}

// Exception is a case in which a guarantee does not hold.
type Exception uint8

// The exceptions.
const (
	// While all copies of a write are offline, the write can also be lost if you expel any other member, or if the
	// writer restarts 100 times. Fewer restarts suffice once the list of writers has 20,000 entries.
	Expulsion Exception = iota
	ReplacedByUnseen
	DeletionLost
	LeaseRenewed // needs more deletions than any driver makes, so it excuses nothing
	// A slow writer's data arrives only as fast as its link allows. Meanwhile the receiver keeps syncing with the
	// other members, unless it is still catching up after a start or a partition.
	SlowSource
	Restarted
	WriterGone
	// If a writer restarts without its data directory and with a clock that went back, other members mistake the new
	// process for a process that has ended, and briefly apply its writes in any order.
	WriterRewound
	NoLongerCounts
	// Receivers normally hold a write back until the same writer's earlier writes have arrived, but some writes cannot
	// wait. One slow writer can then make healthy members stale until they have its earlier writes.
	ArrivesInPart
	Founder
	FewWitnesses
	// Members schedule their probes by the clock, so clock skew can delay the first probe of a failed member, at worst
	// by one second per member.
	WrongClocks
	SenderStopped
	JustJoined
)

// Exceptions has the guarantee of each exception, and the words with which docs/guarantees.md states it.
// A test compares them with the page, and names the few exceptions that the page does not list.
var Exceptions = [...]struct {
	Guarantee int
	Words     string
}{
	Expulsion:        {1, "The writer is expelled, or all members with a copy stay offline"},
	ReplacedByUnseen: {1, "A later write replaced it"},
	DeletionLost:     {2, "All members that had the deletion lose their data"},
	LeaseRenewed:     {2, "The value's writer was retired, and comes back with its data"},
	SlowSource:       {3, "A member is receiving from a slow writer"},
	Restarted:        {4, "The member has restarted since"},
	WriterGone:       {5, "The writer is gone, and no member within reach has the earlier write"},
	WriterRewound:    {5, "The writer has restarted with a clock that went back"},
	NoLongerCounts:   {6, "Members that no longer count"},
	ArrivesInPart:    {6, "A slow member's write is applied out of order"},
	Founder:          {7, "An agent bootstraps a cluster"},
	FewWitnesses:     {9, "Fewer than three members are left"},
	WrongClocks:      {9, "Clocks are wrong"},
	SenderStopped:    {10, "The sender stops, or restarts with a clock that went back"},
	JustJoined:       {10, "The receiver has just joined"},
}

// Tally counts runs: those that had the subject of a guarantee, such as a deletion for guarantee 2, those in
// which it or one of its rules was checked, and those in which an exception applied.
type Tally struct {
	Subject, Checked [Guarantees + 1]int
	Rules            [len(Rules)]int
	Exceptions       [len(Exceptions)]int
	Leniencies       [len(Leniencies)]int
	// Faulty is the time from a fault until the cluster was whole again. In Timed of it a bound had passed, and was checked;
	// in AllTimed that was so for all rules with a bound.
	Faulty, Timed, AllTimed time.Duration
	// NodesFaulty is Faulty summed over the running nodes. In NodesTimed of it the bound of guarantee 3 was checked for that node.
	NodesFaulty, NodesTimed time.Duration
}

// Shares are the times of a [Tally] as shares of the time under faults.
type Shares struct {
	Hours float64 `json:"hours"` // under faults
	Some  float64 `json:"some"`
	Nodes float64 `json:"nodes"`
	All   float64 `json:"all"`
}

// Shares returns in how much of the time under faults bounds were checked.
func (t *Tally) Shares() Shares {
	of := func(part, whole time.Duration) float64 { return float64(part) / float64(max(whole, 1)) }
	return Shares{Hours: t.Faulty.Hours(), Some: of(t.Timed, t.Faulty), Nodes: of(t.NodesTimed, t.NodesFaulty), All: of(t.AllTimed, t.Faulty)}
}

// Add adds the runs of another tally.
func (t *Tally) Add(other *Tally) {
	add := func(to, from []int) {
		for i := range to {
			to[i] += from[i]
		}
	}
	add(t.Subject[:], other.Subject[:])
	add(t.Checked[:], other.Checked[:])
	add(t.Rules[:], other.Rules[:])
	add(t.Exceptions[:], other.Exceptions[:])
	add(t.Leniencies[:], other.Leniencies[:])
	t.Faulty += other.Faulty
	t.Timed += other.Timed
	t.AllTimed += other.AllTimed
	t.NodesFaulty += other.NodesFaulty
	t.NodesTimed += other.NodesTimed
}
