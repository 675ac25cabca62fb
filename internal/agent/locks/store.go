package locks

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/base/sleep"
)

// The errors of a [Store]. Only after ErrUnknown may a transaction have taken effect.
var (
	ErrInvalid     = errors.New("invalid request")
	ErrUnsupported = errors.New("not supported")
	ErrTooLarge    = errors.New("the request is too large")
	ErrUnavailable = errors.New("etcd is unavailable")
	ErrContended   = errors.New("nothing was changed, because other clients kept changing the same keys")
	ErrUnknown     = errors.New("it is unknown whether etcd has applied the write")
)

const (
	// DefaultRoot begins the names of all rows, unless Config.Root is set.
	DefaultRoot = "hearsay/"

	// tick is the period of the background work, which needs etcd only if something is due.
	tick = 500 * time.Millisecond
	// probeEvery is the least time between two probes of an etcd that responds.
	probeEvery = 5 * time.Second
)

// Config has the settings of a [Store], and what it needs from the agent.
type Config struct {
	URLs     []string // of etcd's members; at least one
	Root     string
	Prefixes Prefixes
	// TLS returns the configuration for a new connection to an https URL.
	TLS func() *tls.Config
	// User is empty if etcd needs no login. Otherwise Password is called for each login.
	User     string
	Password func() (string, error)

	// Node is the name of the agent's node.
	Node string
	// Host identifies the agent's host. Only the host that has created a session renews it.
	Host Host
	// IsHealthy reports whether a check of the agent exists and has not failed.
	IsHealthy func(checkID string) bool

	dial func(ctx context.Context, network, addr string) (net.Conn, error) // for tests
}

// Store serves sessions and keys from etcd. It has no state that a restart would lose, and is safe for concurrent use.
type Store struct {
	cfg     Config
	etcd    *client
	watches watches
	guesses guesses
	turns   [256]chan struct{} // see takeTurn
	own     sync.Map           // of *ownSession, by ID

	loads       sharedReads[span, *snapshot]
	comparisons sharedReads[spanSince, comparison]

	observed atomic.Bool // see Refresh
}

// New returns a store without contacting etcd. The caller must call [Store.Run].
func New(cfg Config) *Store {
	cfg.Root = cmp.Or(cfg.Root, DefaultRoot)
	c := newClient(cfg)
	s := &Store{cfg: cfg, etcd: c, watches: watches{client: c, bySpan: make(map[span]*watch)}}
	for i := range s.turns {
		s.turns[i] = make(chan struct{}, 1)
	}
	return s
}

// Prefixes returns the beginnings of the stored keys. A nil store has none.
func (s *Store) Prefixes() Prefixes {
	if s == nil {
		return nil
	}
	return s.cfg.Prefixes
}

// Run maintains this agent's sessions and the status until ctx ends, and then closes the connections.
func (s *Store) Run(ctx context.Context) {
	var background sync.WaitGroup
	background.Go(func() { s.keepOwn(ctx) })
	background.Go(func() { sleep.Every(ctx, probeEvery, func() { s.retryForeign(ctx) }) })
	var probed time.Time
	sleep.Every(ctx, tick, func() {
		s.watches.closeIdle()
		_, h := s.etcd.state()
		isWanted := h.refusal != nil || s.observed.Load()
		if h.failure != nil {
			s.findMember(ctx, h)
		} else if isWanted && time.Since(probed) >= probeEvery {
			s.observed.Store(false)
			s.probe(ctx)
			probed = time.Now()
		}
	})
	background.Wait()
	s.etcd.close()
	s.watches.closeIf(func(*watch) bool { return true })
	s.etcd.calls.CloseIdleConnections()
}

// findMember makes one attempt to end an outage. It allows more time than requests get during an outage.
func (s *Store) findMember(ctx context.Context, h health) {
	if h.failingFor() >= patience {
		s.etcd.login.token.Store(nil) // an etcd that was restored from a snapshot blocks on newer tokens
	}
	_, _ = s.etcd.attempt(ctx, s.etcd.idRequest(), attemptTimeout) // the client records the result
}

// Refresh asks for a probe in the background. An agent without clients contacts etcd only while somebody looks at its status.
func (s *Store) Refresh() { s.observed.Store(true) }

// probe contacts etcd, so that [Store.Status] is current.
func (s *Store) probe(ctx context.Context) {
	_, h := s.etcd.state()
	if h.refusal != nil {
		s.etcd.login.token.Store(nil) // the operator may have changed users or roles
	}
	_, err := s.read(ctx)
	if err == nil && h.refusal != nil && s.initialize(ctx) == nil { // a full etcd refuses only writes
		s.etcd.setRefusal(nil)
	}
}

// initialize writes the format and the ID, unless the root already has a format.
func (s *Store) initialize(ctx context.Context) error {
	_, err := s.etcd.commit(ctx, &plan{
		revisions: map[string]uint64{formatRow: 0},
		puts:      map[string]row{formatRow: {value: []byte(format)}, idRow: {value: []byte(rand.Text()[:8])}},
	})
	return err
}

// Identity says where an agent keeps which keys. Agents with different identities can grant the same lock twice.
type Identity struct {
	Store    string   `json:"store"` // etcd's cluster ID and the ID of the root; empty until etcd has responded
	Root     string   `json:"root"`
	Prefixes Prefixes `json:"prefixes"`
}

// Difference describes how another agent differs from this agent. It is empty if no difference is known.
func (id Identity) Difference(other Identity) string {
	switch {
	case other.Root != id.Root:
		return fmt.Sprintf("etcd-root %q instead of %q", other.Root, id.Root)
	case other.Store != id.Store && other.Store != "" && id.Store != "":
		return fmt.Sprintf("another etcd, %q instead of %q", other.Store, id.Store)
	case other.Prefixes.String() != id.Prefixes.String():
		return fmt.Sprintf("etcd-prefixes %q instead of %q", other.Prefixes, id.Prefixes)
	}
	return ""
}

// Status is what operators see of a store.
type Status struct {
	Identity
	// Failure says why requests fail, and is empty if they work.
	Failure string
	// Foreign names the members that have shown another store, and is empty if there are none.
	Foreign string
	// Requests counts the requests to etcd by result.
	Requests map[string]uint64
}

// Status returns what the past requests have shown. It does not wait for etcd.
func (s *Store) Status() Status {
	_, h := s.etcd.state()
	st := Status{
		Identity: Identity{Root: s.cfg.Root, Prefixes: s.cfg.Prefixes},
		Requests: map[string]uint64{"ok": h.succeeded, "refused": h.refused, "failed": h.failed},
	}
	if id := s.etcd.id.Load(); id != nil {
		st.Store = fmt.Sprintf("%x/%s", h.clusterID, *id)
	}
	var foreign []string
	for i, url := range s.cfg.URLs {
		if _, isForeign := s.etcd.foreign.Load(i); isForeign {
			foreign = append(foreign, url)
		}
	}
	if foreign != nil {
		st.Foreign = fmt.Sprintf("%s: %v", strings.Join(foreign, ", "), errOtherStore)
	}
	if h.failingFor() >= patience {
		st.Failure = fmt.Sprintf("%v: %v", ErrUnavailable, h.failure)
	} else if h.refusal != nil {
		st.Failure = h.refusal.Error()
	}
	return st
}
