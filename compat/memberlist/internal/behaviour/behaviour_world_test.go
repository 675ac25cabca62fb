package behaviour

// The files behaviour_*_test.go use only memberlist's exported API. Here they run on compat/memberlist,
// with memberlist's protocol on and off. tools/compat runs them on memberlist v0.7.0.

import (
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay/compat/memberlist"
)

// speaker is what our nodes have, and memberlist's do not.
type speaker interface{ Protocol() string }

var _, ours = any((*memberlist.Memberlist)(nil)).(speaker)

const legacyVariable = "HEARSAY_MEMBERLIST_LEGACY"

// settings runs f with each setting of the legacy protocol.
func settings(t *testing.T, f func(t *testing.T, off bool)) {
	t.Helper()
	if !ours {
		f(t, false)
		return
	}
	for _, setting := range []string{"on", "off"} {
		t.Run("legacy="+setting, func(t *testing.T) {
			t.Setenv(legacyVariable, setting)
			f(t, setting == "off")
		})
	}
}

// each runs f in virtual time, with each setting.
func each(t *testing.T, f func(w *world)) {
	t.Helper()
	settings(t, func(t *testing.T, off bool) { virtual(t, off, f) })
}

func virtual(t *testing.T, off bool, f func(w *world)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		w := &world{T: t, off: off, hosts: make(map[string]*host), places: make(map[string]int), random: rand.New(rand.NewPCG(1, 2))}
		defer func() {
			for _, a := range w.apps {
				w.must(a.Shutdown())
			}
			w.partition(func(string, string) bool { return true })
			time.Sleep(10 * time.Minute) // for the goroutines that wait for a timeout
		}()
		f(w)
	})
}

// world is a network with programs on it.
type world struct {
	*testing.T
	off    bool // whether the legacy protocol is
	apps   []*app
	places map[string]int // the last byte of each name's address

	mu      sync.Mutex
	hosts   map[string]*host // by address
	cut     func(from, to string) bool
	loss    float64 // of packets
	refuses bool    // whether a host outlives its process, and refuses streams
	random  *rand.Rand
	pipes   []pipe
	sent    atomic.Int64 // bytes, in packets and on streams
	lag     atomic.Int64 // of each read from a stream, in nanoseconds
}

// metered is one end of a stream.
type metered struct {
	net.Conn
	here, there *host
}

func (c metered) Write(b []byte) (int, error) {
	c.here.w.sent.Add(int64(len(b)))
	return c.Conn.Write(b)
}

func (c metered) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if n > 0 {
		time.Sleep(delay(c.here, c.there) + time.Duration(c.here.w.lag.Load()))
	}
	return n, err
}

// stall holds back all that a host sends or is sent, for some time. Nothing is lost.
func (h *host) stall(d time.Duration) { h.stalled.Store(time.Now().Add(d).UnixNano()) }

// delay returns how long until neither of two hosts is stalled.
func delay(a, b *host) time.Duration {
	return max(0, time.Until(time.Unix(0, max(a.stalled.Load(), b.stalled.Load()))))
}

type pipe struct {
	from, to string
	ends     [2]net.Conn
}

// differs ends a test whose subject is one of the "Differences from memberlist" in the package comment.
func (w *world) differs(when bool) {
	if when {
		w.Skip("a documented difference")
	}
}

func (w *world) must(err error) {
	w.Helper()
	if err != nil {
		w.Fatal(err)
	}
}

func (w *world) equal(what string, got, want any) {
	w.Helper()
	if got, want := fmt.Sprint(got), fmt.Sprint(want); got != want {
		w.Errorf("%s: %s, want %s", what, got, want)
	}
}

// wait lets virtual time pass.
func (w *world) wait(d time.Duration) {
	synctest.Sleep(d)
}

// write makes the calls of one writer, which runs beside others and so cannot use wait.
func (b burst) write(a *app) {
	var calls sync.WaitGroup
	defer calls.Wait()
	for range 30 {
		calls.Go(func() { a.UpdateNode(10 * time.Second) }) //nolint:errcheck // memberlist's may time out
		if b.pause == 0 {
			calls.Wait()
		}
		time.Sleep(b.pause)
	}
}

// until lets time pass until done returns true, and returns how much that was.
func (w *world) until(what string, limit time.Duration, done func() bool) time.Duration {
	w.Helper()
	start := time.Now()
	for synctest.Wait(); !done(); w.wait(50 * time.Millisecond) {
		if time.Since(start) > limit {
			w.Fatalf("%s did not happen within %v", what, limit)
		}
	}
	return time.Since(start)
}

// partition says which hosts cannot reach each other from now on; nil heals all.
func (w *world) partition(cut func(from, to string) bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.cut = cut
	w.breakPipes(func(p pipe) bool { return cut != nil && cut(p.from, p.to) })
}

func (w *world) isolate(name string) {
	w.partition(func(from, to string) bool { return (from == name) != (to == name) })
}

func (w *world) breakPipes(broken func(pipe) bool) {
	w.pipes = slices.DeleteFunc(w.pipes, func(p pipe) bool {
		if broken(p) {
			p.ends[0].Close()
			p.ends[1].Close()
		}
		return broken(p)
	})
}

// host is the transport of one process. It records the arguments that it gets.
type host struct {
	w       *world
	name    string
	addr    *net.UDPAddr
	packets chan *memberlist.Packet
	streams chan net.Conn
	calls   journal
	stalled atomic.Int64 // until when, in nanoseconds since 1970
}

func (h *host) FinalAdvertiseAddr(ip string, port int) (net.IP, int, error) {
	h.calls.add("advertise %s %d", ip, port)
	return h.addr.IP, h.addr.Port, nil
}

func (h *host) WriteTo([]byte, string) (time.Time, error) { panic("the transport takes names") }

func (h *host) DialTimeout(string, time.Duration) (net.Conn, error) {
	panic("the transport takes names")
}

func (h *host) WriteToAddress(b []byte, a memberlist.Address) (time.Time, error) {
	h.calls.add("write %s %s", a.Name, a.Addr)
	w := h.w
	w.sent.Add(int64(len(b)))
	w.mu.Lock()
	defer w.mu.Unlock()
	if to := w.hosts[a.Addr]; to != nil && (w.cut == nil || !w.cut(h.name, to.name)) && w.random.Float64() >= w.loss {
		p := &memberlist.Packet{Buf: slices.Clone(b), From: h.addr}
		if d := delay(h, to); d > 0 {
			time.AfterFunc(d, func() { to.receive(p) })
		} else {
			to.receive(p)
		}
	}
	return time.Now(), nil
}

func (h *host) receive(p *memberlist.Packet) {
	p.Timestamp = time.Now()
	select {
	case h.packets <- p:
	default:
	}
}

func (h *host) DialAddressTimeout(a memberlist.Address, timeout time.Duration) (net.Conn, error) {
	h.calls.add("dial %s %s %v", a.Name, a.Addr, timeout)
	w := h.w
	w.mu.Lock()
	defer w.mu.Unlock()
	to := w.hosts[a.Addr]
	if to == nil && w.refuses {
		return nil, syscall.ECONNREFUSED
	}
	if to == nil || w.hosts[h.addr.String()] != h || w.cut != nil && w.cut(h.name, to.name) {
		return nil, errors.New("no route")
	}
	here, there := net.Pipe()
	select {
	case to.streams <- metered{there, to, h}:
		w.pipes = append(w.pipes, pipe{h.name, to.name, [2]net.Conn{here, there}})
		return metered{here, h, to}, nil
	default:
		return nil, errors.New("backlog is full")
	}
}

func (h *host) PacketCh() <-chan *memberlist.Packet { return h.packets }
func (h *host) StreamCh() <-chan net.Conn           { return h.streams }

func (h *host) Shutdown() error {
	h.calls.add("shutdown")
	h.w.mu.Lock()
	defer h.w.mu.Unlock()
	delete(h.w.hosts, h.addr.String())
	h.w.breakPipes(func(p pipe) bool { return p.from == h.name || p.to == h.name })
	return nil
}

// listen adds a host. It gets the address that the name had before, if it had one.
func (w *world) listen(name string) *host {
	if w.places[name] == 0 {
		w.places[name] = len(w.places) + 1
	}
	h := &host{
		w: w, name: name, addr: &net.UDPAddr{IP: net.IP{10, 0, 0, byte(w.places[name])}, Port: 7946},
		packets: make(chan *memberlist.Packet, 1024), streams: make(chan net.Conn, 128),
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.hosts[h.addr.String()] = h
	return h
}

// journal is a list of lines that several goroutines write.
type journal struct {
	mu    sync.Mutex
	lines []string
}

func (j *journal) add(format string, args ...any) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.lines = append(j.lines, fmt.Sprintf(format, args...))
}

func (j *journal) Write(b []byte) (int, error) {
	j.add("%s", b)
	return len(b), nil
}

// with returns the lines that begin with one of some prefixes.
func (j *journal) with(prefixes ...string) (lines []string) {
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, line := range j.lines {
		if slices.ContainsFunc(prefixes, func(p string) bool { return strings.HasPrefix(line, p) }) {
			lines = append(lines, line)
		}
	}
	return lines
}

func (j *journal) has(prefix string) bool { return len(j.with(prefix)) > 0 }

func (j *journal) clear() {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.lines = nil
}

// app is a program. It implements all delegates, and records their calls.
type app struct {
	*memberlist.Memberlist
	journal
	w      *world
	name   string
	host   *host
	config *memberlist.Config
	queue  memberlist.TransmitLimitedQueue

	// These may be set by an option.
	meta    []byte
	state   []byte
	onMsg   func([]byte)
	onEvent func(string, *memberlist.Node)
	refuse  func(*memberlist.Node) error
	veto    error
}

type option func(a *app, c *memberlist.Config)

// slowEvents makes a program take some time for each event.
func slowEvents(a *app, _ *memberlist.Config) {
	a.onEvent = func(string, *memberlist.Node) { time.Sleep(100 * time.Millisecond) }
}

func (w *world) prepare(name string, options ...option) *app {
	a := &app{w: w, name: name, host: w.listen(name), config: memberlist.DefaultLANConfig(), meta: []byte("m"), state: []byte("of-" + name)}
	a.queue = memberlist.TransmitLimitedQueue{RetransmitMult: 4, NumNodes: func() int { return 3 }}
	c := a.config
	c.Name, c.Transport, c.LogOutput = name, a.host, io.Discard
	c.Delegate, c.Events, c.Conflict = a, a, a
	for _, o := range options {
		o(a, c)
	}
	return a
}

func (w *world) start(name string, options ...option) *app {
	w.Helper()
	a := w.prepare(name, options...)
	var err error
	a.Memberlist, err = memberlist.Create(a.config)
	w.must(err)
	w.apps = append(w.apps, a)
	return a
}

// cluster starts nodes a, b and so on, and waits until they know each other. Their journals are empty.
func (w *world) cluster(n int, options ...option) (all []*app) {
	w.Helper()
	for i := range n {
		all = append(all, w.start(strings.Repeat(string(rune('a'+i%26)), 1+i/26), options...))
		if i > 0 {
			all[i].join(all[0])
		}
	}
	w.agree(all...)
	w.wait(5 * time.Second)
	for _, a := range all {
		a.clear()
	}
	return all
}

// agree waits until some nodes list each other, and nobody else.
func (w *world) agree(all ...*app) {
	w.Helper()
	var want []string
	for _, a := range all {
		want = append(want, a.config.Name)
	}
	slices.Sort(want)
	w.until("agreement on "+strings.Join(want, " "), 3*time.Minute, func() bool {
		return !slices.ContainsFunc(all, func(a *app) bool { return !slices.Equal(a.names(), want) })
	})
}

func (a *app) address() string { return a.host.addr.String() }

func (a *app) tryJoin(other *app) error {
	_, err := a.Join([]string{other.config.Name + "/" + other.address()})
	return err
}

func (a *app) join(other *app) {
	a.w.Helper()
	a.w.must(a.tryJoin(other))
}

func (a *app) names() (names []string) {
	for _, n := range a.Members() {
		names = append(names, n.Name)
	}
	slices.Sort(names)
	return names
}

func (a *app) member(name string) *memberlist.Node {
	a.w.Helper()
	all := a.Members()
	i := slices.IndexFunc(all, func(n *memberlist.Node) bool { return n.Name == name })
	if i < 0 {
		a.w.Fatalf("%s does not list %s", a.name, name)
	}
	return all[i]
}

func (a *app) events() []string { return a.with("join", "leave", "update") }

// note is a broadcast.
type note struct {
	text     []byte
	finished func()
}

func (n *note) Invalidates(memberlist.Broadcast) bool { return false }
func (n *note) Message() []byte                       { return n.text }

func (n *note) Finished() {
	if n.finished != nil {
		n.finished()
	}
}

func (a *app) say(text string) { a.queue.QueueBroadcast(&note{text: []byte(text)}) }

func (a *app) NodeMeta(limit int) []byte {
	a.add("meta %d", limit)
	return a.meta
}

func (a *app) NotifyMsg(b []byte) {
	a.add("msg %.40s", b)
	if a.onMsg != nil {
		a.onMsg(b)
	}
}

func (a *app) GetBroadcasts(overhead, limit int) [][]byte {
	messages := a.queue.GetBroadcasts(overhead, limit)
	if len(messages) > 0 {
		a.add("poll %d %d", overhead, limit)
	}
	return messages
}

func (a *app) LocalState(join bool) []byte {
	a.add("state %t", join)
	return a.state
}

func (a *app) MergeRemoteState(b []byte, join bool) { a.add("remote %.40s %d %t", b, len(b), join) }

func (a *app) event(what string, n *memberlist.Node) {
	a.add("%s %s %s", what, n.Name, n.Meta)
	if a.onEvent != nil {
		a.onEvent(what, n)
	}
}

func (a *app) NotifyJoin(n *memberlist.Node)   { a.event("join", n) }
func (a *app) NotifyLeave(n *memberlist.Node)  { a.event("leave", n) }
func (a *app) NotifyUpdate(n *memberlist.Node) { a.event("update", n) }

func (a *app) NotifyConflict(existing, other *memberlist.Node) {
	a.add("conflict %s %s %s", existing.Name, existing.Address(), other.Address())
}

func (a *app) NotifyMerge(peers []*memberlist.Node) error {
	var names []string
	for _, n := range peers {
		names = append(names, n.Name)
	}
	slices.Sort(names)
	a.add("merge %v", names)
	return a.veto
}

func (a *app) NotifyAlive(n *memberlist.Node) error {
	a.add("alive %s", n.Name)
	if a.refuse == nil {
		return nil
	}
	return a.refuse(n)
}

func (a *app) AckPayload() []byte { return []byte("ack-of-" + a.name) }

func (a *app) NotifyPingComplete(n *memberlist.Node, _ time.Duration, payload []byte) {
	a.add("ping %s %s", n.Name, payload)
}
