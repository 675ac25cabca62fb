package agents

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/lab/harness"
	"github.com/hearsay-gossip/hearsay/internal/lab/launch"
)

// lasting is how many hosts are never replaced. They are the seeds, the clients ask them, and their use of
// memory, descriptors and disk is measured.
const lasting = seeds

// Soak runs agents for a long time, while hosts are replaced, keys are rotated, and a client calls a service.
func Soak() harness.Workload {
	var s site
	r := &soak{webs: make(map[*agent]*http.Server)}
	return s.workload(harness.Workload{
		Name: "soak", About: "agents: memory, descriptors and disk over hours of churn, key rotations and a rolling upgrade",
		Nodes: []int{20}, Runs: 1,
		Flags: func(flags *flag.FlagSet) {
			flags.StringVar(&r.from, "from", "", "the `file` of an earlier hearsay, from which the agents are upgraded (default: the same program)")
			flags.DurationVar(&r.lasts, "for", 2*time.Hour, "how long to run")
			flags.DurationVar(&r.churn, "churn", time.Minute, "time between two replaced hosts")
			flags.DurationVar(&r.rotate, "rotate", 10*time.Minute, "time between two key rotations, in each of which a quarter of the agents is stopped")
			flags.DurationVar(&r.forget, "forget", 10*time.Minute, "time until a crashed host is retired, which stands for the three days after which agents forget it")
		},
	}, func(ctx context.Context, f *harness.Figures) error {
		if s.nodes < 2*lasting {
			return fmt.Errorf("the soak needs %d nodes or more", 2*lasting)
		}
		r.cluster = s.ours()
		r.program, r.logged = cmp.Or(r.from, s.hearsay), true
		if err := r.form(ctx, s.nodes); err != nil {
			return err
		}
		for _, a := range r.agents {
			if err := r.serveWeb(ctx, a); err != nil {
				return err
			}
		}
		err := r.loaded(ctx)
		r.report(f)
		return err
	})
}

// soak is one run. Each host has an agent and an instance of the service web.
type soak struct {
	*cluster
	from                         string
	lasts, churn, rotate, forget time.Duration

	webs      map[*agent]*http.Server
	upgrading sync.Mutex // held while a lasting agent is down, so that the clients do not ask it

	lookups, failedLookups, failedCalls, failedWrites atomic.Int64

	replaced, rotations int
	crashed             []crash // not retired yet, the oldest first
	slowestReturn       time.Duration
	peaks               [4]use     // of the lasting agents, in each quarter of the time
	memory              [4][]int64 // all their samples: peaks show bursts, and the median shows a leak
}

type crash struct {
	name string
	at   time.Time
}

// serveWeb starts the instance of web on a host, and registers it.
func (r *soak) serveWeb(ctx context.Context, a *agent) error {
	listener, err := net.Listen("tcp", a.ip+":80")
	if err != nil {
		return err
	}
	web := &http.Server{Handler: http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}), ReadHeaderTimeout: time.Minute}
	r.webs[a] = web
	go func() { _ = web.Serve(listener) }() // until the host is replaced
	const service = `{"Name":"web","Address":%q,"Port":80,"Check":{"HTTP":"http://%[1]s/","Interval":"10s","Status":"passing"}}`
	return send(ctx, "PUT", a.url("/v1/agent/service/register"), fmt.Appendf(nil, service, a.ip))
}

// call is a request of a client, for which a slow response is a failure.
func call(ctx context.Context, method, url string, body []byte) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	text, _, err := request(ctx, method, url, body)
	return text, err
}

// loaded operates the fleet while clients use it.
func (r *soak) loaded(ctx context.Context) error {
	var clients sync.WaitGroup
	defer clients.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stay := r.agents[:lasting]
	clients.Go(func() { r.every(ctx, 100*time.Millisecond, func(i int) { r.callService(ctx, stay[i%lasting]) }) })
	clients.Go(func() { r.every(ctx, time.Second, func(i int) { r.write(ctx, stay[i%lasting], i) }) })
	if err := r.upgrade(ctx); err != nil {
		return err
	}
	if err := r.age(ctx); err != nil {
		return err
	}
	return r.operate(ctx)
}

// age makes as many deletions as an agent keeps records of. The clients would take three hours to fill that table.
func (r *soak) age(ctx context.Context) error {
	for i := range 10_000 {
		if _, err := call(ctx, http.MethodPut, r.agents[0].url(fmt.Sprint("/v1/kv/past/", i)), nil); err != nil {
			return err
		}
	}
	_, err := call(ctx, http.MethodDelete, r.agents[0].url("/v1/kv/past/?recurse"), nil)
	return err
}

func (r *soak) every(ctx context.Context, pause time.Duration, do func(i int)) {
	for i := 0; harness.Sleep(ctx, pause) == nil; i++ {
		r.upgrading.Lock()
		do(i)
		r.upgrading.Unlock()
	}
}

// callService asks an agent for the instances of web, and calls one of them.
func (r *soak) callService(ctx context.Context, at *agent) {
	var instances []struct{ Service struct{ Address string } }
	text, err := call(ctx, http.MethodGet, at.url("/v1/health/service/web?passing"), nil)
	if ctx.Err() != nil {
		return
	}
	turn := int(r.lookups.Add(1))
	if err != nil || json.Unmarshal(text, &instances) != nil || len(instances) == 0 {
		r.failedLookups.Add(1)
		return
	}
	if _, err := call(ctx, http.MethodGet, "http://"+instances[turn%len(instances)].Service.Address, nil); err != nil && ctx.Err() == nil {
		r.failedCalls.Add(1)
	}
}

// write puts 10 kB under a new key, and deletes the key of five minutes ago. That fills a log of the
// disk in half an hour.
func (r *soak) write(ctx context.Context, at *agent, i int) {
	const kept = 300
	_, err := call(ctx, http.MethodPut, at.url(fmt.Sprint("/v1/kv/soak/", i)), make([]byte, 10_000))
	if err == nil && i >= kept {
		_, err = call(ctx, http.MethodDelete, at.url(fmt.Sprint("/v1/kv/soak/", i-kept)), nil)
	}
	if err != nil && ctx.Err() == nil {
		r.failedWrites.Add(1)
	}
}

// upgrade restarts one agent after the other with the program to be measured.
func (r *soak) upgrade(ctx context.Context) error {
	r.program = r.hearsay
	for i, a := range r.agents {
		if i < lasting {
			r.upgrading.Lock()
		}
		a.Stop(syscall.SIGTERM)
		err := r.start(ctx, a)
		if i < lasting {
			r.upgrading.Unlock()
		}
		if err = errors.Join(err, harness.Sleep(ctx, time.Second)); err != nil {
			return err
		}
	}
	return nil
}

func (r *soak) operate(ctx context.Context) (err error) {
	begun := time.Now()
	for passed := time.Duration(0); passed < r.lasts && err == nil; passed = time.Since(begun) {
		quarter := 4 * passed / r.lasts
		for _, a := range r.agents[:lasting] {
			u := a.use()
			r.peaks[quarter] = r.peaks[quarter].max(u)
			r.memory[quarter] = append(r.memory[quarter], u.memory)
		}
		switch {
		case passed >= time.Duration(r.rotations+1)*r.rotate:
			err = r.rotateKey(ctx)
		case passed >= time.Duration(r.replaced+1)*r.churn:
			err = r.replace(ctx)
		case len(r.crashed) > 0 && time.Since(r.crashed[0].at) >= r.forget:
			err = run(ctx, r.program, "force-leave", r.crashed[0].name, "--http", r.agents[0].url(""))
			r.crashed = r.crashed[1:]
		default:
			err = harness.Sleep(ctx, time.Second)
		}
	}
	return err
}

// ending alternates between a crash and a graceful leave.
func ending(turn int) syscall.Signal {
	return []syscall.Signal{syscall.SIGKILL, syscall.SIGTERM}[turn%2]
}

func (r *soak) replace(ctx context.Context) (err error) {
	i := lasting + rand.IntN(len(r.agents)-lasting)
	old := r.agents[i]
	old.Stop(ending(r.replaced))
	if err := errors.Join(r.webs[old].Close(), os.RemoveAll(old.dir)); err != nil {
		return err
	}
	if ending(r.replaced) == syscall.SIGKILL {
		r.crashed = append(r.crashed, crash{old.name, time.Now()})
	}
	r.replaced++
	if r.agents[i], err = r.add(ctx); err != nil {
		return err
	}
	return r.serveWeb(ctx, r.agents[i])
}

// rotateKey stops a quarter of the agents, replaces the key, and starts them again.
func (r *soak) rotateKey(ctx context.Context) error {
	away := r.agents[len(r.agents)-len(r.agents)/4:]
	for i, a := range away {
		a.Stop(ending(i))
	}
	at := r.agents[r.rotations%lasting]
	r.rotations++
	if err := run(ctx, r.program, "keys", "rotate", "--yes", "--http", at.url("")); err != nil {
		return err
	}
	err := launch.CopyRing(filepath.Join(at.dir, "data"), r.image())
	started := time.Now()
	err = errors.Join(err, each(away, func(a *agent) error { return r.start(ctx, a) }))
	r.slowestReturn = max(r.slowestReturn, time.Since(started))
	return err
}

// use is what an agent takes.
type use struct{ memory, files, disk int64 }

func (u use) max(o use) use {
	return use{max(u.memory, o.memory), max(u.files, o.files), max(u.disk, o.disk)}
}

// use leaves out what it cannot read, such as a file that a compaction has just deleted.
func (a *agent) use() (u use) {
	files, _ := os.ReadDir(a.proc("fd"))
	u.memory, u.files = 1024*a.Number("status", "RssAnon:"), int64(len(files))
	_ = filepath.Walk(filepath.Join(a.dir, "data"), func(_ string, info fs.FileInfo, err error) error {
		if err == nil {
			u.disk += info.Size()
		}
		return nil
	})
	return u
}

func (r *soak) report(f *harness.Figures) {
	for i, peak := range r.peaks {
		f.Add(fmt.Sprint("most memory in quarter ", i+1), "MB", float64(peak.memory)/1e6)
	}
	for i, samples := range r.memory {
		if len(samples) > 0 {
			slices.Sort(samples)
			f.Add(fmt.Sprint("median memory in quarter ", i+1), "MB", float64(samples[len(samples)/2])/1e6)
		}
	}
	for i, peak := range r.peaks {
		f.Add(fmt.Sprint("most descriptors in quarter ", i+1), "", float64(peak.files))
	}
	for i, peak := range r.peaks {
		f.Add(fmt.Sprint("most disk in quarter ", i+1), "MB", float64(peak.disk)/1e6)
	}
	f.Count("hosts replaced", r.replaced)
	f.Count("keys rotated", r.rotations)
	f.Millis("slowest return after a rotation", r.slowestReturn)
	f.Count("lookups", int(r.lookups.Load()))
	f.Count("lookups that failed or were empty", int(r.failedLookups.Load()))
	f.Count("calls of an instance that had just crashed", int(r.failedCalls.Load()))
	f.Count("writes that failed", int(r.failedWrites.Load()))
}
