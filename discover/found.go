package discover

import (
	"slices"
	"sync"

	"github.com/hearsay-gossip/hearsay/internal/agent/catalog"
)

// resultsMax bounds the results that are remembered. A program asks for few services, unless it passes on its clients' names.
const resultsMax = 1024

// results remembers what [Services.Find] has returned, since programs call it for each request.
type results struct {
	mu      sync.RWMutex
	byQuery map[string]result
}

// result has the instances that were selected from an answer of the catalog.
type result struct {
	answer *catalog.Answer
	shared []Instance // what callers get
	intact []Instance // a copy of that
}

// isCurrent reports whether the result is still right. A caller that has sorted or filtered the shared slice must not
// make later callers miss instances.
func (r *result) isCurrent(answer *catalog.Answer) bool {
	if r.answer != answer {
		return false
	}
	for i := range r.shared {
		a, b := &r.shared[i], &r.intact[i]
		if a.ID != b.ID || a.Node != b.Node || a.Address != b.Address || a.Port != b.Port {
			return false
		}
	}
	return true
}

// find returns the usable instances of an answer that have all of the tags.
func (rs *results) find(answer *catalog.Answer, name string, tags []string) []Instance {
	var room [128]byte
	query := append(room[:0], name...)
	for _, tag := range tags {
		query = append(append(query, 0xff), tag...) // names and tags are UTF-8, which has no such byte
	}
	rs.mu.RLock()
	r := rs.byQuery[string(query)]
	rs.mu.RUnlock()
	if r.isCurrent(answer) {
		return r.shared
	}
	found := slices.DeleteFunc(instancesOf(answer, name), func(i Instance) bool { return i.Health == Failing || !i.has(tags) })
	r = result{answer, slices.Clip(found), slices.Clone(found)}
	rs.mu.Lock()
	defer rs.mu.Unlock()
	if rs.byQuery == nil || len(rs.byQuery) >= resultsMax {
		rs.byQuery = make(map[string]result)
	}
	rs.byQuery[string(query)] = r
	return r.shared
}
