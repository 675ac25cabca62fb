package kv

import "time"

// Options make a Facts of the root package behave in ways that only the agent needs. A zero field changes nothing.
type Options struct {
	// Namespace selects the internal facts with that name, which has no slash, whatever the prefix was. They are
	// replicated and saved with all others, but no other Facts reads or writes them. A namespace has no counters, sets
	// or registers.
	Namespace string
	// Reserved hides the keys for which it returns true: reads do not find them, and writes fail with ErrFactKey. It is
	// called with keys that include the prefix.
	Reserved func(key string) bool

	// ByValue makes revisions count only changes of what a key holds. A write of the value and flags that the key
	// already has, or a second deletion, then leaves its revision as it is. It is for reads, and not for watches.
	ByValue bool
	// Awaited makes Next wait only for the keys that begin with it. A key followed by the byte 0 selects only that key.
	Awaited string

	// Before makes DeleteBelow spare the values that were written at or after that time.
	Before time.Time
	// Restores gives writes the limits of AddEntry, and makes PutAll skip the keys whose values have a lease.
	Restores bool
	// Unsaved makes writes return without waiting for any disk. The caller ends a [Wait] after its last write instead.
	Unsaved bool
	// Wait implies Unsaved. It gets the replica of the facts, and a write begins it.
	Wait *Wait
	// Author is told which writes are made through the facts. Such facts are not for watches.
	Author Author
}

// Author learns the dots of some writes before any reader sees them. The node's loop calls it, so it must be quick.
type Author interface {
	// Begin has the epoch and the sequence number of the node's next write. All writes until End are the author's.
	Begin(epoch, next uint64)
	// End has the sequence number of the first write that is not the author's.
	End(next uint64)
}
