package clustercmd

import (
	"math"
	"slices"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/sim/scenario"
)

// quantity is one figure of a run, as it is named for programs and for people.
// A figure that does not exist is NaN.
type quantity struct {
	field    string // in JSON and CSV
	label    string
	decimals int
	of       func(*scenario.Result) float64
}

// quantities are the figures that every run has, in the order in which they are
// printed; those of messages and writes follow, and then the last.
var quantities = []quantity{
	{"join_s", "all views right after the start (s)", 3, func(r *scenario.Result) float64 { return positive(r.JoinTime) }},
	{"converge_s", "all views right after the last change (s)", 3, (*scenario.Result).Converge},
	{"detect_first_s", "a stop was noticed by one node after (s)", 3, (*scenario.Result).DetectFirst},
	{"detect_all_s", "a stop was noticed by all nodes after (s)", 3, (*scenario.Result).DetectAll},
	{"false_positives", "false positives", 0, func(r *scenario.Result) float64 { return float64(r.FalsePositives) }},
	{"cut_verdicts", "declared dead across a partition", 0, func(r *scenario.Result) float64 { return float64(r.CutVerdicts) }},
	{"verdicts", "declared dead, in all", 0, func(r *scenario.Result) float64 { return float64(r.Verdicts) }},
	{"suspicions", "suspicions", 0, func(r *scenario.Result) float64 { return float64(r.Suspicions) }},
	{"refutations", "refutations", 0, func(r *scenario.Result) float64 { return float64(r.Refutations) }},
	{"packets_per_node_s", "packets per node and second", 3, func(r *scenario.Result) float64 { return r.Traffic.PacketsPerNode() }},
	{"bytes_per_node_s", "payload bytes per node and second", 1, func(r *scenario.Result) float64 { return r.Traffic.BytesPerNode() }},
	{"packets_lost", "packets lost", 0, func(r *scenario.Result) float64 { return float64(r.Traffic.Lost) }},
}

var lastQuantity = quantity{"duration_s", "virtual time (s)", 3, func(r *scenario.Result) float64 { return r.Length.Seconds() }}

// measure is a figure of a spread. The %s in its label stands for "message" or "write".
type measure struct {
	field, label string
	decimals     int
	of           func(*scenario.Spread) float64
}

// measures are the figures of messages and of writes alike.
var measures = []measure{
	{"live", "live nodes at the first %s", 0, func(s *scenario.Spread) float64 { return float64(s.Live) }},
	{"reached", "live nodes that know the %s", 0, func(s *scenario.Spread) float64 { return float64(s.Reached) }},
	{"t50_ms", "half knew the %s after (ms)", 1, func(s *scenario.Spread) float64 { return s.T50 }},
	{"t99_ms", "99 %% knew the %s after (ms)", 1, func(s *scenario.Spread) float64 { return s.T99 }},
	{"t100_ms", "all knew the %s after (ms)", 1, func(s *scenario.Spread) float64 { return s.T100 }},
	{"staleness_mean_ms", "a node knew the %s after, on average (ms)", 1, func(s *scenario.Spread) float64 { return s.Mean }},
	{"coverage_700ms", "share that knew the %s within 0.7 s", 5, coverage(700 * time.Millisecond)},
	{"coverage_5s", "share that knew the %s within 5 s", 5, coverage(5 * time.Second)},
	{"copies_per_node", "copies of the %s sent per live node", 3, func(s *scenario.Spread) float64 { return s.Copies }},
	{"payload_bytes_per_node", "bytes of these copies per live node", 1, func(s *scenario.Spread) float64 { return s.PayloadBytes }},
	{"control_bytes_per_node", "other bytes until all knew, per live node", 1, func(s *scenario.Spread) float64 { return s.ControlBytes }},
	{"control_messages_per_node", "protocol messages until then, per live node", 2, func(s *scenario.Spread) float64 { return s.ControlMessages }},
	{"max_egress_bytes", "most bytes that one node sent until then", 0, func(s *scenario.Spread) float64 { return float64(s.MaxEgress) }},
}

func coverage(d time.Duration) func(*scenario.Spread) float64 {
	return func(s *scenario.Spread) float64 { return s.Coverage(d) }
}

// messageQuantities are the further figures of messages.
var messageQuantities = []quantity{
	about("events", "messages", 0, func(e *scenario.Broadcast) float64 { return float64(e.Count) }),
	about("refused", "messages that their origin refused", 0, func(e *scenario.Broadcast) float64 { return float64(e.Refused) }),
	about("missed", "messages that did not reach a node", 0, func(e *scenario.Broadcast) float64 { return float64(e.Missed) }),
	about("last_hop", "hops to the last node", 0, func(e *scenario.Broadcast) float64 { return float64(e.LastHop) }),
	about("redelegations", "spans given to another delegate", 0, func(e *scenario.Broadcast) float64 { return float64(e.Redelegations) }),
	about("repaired", "deliveries that had to be asked for", 0, func(e *scenario.Broadcast) float64 { return float64(e.Repaired) }),
	about("receipt_reached", "receipt: nodes reached", 0, func(e *scenario.Broadcast) float64 { return float64(e.ReceiptReached) }),
	about("receipt_live", "receipt: nodes that the origin listed as alive", 0, func(e *scenario.Broadcast) float64 { return float64(e.ReceiptLive) }),
	about("receipt_ms", "receipt: done after (ms)", 1, func(e *scenario.Broadcast) float64 { return e.ReceiptTime }),
}

// about returns a figure of messages.
func about(field, label string, decimals int, of func(*scenario.Broadcast) float64) quantity {
	return quantity{field, label, decimals, within(func(r *scenario.Result) *scenario.Broadcast { return r.Events }, of)}
}

var writeCount = quantity{"writes", "writes", 0, within(writesOf, func(s *scenario.Spread) float64 { return float64(s.Count) })}

// within returns a figure of a part of a result; NaN for a run without that part.
func within[T any](part func(*scenario.Result) *T, of func(*T) float64) func(*scenario.Result) float64 {
	return func(r *scenario.Result) float64 {
		if p := part(r); p != nil {
			return of(p)
		}
		return math.NaN()
	}
}

// writePrefix sets figures of writes apart from those of messages, if there are both.
const writePrefix = "write_"

// spreadQuantities returns the measures of the messages or writes of a run.
func spreadQuantities(prefix, what string, find func(*scenario.Result) *scenario.Spread) []quantity {
	var all []quantity
	for _, m := range measures {
		label := strings.ReplaceAll(strings.ReplaceAll(m.label, "%s", what), "%%", "%")
		all = append(all, quantity{prefix + m.field, label, m.decimals, within(find, m.of)})
	}
	return all
}

func messagesOf(r *scenario.Result) *scenario.Spread {
	if r.Events == nil {
		return nil
	}
	return &r.Events.Spread
}

func writesOf(r *scenario.Result) *scenario.Spread { return r.Writes }

func positive(d time.Duration) float64 {
	if d <= 0 {
		return math.NaN()
	}
	return d.Seconds()
}

// applicable returns the quantities that results have.
func applicable(results []*scenario.Result) []quantity {
	all := slices.Clone(quantities)
	prefix := ""
	if slices.ContainsFunc(results, func(r *scenario.Result) bool { return r.Events != nil }) {
		all = append(append(all, spreadQuantities("", "message", messagesOf)...), messageQuantities...)
		prefix = writePrefix
	}
	if slices.ContainsFunc(results, func(r *scenario.Result) bool { return r.Writes != nil }) {
		all = append(append(all, writeCount), spreadQuantities(prefix, "write", writesOf)...)
	}
	return append(all, lastQuantity)
}

// over returns the values of a quantity in many runs, ascending. A run without a value counts as
// infinite: the slowest.
func (q *quantity) over(results []*scenario.Result) []float64 {
	var values []float64
	for _, r := range results {
		v := q.of(r)
		if math.IsNaN(v) {
			v = math.Inf(1)
		}
		values = append(values, v)
	}
	slices.Sort(values)
	return values
}

// quantile returns the nearest rank of sorted values (the least for 0).
func quantile(sorted []float64, share float64) float64 {
	k := int(math.Ceil(share * float64(len(sorted))))
	return sorted[min(max(k, 1), len(sorted))-1]
}
