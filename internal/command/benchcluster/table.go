package benchcluster

import (
	"fmt"
	"io"
	"strings"
	"text/tabwriter"
)

// Metric is one figure of a [Result] that can be compared between libraries.
type Metric struct {
	Name    string // the JSON name of the field
	Unit    string
	Meaning string // empty: the name says it
	Digits  int    // after the point, in a table
	Value   func(Result) float64
}

// Metrics lists every comparable figure, in the order of a table: lower is
// better for each of them. The caller owns the slice.
func Metrics() []Metric {
	return []Metric{
		{"full_s", "s", "until every node lists all others", 3, func(r Result) float64 { return r.FullSeconds }},
		{"false_deaths", "", "live nodes that were declared dead", 0, func(r Result) float64 { return float64(r.FalseDeaths) }},
		{"crash_s", "s", "until all know that one was killed", 3, func(r Result) float64 { return r.CrashSeconds }},
		{"join_cpu_s", "s", "CPU time of the join", 3, func(r Result) float64 { return r.JoinCPUSeconds }},
		{"join_packets_per_node", "", "packets of the join", 1, func(r Result) float64 { return r.JoinPacketsPerNode }},
		{"join_bytes_per_node", "B", "their bytes", 0, func(r Result) float64 { return r.JoinBytesPerNode }},
		{"join_stream_bytes_per_node", "B", "bytes over TCP in the join", 0, func(r Result) float64 { return r.JoinStreamBytesPerNode }},
		{"packets_per_node_s", "/s", "idle packets", 2, func(r Result) float64 { return r.PacketsPerNodeSecond }},
		{"bytes_per_node_s", "B/s", "their bytes", 1, func(r Result) float64 { return r.BytesPerNodeSecond }},
		{"stream_bytes_per_node_s", "B/s", "idle TCP bytes", 1, func(r Result) float64 { return r.StreamBytesPerNodeSecond }},
		{"allocs_per_packet", "", "idle allocations per packet", 1, func(r Result) float64 { return r.AllocsPerPacket }},
		{"alloc_bytes_per_packet", "B", "their bytes", 0, func(r Result) float64 { return r.AllocBytesPerPacket }},
		{"cpu_us_per_node_s", "µs/s", "idle CPU time", 0, func(r Result) float64 { return r.CPUMicrosPerNodeSecond }},
		{"heap_bytes_per_node", "B", "memory in use", 0, func(r Result) float64 { return r.HeapBytesPerNode }},
		{"goroutines_per_node", "", "", 1, func(r Result) float64 { return r.GoroutinesPerNode }},
		{"rss_bytes", "B", "memory of the whole process", 0, func(r Result) float64 { return float64(r.RSSBytes) }},
	}
}

// WriteTable prints a result, with the meaning of each figure behind it.
func WriteTable(w io.Writer, r Result) error {
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0) // keeps its first error for Flush
	full := 0
	if r.FullOK {
		full = 1
	}
	fmt.Fprintf(table, "%d nodes\t%s %s\nfull views, runs\t%d of 1\n", r.Nodes, r.Library, r.Version, full)
	for _, m := range Metrics() {
		line := fmt.Sprintf("%s\t%.*f\t%s", strings.TrimSuffix(m.Name+", "+m.Unit, ", "), m.Digits, m.Value(r), m.Meaning)
		fmt.Fprintln(table, strings.TrimSuffix(line, "\t"))
	}
	if r.Note != "" {
		fmt.Fprintf(table, "\n%s\n", r.Note)
	}
	return table.Flush()
}
