// Package membership shows the members that a machine of the core knows to the readers of a node.
//
// A [Snapshot] is immutable: many goroutines read it without a lock, and without asking the machine.
// The [Publisher] belongs to the goroutine of the machine. It makes a new snapshot when members have
// changed, and then delivers the events about them, so whoever gets an event also sees its effect.
package membership
