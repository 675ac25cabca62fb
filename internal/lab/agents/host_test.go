package agents

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"math"
	"math/rand/v2"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/agent"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/sockets"
)

// host has an agent, applications and clients. The latter two outlive the agent.
type host struct {
	w          *world
	place      int
	name, dc   string
	ip         netip.Addr
	dir, data  string
	apps       *process
	http       *http.Client
	ctx        context.Context // of its applications and clients
	end        context.CancelFunc
	agent      *run    // nil while none runs
	orphans    []offer // the ports of crashed members on this host, and when they are gone at the latest
	newTimes   []span  // in which its agent takes a lost message for one from before it joined
	built      time.Duration
	memory     int // grows when an agent starts that cannot know which messages its predecessor had
	hasCrashed bool
	maintained bool
	instances  map[string]*instance
	checks     []func()       // compare the picture of a client with a read
	subscribed time.Duration  // when the reader of messages began; negative: it has not
	lastLoss   time.Duration  // reported to the reader of messages
	got        map[string]int // the memory with which each message has last come
	hasClients bool
}

type span struct{ from, until time.Duration }

// run is one process of an agent.
type run struct {
	*process
	began     time.Duration
	terminate context.CancelFunc
	ended     chan struct{}
}

// instance is what the application has asked for.
type instance struct {
	service    string
	port       int // 0: not registered
	health     string
	sickened   time.Duration
	maintained bool
	past       []offer
}

// offer says at which port clients should find an instance, from some time on at the latest; 0: at none.
type offer struct {
	at   time.Duration
	port int
}

func (w *world) newHost(place, generation int) *host {
	site := 1
	if place >= w.here {
		site = 2
	}
	h := &host{
		w: w, place: place, name: fmt.Sprintf("n%d-%d", place, generation), dc: fmt.Sprint("dc", site), dir: must(os.MkdirTemp(w.dir, "")),
		ip: netip.AddrFrom4([4]byte{10, byte(site), byte(generation), byte(place + 1)}), got: map[string]int{}, subscribed: -1, lastLoss: -1,
		instances: map[string]*instance{"http": {service: "web"}, "ttl": {service: "web"}, "plain": {service: "db"}, "file": {service: "web"}},
	}
	if w.disk {
		h.data = filepath.Join(h.dir, "data")
	}
	must(0, os.Mkdir(filepath.Join(h.dir, "services"), 0o700))
	h.ctx, h.end = context.WithCancel(context.Background())
	h.apps = &process{network: w.network, ip: h.ip}
	h.http = &http.Client{Transport: &http.Transport{DialContext: h.apps.DialContext, MaxIdleConnsPerHost: 64}}
	w.nextPhase(func(p *phase) { p.down[h], w.all, h.built = true, append(w.all, h), w.now() })
	h.change("file", func(i *instance) { i.port = w.next() })
	h.deploy()
	// The application answers the HTTP checks, and reports to the TTL check.
	go http.Serve(must(h.apps.Listen("127.0.0.1:80")), http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) { //nolint:errcheck // ends with the host
		if h.healthOf(r.URL.Path[1:]) != "" {
			out.WriteHeader(http.StatusServiceUnavailable)
		}
	}))
	h.every(3*time.Second, func() {
		if verb := map[string]string{"": "pass", "failing": "fail"}[h.healthOf("ttl")]; verb != "" {
			h.call("PUT", "/v1/agent/check/"+verb+"/service:ttl", management, "")
		}
	})
	return h
}

func (h *host) healthOf(id string) (health string) {
	h.w.locked(func() {
		health = h.instances[id].health
		if h.instances[id].port == 0 {
			health = "silent"
		}
	})
	return health
}

// every calls a function at random intervals of up to d, until the host is gone.
func (h *host) every(d time.Duration, f func()) {
	h.w.running.Go(func() {
		for pause(h.ctx, d*3/4+rand.N(d/4)) {
			f()
		}
	})
}

// change notes what clients should find from now on. An empty ID is for a change of the host.
func (h *host) change(id string, f func(*instance)) {
	h.w.locked(func() {
		f(h.instances[id])
		for id, i := range h.instances {
			switch now := h.w.now(); {
			case i.maintained || h.maintained || (i.port == 0 && id != "file"): // the agent polls its files
				i.past = append(i.past, offer{now + prompt, 0})
			case i.health != "" && now < i.sickened+grace: // the check may not have noticed
				i.past = append(i.past, offer{now + grace, i.port}, offer{now + grace, 0})
			case i.health != "":
				i.past = append(i.past, offer{now + grace, 0})
			default:
				i.past = append(i.past, offer{now + grace, i.port})
			}
		}
	})
}

func (h *host) definition(id string) string {
	i, check := h.instances[id], ""
	switch id {
	case "ttl":
		check = `,"Check":{"TTL":"8s"}`
	case "http", "file":
		check = `,"Check":{"HTTP":"http://127.0.0.1:80/` + id + `","Interval":"5s"}`
	}
	return fmt.Sprintf(`{"ID":%q,"Name":%q,"Port":%d,"Tags":["v%d"]%s}`, id, i.service, i.port, i.port%2, check)
}

// deploy writes or removes the file of a service.
func (h *host) deploy() {
	if file := filepath.Join(h.dir, "services", "web.json"); h.instances["file"].port == 0 {
		_ = os.Remove(file)
	} else {
		write(file, `{"service":`+h.definition("file")+"}")
	}
}

func (h *host) isGateway() bool {
	return h.w.there > 0 && (h.place < 2 || h.place == h.w.here || h.place == h.w.here+1)
}

func (w *world) configOf(h *host) agent.Config {
	cfg := agent.Config{
		Name: h.name, Datacenter: h.dc, SecretDir: filepath.Join(w.dir, h.dc), DataDir: h.data, ServiceDir: filepath.Join(h.dir, "services"),
		TokenFile: filepath.Join(w.dir, "management"), AuditLog: agent.NoAudit, Logger: slog.New(slog.DiscardHandler),
	}
	if *logs {
		cfg.Logger = slog.New(slog.NewTextHandler(os.Stdout, nil)).With("host", h.name)
	}
	if w.acl {
		cfg.ACL, cfg.ACLDefaultTokenFile, cfg.PrimaryDatacenter = agent.ACLEnforce, filepath.Join(w.dir, "reader"), "dc1"
	}
	for _, other := range w.hosts {
		if other.dc == h.dc {
			cfg.Seeds = append(cfg.Seeds, other.ip.String())
		} else if other.isGateway() && h.isGateway() {
			cfg.Remotes = append(cfg.Remotes, other.dc+"="+other.ip.String()+":8443")
		}
	}
	if h.isGateway() {
		own := w.ca.Issue(w.t, "gateway."+h.dc+".consul")
		cfg.Gateway, cfg.GatewayCA, cfg.TLSCert, cfg.TLSKey, cfg.GatewayAllow = h.ip.String()+":8443", w.ca.CertFile, own.CertFile, own.KeyFile, []string{"keys"}
	}
	return cfg
}

func (w *world) start(h *host) {
	r := &run{process: &process{network: w.network, ip: h.ip}, began: w.now(), ended: make(chan struct{})}
	addr := netip.AddrPortFrom(h.ip, hearsay.DefaultPort)
	transport := gossip{must(w.datagrams.Listen(addr)), r.process, must(r.Listen(addr.String()))}
	r.sockets.Store(transport, nil)
	var started *agent.Agent
	cfg := w.configOf(h)
	cfg.Prepare = func(c *hearsay.Config) { c.Transport = transport }
	cfg.OnReload = func() error { return started.Reload(started.Reloaded()) }
	if !w.disk {
		h.forgetRegistrations()
	}
	synctest.Wait() // the clients read what the last run has sent
	w.nextPhase(func(p *phase) {
		h.newTimes = append(h.newTimes, span{r.began, math.MaxInt64})
		delete(p.down, h)
		if p.away[h.ip] == powerOff {
			delete(p.away, h.ip)
		}
		if h.hasCrashed || !w.disk {
			h.memory++
		}
	})
	ctx, terminate := context.WithCancel(sockets.With(context.Background(), r))
	up := make(chan struct{})
	r.terminate = terminate
	w.running.Go(func() {
		defer close(r.ended)
		err := agent.Run(ctx, cfg, func(a *agent.Agent) {
			started = a
			close(up)
		})
		if started == nil {
			panic(err)
		}
	})
	<-up
	w.locked(func() { h.agent = r })
	w.running.Go(func() { h.awaitJoin(r) })
	if h.hasClients {
		h.askEagerly()
	}
}

// awaitJoin waits until a run is ready and has met another member, and notes from when on it is no longer new.
func (h *host) awaitJoin(r *run) {
	isPeer := func(m api.Member) bool { return m.Name != h.name && m.State == "alive" }
	for pause(h.ctx, time.Second) && h.run() == r {
		members, _ := h.client(management).Members(h.ctx) // none after an error
		if slices.ContainsFunc(members, isPeer) && h.isReady() {
			h.w.locked(func() {
				for i := range h.newTimes {
					h.newTimes[i].until = min(h.newTimes[i].until, h.w.now()+newcomer)
				}
			})
			return
		}
	}
}

// forgetRegistrations is what a restart without a data directory does. The agent is a new member then, and if its
// predecessor has crashed, the others offer that member's instances until they know it to be dead.
func (h *host) forgetRegistrations() {
	h.change("", func(*instance) {
		h.maintained = false
		for id, i := range h.instances {
			for _, p := range i.past {
				if h.hasCrashed {
					h.orphans = append(h.orphans, offer{h.w.now() + buried, p.port})
				}
			}
			i.maintained = false
			if id != "file" {
				i.port = 0
			}
		}
	})
}

func (w *world) stop(h *host, verb string) {
	r := h.agent
	if r == nil {
		return
	}
	synctest.Wait()
	w.nextPhase(func(p *phase) {
		h.agent, h.hasCrashed, p.down[h] = nil, verb != leave, true
		if verb == powerOff {
			p.away[h.ip] = powerOff
		}
	})
	if verb == leave {
		r.terminate()
		<-r.ended
	} else if h.data != "" { // the next run gets a copy of the directory as it is now
		copied := must(os.MkdirTemp(h.dir, ""))
		must(0, errors.Join(os.CopyFS(copied, os.DirFS(h.data)), filepath.WalkDir(copied, func(path string, _ fs.DirEntry, err error) error {
			return errors.Join(err, os.Chmod(path, 0o700))
		})))
		h.data = copied
	}
	r.kill()
	r.terminate()
}

// isLastCopy reports whether no other agent in the datacenter of a host has run for long enough to have the data.
func (w *world) isLastCopy(h *host) bool {
	return !slices.ContainsFunc(w.hosts, func(o *host) bool {
		return o != h && o.dc == h.dc && o.agent != nil && w.phase().away[o.ip] == "" && o.isReady()
	})
}

func (h *host) isReady() bool { return h.call("GET", "/readyz", "", "").status == http.StatusOK }
