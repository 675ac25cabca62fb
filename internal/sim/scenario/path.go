package scenario

import (
	"time"

	"github.com/hearsay-gossip/hearsay/sim"
)

// pathChange sets one property of the paths between nodes, and leaves the others as they are.
type pathChange struct {
	word  string
	field func(*sim.Path) *time.Duration
	value time.Duration
	links *pair // nil: all
	forTime
}

// pathMax bounds the durations of a path. No packet lives longer.
const pathMax = time.Minute

func readPath(word string, field func(*sim.Path) *time.Duration) func(*parser) action {
	return func(p *parser) action {
		column := p.column()
		a := &pathChange{word: word, field: field, value: p.duration("a duration")}
		if p.err == nil && a.value > pathMax {
			p.failAt(column, "%s wants a duration of at most 1m", word)
		}
		if len(p.tokens) > 0 && p.tokens[0].text != "for" {
			links := p.sides()
			a.links = &links
		}
		a.forTime = p.lasting()
		return a
	}
}

func (a *pathChange) run(r *runner) {
	from, to, where := sim.Span(0, r.n), sim.Span(0, r.n), ""
	if a.links != nil {
		from, to = a.links.nodes(r)
		where = " " + a.links.describe(from, to)
	}
	set := func(value, lasts time.Duration) {
		r.say("%s %v%s%s", a.word, value, where, suffix(" for ", lasts))
		a.set(r.cluster, from, to, value)
		if a.links != nil && !a.links.oneWay {
			a.set(r.cluster, to, from, value)
		}
	}
	r.faulty()
	set(a.value, a.lasts())
	a.undo(r, func() { set(0, 0) })
}

func (a *pathChange) set(c *sim.Cluster, from, to []int, value time.Duration) {
	for _, i := range from {
		for _, k := range to {
			path := c.Path(i, k)
			*a.field(&path) = value
			c.SetPath([]int{i}, []int{k}, path)
		}
	}
}
