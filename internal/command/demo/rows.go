package demo

import (
	"fmt"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/frontend/sharding"
	"github.com/hearsay-gossip/hearsay/member"
)

// row is one thing that happened, as seen by all: many notices of one kind
// about one subject.
type row struct {
	subject
	about    int // the node of the subject
	first    int // the node that noticed first
	from, to time.Time
	nodes    map[int]bool // the nodes that noticed
	written  bool         // by settle
}

// others says how many more noticed, and within what time; empty if nobody did.
func (r *row) others() string {
	if n := len(r.nodes) - 1; n > 0 {
		return fmt.Sprintf("%d within %s", n, span(seconds(r.from, r.to)))
	}
	return ""
}

// subject is what a row is about.
type subject struct {
	kind hearsay.EventKind
	id   member.NodeID
	key  string // of metadata
}

const (
	// rowGap ends a row: what is noticed later is another occurrence. Verdicts
	// of different nodes about one crash are at most about as far apart.
	rowGap = 5 * time.Second
	// rowsMax is as many as a large terminal shows, and a few more.
	rowsMax = 200
)

// rows gathers notices.
type rows struct {
	all  []*row
	open map[subject]*row
}

func newRows() *rows { return &rows{open: make(map[subject]*row)} }

// take adds notices about the nodes of a frame.
func (r *rows) take(fresh []notice, f *frame, find func(member.NodeID) (int, bool)) {
	for _, n := range fresh {
		if about, ours := find(n.event.Member.ID); ours {
			r.add(n, about, f.nodes[n.node].began.After(f.nodes[about].began))
		}
	}
}

// add takes a notice about a node, and skips unimportant ones. newcomer: the node that noticed was
// started after the one that it is about.
func (r *rows) add(n notice, about int, newcomer bool) {
	e := &n.event
	if _, told := words[e.Kind]; !told {
		return
	}
	switch e.Kind {
	case hearsay.MetaSet:
		if strings.HasPrefix(e.Key, "hearsay/") || strings.HasPrefix(e.Key, sharding.KeyPrefix) {
			return // what agents and the holders of a map tell each other
		}
	case hearsay.Left:
		if e.Member.Self {
			return // its own goodbye
		}
	case hearsay.Joined:
		if newcomer {
			return // the news is that the other one joined
		}
	}
	s := subject{e.Kind, e.Member.ID, e.Key}
	if o := r.open[s]; o != nil && !o.nodes[n.node] && e.Time.Sub(o.to) < rowGap {
		o.nodes[n.node] = true
		if e.Time.Before(o.from) {
			o.first, o.from = n.node, e.Time
		}
		if e.Time.After(o.to) {
			o.to = e.Time
		}
		return
	}
	fresh := &row{subject: s, about: about, first: n.node, from: e.Time, to: e.Time, nodes: map[int]bool{n.node: true}}
	r.open[s] = fresh
	if len(r.all) == rowsMax {
		oldest := r.all[0]
		if r.open[oldest.subject] == oldest {
			delete(r.open, oldest.subject)
		}
		r.all = r.all[1:]
	}
	r.all = append(r.all, fresh)
}

// last returns up to n rows, the latest last.
func (r *rows) last(n int) []*row { return r.all[max(len(r.all)-max(n, 0), 0):] }

// settle calls write with the rows that have got nothing new since a time, once each.
func (r *rows) settle(before time.Time, write func(*row)) {
	for _, row := range r.all {
		if !row.written && row.to.Before(before) {
			row.written = true
			write(row)
		}
	}
}
