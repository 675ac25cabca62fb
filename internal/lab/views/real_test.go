package views

import (
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net/netip"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/discover"
	"github.com/hearsay-gossip/hearsay/internal/base/bubble"
	"github.com/hearsay-gossip/hearsay/internal/door"
	"github.com/hearsay-gossip/hearsay/ring"
	"github.com/hearsay-gossip/hearsay/seal"
	"github.com/hearsay-gossip/hearsay/transport/mem"
	"github.com/hearsay-gossip/hearsay/typed"
)

// realHosts run real nodes on a network in memory.
type realHosts struct {
	w       *world
	t       *testing.T
	network *mem.Network
	began   time.Time
	dirs    []string // by host
	starts  int
	away    sync.Map // for each address, cut or powerOff
	loops   sync.Map // the loops that have not ended
	ending  sync.WaitGroup
}

// loop is a range over a sequence of a node.
type loop struct {
	name    string
	program *program
}

func playReal(t *testing.T, s story) map[string]string {
	w := newWorld(s)
	synctest.Test(t, func(t *testing.T) {
		h := &realHosts{w: w, t: t, began: time.Now(), dirs: make([]string, s.hosts)}
		delay := time.Millisecond
		if s.far {
			delay = 20 * time.Millisecond
		}
		h.network = mem.NewNetwork(mem.Options{
			Latency: func(_, _ netip.AddrPort) time.Duration { return delay },
			Cut:     h.apart,
			Lose:    func(_, _ netip.AddrPort, _ []byte) bool { return s.far && rand.IntN(20) == 0 },
		})
		w.hosts = h
		w.play()
		h.ending.Wait()
	})
	return w.broken
}

func (h *realHosts) apart(a, b netip.AddrPort) bool {
	x, _ := h.away.Load(a)
	y, _ := h.away.Load(b)
	return x != y || x == powerOff
}

func (h *realHosts) start(p *program) {
	h.starts++
	name, run, place := fmt.Sprint("n", p.host), h.starts, 0
	switch h.w.restarts {
	case withDisk:
		run = 0
		if h.dirs[p.host] == "" {
			h.dirs[p.host] = h.t.TempDir()
		}
	case newName:
		name, place = fmt.Sprint(name, "-", run), run
	case sameName:
	}
	addr := bubble.Addr(place<<8 + p.host + 1)
	h.away.Delete(addr)
	cfg := hearsay.Config{
		Name: name, Meta: metaOf(&h.w.story, p.host), DataDir: h.dirs[p.host], RandomSeed: h.w.seed<<8 + uint64(h.starts),
		Identity: seal.IdentityFromSeed([32]byte{byte(p.host), byte(run), byte(h.w.seed)}), Ring: seal.DevRing("views"),
		Logger: slog.New(slog.DiscardHandler), Transport: must(h.network.Listen(addr)),
	}
	for _, other := range h.w.running() { // as the name of a service in DNS would give them
		if other != p {
			cfg.Seeds = append(cfg.Seeds, other.Self().Addr.String())
		}
	}
	p.ctx = h.t.Context()
	cfg.Subscribe = func(n *hearsay.Node) {
		p.begin(n, func(opts ring.Options, changed func(before, after *ring.Ring)) *ring.Keeper {
			return must(ring.Follow(p.ctx, n, opts, changed))
		})
	}
	must(hearsay.Start(p.ctx, cfg))
	h.run(p, "WaitReady", func() {
		if p.WaitReady(p.ctx) == nil {
			p.onReady()
		}
	})
}

// run runs a loop that must end with its node.
func (h *realHosts) run(p *program, name string, f func()) {
	l := &loop{name, p}
	h.loops.Store(l, nil)
	go func() {
		defer h.loops.Delete(l)
		f()
	}()
}

func (h *realHosts) stop(p *program, verb string) {
	node := p.AnyNode.(*hearsay.Node)
	switch verb {
	case leave:
		_ = node.Shutdown(p.ctx) // it fails behind a partition
	case powerOff:
		h.away.Store(node.Self().Addr, powerOff)
		h.loseUnsaved(p.host)
	case kill:
		h.loseUnsaved(p.host)
	}
	if err := node.Close(); err != nil {
		h.t.Error(err)
	}
	h.ending.Go(func() {
		time.Sleep(5 * time.Minute) // stalled handlers may go on for a while
		for key := range h.loops.Range {
			if l := key.(*loop); l.program == p {
				p.breach(l.name + " ends with its node")
			}
		}
		p.services.Close()
	})
}

// loseUnsaved gives a host a copy of its data directory as it is now, so that the last save of its node is lost.
func (h *realHosts) loseUnsaved(host int) {
	if h.dirs[host] == "" {
		return
	}
	synctest.Wait()
	copied := h.t.TempDir()
	if err := bubble.CopyDisk(copied, h.dirs[host]); err != nil {
		h.t.Fatal(err)
	}
	h.dirs[host] = copied
}

func (h *realHosts) setCut(p *program, isCut bool) {
	if isCut {
		h.away.Store(p.Self().Addr, cut)
	} else {
		h.away.Delete(p.Self().Addr)
	}
}

func (h *realHosts) pass(d time.Duration) {
	synctest.Sleep(d)
}

func (h *realHosts) elapsed() time.Duration { return time.Since(h.began) }

func (h *realHosts) watch(p *program, seen *picture) {
	h.run(p, "Facts.Watch", func() {
		for c := range p.facts.Watch(p.ctx, "") {
			p.handle(seen, func() { p.onChange(seen, &c) })
		}
	})
	h.run(p, "Services.Watch", func() {
		for found := range p.services.Watch(p.ctx, "web") {
			p.handle(seen, func() { seen.services = append([]discover.Instance{}, found...) })
		}
	})
}

func (h *realHosts) stall(p *program) {
	if h.w.slow && rand.IntN(10) == 0 && p.stalls.Add(1) <= 10 {
		p.stalled.Add(1)
		time.Sleep(10 * time.Second)
		p.stalled.Add(-1)
	}
}

func (*realHosts) handleSlowly(p *program, f func(string) (string, error)) {
	slowly := func(_ context.Context, text string) (string, error) {
		defer time.Sleep(slowRun)
		return f(text)
	}
	if limit := slowLimit(p.host); limit > 1 {
		method := typed.Method[string, string]{Topic: slowTopic, Limit: limit, InCodec: textCodec{}, OutCodec: textCodec{}}
		method.Handle(p.ctx, p.AnyNode.(*hearsay.Node), slowly)
		return
	}
	p.HandleQueries(p.ctx, slowTopic, func(ctx context.Context, q hearsay.Question) ([]byte, error) {
		answer, err := slowly(ctx, string(q.Payload))
		return []byte(answer), err
	})
}

type textCodec struct{}

func (textCodec) Encode(text string) ([]byte, error) { return []byte(text), nil }
func (textCodec) Decode(b []byte) (string, error)    { return string(b), nil }

func (*realHosts) requestEntries(p *program) int {
	node := p.AnyNode.(*hearsay.Node)
	return door.Inside.Driver(node).(interface{ RequestEntries() int }).RequestEntries()
}
