package overload

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"html"
	"io"
	"math"
	"slices"
	"strings"

	"github.com/hearsay-gossip/hearsay/internal/lab/harness"
)

// The layout of a panel, in pixels. Its axes have a margin on all sides.
const (
	panelWidth, panelHeight = 440, 340
	axisLeft, axisRight     = 70, 420
	axisTop, axisBottom     = 40, 260
)

// styles tell the systems apart without color, too. The colors are those of Okabe and Ito.
var styles = map[string]string{
	"hearsay":    `stroke="#0072b2" stroke-width="3"`,
	"other":      `stroke="#56b4e9" stroke-width="2" stroke-dasharray="10 3 2 3"`,
	"memberlist": `stroke="#d55e00" stroke-width="2" stroke-dasharray="7 4"`,
	"consul":     `stroke="#009e73" stroke-width="2" stroke-dasharray="2 3"`,
}

// panel has the runs of one case and size.
type panel struct {
	job     harness.Job // without run and system
	systems []string
	runs    map[string][]harness.Figures
}

// Plot returns an SVG of useful deliveries against the load, for the results that -keep has written.
// It has a panel for each case and size, and shows the median of several runs. other labels that system.
func Plot(results io.Reader, other string) (string, error) {
	panels, err := readPanels(results)
	if err != nil {
		return "", err
	}
	labels := map[string]string{"other": other, "consul": "Consul"}
	var svg strings.Builder
	fmt.Fprintf(&svg, `<svg xmlns="http://www.w3.org/2000/svg" width="%d" height="%d" font-family="sans-serif" font-size="12">`+"\n", len(panels)*panelWidth, panelHeight)
	svg.WriteString("<title>Useful deliveries against the offered load</title>\n" + `<rect width="100%" height="100%" fill="white"/>` + "\n")
	for i, p := range panels {
		fmt.Fprintf(&svg, `<g transform="translate(%d)">`+"\n", i*panelWidth)
		p.draw(&svg, labels)
		svg.WriteString("</g>\n")
	}
	return svg.String() + "</svg>\n", nil
}

func readPanels(results io.Reader) (panels []*panel, err error) {
	for lines := json.NewDecoder(results); lines.More(); {
		var r struct {
			harness.Job
			Figures harness.Figures `json:"figures"`
		}
		if err := lines.Decode(&r); err != nil {
			return nil, fmt.Errorf("read results: %w", err)
		}
		if math.IsNaN(r.Figures.Get(figureOffered)) {
			continue // of another workload
		}
		job := harness.Job{Case: r.Case, Nodes: r.Nodes}
		i := slices.IndexFunc(panels, func(p *panel) bool { return p.job == job })
		if i < 0 {
			i, panels = len(panels), append(panels, &panel{job: job, runs: make(map[string][]harness.Figures)})
		}
		p := panels[i]
		if p.runs[r.System] == nil {
			p.systems = append(p.systems, r.System)
		}
		p.runs[r.System] = append(p.runs[r.System], r.Figures)
	}
	if len(panels) == 0 {
		return nil, errors.New("read results: none is of the workload overload")
	}
	return panels, nil
}

func (p *panel) median(system, figure string) float64 {
	var values []float64
	for _, f := range p.runs[system] {
		values = append(values, f.Get(figure))
	}
	slices.Sort(values)
	return (values[(len(values)-1)/2] + values[len(values)/2]) / 2
}

// scale returns a round distance of grid lines, and how many of them reach the highest value.
func (p *panel) scale() (tick float64, ticks int) {
	highest := 5.0
	for _, system := range p.systems {
		for _, load := range loads {
			highest = max(highest, p.median(system, figureUseful(load)))
		}
	}
	power := math.Pow(10, math.Floor(math.Log10(highest/5)))
	for _, factor := range []float64{1, 2, 5, 10} {
		if tick = factor * power; highest <= 6*tick {
			break
		}
	}
	return tick, int(math.Ceil(highest / tick))
}

func (p *panel) draw(svg io.Writer, labels map[string]string) {
	tick, ticks := p.scale()
	top, last := tick*float64(ticks), loads[len(loads)-1]
	x := func(load float64) float64 { return axisLeft + (axisRight-axisLeft)*load/last }
	y := func(useful float64) float64 { return axisBottom - (axisBottom-axisTop)*useful/top }
	text := func(x, y float64, anchor, words string) {
		fmt.Fprintf(svg, `<text x="%.0f" y="%.0f" text-anchor="%s">%s</text>`+"\n", x, y, anchor, html.EscapeString(words))
	}
	line := func(style string, points ...float64) {
		fmt.Fprintf(svg, `<polyline fill="none" %s points="%s"/>`+"\n", style, strings.Trim(fmt.Sprintf("%.1f", points), "[]"))
	}

	limit := map[string]string{caseLink: "on a shared link", caseCPU: "with a CPU quota each"}[p.job.Case]
	text(x(last/2), axisTop-18, "middle", fmt.Sprintf("Useful deliveries a second: %d nodes %s", p.job.Nodes, limit))
	for i := range ticks + 1 {
		value := tick * float64(i)
		line(`stroke="#ddd"`, axisLeft, y(value), axisRight, y(value))
		text(axisLeft-8, y(value)+4, "end", fmt.Sprintf("%.0f", value))
	}
	for load := 0.0; load <= last; load += 0.5 {
		text(x(load), axisBottom+18, "middle", fmt.Sprint(load))
	}
	text(x(last/2), axisBottom+38, "middle", "offered load, as a multiple of the capacity")

	for i, system := range p.systems {
		var points []float64
		for _, load := range loads {
			points = append(points, x(load), y(p.median(system, figureUseful(load))))
		}
		line(styles[system], points...)
		left := 20 + 104*float64(i)
		line(styles[system], left, panelHeight-18, left+24, panelHeight-18)
		text(left+28, panelHeight-14, "start", cmp.Or(labels[system], system))
	}
}
