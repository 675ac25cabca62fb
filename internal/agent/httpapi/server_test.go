package httpapi

import (
	"context"
	"errors"
	"io"
	"iter"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/member"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// fake is a node and its agent with four members: a (this one), b (dead), b (a
// live rival for the name), and one whose name is the ID of a.
type fake struct {
	mu     sync.Mutex
	facts  map[string][]byte
	joined []string
	left   bool
	// problem is the disk error that the fake reports.
	problem string
	events  chan hearsay.Event
	subs    chan struct{} // one for each subscription
}

func newFake() *fake {
	return &fake{
		facts:  map[string][]byte{"zone": []byte("eu"), "raw": {0xff}},
		events: make(chan hearsay.Event), subs: make(chan struct{}, 8),
	}
}

func id(b byte) member.NodeID { return member.NodeID{b} }

func (f *fake) Members() []hearsay.Member {
	addr := netip.MustParseAddrPort("127.0.0.1:7946")
	since := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	return []hearsay.Member{
		{ID: id(1), Name: "a", State: member.Alive, Epoch: 7, Incarnation: 2, Addr: addr, Addrs: []netip.AddrPort{addr}, Since: since, Self: true},
		{ID: id(2), Name: "b", State: member.Dead, Standing: member.Replaced, Addr: addr, Since: since, Accuser: id(1)},
		{ID: id(3), Name: "b", State: member.Alive, Addr: addr, Since: since, NameConflict: true, Zone: "us"},
		{ID: id(4), Name: id(1).String(), State: member.Alive, Addr: addr, Since: since},
	}
}

func (f *fake) Self() hearsay.Member { return f.Members()[0] }

func (f *fake) Lookup(name string) (hearsay.Member, bool) {
	for _, m := range f.Members() {
		if m.Name == name {
			return m, true
		}
	}
	return hearsay.Member{}, false
}

func (f *fake) LookupID(id member.NodeID) (hearsay.Member, bool) {
	for _, m := range f.Members() {
		if m.ID == id {
			return m, true
		}
	}
	return hearsay.Member{}, false
}

func (f *fake) Facts(string) hearsay.Facts { return hearsay.Facts{} }

func (f *fake) Lag() hearsay.Lag {
	return hearsay.Lag{Writes: 2, Oldest: time.Second, Members: []hearsay.MemberLag{{ID: id(3), Name: "b", InStep: -1, Missing: 7}}}
}

func (f *fake) MetaOf(owner member.NodeID) map[string][]byte {
	if owner != id(1) {
		return nil
	}
	return f.facts
}

func (f *fake) Join(_ context.Context, addrs ...string) (int, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.joined = append(f.joined, addrs...)
	if addrs[0] == "unreachable" {
		return 0, errors.New("join: nobody there")
	}
	return len(addrs), nil
}

func (f *fake) Retire(_ context.Context, name string) error {
	switch name {
	case "b", id(2).String():
		return nil
	case "a":
		return hearsay.ErrNotDead
	}
	return hearsay.ErrUnknownMember
}

func (f *fake) Explain(nameOrID string) (hearsay.Explanation, error) {
	m := f.Members()[1]
	return hearsay.Explanation{Member: m, Steps: []hearsay.Step{{
		Time: m.Since, Last: m.Since, Times: 1, Kind: "member-suspected", Text: "is suspected by " + nameOrID[:2], By: id(1), ByName: "a",
	}}}, nil
}

func (f *fake) Report(peer member.NodeID, outcome hearsay.Outcome, context string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.joined = append(f.joined, peer.Short()+" "+outcome.String()+" "+context)
}

func (f *fake) RTT(a, b member.NodeID) (time.Duration, bool) {
	return time.Duration(a[0]+b[0]) * time.Millisecond, b != id(2)
}

func (f *fake) Coordinates() map[member.NodeID]hearsay.Coordinate {
	at := hearsay.Coordinate{Height: time.Millisecond, Adjustment: -time.Microsecond, Error: 0.25}
	at.Axes[7] = 2 * time.Second
	return map[member.NodeID]hearsay.Coordinate{id(1): at, id(3): {}}
}

func (f *fake) Events(ctx context.Context) iter.Seq[hearsay.Event] {
	f.subs <- struct{}{}
	return func(yield func(hearsay.Event) bool) {
		for {
			select {
			case e, open := <-f.events:
				if !open || !yield(e) {
					return
				}
			case <-ctx.Done():
				return
			}
		}
	}
}

// Messages and queries are tested with real nodes.

func (f *fake) Broadcast(context.Context, hearsay.Message) (*hearsay.Receipt, error) {
	return nil, hearsay.ErrClosed
}

func (f *fake) Messages(context.Context, ...string) iter.Seq[hearsay.Message] {
	return func(func(hearsay.Message) bool) {}
}

func (f *fake) Query(context.Context, hearsay.Query) (*hearsay.Answers, error) {
	return nil, hearsay.ErrClosed
}

func (f *fake) Questions(context.Context, ...string) iter.Seq[hearsay.Question] {
	return func(func(hearsay.Question) bool) {}
}

func (f *fake) Answer(context.Context, hearsay.Question, []byte) error { return hearsay.ErrClosed }

func (f *fake) Stats() hearsay.Stats {
	return hearsay.Stats{Alive: 3, Dead: 1, Root: 0xab, MetaKeys: 2, DatagramsSent: 5, Drops: []hearsay.Drop{{Reason: "replay", Count: 4}, {Reason: "malformed"}}}
}

func (f *fake) Describe() api.Info {
	return api.Info{Cluster: "c0", Security: "ring", Durable: true, Problem: f.problem}
}

func (f *fake) Ready() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.left {
		return errors.New("this node has left")
	}
	return nil
}

func (f *fake) Healthy() error { return f.Ready() }

func (f *fake) Leave(context.Context) (api.LeaveReport, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.left = true
	return api.LeaveReport{Asked: 3, Acked: 2}, nil
}

func (f *fake) Reachability(context.Context) (api.Reachability, error) {
	return api.Reachability{Rows: []api.ReachRow{{From: "a", To: map[string]string{"b": "helper"}}}, Silent: []string{"b"}}, nil
}

func (f *fake) SetMeta(_ context.Context, key string, value []byte) (api.WriteReport, error) {
	switch {
	case len(key) > 256:
		return api.WriteReport{}, hearsay.ErrMetaKey
	case len(value) > 64<<10:
		return api.WriteReport{}, hearsay.ErrMetaValue
	case key == "full":
		return api.WriteReport{}, hearsay.ErrMetaFull
	case key == "broken":
		return api.WriteReport{}, errors.New("boom")
	case key == "closed":
		return api.WriteReport{}, hearsay.ErrClosed
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.facts[key] = value
	return api.WriteReport{Durable: true}, nil
}

func (f *fake) KeyUnconfirmed() bool { return false }

func (f *fake) MetaByMember(string) map[member.NodeID][]byte { return nil }

func (f *fake) Bootstrap(context.Context) error { return nil }

func (f *fake) HandOverMaps(bool) (reopen func(), err error) { return func() {}, nil }

func (f *fake) AwaitOtherCopy(context.Context) (resume func(), err error) { return func() {}, nil }

func (f *fake) HasNewSeeds() bool { return true }

func (f *fake) DeleteMeta(_ context.Context, key string) (api.WriteReport, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if _, ok := f.facts[key]; !ok {
		return api.WriteReport{}, hearsay.ErrUnknownKey
	}
	delete(f.facts, key)
	return api.WriteReport{Durable: true}, nil
}

// start serves the fake on loopback; set changes the configuration.
func start(t testing.TB, f *fake, set func(*Config)) (*Server, string) {
	t.Helper()
	cfg := Config{
		Node: f, Agent: f, MapStatus: mapOfSelf{}, Logger: discard, Hosts: []string{"Web-1.Example.org"},
		Metrics: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "metrics\n") }), //nolint:errcheck // the reader's view counts
	}
	cfg.LastMetaOf = func(owner member.NodeID) map[string][]byte {
		if m, known := f.LookupID(owner); known && m.State == member.Dead {
			return map[string][]byte{"role": []byte("db")}
		}
		return f.MetaOf(owner)
	}
	if set != nil {
		set(&cfg)
	}
	s := New(cfg)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	served := make(chan error, 1)
	go func() { served <- s.Serve(l) }()
	t.Cleanup(func() {
		http.DefaultClient.CloseIdleConnections()
		if err := errors.Join(s.Shutdown(context.Background()), <-served); err != nil {
			t.Error(err)
		}
	})
	return s, l.Addr().String()
}

// request is one request and the expected response.
type request struct {
	method, path, body string
	header             map[string]string // "Host" too
	status             int
	want               string // a part of the body
}

func (q request) do(t *testing.T, addr string) {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), q.method, "http://"+addr+q.path, strings.NewReader(q.body))
	if err != nil {
		t.Fatal(err)
	}
	if q.body != "" {
		req.Header.Set("Content-Type", "application/json")
	}
	for k, v := range q.header {
		if k == "Host" {
			req.Host = v
		} else {
			req.Header.Set(k, v)
		}
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatalf("%s %s: %v", q.method, q.path, err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	if resp.StatusCode != q.status || !strings.Contains(string(body), q.want) {
		t.Errorf("%s %s %v %.60q: %d %s, want %d and %s", q.method, q.path, q.header, q.body, resp.StatusCode, body, q.status, q.want)
	}
	if resp.Header.Get("X-Content-Type-Options") != "nosniff" || resp.Header.Get("Content-Security-Policy") != "default-src 'self'" {
		t.Errorf("%s %s: headers are %v", q.method, q.path, resp.Header)
	}
	if h := resp.Header.Get("Access-Control-Allow-Origin"); h != "" {
		t.Errorf("%s %s: CORS header %q", q.method, q.path, h)
	}
	consul := !strings.HasPrefix(q.path, api.Prefix) && strings.HasPrefix(q.path, "/v1/") // errors are plain text, and a 404 may be empty
	if q.status >= 400 && !consul && resp.Header.Get("Content-Type") != "application/json" {
		t.Errorf("%s %s: error as %q", q.method, q.path, resp.Header.Get("Content-Type"))
	}
}

func TestEndpoints(t *testing.T) {
	f := newFake()
	_, addr := start(t, f, nil)
	const v1 = api.Prefix
	for _, q := range []request{
		{"GET", v1 + "members", "", nil, 200, `"name":"a","id":"01000000000000000000000000000000","address":"127.0.0.1:7946","addresses":["127.0.0.1:7946"],"state":"alive","epoch":7,"incarnation":2,"since":"2026-01-02T03:04:05Z","conflict":false,"self":true`},
		{"GET", v1 + "members/b", "", nil, 200, `"state":"dead"`},
		{"GET", v1 + "members/" + id(3).String(), "", nil, 200, `"conflict":true`},
		{"GET", v1 + "members/" + id(1).String(), "", nil, 200, `"name":"a"`},
		{"GET", v1 + "members/nobody", "", nil, 404, `"reason":"unknown_member"`},
		{"GET", v1 + "members/0300", "", nil, 200, `"id":"` + id(3).String() + `"`},
		{"GET", v1 + "members/030", "", nil, 404, `"reason":"unknown_member"`},
		{"GET", v1 + "discovery", "", nil, 200, `{"held":0,"members":[{"name":"01000000000000000000000000000000"`},
		{"GET", v1 + "explain/b", "", nil, 200, `"steps":[{"time":"2026-01-02T03:04:05Z","last":"2026-01-02T03:04:05Z","times":1,"kind":"member-suspected","text":"is suspected by 02","by":"` + id(1).String() + `","by_name":"a"}],"dropped":0`},
		{"GET", v1 + "explain/x", "", nil, 404, `"reason":"unknown_member"`},
		{"GET", v1 + "rtt/a/" + id(3).String(), "", nil, 200, `{"from":"a","to":"b","known":true,"seconds":0.004}`},
		{"GET", v1 + "reach", "", nil, 200, `{"rows":[{"from":"a","to":{"b":"helper"}}],"silent":["b"]}`},
		{"GET", v1 + "rtt/a/b", "", nil, 200, `"known":false`},
		{"GET", v1 + "rtt/a/x", "", nil, 404, `"reason":"unknown_member"`},
		{"GET", v1 + "rtt/a/a", "", nil, 400, `to itself: want two members`},
		{"GET", "/v1/coordinate/nodes", "", nil, 200, `[{"Node":"a","Segment":"","Coord":{"Vec":[0,0,0,0,0,0,0,2],"Error":0.25,"Adjustment":-0.000001,"Height":0.001}},{"Node":"b",`},
		{"GET", "/v1/coordinate/node/b", "", nil, 200, `[{"Node":"b",`},
		{"GET", "/v1/coordinate/datacenters", "", nil, 200, `[{"Datacenter":"dc1","AreaID":"wan","Coordinates":[{"Node":"a",`},
		{"GET", "/v1/agent/self", "", nil, 200, `{"Config":{"Datacenter":"dc1","PrimaryDatacenter":"dc1","NodeName":"a","NodeID":"01000000-0000-0000-0000-000000000000",`},
		{"GET", "/v1/agent/members", "", nil, 200, `"Name":"b","Addr":"127.0.0.1","Port":7946,"Tags":{"build":"1.8.0:hearsay","dc":"dc1","id":"03000000-0000-0000-0000-000000000000","role":"node","segment":"","vsn":"2"},"Status":1,`},
		{"GET", v1 + "self", "", nil, 200, `"root":"00000000000000ab"`},
		{"HEAD", v1 + "events", "", nil, 200, ""},
		{"HEAD", v1 + "watch", "", nil, 200, ""},
		{"HEAD", v1 + "questions", "", nil, 200, ""},
		{"GET", v1 + "stats", "", nil, 200, `"drops":{"malformed":0,"replay":4}`},
		{"POST", v1 + "join", `{"addrs":["127.0.0.1:1","seed.example.org"]}`, nil, 200, `{"contacts":2}`},
		{"POST", v1 + "join", "\ufeff" + `{"addrs":["127.0.0.1:2, 127.0.0.1:3,"]}` + "\r\n", nil, 200, `{"contacts":2}`},
		{"POST", v1 + "join", "\xff\xfe{\x00}\x00", nil, 400, `want 1 to 64 addrs`}, // UTF-16
		{"POST", v1 + "join", `{"addrs":[",  "]}`, nil, 400, `"reason":"bad_request"`},
		{"POST", v1 + "join", `{"addrs":[]}`, nil, 400, `"reason":"bad_request"`},
		{"POST", v1 + "join", `{"addrs":["a b"]}`, nil, 400, `"reason":"bad_request"`},
		{"POST", v1 + "join", `{"addrs":["unreachable"]}`, nil, 502, `"reason":"unreachable"`},
		{"POST", v1 + "retire", `{"member":"b"}`, nil, 200, `{}`},
		{"POST", v1 + "report", `{"member":"a","outcome":"failing","context":"put"}`, nil, 200, `{}`},
		{"POST", v1 + "report", `{"member":"a","outcome":"odd"}`, nil, 400, `"reason":"bad_request"`},
		{"POST", v1 + "report", `{"member":"a","outcome":"ok","context":"` + strings.Repeat("x", 65) + `"}`, nil, 400, `"reason":"bad_request"`},
		{"POST", v1 + "report", `{"member":"x","outcome":"ok"}`, nil, 404, `"reason":"unknown_member"`},
		{"POST", v1 + "retire", `{"member":"0200"}`, nil, 200, `{}`},
		{"POST", v1 + "retire", `{"member":"a"}`, nil, 409, `"reason":"not_dead"`},
		{"POST", v1 + "retire", `{"member":"x"}`, nil, 404, `"reason":"unknown_member"`},
		{"GET", v1 + "meta", "", nil, 200, `[{"key":"raw","value":{"base64":"/w=="}},{"key":"zone","value":"eu"}]`},
		{"GET", v1 + "meta/zone", "", nil, 200, `{"key":"zone","value":"eu"}`},
		{"GET", v1 + "meta/nope", "", nil, 404, `"reason":"unknown_key"`},
		{"PUT", v1 + "meta/a%2Fb", `{"value":"x"}`, nil, 200, `{"durable":true}`},
		{"GET", v1 + "meta/a%2Fb", "", nil, 200, `"value":"x"`},
		{"DELETE", v1 + "meta/a%2Fb", "", nil, 200, `{"durable":true}`},
		{"DELETE", v1 + "meta/a%2Fb", "", nil, 404, `"reason":"unknown_key"`},
		{"GET", v1 + "meta-of/a", "", nil, 200, `"key":"zone"`},
		{"GET", v1 + "meta-of/b", "", nil, 200, `[]`},
		{"GET", v1 + "meta-of/b?last", "", nil, 200, `[{"key":"role","value":"db"}]`},
		{"GET", v1 + "meta-of/b?last=perhaps", "", nil, 400, `"reason":"bad_request"`},
		{"GET", v1 + "meta-of/x", "", nil, 404, `"reason":"unknown_member"`},
		{"GET", "/healthz", "", nil, 200, `{"status":"ok"}`},
		{"GET", "/readyz", "", nil, 200, `{"status":"ready"}`},
		{"GET", "/metrics", "", nil, 200, "metrics"},
		{"POST", v1 + "leave", `{}`, nil, 200, `{"asked":3,"acked":2}`},
		{"GET", "/healthz", "", nil, 503, `"reason":"closed"`},
		{"GET", "/readyz", "", nil, 503, `"reason":"not_ready"`},
	} {
		q.do(t, addr)
	}
	if got := strings.Join(f.joined, " "); got != "127.0.0.1:1 seed.example.org 127.0.0.1:2 127.0.0.1:3 unreachable 01000000 failing put" {
		t.Errorf("joined %s", got)
	}
}

func TestBadRequestsAreExplained(t *testing.T) {
	_, addr := start(t, newFake(), nil)
	const v1 = api.Prefix
	put := func(body string, status int, want string) request {
		return request{"PUT", v1 + "meta/k", body, nil, status, want}
	}
	for _, q := range []request{
		put(`{"value":`, 400, `"reason":"bad_json"`),
		put(`{"value":"a"} {"value":"b"}`, 400, `more than one value`),
		put(`{"value":"a","cas":1}`, 400, `"reason":"bad_json"`),
		put(`{}`, 400, `value: missing`),
		put(`{"value":7}`, 400, `"reason":"bad_json"`),
		put(`[`+strings.Repeat(`[`, 20_000), 400, `"reason":"bad_json"`),
		put(`{"value":"`+strings.Repeat("x", 65<<10)+`"}`, 413, `"reason":"limit_value"`),
		put(`{"value":"`+strings.Repeat("x", api.BodyMax)+`"}`, 413, `"reason":"body_limit"`),
		{"PUT", v1 + "meta/" + strings.Repeat("k", 257), `{"value":"x"}`, nil, 400, `"reason":"bad_key"`},
		{"PUT", v1 + "meta/full", `{"value":"x"}`, nil, 400, `"reason":"limit_keys"`},
		{"PUT", v1 + "meta/broken", `{"value":"x"}`, nil, 500, `"reason":"internal"`},
		{"PUT", v1 + "meta/closed", `{"value":"x"}`, nil, 503, `"reason":"closed"`},
		{"PUT", v1 + "meta/k?cas=3", `{"value":"x"}`, nil, 501, `"reason":"needs_consensus"`},
		{"DELETE", v1 + "meta/hearsay%2Fkeys", "", nil, 400, "reserved"},
		{"PUT", v1 + "meta/hearsay%2Fmine", `{"value": "x"}`, nil, 400, "reserved"},
		{"GET", v1 + "events?recent=maybe", "", nil, 400, "want true or false"},
		{"DELETE", v1 + "meta/zone?cas=3", "", nil, 501, "Raft"},
		{"PUT", v1 + "meta/k", `{"value":"x"}`, map[string]string{"If-Match": "3"}, 501, `"reason":"needs_consensus"`},
		{"PUT", v1 + "meta/k", `{"value":"x"}`, map[string]string{"Content-Type": "application/x-www-form-urlencoded"}, 200, `"durable"`},
		{"POST", v1 + "retire", `{"member":"b"}`, map[string]string{"Content-Type": "application/x-www-form-urlencoded"}, 415, `"reason":"content_type"`},
		{"POST", v1 + "leave", "", nil, 415, `"reason":"content_type"`},
		{"POST", v1 + "leave", "", map[string]string{"Content-Type": "application/json"}, 400, `it is empty`},
		{"POST", v1 + "members", `{}`, nil, 405, `"reason":"method"`},
		{"GET", v1 + "leave", "", nil, 405, `"reason":"method"`},
		{"DELETE", "/metrics", "", nil, 405, `"reason":"method"`},
		{"GET", v1 + "nothing", "", nil, 404, `"reason":"not_found"`},
		{"GET", "/debug/pprof/", "", nil, 404, `"reason":"not_found"`},
		{"GET", "/nosuch", "", nil, 404, `"reason":"not_found"`},
	} {
		q.do(t, addr)
	}
}

// mourner is a node that has lost two members at once.
type mourner struct{ *fake }

func (m mourner) Members() []hearsay.Member {
	all := m.fake.Members()
	all[1].Held = true
	return all
}

func TestDiscoverySaysWhomItKeeps(t *testing.T) {
	f := newFake()
	_, addr := start(t, f, func(c *Config) { c.Node = mourner{f} })
	resp, err := http.Get("http://" + addr + api.Prefix + "discovery") //nolint:noctx // on this host
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil || resp.Header.Get("X-Hearsay-Held") != "1" {
		t.Errorf("%v, header %q", err, resp.Header.Get("X-Hearsay-Held"))
	}
	for _, want := range []string{`{"held":1,`, `"state":"suspect"`, `"held":true`} {
		if !strings.Contains(string(body), want) {
			t.Errorf("no %s in %s", want, body)
		}
	}
}

func TestABeginningOfSeveralIDsIsRefused(t *testing.T) {
	twins := func() []hearsay.Member {
		var all []hearsay.Member
		for i := range byte(10) {
			all = append(all, hearsay.Member{ID: member.NodeID{0xab, 0xcd, i}, Name: "n" + string('0'+rune(i))})
		}
		return all
	}
	_, addr := start(t, newFake(), func(c *Config) { c.Node = &crowd{newFake(), twins()} })
	request{"GET", api.Prefix + "members/ABCD03", "", nil, 200, `"name":"n3"`}.do(t, addr)
	request{
		"GET", api.Prefix + "members/abcd", "", nil, 409,
		`"error":"the IDs of several members begin with \"abcd\": abcd0000000000000000000000000000 (n0), abcd01`,
	}.do(t, addr)
	request{"POST", api.Prefix + "retire", `{"member":"abcd"}`, nil, 409, `2 more","reason":"ambiguous"`}.do(t, addr)
}

// crowd is a fake with other members.
type crowd struct {
	*fake
	all []hearsay.Member
}

func (c *crowd) Members() []hearsay.Member { return c.all }
