package storedquery

import (
	"strings"

	"github.com/hearsay-gossip/hearsay/client/api"
)

// set has the queries of one moment. It never changes once it is built.
type set struct {
	index  uint64
	all    []*query // by ID
	byID   map[string]*query
	byName map[string]*query // in lower case

	conflicts []string // see [Store.Conflicts]
}

func newSet(index uint64) *set {
	return &set{index: index, byID: make(map[string]*query), byName: make(map[string]*query)}
}

// add adds a query whose ID is larger than all before. If two agents have given a name at the same
// time, the lower ID keeps it, and add returns that query.
func (s *set) add(q *query) (holder *query) {
	s.all, s.byID[q.ID] = append(s.all, q), q
	if name := strings.ToLower(q.Name); q.isNamed() {
		if holder = s.byName[name]; holder == nil {
			s.byName[name] = q
		}
	}
	return holder
}

// find returns the query with an ID, or else with a name, or else the template with the longest prefix
// of that name. Names have no case.
func (s *set) find(nameOrID string) *query {
	if len(s.all) == 0 || len(nameOrID) > nameMax {
		return nil
	}
	name := strings.ToLower(nameOrID)
	if q := s.byID[name]; q != nil {
		return q
	}
	for end := len(name); end >= 0; end-- {
		if q := s.byName[name[:end]]; q != nil && (end == len(name) || q.isTemplate()) {
			return q
		}
	}
	return nil
}

// resolve returns the definition that answers a name or ID.
func (s *set) resolve(nameOrID string) (api.StoredQuery, error) {
	q := s.find(nameOrID)
	switch {
	case q == nil:
		return api.StoredQuery{}, ErrNotFound
	case q.isTemplate() && strings.EqualFold(q.ID, nameOrID):
		return api.StoredQuery{}, invalid("a template is used by a name, not by its ID")
	}
	return q.render(nameOrID)
}

// admit returns an error unless a query may be added, or replace the one with its ID.
func (s *set) admit(q *query) error {
	name := strings.ToLower(q.Name)
	switch holder := s.byName[name]; {
	case q.isNamed() && holder != nil && holder.ID != q.ID:
		return invalid("name %q aliases an existing query name", q.Name)
	case s.byID[name] != nil:
		return invalid("name %q aliases an existing query ID", q.Name)
	}
	return nil
}
