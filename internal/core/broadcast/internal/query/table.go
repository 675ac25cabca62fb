// Package query keeps track of the queries that still accept answers.
package query

import (
	"slices"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/broadcast/internal/drop"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// Table holds the queries that this node has asked, and those that it may answer. Answers are retransmitted, and an
// application may ask faster than its queries time out, so the table has to filter duplicates and bound its memory.
//
// Each answer is accepted at most once, and only before its query ends. The table holds a limited number of queries of
// each kind. It never evicts a query of this node while an expected member has yet to answer.
type Table struct {
	limit  int
	drops  *drop.Counts
	asking pendings // queries of this node
	asked  pendings // queries that this node may answer; its own may be among them
}

// answersMax bounds the answers that one query accepts: several from each member of a large
// cluster.
const answersMax = 1 << 16

// NewTable returns a table for up to limit queries of each kind. It counts what it discards in drops.
func NewTable(limit int, drops *drop.Counts) Table { return Table{limit: limit, drops: drops} }

// Len returns how many queries of this node are open, and how many queries it may answer.
func (t *Table) Len() (asking, asked int) { return t.asking.len(), t.asked.len() }

// Expire forgets the queries whose timeout has passed.
func (t *Table) Expire(now member.Time) {
	t.asked.expire(now)
	t.asking.expire(now)
}

// MakeRoom reports whether this node may ask another query. If the table is full, it ends the first query that all
// members have answered, and returns the number of that query.
func (t *Table) MakeRoom() (ended uint64, ok bool) {
	if t.asking.len() < t.limit {
		return 0, true
	}
	if q := t.asking.makeRoom(); q != nil {
		return q.Seq, true
	}
	return 0, false
}

// Ask adds a query that this node has sent to a number of live members. The caller has made room for it.
func (t *Table) Ask(id wire.Dot, expires member.Time, f *wire.Filter, live int) {
	t.asking.add(id, expires).expected = most(f, live)
}

// most returns the largest number of members that a filter can match.
func most(f *wire.Filter, live int) int {
	wildcard := slices.ContainsFunc(f.Names, func(name string) bool { return strings.Contains(name, "*") })
	if wildcard || len(f.Names) == 0 {
		return live
	}
	return min(live, len(f.Names))
}

// End ends a query of this node before its timeout.
func (t *Table) End(id wire.Dot) {
	if q := t.asking.byID[id]; q != nil {
		t.asking.end(q)
	}
}

// AcceptAnswer records an answer to a query of this node, and reports whether the application should get it.
// index is that of [wire.Answer].
func (t *Table) AcceptAnswer(now member.Time, id wire.Dot, who member.NodeID, index uint64) bool {
	q := t.asking.find(now, id)
	if q == nil || len(q.taken) >= answersMax {
		t.drops[drop.Answer]++ // it is too late, to an unknown query, or one too many
		return false
	}
	key := answerKey{who, index}
	if _, known := q.taken[key]; known {
		return false
	}
	if q.taken == nil {
		q.taken = make(map[answerKey]struct{})
	}
	q.taken[key] = struct{}{}
	if index == 1 {
		if q.answered++; q.answered == q.expected {
			t.asking.yield(q)
		}
	}
	return true
}

// Receive adds a query that this node may answer for some time. If the table is full, it forgets the oldest such query.
func (t *Table) Receive(now member.Time, id wire.Dot, left time.Duration) {
	t.Expire(now)
	if t.asked.len() >= t.limit {
		t.asked.makeRoom()
		t.drops[drop.Queries]++
	}
	t.asked.yield(t.asked.add(id, now.Add(left)))
}

// NextAnswer returns the index for this node's next answer to a query. It returns false if the query has ended.
func (t *Table) NextAnswer(now member.Time, id wire.Dot) (index uint64, ok bool) {
	q := t.asked.find(now, id)
	if q == nil {
		return 0, false
	}
	q.given++
	return q.given, true
}
