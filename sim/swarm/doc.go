// Package swarm looks for schedules that break the protocol. A random seed draws
// a [Schedule]: the cluster, its configuration, its workload and its faults. The
// schedule is run in two phases:
//
//  1. Safety: faults at random, every crashed node restarts in the end, and all
//     invariants of package check hold, and the guarantees of docs/guarantees.md.
//  2. Liveness: a random part of the cluster is left alone by all faults, while
//     the rest stays crashed, cut off, frozen, deaf or mute for ever. That part
//     must agree within bounds that follow from the configuration.
//
// [Draw] makes a schedule, which can be saved as a file, and [Run] plays it. A schedule that fails
// is made smaller by [Shrink] for as long as the same invariant fails. Whether a fault hits a
// packet follows from a hash of seed, fault, link and number, so that the others stay the same when
// one fault is removed.
//
// Most runs lack most kinds of faults (swarm testing: Groce et al., ISSTA 2012), since one fault
// could hide the effect of another.
//
// # Parts
//
// A run has parts, each with a type of its own and fields that it alone changes. A part uses only
// parts that are above it in this list, and its first fields name them. So the files can be read in
// this order:
//
//	schedule.go   Schedule: what happens in a run; parse.go reads it from a file
//	config.go     the configuration and the time limits that follow from it
//	random.go     random draws, and the luck of each packet
//	draw.go       Draw; drawfaults.go: the faults of mayhem; drawtalk.go: messages and queries;
//	              drawshare.go: shared facts; drawservices.go: services; drawhalf.go: half failures and hung disks;
//	              drawfleet.go: incidents of production; drawstorage.go: those of disks and cleanup
//
//	play.go       play: what all parts share, and how time passes; Options
//	roster.go     roster: which node has which place in the cluster; starts nodes from their disks
//	tale.go       Tale: writes down what happens; decode.go: what packets say
//	meddle.go     meddler: faults on links
//	paths.go      paths: half failures of links, and who can reach whom
//
//	marks.go      marker: counts situations that some runs must reach
//	damage.go     damage: checks that nodes drop damaged packets
//	talk.go       talk: messages, queries and answers
//	directs.go    directs: messages to one member
//	history.go    history: all writes of shared facts, and what each process has of them
//	values.go     values: checks the entries of stores, and when values end
//	cleanup.go    cleanup: checks what stores forget, and when
//	durability.go durability: checks the disks that writers count
//	share.go      sharing: shared facts
//	agent.go      agent: drives the catalogue of services on one node
//	discovery.go  discovery: agents with disks, and acts on services; answers.go: checks what they show
//	firstsync.go  firstSync: checks when nodes say that they are loaded
//	workload.go   workload: what applications do
//	disks.go      disks: what nodes save, and hung disks
//	power.go      power: power cuts
//	faults.go     faults: all faults, and those of nodes
//
//	witness.go    witness: gives the oracle the truth, and what readers are shown
//
//	liveness.go   liveness: the second phase
//
//	result.go     Result: what a run showed
//	run.go        Run: connects the parts, and tells them what nodes do
//	swarm.go      Swarm: runs many schedules
//	shrink.go     Shrink: makes a schedule smaller
package swarm
