// Package settle has the terms on which an agent answers a write: what the write waits for, and what has come of that.
// The driver of a node runs the wait, and package records turns its result into warnings and errors.
package settle

import (
	"context"
	"time"
)

// Goal is what a write waits for. It includes that the write is visible at all live members, unless Copies is [None].
type Goal struct {
	// Copies is on how many disks the write must be, or one of [Default], [All] and [None].
	Copies int
	// Wait bounds the wait for these disks, unless Copies is Default.
	Wait time.Duration
}

// The values of [Goal.Copies] that are no numbers of disks.
const (
	Default = 0  // two disks, or one if no other responds in time
	All     = -1 // the disks of all live members
	None    = -2 // no wait at all
)

// Result says where the writes of a node are.
type Result struct {
	// Idle is set if the node has written nothing in its epoch. The counts are then 0.
	Idle bool
	// Alone is set if all other members that the node knows have left, or have been replaced.
	Alone bool
	// Lacking are the names of the live members that may not show the writes.
	Lacking []string
	// Shown is how many live members are known to show them, and Disks how many have saved them. Wanted is the number that
	// the goal stands for.
	Shown, Disks, Wanted int
	// Err says why the goal was missed; nil if it was reached with all disks that there are. It is ErrUnsaved or ErrDot
	// of the root package, ErrClosed, or the error of a context.
	Err error
}

// Wait waits for a goal. It must be called once.
type Wait func(context.Context) Result
