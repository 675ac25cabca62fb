package dns

import (
	"fmt"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	miekg "github.com/miekg/dns"

	"github.com/hearsay-gossip/hearsay/internal/agent/catalog"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

// recursor serves over UDP and TCP until the test ends, and returns its address.
func recursor(t *testing.T, answer func(m *miekg.Msg, q miekg.Question)) string {
	t.Helper()
	datagrams, streams, err := open(t.Context(), "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range []*miekg.Server{{PacketConn: datagrams}, {Listener: streams}} {
		s.Handler = miekg.HandlerFunc(func(w miekg.ResponseWriter, req *miekg.Msg) {
			m := new(miekg.Msg).SetReply(req)
			answer(m, req.Question[0])
			if s.PacketConn != nil {
				m.Truncate(512)
			}
			_ = w.WriteMsg(m)
		})
		started := make(chan struct{})
		s.NotifyStartedFunc = func() { close(started) }
		go func() { _ = s.ActivateAndServe() }()
		<-started
		t.Cleanup(func() { _ = s.Shutdown() })
	}
	return streams.Addr().String()
}

// example answers for example.com: www is an alias, big has 100 addresses, nx does not exist, and all
// other names have one address of each family.
func example(m *miekg.Msg, q miekg.Question) {
	name, addrs := q.Name, []string{"192.0.2.7", "2001:db8::7"}
	switch label, _, _ := strings.Cut(name, "."); label {
	case "www":
		m.Answer, name = addresses(name, "db.example.com", q.Qtype, 60), "db.example.com."
	case "nx":
		m.Rcode, addrs = miekg.RcodeNameError, nil
	case "big":
		addrs = nil
		for i := range 100 {
			addrs = append(addrs, fmt.Sprint("192.0.2.", i))
		}
	}
	for _, addr := range addrs {
		m.Answer = append(m.Answer, addresses(name, addr, q.Qtype, 60)...)
	}
}

func failing(code int) func(*miekg.Msg, miekg.Question) {
	return func(m *miekg.Msg, _ miekg.Question) { m.Rcode = code }
}

// inOrder formats the records of an answer as they come, with the first label of their names.
func inOrder(m *miekg.Msg) string {
	var all []string
	for _, rr := range append(m.Answer, m.Extra...) {
		f := strings.Fields(rr.String())
		label, _, _ := strings.Cut(f[0], ".")
		all = append(all, label+" "+f[1]+" "+f[len(f)-1])
	}
	return strings.Join(all, ", ")
}

func TestHostNamesAreFollowedToTheirAddresses(t *testing.T) {
	s, c := serverOf(t, func(c *Config) {
		c.Recursors = []string{recursor(t, failing(miekg.RcodeRefused)), recursor(t, example)}
		c.TTLs = map[string]time.Duration{"*": 5 * time.Second, "long": time.Hour}
	})
	for name, host := range map[string]string{
		"web": "www.example.com", "long": "db.example.com", "chain": "WEB.service.consul", "nx": "nx.example.com", "big": "big.example.com",
		"ping": "pong.service.consul", "pong": "ping.service.consul", "loop": "ping.service.consul",
	} {
		offer(t, c, catalog.Service{Name: name, Address: host})
	}
	if err := c.RegisterNode(t.Context(), catalog.External{Node: catalog.Node{Name: "saas", Address: "db.example.com", Meta: map[string]string{"k": "v"}}}); err != nil {
		t.Fatal(err)
	}
	for question, want := range map[string]string{
		"web.service A":     "web 5 www.example.com., www 5 db.example.com., db 5 192.0.2.7",
		"web.service AAAA":  "web 5 www.example.com., www 5 db.example.com., db 5 2001:db8::7",
		"web.service SRV":   "web 5 www.example.com., www 5 db.example.com., db 5 192.0.2.7, db 5 2001:db8::7",
		"web.service CNAME": "web 5 www.example.com.",
		"long.service A":    "long 3600 db.example.com., db 60 192.0.2.7",
		"chain.service A":   "chain 5 WEB.service.consul., WEB 5 www.example.com., www 5 db.example.com., db 5 192.0.2.7",
		"nx.service A":      "nx 5 nx.example.com.",
		"ping.service A":    "ping 5 pong.service.consul., pong 5 ping.service.consul.",
		"loop.service A":    "loop 5 ping.service.consul., ping 5 pong.service.consul., pong 5 ping.service.consul.",
		"loop.service SRV":  "loop 5 ping.service.consul.",
		"saas.node A":       "saas 0 db.example.com., db 60 192.0.2.7",
		"saas.node TXT":     `saas 0 "k=v"`,
	} {
		name, kind, _ := strings.Cut(question, " ")
		if m := s.ask(name+".consul", miekg.StringToType[kind]); inOrder(m) != want || m.Rcode != miekg.RcodeSuccess {
			t.Errorf("%s: %s %s, want %s", question, miekg.RcodeToString[m.Rcode], inOrder(m), want)
		}
	}
	big := new(miekg.Msg).SetQuestion("big.service.consul.", miekg.TypeA)
	if m := s.reply(big, true, client); len(m.Answer) != 101 {
		t.Errorf("over TCP: %d records", len(m.Answer))
	}
	if m := s.reply(big, false, client); !m.Truncated || m.Len() > 512 || len(m.Answer) < 20 || !isAlias(m.Answer[0]) {
		t.Errorf("over UDP: %v", m)
	}
}

func TestAnAliasFollowsItsTarget(t *testing.T) {
	p, c := pairOf(t)
	offer(t, c, catalog.Service{Name: "alias", Address: "web.service.consul"})
	for i := range 3 {
		for _, kind := range []uint16{miekg.TypeA, miekg.TypeSRV} {
			p.same(t, new(miekg.Msg).SetQuestion("alias.service.consul.", kind), false, client)
		}
		offer(t, c, catalog.Service{Name: "web", Address: fmt.Sprint("10.0.0.", i)})
	}
}

func TestAllTargetsGetTheirAddresses(t *testing.T) {
	s, c := serverOf(t, func(c *Config) { c.Recursors = []string{recursor(t, example)} })
	const hosts = resolveWindow // two lookups each
	for i := range 2 * hosts {
		offer(t, c, catalog.Service{ID: fmt.Sprint(i), Name: "web", Port: i, Address: fmt.Sprintf("h%d.example.com", i%hosts)})
	}
	m := s.reply(new(miekg.Msg).SetQuestion("web.service.consul.", miekg.TypeSRV), true, client)
	if len(m.Answer) != 2*hosts || len(m.Extra) != 2*hosts {
		t.Errorf("%d records with %d addresses", len(m.Answer), len(m.Extra))
	}
}

func TestQueriesShareALookup(t *testing.T) {
	var lookups atomic.Int64
	s, c := serverOf(t, func(c *Config) {
		c.Recursors = []string{recursor(t, func(m *miekg.Msg, q miekg.Question) {
			lookups.Add(1)
			example(m, q)
		})}
	})
	offer(t, c, catalog.Service{Name: "web", Address: "db.example.com"})
	begun := time.Now()
	for range 100 {
		s.ask("web.service.consul", miekg.TypeA)
	}
	if most := 1 + int64(time.Since(begun)/hostsKept); lookups.Load() > most {
		t.Errorf("%d lookups, want at most %d", lookups.Load(), most)
	}
}

func TestOnlyAVerdictOnTheNameEndsTheSearch(t *testing.T) {
	for code, want := range map[int]string{
		miekg.RcodeRefused: "NOERROR A 192.0.2.7", miekg.RcodeServerFailure: "NOERROR A 192.0.2.7", miekg.RcodeNotImplemented: "NOERROR A 192.0.2.7",
		miekg.RcodeFormatError: "NOERROR A 192.0.2.7", miekg.RcodeNameError: "NXDOMAIN", miekg.RcodeSuccess: "NOERROR",
	} {
		s := newServer(Config{Recursors: []string{recursor(t, failing(code)), recursor(t, example)}})
		if got := told(s.ask("db.example.com", miekg.TypeA)); got != want {
			t.Errorf("after %s: %s, want %s", miekg.RcodeToString[code], got, want)
		}
	}
	if got := newServer(Config{Recursors: []string{"::1", "127.0.0.1"}}).recursors.addrs; got[0] != "[::1]:53" || got[1] != "127.0.0.1:53" {
		t.Errorf("recursors without a port are %v", got)
	}
}

func TestASilentRecursorHoldsUpNoOtherQuery(t *testing.T) {
	testsize.Slow(t)
	silent, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	s, c := serverOf(t, func(c *Config) { c.Recursors = []string{silent.LocalAddr().String()} })
	offer(t, c, catalog.Service{Name: "web", Address: "db.example.com"})
	conn := dial(t, s.cfg, "127.0.0.1", "127.0.0.1")
	for _, name := range []string{"web.service.consul.", "n.1.node.consul."} {
		if err := conn.WriteMsg(new(miekg.Msg).SetQuestion(name, miekg.TypeA)); err != nil {
			t.Fatal(err)
		}
	}
	for _, want := range []string{"NOERROR A 127.0.0.1", "NOERROR CNAME db.example.com."} {
		if m, err := conn.ReadMsg(); err != nil || told(m) != want {
			t.Fatalf("%v, %v, want %s", m, err, want)
		}
	}
}

// The first recursor knows inner names, and the second one denies them.
func TestSlowNamesDoNotChangeTheOrderOfRecursors(t *testing.T) {
	testsize.Slow(t)
	t.Parallel() // it waits for recurseTimeout
	inner := recursor(t, func(m *miekg.Msg, q miekg.Question) {
		if strings.HasPrefix(q.Name, "slow") {
			<-t.Context().Done()
		}
		example(m, q)
	})
	s := newServer(Config{Recursors: []string{inner, recursor(t, failing(miekg.RcodeNameError))}})
	var slow sync.WaitGroup
	for i := range 100 {
		slow.Go(func() {
			if got := told(s.ask(fmt.Sprintf("slow%d.example.com", i), miekg.TypeA)); got != "NXDOMAIN" {
				t.Errorf("a slow name: %s, want the answer of the second recursor", got)
			}
		})
	}
	slow.Wait()
	if got, want := told(s.ask("db.example.com", miekg.TypeA)), "NOERROR A 192.0.2.7"; got != want {
		t.Errorf("an inner name after the slow ones: %s, want %s", got, want)
	}
}
