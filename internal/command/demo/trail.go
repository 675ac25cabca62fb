package demo

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/command/tabular"
	"github.com/hearsay-gossip/hearsay/internal/frontend/trace"
)

// trail is who told whom one piece of news. Nodes are known by their index.
type trail struct {
	id      int // from 1
	news    trace.News
	title   string
	entry   entry // that an update writes
	began   time.Time
	changed time.Time   // when the last node learnt it
	steps   []step      // in the order of time; one for each node that has learnt it
	lost    []loss      // copies for nodes that did not have it yet
	at      map[int]int // by node: the index of its step
	// heard is when each node last learnt the news. A node that is restarted loses it, and may learn it again.
	heard map[int]time.Time
}

// step says how the news came to a node.
type step struct {
	node  int
	from  int // nobody: the node is an origin, or its sender is not known
	way   trace.Way
	hops  int
	after time.Duration
}

// nobody stands for no node.
const nobody = -1

// loss is a copy that did not arrive.
type loss struct {
	from, to int
	after    time.Duration
}

// add notes that a node has learnt the news, unless it had before. A sender that has not reported
// the news itself has only supplied evidence, as a witness does.
func (t *trail) add(node, from int, way trace.Way, when time.Time) {
	if t.has(node) {
		return
	}
	s := step{node: node, from: nobody, way: way, after: max(when.Sub(t.began), 0)}
	switch {
	case t.has(from):
		s.from, s.hops = from, t.steps[t.at[from]].hops+1
	case len(t.steps) > 0 && t.news.Kind.Update(): // held back until an exchange was complete
		s.way = trace.AntiEntropy
	default:
		s.way = trace.Own
	}
	t.at[node], t.steps, t.changed = len(t.steps), append(t.steps, s), when
}

func (t *trail) has(node int) bool {
	_, ok := t.at[node]
	return ok
}

// path returns the nodes over which the news came to one that has it, that node last.
func (t *trail) path(node int) []int {
	var path []int
	for ; node != nobody; node = t.steps[t.at[node]].from {
		path = append(path, node)
	}
	slices.Reverse(path)
	return path
}

// describe says in sentences how the news spread, and what is still to come.
func (t *trail) describe(name func(int) string, o outlook) []string {
	missing := len(o.missing)
	sentences := []string{t.shape(name, missing == 0 && o.ending == ""), t.repairs(), t.lastStep(name), o.ending}
	switch {
	case missing == 1:
		sentences = append(sentences, "1 running node has not heard it.")
	case missing > 1:
		sentences = append(sentences, fmt.Sprintf("%d running nodes have not heard it.", missing))
	}
	return slices.DeleteFunc(sentences, func(s string) bool { return s == "" })
}

// shape says whether the news went directly to all, or from peer to peer.
func (t *trail) shape(name func(int) string, hasReachedAll bool) string {
	origins, direct, passed := 0, 0, 0
	relays := make(map[int]bool)
	for _, s := range t.steps {
		switch {
		case s.way == trace.Own:
			origins++
		case s.hops == 1:
			direct++
		case s.hops > 1:
			passed++
			relays[s.from] = true
		}
	}
	origin := name(t.steps[0].node)
	switch {
	case !t.news.Kind.Update():
		if origins > 1 {
			origin += " and " + tabular.Plural(origins-1, "other node")
		}
		text := origin + " detected it first."
		if direct+passed > 0 {
			text += fmt.Sprintf(" %s heard it by gossip, from peer to peer.", tabular.Plural(direct+passed, "node"))
		}
		return text
	case direct == 0:
		return ""
	case passed > 0:
		return fmt.Sprintf("%s told %s. The other %d received it from peer to peer, passed on by %s.", origin, tabular.Plural(direct, "node"), passed, tabular.Plural(len(relays), "node"))
	case hasReachedAll && direct > 1:
		return fmt.Sprintf("%s told all %d other nodes directly, because a cluster this small needs no relays.", origin, direct)
	}
	return fmt.Sprintf("%s told %s directly.", origin, tabular.Plural(direct, "node"))
}

// repairs says what was lost, and how nodes got the news all the same.
func (t *trail) repairs() string {
	failed := make(map[int]bool)
	for _, l := range t.lost {
		failed[l.to] = true
	}
	var again, pulled, compared int
	for _, s := range t.steps {
		switch {
		case s.way == trace.Pull:
			pulled++
		case s.way == trace.AntiEntropy:
			compared++
		case failed[s.node]:
			again++
		}
	}
	var parts, ways []string
	if len(t.lost) > 0 {
		parts = append(parts, tabular.Plural(len(t.lost), "packet")+" did not arrive.")
	}
	for _, way := range []struct {
		nodes int
		how   string
	}{{again, "when it was sent again"}, {pulled, "by asking a peer for it"}, {compared, "by comparing state with a peer (anti-entropy)"}} {
		if way.nodes > 0 {
			ways = append(ways, tabular.Plural(way.nodes, "node")+" got it "+way.how)
		}
	}
	if len(ways) > 0 {
		parts = append(parts, strings.Join(ways, ", ")+".")
	}
	return strings.Join(parts, " ")
}

// lastStep says how the news came to the node that got it last.
func (t *trail) lastStep(name func(int) string) string {
	last := t.steps[len(t.steps)-1]
	if len(t.steps) == 1 {
		return ""
	}
	text := fmt.Sprintf("The last node reached was %s, after %s", name(last.node), span(last.after.Seconds()))
	if last.from == nobody {
		return text + "."
	}
	return text + ": " + strings.Join(namesOf(t.path(last.node), name), " → ") + "."
}

// tellers returns a line for each node that told others, such as "ada → bob, cleo", with the time at
// which it had the news itself.
func (t *trail) tellers(name func(int) string) []line {
	told := make(map[int][]int)
	for _, s := range t.steps {
		told[s.from] = append(told[s.from], s.node)
	}
	var lines []line
	for _, s := range t.steps {
		if nodes := told[s.node]; len(nodes) > 0 {
			lines = append(lines, line{s.after.Seconds(), fmt.Sprintf("hop %d: %s → %s", s.hops+1, name(s.node), strings.Join(namesOf(nodes, name), ", "))})
		}
	}
	return lines
}

func namesOf(nodes []int, name func(int) string) []string {
	all := make([]string, len(nodes))
	for k, i := range nodes {
		all[k] = name(i)
	}
	return all
}
