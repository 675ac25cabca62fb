package agents

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay/agent"
	"github.com/hearsay-gossip/hearsay/internal/lab/certs"
	"github.com/hearsay-gossip/hearsay/transport/mem"
)

const (
	management = "management-token-of-the-story"
	reader     = "11111111-1111-4111-8111-111111111111"
	readRules  = `key_prefix "" {policy="read"} service_prefix "" {policy="read"} node_prefix "" {policy="read"}
		event_prefix "" {policy="read"} query_prefix "" {policy="read"} agent_prefix "" {policy="read"}`
)

// world plays a story. Its lock guards all that the rules read, and is never held while waiting.
type world struct {
	story
	t         *testing.T
	dir       string
	began     time.Time
	network   *network
	datagrams *mem.Network
	ca        *certs.Issued
	running   sync.WaitGroup
	serial    atomic.Int64 // makes each port and value unique

	mu       sync.Mutex
	hosts    []*host // the present one of each place in the story
	all      []*host
	lastStep time.Duration
	phases   []phase
	records  map[string]*record
	messages []message
	broken   map[string]string
	judged   map[string]int
}

// phase is a time in which no fault begins or ends.
type phase struct {
	at, until time.Duration
	down      map[*host]bool
	away      map[netip.Addr]string // cut or powerOff
	unlinked  bool
}

func play(t *testing.T, s story) *world {
	w := &world{story: s, dir: t.TempDir(), records: map[string]*record{}, broken: map[string]string{}, judged: map[string]int{}}
	synctest.Test(t, func(t *testing.T) {
		w.t, w.began = t, time.Now()
		w.begin()
		for _, st := range s.steps {
			w.do(st)
			time.Sleep(st.then)
		}
		w.do(step{verb: link})
		for i := range w.hosts {
			w.do(step{verb: heal, host: i})
		}
		time.Sleep(settled)
		w.judgeTheEnd()
		for _, h := range w.all {
			h.end()
			w.stop(h, kill)
			h.apps.kill()
		}
		w.running.Wait()
		time.Sleep(time.Hour) // for goroutines that wait for a timeout
	})
	_ = os.RemoveAll(w.dir)
	return w
}

func (w *world) now() time.Duration { return time.Since(w.began) }

func (w *world) locked(f func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f()
}

func (w *world) phase() phase { return w.phases[len(w.phases)-1] }

func (w *world) nextPhase(change func(*phase)) {
	w.locked(func() {
		p := phase{w.now(), 0, maps.Clone(w.phase().down), maps.Clone(w.phase().away), w.phase().unlinked}
		change(&p)
		w.phases[len(w.phases)-1].until = p.at
		w.phases = append(w.phases, p)
	})
}

func sameSite(a, b netip.Addr) bool { return a.As4()[1] == b.As4()[1] }

func (p phase) apart(a, b netip.Addr) bool {
	switch {
	case a == b:
		return false
	case p.away[a] != p.away[b], p.away[a] == powerOff:
		return true
	}
	return !sameSite(a, b) && (p.unlinked || p.away[a] == cut)
}

func (w *world) apart(a, b netip.Addr) (is bool) {
	w.locked(func() { is = w.phase().apart(a, b) })
	return is
}

func (w *world) delay(a, b netip.Addr) time.Duration {
	switch {
	case a == b:
		return 0
	case !sameSite(a, b):
		return 30 * time.Millisecond
	case w.far:
		return 10*time.Millisecond + rand.N(200*time.Microsecond)
	}
	return 200*time.Microsecond + rand.N(200*time.Microsecond)
}

// begin starts all agents, gives them services and records, and then starts the clients.
func (w *world) begin() {
	w.phases = []phase{{down: map[*host]bool{}, away: map[netip.Addr]string{}}}
	w.network = &network{apart: w.apart, delay: w.delay}
	w.datagrams = mem.NewNetwork(mem.Options{
		Latency: func(a, b netip.AddrPort) time.Duration { return w.delay(a.Addr(), b.Addr()) },
		Lose: func(a, b netip.AddrPort, _ []byte) bool {
			return w.apart(a.Addr(), b.Addr()) || (w.far && rand.IntN(50) == 0)
		},
	})
	w.ca = certs.CA(w.t, "ca")
	write(filepath.Join(w.dir, "management"), management)
	write(filepath.Join(w.dir, "reader"), reader)
	must(agent.Init(filepath.Join(w.dir, "dc1")))
	must(agent.Init(filepath.Join(w.dir, "dc2")))
	for i := range w.here + w.there {
		w.hosts = append(w.hosts, w.newHost(i, 0))
	}
	for _, h := range w.hosts {
		w.start(h)
		time.Sleep(rand.N(50 * time.Millisecond))
	}
	time.Sleep(firstWait + warmUp)
	if w.acl {
		w.hosts[0].call("PUT", "/v1/acl/policy", management, fmt.Sprintf(`{"Name":"read","Rules":%q}`, readRules))
		w.hosts[0].call("PUT", "/v1/acl/token", management, fmt.Sprintf(`{"SecretID":%q,"Policies":[{"Name":"read"}]}`, reader))
		time.Sleep(2 * time.Second)
	}
	for _, h := range w.hosts {
		w.do(step{"register", h.place, h.place, 0})
		w.do(step{"put", h.place, h.place, 0})
	}
	for _, h := range slices.CompactFunc(slices.Clone(w.hosts), func(a, b *host) bool { return a.dc == b.dc }) {
		h.call("POST", "/v1/query", management, `{"Name":"web","Service":{"Service":"web"}}`)
		h.call("POST", "/v1/query", management, `{"Name":"any-db","Service":{"Service":"db","Failover":{"NearestN":1}}}`)
	}
	time.Sleep(grace)
	for _, h := range w.hosts {
		h.startClients()
	}
	time.Sleep(5 * time.Second)
}

func write(path, text string) {
	must(0, errors.Join(os.WriteFile(path+".new", []byte(text), 0o600), os.Rename(path+".new", path)))
}

// next returns a new number. All have five digits, so that none is a part of another.
func (w *world) next() int { return 10_000 + int(w.serial.Add(1)) }

// do takes a step, unless it makes no sense now, or would destroy the last copy of the data.
func (w *world) do(st step) {
	h := w.hosts[st.host]
	w.locked(func() { w.lastStep = w.now() })
	if *logs {
		fmt.Printf("time=%s STEP %s %s %d\n", time.Now().Format("2006-01-02T15:04:05.000Z"), st.verb, h.name, st.arg)
	}
	switch st.verb {
	case leave, kill, powerOff:
		if h.agent != nil && w.isLastCopy(h) {
			if !w.disk {
				return
			}
			w.doubtRecords()
		}
		w.stop(h, st.verb)
	case start, rebuild, replace:
		if h.agent != nil {
			return
		}
		if st.verb == start || w.isLastCopy(h) {
			w.start(h)
			return
		}
		generation := int(h.ip.As4()[2])
		if st.verb == replace && !h.isGateway() {
			generation = len(w.all)
		}
		h.end()
		h.apps.kill()
		h = w.newHost(h.place, generation)
		w.locked(func() { w.hosts[h.place] = h })
		w.start(h)
		h.startClients()
	case cut:
		if w.phase().away[h.ip] == "" {
			w.nextPhase(func(p *phase) { p.away[h.ip] = cut })
		}
	case heal:
		if w.phase().away[h.ip] == cut {
			w.nextPhase(func(p *phase) { delete(p.away, h.ip) })
		}
	case unlink, link:
		w.nextPhase(func(p *phase) { p.unlinked = st.verb == unlink })
	default:
		if h.agent != nil {
			deeds[st.verb](h, st.arg)
		}
	}
}

// doubtRecords is for the stop of the last agent of a datacenter, since the writes have waited for no disk.
func (w *world) doubtRecords() {
	w.locked(func() {
		for _, r := range w.records {
			r.sure = false
		}
	})
}
