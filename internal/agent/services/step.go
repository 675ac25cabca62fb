package services

import (
	"slices"
	"time"
)

// Output is what a driver must do after a step.
type Output struct {
	// Changed are the topics whose indexes have grown. The slice is valid until the next step.
	Changed []Topic
	// Writes go into the metadata of this node, in this order. Unless there are none, the driver
	// must then call [Machine.Wrote]; no more come before.
	Writes []Write
	// Runs begin and end checks, in this order.
	Runs []Run
	// Changes are those of services and checks; see [Config.ReportsChanges].
	Changes []Change
	// Notes are for the log.
	Notes []Note
	// Save is set if [Machine.Export] should be written to disk soon; see also [Machine.Revision].
	Save bool
}

// Run begins or ends the runs of a check that sends requests or runs a command.
type Run struct {
	// Definition has the present status of the check as its Status.
	Definition Definition
	// Serial is for [Machine.Observe]. It is 0 if the check ends.
	Serial uint64
	// Soon is set if the status says little about the present, so that the first run should not wait.
	Soon bool
}

// step is what all parts of a machine share.
type step struct {
	now    time.Time
	out    Output
	timers timers
	notes  notes
}

func sortedKeys[V any](m map[string]V) []string {
	if len(m) == 0 {
		return nil
	}
	keys := make([]string, 0, len(m))
	for key := range m { //purity:ok sorted below
		keys = append(keys, key)
	}
	slices.Sort(keys)
	return keys
}

// Earliest returns the earliest of the times that are not zero.
func Earliest(times ...time.Time) (first time.Time) {
	for _, t := range times {
		if !t.IsZero() && (first.IsZero() || t.Before(first)) {
			first = t
		}
	}
	return first
}

// due reports whether a time has come. The zero time never comes.
func (s *step) due(t time.Time) bool { return !t.IsZero() && !s.now.Before(t) }
