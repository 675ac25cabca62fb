package dns

import (
	"bytes"
	"fmt"
	"net"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	miekg "github.com/miekg/dns"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/agent/catalog"
	"github.com/hearsay-gossip/hearsay/seal"
	"github.com/hearsay-gossip/hearsay/transport/mem"
)

// pair is a server that caches answers, and one that builds each answer from scratch.
type pair struct{ keeps, makes *Server }

func pairOf(t testing.TB) (pair, *catalog.Catalog) {
	keeps, c := serverOf(t, func(cfg *Config) { cfg.TTLs = map[string]time.Duration{"*": time.Second} })
	makes := newServer(keeps.cfg)
	makes.turns.seed, makes.kept = keeps.turns.seed, nil
	return pair{keeps, makes}, c
}

// same asks both servers, compares the answers, and returns the number of records.
func (p pair) same(t *testing.T, req *miekg.Msg, overTCP bool, from netip.AddrPort) int {
	t.Helper()
	req.Id = miekg.Id()
	var kept, made []byte
	var err, err2 error
	for begun := int64(-1); begun != time.Now().Unix(); { // an SOA record contains the current second
		begun = time.Now().Unix()
		q := p.keeps.newQuery(req, overTCP, from)
		kept, err = p.keeps.answer(q)
		made, err2 = p.makes.answer(q)
	}
	if err != nil || err2 != nil || !bytes.Equal(kept, made) {
		t.Fatalf("%v, %v: %v gives\n%x, want\n%x", err, err2, req, kept, made)
	}
	var m miekg.Msg
	if err := m.Unpack(made); err != nil || m.Id != req.Id {
		t.Fatalf("%v: the ID is %d, want %d", err, m.Id, req.Id)
	}
	return len(m.Answer)
}

func questions() (all []*miekg.Msg) {
	for _, name := range []string{"web.service.consul.", "WEB.service.Consul.", "v1.web.service.consul.", "_web._tcp.service.dc1.consul.", "few.service.consul.", "hosts.service.consul.", "n.1.node.consul."} {
		for _, kind := range []uint16{miekg.TypeA, miekg.TypeSRV, miekg.TypeANY} {
			for _, size := range []uint16{0, 700, 4096} {
				req := new(miekg.Msg).SetQuestion(name, kind)
				req.RecursionDesired, req.CheckingDisabled = size != 700, kind == miekg.TypeANY
				if size > 0 {
					req.SetEdns0(size, false)
				}
				all = append(all, req)
			}
		}
	}
	subnet := new(miekg.Msg).SetQuestion("few.service.consul.", miekg.TypeA).SetEdns0(4096, false)
	subnet.IsEdns0().Option = []miekg.EDNS0{&miekg.EDNS0_SUBNET{Code: miekg.EDNS0SUBNET, Family: 1, SourceNetmask: 24, Address: net.IPv4(10, 0, 0, 0)}}
	return append(all, subnet)
}

func TestKeptAnswersAreThoseThatWouldBeMade(t *testing.T) {
	p, c := pairOf(t)
	for i := range 16 {
		offer(t, c, catalog.Service{ID: fmt.Sprint(i), Name: "web", Port: 80 + i, Address: fmt.Sprintf("10.0.0.%d", i+1), Tags: []string{fmt.Sprint("v", i%3)}})
	}
	for i := range 3 {
		offer(t, c, catalog.Service{ID: fmt.Sprint("few-", i), Name: "few", Port: 80 + i, Address: fmt.Sprintf("10.0.1.%d", i+1)})
	}
	for _, host := range []string{"a.example.com", "b.example.com", "few.service.consul"} {
		offer(t, c, catalog.Service{ID: host, Name: "hosts", Address: host})
	}
	all, other := questions(), clientAt(2)
	for range 20 {
		for _, req := range all {
			p.same(t, req, false, client)
			p.same(t, req, false, other)
			p.same(t, req, true, client)
		}
	}
	if len(p.keeps.kept.asked) == 0 {
		t.Error("no answer was cached")
	}
}

func TestKeptAnswersEndWithWhatTheySay(t *testing.T) {
	p, c := pairOf(t)
	req := new(miekg.Msg).SetQuestion("web.service.consul.", miekg.TypeSRV)
	check := func(what string, want int) {
		t.Helper()
		for range 5 {
			if got := p.same(t, req, false, client); got != want {
				t.Fatalf("%s: %d records, want %d", what, got, want)
			}
		}
	}
	do := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	offer(t, c, catalog.Service{ID: "1", Name: "web", Port: 1}, catalog.Service{ID: "2", Name: "web", Port: 2})
	check("two", 2)
	offer(t, c, catalog.Service{ID: "2", Name: "web", Port: 3})
	check("another port", 2)
	offer(t, c, catalog.Service{ID: "3", Name: "Web", Port: 4})
	check("a name in other letters", 3)
	do(c.Maintain("1", true, ""))
	check("maintenance", 2)
	do(c.Maintain("1", false, ""))
	check("no maintenance", 3)
	do(c.Maintain("", true, ""))
	if m := p.keeps.ask("web.service.consul", miekg.TypeSRV); m.Rcode != miekg.RcodeNameError {
		t.Errorf("with the node in maintenance: %v", m)
	}
	do(c.Maintain("", false, ""))
	do(c.Deregister("3"))
	check("one less", 2)
}

func TestKeptAnswersEndWithTheirNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork(mem.Options{Latency: func(_, _ netip.AddrPort) time.Duration { return time.Millisecond }})
		addr := func(i byte) netip.AddrPort {
			return netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, 0, i}), hearsay.DefaultPort)
		}
		var nodes []*hearsay.Node
		var all []*catalog.Catalog
		for i := range byte(3) {
			transport, err := network.Listen(addr(i + 1))
			if err != nil {
				t.Fatal(err)
			}
			cfg := hearsay.Local()
			cfg.Name, cfg.Transport, cfg.Ring, cfg.Logger, cfg.Seeds = fmt.Sprint("n.", i+1), transport, seal.DevRing("keep"), discard, []string{addr(1).String()}
			node, err := hearsay.Start(t.Context(), cfg)
			if err != nil {
				t.Fatal(err)
			}
			defer node.Close()
			c, err := catalog.Start(catalog.Config{Node: node, Logger: discard})
			if err != nil {
				t.Fatal(err)
			}
			defer c.Close()
			offer(t, c, catalog.Service{Name: "web", Port: 80})
			nodes, all = append(nodes, node), append(all, c)
		}
		keeps := seeded(newServer(Config{Catalog: all[0].Reader, Name: "n.1", Logger: discard}))
		makes := newServer(keeps.cfg)
		makes.turns.seed, makes.kept = keeps.turns.seed, nil
		p, req := pair{keeps, makes}, new(miekg.Msg).SetQuestion("web.service.consul.", miekg.TypeSRV)
		until := func(want int) {
			t.Helper()
			for begun := time.Now(); len(all[0].Service("web").Instances) != want; time.Sleep(time.Millisecond) {
				synctest.Wait()
				p.same(t, req, false, client)
				if time.Since(begun) > time.Minute {
					t.Fatalf("timed out waiting for %d instances", want)
				}
			}
			for range 5 {
				if got := p.same(t, req, false, client); got != want {
					t.Fatalf("%d records, want %d", got, want)
				}
			}
		}
		until(3)
		all[2].Close()
		if err := nodes[2].Close(); err != nil { // without announcing a leave
			t.Fatal(err)
		}
		until(2)
	})
}

func TestKeptAnswersAreBounded(t *testing.T) {
	p, c := pairOf(t)
	offer(t, c, catalog.Service{Name: "web", Port: 1})
	for i := range 8_000 {
		req := new(miekg.Msg).SetQuestion("web.service.consul.", miekg.TypeSRV).SetEdns0(uint16(512+i%700), false)
		req.Question[0].Name = fmt.Sprintf("_web._tcp.%s", mixed("service.consul.", i/700))
		p.same(t, req, false, client)
	}
	if k := p.keeps.kept; k.bytes > keptBytes || len(k.asked) > keptBytes/keptExtra {
		t.Errorf("the cache is too large: %d bytes for %d questions", k.bytes, len(k.asked))
	}
}

// mixed changes letters of name to upper case, as chosen by the bits of a number.
func mixed(name string, bits int) string {
	text := []byte(name)
	for i := range text {
		if bits>>i&1 == 1 && text[i] != '.' {
			text[i] -= 'a' - 'A'
		}
	}
	return string(text)
}

// BenchmarkSRV builds a packed answer: complete or truncated, cached or not.
func BenchmarkSRV(b *testing.B) {
	p, c := pairOf(b)
	for i := range 16 {
		offer(b, c, catalog.Service{ID: fmt.Sprint(i), Name: "web", Port: 80 + i, Address: fmt.Sprintf("10.0.0.%d", i+1)})
	}
	for name, size := range map[string]uint16{"whole": 1232, "cut": 512} {
		req := new(miekg.Msg).SetQuestion("web.service.consul.", miekg.TypeSRV).SetEdns0(size, false)
		for how, s := range map[string]*Server{"kept": p.keeps, "made": p.makes} {
			b.Run(name+"/"+how, func(b *testing.B) {
				b.ReportAllocs()
				for b.Loop() {
					if _, err := s.answer(s.newQuery(req, false, client)); err != nil {
						b.Fatal(err)
					}
				}
			})
		}
	}
}
