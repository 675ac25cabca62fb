package main

import (
	"fmt"
	"runtime"
	"slices"
	"strings"

	"github.com/hearsay-gossip/hearsay/internal/command/benchcluster"
)

// report is what -json prints.
type report struct {
	Go         string   `json:"go"`
	OS         string   `json:"os"`
	Arch       string   `json:"arch"`
	Memberlist string   `json:"memberlist"` // version
	Seed       uint64   `json:"seed"`
	Table      []line   `json:"table"`
	Trials     []result `json:"trials"`
}

// line is one figure of one fault, side by side.
type line struct {
	Row   string `json:"row"`
	Label string `json:"variant,omitempty"`
	Nodes int    `json:"nodes"`
	Name  string `json:"figure"`
	// Trials has the number of trials of each system that was measured, Systems the summaries of
	// their figures.
	Trials  map[string]int     `json:"trials"`
	Systems map[string]summary `json:"systems"`
}

func newReport(p plan, results []result) report {
	return report{
		Go: runtime.Version(), OS: runtime.GOOS, Arch: runtime.GOARCH,
		Memberlist: benchcluster.Version("github.com/hashicorp/memberlist"),
		Seed:       p.seed, Table: lines(p, results), Trials: results,
	}
}

// lines puts the trials of both systems together.
func lines(p plan, results []result) []line {
	var list []line
	for _, r := range p.rows {
		for _, label := range r.labels() {
			for _, s := range p.sizes(r) {
				figures, trials := make(map[string][]figure), make(map[string]int)
				var all []figure
				for _, t := range results {
					if t.Row == r.name && t.Label == label && t.Nodes == s.nodes {
						trials[t.System]++
						figures[t.System] = append(figures[t.System], t.Figures...)
						all = append(all, t.Figures...)
					}
				}
				for _, f := range names(all) {
					l := line{Row: r.name, Label: label, Nodes: s.nodes, Trials: trials, Name: f.Name, Systems: make(map[string]summary)}
					for system, of := range figures {
						l.Systems[system] = summarize(f.Kind, f.Name, of)
					}
					list = append(list, l)
				}
			}
		}
	}
	return list
}

// legend explains cells.
const legend = `
Seconds: median / 99th percentile / largest of the trials (nearest rank: the
99th percentile of fewer than 100 is the largest). FP, leave events about nodes
without a fault, and other counts: the sum of all trials (smallest–largest
trial); FP−: at observers without a fault. Others: mean (smallest–largest).
`

// markdown returns the table for people.
func markdown(p plan, results []result) string {
	var out strings.Builder
	cells := append([]string{"fault", "nodes", "trials", "figure"}, p.systems...)
	writeRow(&out, cells)
	writeRow(&out, []string{"---", "---:", "---:", "---", strings.Repeat("---: | ", len(p.systems)-1) + "---:"})
	previous := ""
	for _, l := range lines(p, results) {
		head := []string{strings.TrimSpace(l.Row + " " + l.Label), fmt.Sprint(l.Nodes), l.trials(p.systems)}
		if id := strings.Join(head, " "); id == previous {
			head = []string{"", "", ""}
		} else {
			previous = id
		}
		cells := append(head, unit(l))
		for _, system := range p.systems {
			cells = append(cells, l.Systems[system].String())
		}
		writeRow(&out, cells)
	}
	out.WriteString(legend)
	return out.String()
}

// trials returns the number of trials, of each column if they differ.
func (l line) trials(systems []string) string {
	var counts []string
	for _, system := range systems {
		counts = append(counts, fmt.Sprint(l.Trials[system]))
	}
	if len(slices.Compact(slices.Clone(counts))) == 1 {
		return counts[0]
	}
	return strings.Join(counts, ", ")
}

// unit returns the name of a figure, with its unit if it is a time.
func unit(l line) string {
	for _, s := range l.Systems {
		if s.Kind == seconds {
			return l.Name + ", s"
		}
	}
	return l.Name
}

func writeRow(out *strings.Builder, cells []string) {
	out.WriteString("| " + strings.Join(cells, " | ") + " |\n")
}
