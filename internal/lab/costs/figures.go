package main

import (
	"slices"
	"strconv"
)

// result has the figures of one run, by name. Less is better for each.
type result map[string]float64

// A figure is one kind of cost.
type figure struct {
	name string
	// slack is a difference that is too small to count, however small the value is.
	slack float64
	// voidedBy are the faults that keep the value of a run from being a record.
	voidedBy []string
}

var (
	startFaults = []string{"stuck", "start-deaths", "ready-early"}
	workFaults  = []string{"deaths", "lost", "undone"}
)

// Traffic, handshakes, signature checks, fsyncs and the live heap are per node. The prefix "start-" marks the costs of
// the start, until 5 s after all nodes are ready. The other figures are:
//
//	stuck           a start that did not finish
//	ready-early     nodes whose WaitReady returned before they had the KV entries
//	deaths          healthy nodes that were declared dead
//	lost            missing and repeated deliveries of accepted messages
//	undone          an operation that failed or did not finish
//	ready-ms        from the last Start until all nodes have all data, and Join and WaitReady have returned
//	done-ms         until the operation has taken effect at all nodes
//	p50-ms, p99-ms  from the call of Broadcast until a delivery
//	write-ms        the median time until a write is acknowledged and visible at all nodes
//	notice-ms       from when a host falls silent until all nodes list it as dead
//	alarms          nodes whose agent would report overload although the network has no limit
//	refused         calls of Broadcast that failed
//	far-kB          the part of kB that goes to other zones
var figures = []figure{
	{"stuck", 0, nil},
	{"ready-early", 0, nil},
	{"start-deaths", 0, nil},
	{"ready-ms", 20, startFaults},
	{"start-datagrams", 2, startFaults},
	{"start-kB", 0.5, startFaults},
	{"start-handshakes", 0.1, startFaults},
	{"start-signatures", 1, startFaults},
	{"start-fsyncs", 1, startFaults},
	{"start-heap-kB", 16, startFaults},
	{"deaths", 0, nil},
	{"lost", 0, nil},
	{"undone", 0, nil},
	{"done-ms", 3, workFaults},
	{"alarms", 0, workFaults},
	{"refused", 0, workFaults},
	{"p50-ms", 1, workFaults},
	{"p99-ms", 5, workFaults},
	{"write-ms", 3, workFaults},
	{"notice-ms", 100, workFaults},
	{"datagrams", 1, workFaults},
	{"kB", 0.1, workFaults},
	{"far-kB", 0.1, workFaults},
	{"handshakes", 0.2, workFaults},
	{"signatures", 1, workFaults},
	{"fsyncs", 1, workFaults},
	{"heap-kB", 16, workFaults},
}

// values returns the figure of the runs that have it, in rising order.
func (f figure) values(runs []result) (values []float64) {
	for _, r := range runs {
		if v, measured := r[f.name]; measured {
			values = append(values, v)
		}
	}
	slices.Sort(values)
	return values
}

// record returns the figure of the runs whose results were right, if at least two thirds were.
func (f figure) record(runs []result) (entry, bool) {
	right := f.values(slices.DeleteFunc(slices.Clone(runs), func(r result) bool {
		return slices.ContainsFunc(f.voidedBy, func(fault string) bool { return r[fault] != 0 })
	}))
	if 3*len(right) < 2*len(runs) {
		return entry{}, false
	}
	return summarize(right), true
}

// entry is how a figure is distributed over random seeds.
type entry struct {
	median float64
	high   float64 // about nine runs in ten stay below it
	reason string  // why a cost above that of the release was accepted
}

func summarize(sorted []float64) entry {
	n := len(sorted)
	high := sorted[n-1]
	switch {
	case n >= fullSeeds: // one may be far out
		high = sorted[n-2]
	case n <= firstSeeds: // so few show only a part of the spread
		high += high - sorted[0]
	case 2*n < fullSeeds:
		high += (high - sorted[0]) / 2
	}
	return entry{median: round(sorted[n/2]), high: round(high)}
}

// round keeps four significant digits.
func round(v float64) float64 {
	v, _ = strconv.ParseFloat(strconv.FormatFloat(v, 'g', 4, 64), 64) // it reads whatever FormatFloat writes
	return v
}

// limit returns the highest value that is not worse than an entry.
func (f figure) limit(e entry) float64 { return e.high + max(e.median/10, f.slack) }

// A share is a part of the runs of a cell.
type share struct{ some, of int }

// These shares of runs above a limit decide. The gap between risen and failing keeps a figure that is close to its
// limit from failing by chance.
var (
	risen   = share{1, 3} // the figure is shown as worse, and can be accepted
	suspect = share{1, 2} // more seeds are played
	failing = share{4, 5}
)

// strict replaces the shares for a wrong result whose record is 0. Such a record allows that one run in 15 was wrong.
var strict = map[share]share{risen: {2, fullSeeds}, suspect: {1, fullSeeds}, failing: {4, fullSeeds}}

// isFault reports whether a figure counts wrong results.
func isFault(name string) bool {
	return slices.Contains(startFaults, name) || slices.Contains(workFaults, name)
}

// exceeds reports whether at least a share of the runs is worse than an entry.
func (f figure) exceeds(runs []result, e entry, s share) bool {
	if isFault(f.name) && e.high == 0 {
		s = strict[s]
	}
	above := slices.DeleteFunc(f.values(runs), func(v float64) bool { return v <= f.limit(e) })
	return len(above) > 0 && len(above)*s.of >= len(runs)*s.some
}
