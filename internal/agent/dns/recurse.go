package dns

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	miekg "github.com/miekg/dns"

	"github.com/hearsay-gossip/hearsay/internal/agent/dnsaddr"
)

const (
	// recurseTimeout is how long a recursor has to answer before the next one is asked.
	recurseTimeout = 2 * time.Second
	// recursing bounds the queries to recursors that are not answered yet; each has a socket. While the
	// first recursor is silent, this allows 2,048 queries a second.
	recursing = 4096
)

// recursors answer queries about other domains. They are safe for concurrent use.
type recursors struct {
	cfg     *Config
	addrs   []string        // host:port
	ctx     context.Context // ends when the server is closed
	cancel  context.CancelFunc
	running sync.WaitGroup
	asking  chan struct{} // semaphore that limits the queries in flight
	waiting atomic.Int64  // answers that wait for host names
	// foundLate is set if the last lookup that outlasted silentWait got an answer. It speaks for a recursor that ignores probes.
	foundLate atomic.Bool

	mu    sync.Mutex
	hosts map[miekg.Question]*hostLookup
	swept time.Time // when old lookups were last removed

	probed        time.Time    // when the last probe began
	probeAnswered *atomic.Bool // its result
}

func newRecursors(cfg *Config) *recursors {
	r := &recursors{cfg: cfg, asking: make(chan struct{}, recursing), hosts: make(map[miekg.Question]*hostLookup)}
	r.ctx, r.cancel = context.WithCancel(context.Background())
	for _, text := range cfg.Recursors {
		if addr, err := dnsaddr.Recursor(text); err == nil { // otherwise it would never answer
			r.addrs = append(r.addrs, addr)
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
		answer, _ = r.ask(r.addrs, q.Msg, q.overTCP)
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

// ask returns the first answer that says whether the name exists, and the index of its recursor; or nil. One that fails or
// refuses says nothing about the name, so the next one is asked.
//
// The order never changes. Recursors may know different names, and one that is silent on some names
// cannot be told from one that is down: skipping it would turn its other names into NXDOMAIN.
func (r *recursors) ask(addrs []string, req *miekg.Msg, overTCP bool) (*miekg.Msg, int) {
	for i, addr := range addrs {
		answer, err := r.exchange(req, addr, overTCP)
		if err == nil && (answer.Rcode == miekg.RcodeSuccess || answer.Rcode == miekg.RcodeNameError) {
			return answer, i
		}
	}
	return nil, 0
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
