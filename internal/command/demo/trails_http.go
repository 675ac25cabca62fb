package demo

import (
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/frontend/trace"
)

// trailHead is a trail in the list that the page polls.
type trailHead struct {
	ID      int        `json:"id"`
	Kind    trace.Kind `json:"kind"`
	Title   string     `json:"title"`
	Time    time.Time  `json:"time"`
	Reached int        `json:"reached"` // nodes that have the news
	Lost    int        `json:"lost"`    // copies that did not arrive
	Missing []string   `json:"missing"` // running nodes that lack the news, and can still get it
	Ending  string     `json:"ending"`  // why the news no longer spreads; empty while it is current
	Refuted bool       `json:"refuted"`
}

// trailBody is all that the page draws of a trail. It names nodes by their names.
type trailBody struct {
	trailHead
	Summary string      `json:"summary"`
	Steps   []trailStep `json:"steps"`  // in the order of time
	Losses  []trailStep `json:"losses"` // likewise
}

type trailStep struct {
	From    string    `json:"from,omitempty"`
	To      string    `json:"to"`
	Way     trace.Way `json:"way,omitempty"`
	AfterMS float64   `json:"after_ms"`
}

func (c *cluster) headOf(t *trail, o outlook) trailHead {
	return trailHead{t.id, t.news.Kind, t.title, t.began, len(t.steps), len(t.lost), namesOf(o.missing, c.nameAt), o.ending, o.refuted}
}

// heads lists the trails, the oldest first.
func (c *cluster) heads() []trailHead {
	heads, now := []trailHead{}, c.circumstances()
	c.trails.read(func(all []*trail) {
		for _, t := range all {
			heads = append(heads, c.headOf(t, now.outlookOf(t, all)))
		}
	})
	return heads
}

// body returns a trail; nil if it is not kept.
func (c *cluster) body(id int) (body *trailBody) {
	now := c.circumstances()
	stepOf := func(from, to int, way trace.Way, after time.Duration) trailStep {
		s := trailStep{To: c.nameAt(to), Way: way, AfterMS: float64(after.Microseconds()) / 1000}
		if from != nobody {
			s.From = c.nameAt(from)
		}
		return s
	}
	c.trails.read(func(all []*trail) {
		for _, t := range all {
			if t.id != id {
				continue
			}
			o := now.outlookOf(t, all)
			body = &trailBody{trailHead: c.headOf(t, o), Summary: strings.Join(t.describe(c.nameAt, o), " "), Losses: []trailStep{}}
			for _, s := range t.steps {
				body.Steps = append(body.Steps, stepOf(s.from, s.node, s.way, s.after))
			}
			for _, l := range t.lost {
				body.Losses = append(body.Losses, stepOf(l.from, l.to, "", l.after))
			}
		}
	})
	return body
}

func (p *page) serveTrail(w http.ResponseWriter, r *http.Request) {
	id, _ := strconv.Atoi(r.PathValue("id")) // no trail has the ID 0
	if body := p.cluster.body(id); body != nil {
		answer(w, http.StatusOK, body)
		return
	}
	answer(w, http.StatusNotFound, api.Problem{Error: "this news is no longer kept", Reason: api.ReasonNotFound})
}
