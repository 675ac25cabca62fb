package storedquery

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/catalog"
	"github.com/hearsay-gossip/hearsay/internal/agent/federation"
	"github.com/hearsay-gossip/hearsay/internal/agent/records"
	"github.com/hearsay-gossip/hearsay/internal/agent/tokens"
)

// Config configures a store. Node, Catalog and Logger are required.
type Config struct {
	Node    Node
	Catalog *catalog.Reader
	Logger  *slog.Logger
	// Federation has the other datacenters. If it is nil, there is only the default one.
	Federation *federation.Federation
	// Loaded reports whether the agent has the members of its cluster. It is required with Federation.
	Loaded func() bool
	// Fallback lets the name of a service work as a query; see [Store.IsService].
	Fallback bool
}

// Store has the queries of a cluster, each as one record under its ID. It is safe for concurrent use.
type Store struct {
	cfg      Config
	queries  *records.Table[*query]
	former   formerNames
	writing  sync.Mutex // makes the checks of a write and the write one step, on this agent
	building sync.Mutex
	built    atomic.Pointer[set]
}

// New returns a store.
func New(cfg Config) *Store {
	s := &Store{
		cfg: cfg, queries: records.New(records.Queries, cfg.Node, decode, cfg.Logger),
		former: formerNames{records.New(records.QueryNames, cfg.Node, records.JSON[bool], cfg.Logger)},
	}
	s.built.Store(newSet(0))
	return s
}

func decode(id, text string) (*query, error) {
	d, err := records.JSON[api.StoredQuery](id, text)
	if err != nil {
		return nil, err
	}
	d.ID = id
	return compile(&d)
}

// Watch logs conflicts of names when they arise, and not only at the next lookup, until ctx ends.
func (s *Store) Watch(ctx context.Context) {
	s.queries.Follow(ctx, "", func(string, *query) { s.current() })
}

// current returns the queries as the node has them now.
func (s *Store) current() *set {
	if built := s.built.Load(); built.index == s.queries.Rows().Index {
		return built
	}
	s.building.Lock()
	defer s.building.Unlock()
	rows, old := s.queries.Rows(), s.built.Load()
	if old.index == rows.Index {
		return old
	}
	fresh := newSet(rows.Index)
	for _, q := range rows.All {
		holder := fresh.add(q)
		if holder == nil {
			continue
		}
		fresh.conflicts = append(fresh.conflicts, fmt.Sprintf("%s (%q)", q.ID, q.Name))
		if old.byID[q.ID] != q || old.byID[holder.ID] != holder {
			s.cfg.Logger.Warn("two prepared queries have the same name; delete one of them", "name", q.Name, "used", holder.ID, "ignored", q.ID)
		}
	}
	s.built.Store(fresh)
	return fresh
}

// Conflicts describes the queries that are ignored because another query has the same name. Do not change the result.
func (s *Store) Conflicts() []string { return s.current().conflicts }

// Unreadable describes the queries that cannot be decoded.
func (s *Store) Unreadable() (all []string) {
	for _, id := range s.queries.Rows().Unreadable {
		all = append(all, "the prepared query "+id)
	}
	return all
}

// List returns all queries by ID, and an index that grows when one changes.
func (s *Store) List() ([]api.StoredQuery, uint64) {
	now := s.current()
	all := make([]api.StoredQuery, len(now.all))
	for i, q := range now.all {
		all[i] = q.StoredQuery
	}
	return all, now.index
}

// Wait waits until the index of [Store.List] is not seen, or ctx ends.
func (s *Store) Wait(ctx context.Context, seen uint64) { s.queries.Wait(ctx, seen) }

// IsService reports whether the service with a name answers in the place of a query. It does not if a
// query has or had the name: the service may have instances that the query left out, such as replicas.
func (s *Store) IsService(name string) bool {
	return s.cfg.Fallback && s.current().find(name) == nil && !s.former.has(name)
}

// Resolve returns the query that answers a name or ID, with its template filled in. Errors:
// [ErrNotFound], [ErrInvalid].
func (s *Store) Resolve(nameOrID string) (api.StoredQuery, error) {
	return s.current().resolve(nameOrID)
}

// Put stores a query and returns its ID. One that has an ID replaces the query with that ID. may is
// asked about the name, and about the name that is replaced. Errors: [ErrNotFound], [ErrInvalid], those
// of may, and those of a write of shared facts.
func (s *Store) Put(ctx context.Context, d api.StoredQuery, may func(name string) error) (string, error) {
	s.writing.Lock()
	defer s.writing.Unlock()
	if err := may(d.Name); err != nil {
		return "", err
	}
	d.ModifyIndex = uint64(time.Now().UnixMilli())
	if d.ID == "" {
		d.ID, d.CreateIndex = tokens.NewID(), d.ModifyIndex
	} else {
		old, err := s.release(ctx, d.ID, may)
		if err != nil {
			return "", err
		}
		d.ID, d.CreateIndex, d.ModifyIndex = old.ID, old.CreateIndex, max(d.ModifyIndex, old.ModifyIndex+1)
	}
	q, err := compile(&d)
	if err == nil {
		err = errors.Join(checkSize(&d), s.current().admit(q))
	}
	if err == nil {
		err = s.queries.Put(ctx, d.ID, d)
	}
	if errors.Is(err, records.ErrFull) {
		err = invalid("there are %d queries already; a template answers many names", records.Queries.Max)
	}
	return d.ID, err
}

// Check returns an [ErrInvalid] unless a query can be stored.
func Check(d *api.StoredQuery) error {
	_, err := compile(d)
	return errors.Join(err, checkSize(d))
}

func checkSize(d *api.StoredQuery) error {
	if text, err := json.Marshal(d); err != nil || len(text) > SizeMax {
		return invalid("it has more than %d bytes", SizeMax)
	}
	return nil
}

// Delete deletes a query. Errors are those of [Store.Put].
func (s *Store) Delete(ctx context.Context, id string, may func(name string) error) error {
	s.writing.Lock()
	defer s.writing.Unlock()
	_, err := s.release(ctx, id, may)
	if err == nil {
		err = s.queries.Delete(ctx, id)
	}
	return err
}

// release returns a query that is about to be replaced or deleted, and remembers its name.
func (s *Store) release(ctx context.Context, id string, may func(name string) error) (*query, error) {
	old := s.current().byID[strings.ToLower(id)]
	if old == nil {
		return nil, ErrNotFound
	}
	if err := may(old.Name); err != nil {
		return nil, err
	}
	return old, s.former.add(ctx, old)
}

// RememberNames remembers the names of all queries, before a restore may delete them.
func (s *Store) RememberNames(ctx context.Context) error {
	for _, q := range s.current().all {
		if err := s.former.add(ctx, q); err != nil {
			return err
		}
	}
	return nil
}

// datacenters returns this datacenter, and then the others by round trip.
func (s *Store) datacenters() []string {
	if s.cfg.Federation == nil {
		return []string{catalog.DefaultDatacenter}
	}
	return s.cfg.Federation.Datacenters()
}

// Unknown returns the datacenters in the failover of a query that this agent does not know.
func (s *Store) Unknown(q *api.ServiceQuery) []string {
	known := s.datacenters()
	return slices.DeleteFunc(slices.Clone(q.Failover.Datacenters), func(name string) bool {
		isVariable := strings.Contains(name, "${")
		return isVariable || slices.ContainsFunc(known, func(k string) bool { return strings.EqualFold(k, name) })
	})
}

// formerNames are the names that queries have answered.
type formerNames struct{ table *records.Table[bool] }

// The beginnings of the keys: a name, or the prefix of a template, follows.
const (
	exactKey  = "name/"
	prefixKey = "prefix/"
)

// keyOf returns a name as it is in a key, which cannot have the byte 0.
func keyOf(name string) string { return strings.ToLower(strings.ReplaceAll(name, "\x00", "\x01")) }

// add remembers the name of a query. The last record that fits is the empty prefix, which stands for all names.
func (f formerNames) add(ctx context.Context, q *query) error {
	if !q.isNamed() {
		return nil
	}
	key := exactKey + keyOf(q.Name)
	if q.isTemplate() {
		key = prefixKey + keyOf(q.Name)
	}
	rows := f.table.Rows()
	if len(rows.All) >= records.QueryNames.Max-1 {
		key = prefixKey
	}
	if rows.Has(key) {
		return nil
	}
	if err := f.table.Put(ctx, key, true); !errors.Is(err, records.ErrFull) {
		return err
	}
	return nil // agents have filled the table at the same time; see has
}

func (f formerNames) has(name string) bool {
	rows := f.table.Rows()
	if len(rows.All) == 0 || len(name) > nameMax {
		return false
	}
	name = keyOf(name)
	for end := range len(name) + 1 {
		if rows.Has(prefixKey + name[:end]) {
			return true
		}
	}
	return rows.Has(exactKey+name) || len(rows.All) >= records.QueryNames.Max
}
