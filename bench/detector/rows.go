package detector

import (
	"fmt"
	"slices"
	"time"
)

// row is one fault, with the sizes of the clusters that it is tried on and the number of trials.
type row struct {
	name     string
	script   func(*world, variant)
	variants []variant
	// cycle says that the trials go through the variants, and are reported together.
	cycle bool
	// compress: memberlist compresses, as by default. It costs much processor
	// time and changes nothing but bytes.
	compress bool
	// fast says that both systems are tuned to detect early.
	fast        bool
	full, quick []size
}

// size is how large a cluster is, and how often a row is played to it: each variant,
// or all of them in a row that cycles. memberlist takes up to a hundred times as long.
type size struct{ nodes, theirs, trials int }

// of returns the trials of a system.
func (s size) of(system string) int {
	if system == sysMemberlist {
		return s.theirs
	}
	return s.trials
}

// variant is one strength of a fault. Each row takes what it needs.
type variant struct {
	label         string
	share         float64
	span, between time.Duration
	members       int
}

// rows returns all rows, in the order of the table.
func rows() []row {
	return []row{
		{
			name: "crash", script: crash,
			full: []size{{32, 30, 100}, {128, 30, 100}, {1000, 3, 10}}, quick: []size{{32, 5, 20}, {128, 5, 20}, {1000, 1, 3}},
		},
		{
			name: "pair", script: pair,
			full: []size{{2, 30, 100}}, quick: []size{{2, 10, 20}},
		},
		{
			name: "many", script: many,
			full: []size{{128, 10, 30}}, quick: []size{{128, 1, 5}},
		},
		{
			name: "fast", script: crash, fast: true,
			full: []size{{128, 30, 100}}, quick: []size{{128, 3, 20}},
		},
		{
			name: "cut", script: cut,
			variants: seconds(10, 20, 30, 60, 120, 300),
			full:     []size{{64, 5, 100}}, quick: []size{{64, 1, 17}},
		},
		{
			name: "alone", script: alone,
			variants: seconds(20, 45, 120),
			full:     []size{{64, 5, 100}}, quick: []size{{64, 1, 10}},
		},
		{
			name: "egress", script: egress,
			variants: shares(80, 90),
			full:     []size{{128, 10, 30}}, quick: []size{{128, 1, 5}},
		},
		{
			name: "ingress", script: ingress,
			variants: shares(80, 100),
			full:     []size{{128, 10, 30}}, quick: []size{{128, 1, 5}},
		},
		{
			name: "loss", script: loss,
			variants: shares(10, 20, 30),
			full:     []size{{128, 3, 30}}, quick: []size{{128, 1, 5}},
		},
		{
			name: "interval", script: interval,
			variants: intervals(), cycle: true,
			full: []size{{128, 36, 120}}, quick: []size{{128, 12, 12}},
		},
		{
			name: "hasty", script: interval, fast: true,
			variants: intervals(), cycle: true,
			full: []size{{128, 36, 120}}, quick: []size{{128, 3, 12}},
		},
		{
			name: "freeze", script: freeze,
			variants: seconds(1, 5, 15, 60, 120),
			full:     []size{{128, 10, 30}}, quick: []size{{128, 1, 5}},
		},
		{
			name: "restart", script: restart,
			full: []size{{128, 10, 30}, {1000, 1, 3}}, quick: []size{{128, 1, 5}},
		},
		{
			name: "storm", script: storm,
			full: []size{{64, 100, 100}, {1000, 1, 3}}, quick: []size{{64, 10, 100}, {1000, 0, 1}},
		},
		{
			name: "trickle", script: trickle,
			full: []size{{32, 50, 100}, {64, 50, 100}, {99, 50, 100}, {128, 50, 100}}, quick: []size{{64, 6, 20}},
		},
		{
			name: "idle", script: idle, compress: true,
			full: []size{{32, 1, 1}, {128, 1, 1}, {1000, 1, 1}}, quick: []size{{128, 1, 1}, {1000, 0, 1}},
		},
	}
}

// rowNames lists all rows.
func rowNames() []string {
	var list []string
	for _, r := range rows() {
		list = append(list, r.name)
	}
	return list
}

// rowOf returns a row by its name.
func rowOf(name string) (row, bool) {
	list := rows()
	i := slices.IndexFunc(list, func(r row) bool { return r.name == name })
	if i < 0 {
		return row{}, false
	}
	return list[i], true
}

// labels returns the labels under which the variants of a row are reported: "" if there are none,
// or if all are reported together.
func (r row) labels() []string {
	if r.cycle || len(r.variants) == 0 {
		return []string{""}
	}
	var list []string
	for _, v := range r.variants {
		list = append(list, v.label)
	}
	return list
}

// variant returns the variant of a trial, counted from 0.
func (r row) variant(label string, trial int) variant {
	if r.cycle {
		return r.variants[trial%len(r.variants)]
	}
	for _, v := range r.variants {
		if v.label == label {
			return v
		}
	}
	return variant{}
}

func seconds(of ...int) []variant {
	var list []variant
	for _, n := range of {
		d := time.Duration(n) * time.Second
		list = append(list, variant{label: d.String(), span: d})
	}
	return list
}

func shares(of ...int) []variant {
	var list []variant
	for _, percent := range of {
		list = append(list, variant{label: fmt.Sprintf("%d %%", percent), share: float64(percent) / 100})
	}
	return list
}

// intervals returns the twelve runs of the experiment: few and many members, holds of
// about once and twice the shortest suspicion, short and long relief.
func intervals() []variant {
	var list []variant
	for _, c := range []int{4, 16, 32} {
		for _, d := range []time.Duration{16_384 * time.Millisecond, 32_768 * time.Millisecond} {
			for _, i := range []time.Duration{64 * time.Millisecond, 1024 * time.Millisecond} {
				list = append(list, variant{members: c, span: d, between: i})
			}
		}
	}
	return list
}
