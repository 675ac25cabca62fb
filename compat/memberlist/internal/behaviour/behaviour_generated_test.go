package behaviour

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/compat/memberlist"
)

var programs = flag.Int("programs", 2, "how many programs TestGeneratedProgramsDeliver runs")

// program is a way to use the library. The draws of its seed do not depend on what the library does.
type program struct {
	nodes, size, mult int
	pause             time.Duration // between two writes
	keys              int           // if not 0, a write invalidates the one so many before it
	forwards          bool          // what is new to a node is queued again
	later             bool          // by a worker, with a hop count in it
	retries           int           // how often a writer queues its message again
	direct            bool          // each write also goes to one member, reliably or not
	slow              time.Duration // for which NotifyMsg pauses
	churns            bool          // a node leaves and another joins

	mu   sync.Mutex
	seen map[string]bool // by node and write
}

func drawProgram(r *rand.Rand) *program {
	of := func(choices ...int) int { return choices[r.IntN(len(choices))] }
	p := &program{
		nodes: of(2, 3, 5, 8, 12), size: of(40, 200, 600, 900), mult: of(1, 2, 4), pause: time.Duration(of(20, 100, 500)) * time.Millisecond,
		keys: of(0, 0, 1, 5), forwards: r.IntN(3) > 0, later: r.IntN(2) == 0, retries: of(0, 0, 2), direct: r.IntN(3) == 0,
		slow: time.Duration(of(0, 0, 5)) * time.Millisecond, churns: r.IntN(3) == 0,
	}
	p.seen = make(map[string]bool)
	return p
}

// update is a broadcast that replaces those of its key.
type update struct {
	note
	key string
}

func (u *update) Name() string { return u.key }

// queue queues a message, which is "write key hops padding".
func (p *program) queue(a *app, text string) {
	if p.keys == 0 {
		a.say(text)
		return
	}
	a.queue.QueueBroadcast(&update{note{text: []byte(text)}, strings.Fields(text)[1]})
}

// isNew notes that a node has a write.
func (p *program) isNew(a *app, text string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	id := a.name + " " + strings.Fields(text)[0]
	known := p.seen[id]
	p.seen[id] = true
	return !known
}

func (p *program) option(a *app, c *memberlist.Config) {
	c.SecretKey = key(1)
	a.queue.RetransmitMult, a.queue.NumNodes = p.mult, func() int { return p.nodes }
	a.onMsg = func(b []byte) {
		text := string(b)
		<-time.After(p.slow)
		switch {
		case !p.isNew(a, text) || !p.forwards:
		case p.later:
			time.AfterFunc(time.Millisecond, func() { p.queue(a, strings.Replace(text, " 0 ", " 1 ", 1)) })
		default:
			p.queue(a, text)
		}
	}
}

// quiet is how long a program runs after its last write.
const quiet = 5 * time.Second

// run returns the time for which calls have blocked.
func (p *program) run(w *world, r *rand.Rand) time.Duration {
	var blocked atomic.Int64
	timed := func(call func() error) {
		start := time.Now()
		w.must(call())
		blocked.Add(int64(time.Since(start)))
	}
	all := w.cluster(p.nodes, p.option)
	w.wait(time.Minute)
	w.sent.Store(0)
	w.wait(time.Minute + quiet)
	w.sent.Store(-w.sent.Load()) // what an idle cluster sends does not count
	writes := int(time.Minute / p.pause)
	for i := range writes {
		if p.churns && i == writes/2 {
			gone := all[len(all)-1]
			timed(func() error { return gone.Leave(time.Minute) })
			timed(gone.Shutdown)
			all[len(all)-1] = w.start("late", p.option)
			timed(func() error { return all[len(all)-1].tryJoin(all[0]) })
		}
		from := r.IntN(len(all))
		a, to, text := all[from], all[(from+1)%len(all)].LocalNode(), fmt.Appendf(nil, "%d %d 0 ", i, i%max(p.keys, 1))
		for len(text) < p.size {
			text = append(text, byte('!'+r.IntN(90)))
		}
		p.isNew(a, string(text))
		for again := range p.retries + 1 {
			time.AfterFunc(time.Duration(again)*time.Second, func() { p.queue(a, string(text)) })
		}
		if send := []func(*memberlist.Node, []byte) error{a.SendReliable, a.SendBestEffort}[i%2]; p.direct && slices.Contains(a.names(), to.Name) {
			timed(func() error { return send(to, text) })
		}
		w.wait(p.pause)
	}
	w.wait(quiet)
	return time.Duration(blocked.Load())
}

// tools/compat compares the lines that this test prints with those of the original.
func TestGeneratedProgramsDeliver(t *testing.T) {
	if testing.Short() {
		t.Skip("a slow test")
	}
	for seed := range uint64(*programs) {
		each(t, func(w *world) {
			r := rand.New(rand.NewPCG(seed, 0))
			p := drawProgram(r)
			blocked := p.run(w, r)
			p.mu.Lock()
			defer p.mu.Unlock()
			delivered := len(p.seen) - int(time.Minute/p.pause)
			w.Logf("outcome %d %d %d %d", seed, delivered, w.sent.Load(), blocked)
			if delivered == 0 {
				w.Errorf("nothing has arrived: %+v", p)
			}
		})
	}
}
