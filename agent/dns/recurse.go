package dns

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	miekg "github.com/miekg/dns"

	"github.com/hearsay-gossip/hearsay/agent/internal/dnsaddr"
)

const (
	// recurseTimeout is how long a recursor has to answer before the next one is asked.
	recurseTimeout = 2 * time.Second
	// recursing bounds the queries to recursors that are not answered yet.
	recursing = 1024
	// A recursor is silent if it has answered nothing for recurseTimeout, or for silentSoon if it has got
	// silentAfter queries meanwhile. One slow name says nothing, so a busy server can tell sooner.
	silentSoon  = 250 * time.Millisecond
	silentAfter = 64
)

// recursors answer queries about other domains. They are safe for concurrent use.
type recursors struct {
	cfg     *Config
	all     []*upstream
	ctx     context.Context // ends when the server is closed
	cancel  context.CancelFunc
	running sync.WaitGroup
	asking  chan struct{} // semaphore that limits the queries in flight
	waiting atomic.Int64  // answers that wait for host names

	mu    sync.Mutex
	hosts map[miekg.Question]*hostLookup
	swept time.Time // when old lookups were last removed
}

// upstream is one server. The lock of the recursors guards it.
type upstream struct {
	addr        string    // host:port
	unanswered  int       // queries since its last answer
	first, last time.Time // when those were sent
}

func (s *upstream) isSilent(now time.Time) bool {
	quiet := now.Sub(s.first)
	return s.unanswered > 0 && (quiet >= recurseTimeout || (quiet >= silentSoon && s.unanswered >= silentAfter))
}

// order returns the recursors as they are configured, but the silent ones last. One query in each two
// timeouts finds out whether such a one is back.
func (r *recursors) order() []*upstream {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := time.Now()
	var good, silent []*upstream
	for _, s := range r.all {
		if s.isSilent(now) && now.Sub(s.last) < 2*recurseTimeout {
			silent = append(silent, s)
		} else {
			good = append(good, s)
		}
	}
	return append(good, silent...)
}

// note records that a recursor is being asked, or has answered.
func (r *recursors) note(s *upstream, answered bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if answered {
		s.unanswered = 0
		return
	}
	s.last = time.Now()
	if s.unanswered == 0 {
		s.first = s.last
	}
	s.unanswered++
}

func newRecursors(cfg *Config) *recursors {
	r := &recursors{cfg: cfg, asking: make(chan struct{}, recursing), hosts: make(map[miekg.Question]*hostLookup)}
	r.ctx, r.cancel = context.WithCancel(context.Background())
	for _, text := range cfg.Recursors {
		if addr, err := dnsaddr.Recursor(text); err == nil { // otherwise it would never answer
			r.all = append(r.all, &upstream{addr: addr})
		}
	}
	return r
}

// forward returns the answer of the recursors to a query, or m with the reason why there is none.
func (r *recursors) forward(m *miekg.Msg, q *query) *miekg.Msg {
	if len(r.cfg.Recursors) == 0 || !q.RecursionDesired {
		m.Rcode = miekg.RcodeRefused
		return m
	}
	var answer *miekg.Msg
	if r.enter() {
		answer = r.ask(q.Msg, q.overTCP)
		r.leave()
	}
	if answer == nil {
		m.Rcode = miekg.RcodeServerFailure
		return m
	}
	answer.Compress = true
	if size := r.cfg.sizeOf(q); answer.Len() > size {
		answer.Truncate(size)
	}
	return answer
}

// enter reports whether there is room for another query. If so, leave must follow.
func (r *recursors) enter() bool {
	select {
	case r.asking <- struct{}{}:
		return true
	default:
		return false
	}
}

func (r *recursors) leave() { <-r.asking }

// ask returns the first answer that says whether the name exists, or nil. A recursor that fails or
// refuses says nothing about the name, so the next one is asked.
func (r *recursors) ask(req *miekg.Msg, overTCP bool) *miekg.Msg {
	for _, s := range r.order() {
		r.note(s, false)
		answer, err := r.exchange(req, s.addr, overTCP)
		if err == nil {
			r.note(s, true)
		}
		if err == nil && (answer.Rcode == miekg.RcodeSuccess || answer.Rcode == miekg.RcodeNameError) {
			return answer
		}
	}
	return nil
}

func (r *recursors) exchange(req *miekg.Msg, addr string, overTCP bool) (*miekg.Msg, error) {
	ctx, cancel := context.WithTimeout(r.ctx, recurseTimeout)
	defer cancel()
	client := miekg.Client{Net: "udp", Timeout: recurseTimeout, UDPSize: announcedMax}
	if overTCP {
		client.Net = "tcp"
	}
	conn, err := client.DialContext(ctx, addr)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })() // the library reads on when ctx is cancelled
	answer, _, err := client.ExchangeWithConnContext(ctx, req, conn)
	return answer, err
}
