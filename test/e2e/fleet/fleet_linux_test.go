package fleet

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"maps"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/services"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/seal"
)

var (
	program  = flag.String("program", "", "measure this build of hearsay, without the steps of its loop")
	rest     = flag.Duration("rest", time.Minute, "for how long bytes and CPU time at rest are counted")
	profiles = flag.String("profiles", "", "write CPU profiles of the joins and the reads, and one of the heap at rest, into this directory")
	hold     = flag.Duration("hold", 0, "keep all running for so long at the end, to take profiles")
)

// In each of some rounds, one check fails on each of some hosts, one after the other.
const (
	rounds  = 2
	changes = 20
)

// pace says how long the phases of a run take.
type pace struct{ settle, rest, betweenChanges time.Duration }

func BenchmarkFleet(b *testing.B) {
	for _, s := range []size{{100, 2_000}, {1_000, 20_000}, {3_000, 60_000}, {10_000, 172_000}} {
		b.Run(strconv.Itoa(s.hosts), func(b *testing.B) {
			measure(b, s, pace{settle: 10 * time.Second, rest: *rest, betweenChanges: 200 * time.Millisecond}, b.ReportMetric)
			b.ReportMetric(0, "ns/op")
		})
	}
}

func TestAnAgentServesAFleetOfStandIns(t *testing.T) {
	testsize.Large(t)
	measure(t, size{30, 600}, pace{rest: time.Millisecond}, func(value float64, unit string) { t.Logf("%.1f %s", value, unit) })
}

// run is one measurement.
type run struct {
	*agent
	fleet  *fleet
	report func(value float64, unit string)
}

func measure(tb testing.TB, s size, p pace, report func(value float64, unit string)) {
	tb.Helper()
	file := *program
	if file == "" {
		file = build(tb)
	}
	ring := must(seal.NewRing(rand.Reader))
	r := run{agent: newAgent(tb, file), fleet: newFleet(s, ring), report: report}
	defer r.fleet.close()
	check(seal.WriteRing(r.dir, ring))

	r.join("new")
	<-time.After(p.settle)
	r.reportSteps("join")
	r.rest(p.rest)
	r.profile("heap", "heap?gc=1")
	r.change(0, p.betweenChanges, "")
	r.reportSteps("rest")
	r.read()
	r.whileReading(func() { r.change(1, p.betweenChanges, "-reading") })
	r.reportSteps("reads")
	r.checkAllLive()
	r.process.Stop(syscall.SIGTERM)
	report(r.disk(), "MB-disk")
	r.join("restart")
	r.reportSteps("restart")
	if *hold > 0 {
		fmt.Printf("http %s, seed %s, secret %s\n", r.http, r.fleet.seed.Addr, r.dir)
		<-time.After(*hold)
	}
}

func millis(d time.Duration) float64 { return d.Seconds() * 1000 }

// join starts the agent, and reports its CPU time until it is ready.
func (r *run) join(how string) {
	r.start(r.fleet)
	var profiling sync.WaitGroup
	defer profiling.Wait()
	profiling.Go(func() { r.profile(how, "profile?seconds=20") })
	r.until("the agent is ready", 50*time.Millisecond, func() bool {
		status, _, _ := r.get("/readyz")
		return status == http.StatusOK
	})
	worked := r.worked()
	r.report(worked.Seconds(), "s-CPU-"+how)
	fastest, mean := verification()
	r.report(float64(worked/fastest), "verifications-"+how)
	r.tb.Logf("a verification takes %v at best, and %v of CPU time on average", fastest, mean)
	r.checkAllLive()
	if got, want := r.count("/v1/catalog/service/"+serviceOf(0, 0)), r.fleet.hosts/10; got != want {
		r.tb.Fatalf("the agent is ready with %d live instances of a service, want %d", got, want)
	}
	withDead := "/v1/health/state/any?filter=" + url.QueryEscape(`ServiceName == "`+serviceOf(0, 0)+`"`)
	if got, want := r.count(withDead), r.fleet.hosts*(100+deadPercent)/100/10; got != want {
		r.tb.Fatalf("the agent is ready with %d live and dead instances of a service, want %d", got, want)
	}
}

// count returns the length of a list.
func (r *run) count(path string) int {
	_, _, body := r.get(path)
	var list []struct{}
	check(json.Unmarshal(body, &list))
	return len(list)
}

// checkAllLive fails if the agent takes a live host for dead or unreachable, or has declared one dead since it started.
func (r *run) checkAllLive() {
	_, _, list := r.get("/v1/hearsay/members")
	var all []api.Member
	check(json.Unmarshal(list, &all))
	live := slices.DeleteFunc(all, func(m api.Member) bool { return m.State == "dead" || m.Unreachable })
	if got, want := len(live), r.fleet.hosts+2; got != want { // with the seed and the agent
		r.tb.Errorf("the agent lists %d live members, want %d", got, want)
	}
	_, _, body := r.get("/metrics")
	if line := deathsMetric.Find(body); string(line) != "hearsay_deaths_total 0" {
		r.tb.Errorf("the agent has declared live hosts dead: %q", line)
	}
}

var deathsMetric = regexp.MustCompile(`(?m)^hearsay_deaths_total .*`)

func (r *run) profile(name, path string) {
	if *profiles != "" {
		_, _, body := r.get("/debug/pprof/" + path)
		check(os.WriteFile(filepath.Join(*profiles, name+".pprof"), body, 0o600))
	}
}

// verification returns how long this machine takes to verify a signature. Where the mean is far above the
// fastest, other work slows the processor down, and all CPU times with it.
func verification() (fastest, mean time.Duration) {
	const batches, batch = 200, 20
	public, private, err := ed25519.GenerateKey(nil)
	check(err)
	signature := ed25519.Sign(private, nil)
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	fastest = time.Hour
	for range batches {
		began := threadTime()
		for range batch {
			ed25519.Verify(public, nil, signature)
		}
		took := (threadTime() - began) / batch
		fastest, mean = min(fastest, took), mean+took/batches
	}
	return fastest, mean
}

func threadTime() time.Duration {
	var t unix.Timespec
	check(unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &t))
	return time.Duration(t.Nano())
}

func (r *run) reportSteps(phase string) {
	if s := r.longest(); *program == "" {
		r.report(millis(s.cpu), "ms-CPU-step-"+phase)
		r.report(millis(s.wall), "ms-step-"+phase)
		r.tb.Logf("the longest step of the phase %s: %v in %s", phase, s.cpu, s.in)
	}
}

// rest reports what the agent costs while nothing changes but the outputs of checks.
func (r *run) rest(d time.Duration) {
	r.fleet.locked(func() { clear(r.fleet.sent) })
	worked := r.worked()
	<-time.After(d)
	r.fleet.locked(func() {
		sum, kinds := 0, ""
		for _, kind := range slices.Sorted(maps.Keys(r.fleet.sent)) {
			sum += r.fleet.sent[kind]
			kinds += fmt.Sprintf(" %s %.0f", kind, float64(r.fleet.sent[kind])/d.Seconds())
		}
		r.report(float64(sum)/d.Seconds(), "B/s-received")
		r.tb.Log("B/s received:" + kinds)
	})
	r.report(millis(r.worked()-worked)/d.Seconds(), "ms/s-CPU")
	r.report(r.memory("VmRSS"), "MB-resident")
	r.report(r.memory("VmHWM"), "MB-peak")
}

// change lets checks fail, and reports the time from the host's first write until the agent shows that.
func (r *run) change(round int, pause time.Duration, suffix string) {
	var dns, blocking []time.Duration
	for i, h := range r.fleet.live[:changes] {
		service := serviceOf(i+1, round)
		r.until("DNS has the instance of "+h.name, time.Millisecond, func() bool { return r.resolves(h.name + "." + service) })
		answered := r.watch(service, h.name)
		<-time.After(pause)
		var began time.Time
		r.fleet.locked(func() {
			failing := h.checks[0]
			h.checks = h.checks[1:]
			r.fleet.meet(h)
			began = time.Now()
			r.fleet.change(h, func() { check(h.catalog.Report(failing, services.Critical, "connection refused")) })
		})
		r.until("the change is in DNS", time.Millisecond, func() bool { return !r.resolves(h.name + "." + service) })
		dns = append(dns, time.Since(began))
		blocking = append(blocking, (<-answered).Sub(began))
	}
	r.reportTimes(dns, "DNS"+suffix)
	r.reportTimes(blocking, "blocking"+suffix)
}

func (r *run) reportTimes(all []time.Duration, name string) {
	slices.Sort(all)
	r.report(millis(all[len(all)/2]), "ms-"+name+"-median")
	r.report(millis(all[len(all)-1]), "ms-"+name+"-max")
}

// watch follows the passing instances of a service by blocking queries, and tells when that of a host is gone.
func (r *run) watch(service, host string) <-chan time.Time {
	path, gone := "/v1/health/service/"+service+"?passing", make(chan time.Time, 1)
	_, index, body := r.get(path)
	go func() {
		for bytes.Contains(body, []byte(host)) {
			_, index, body = r.get(path + "&index=" + index)
		}
		gone <- time.Now()
	}()
	return gone
}

// resolves reports whether the agent has an address for a tag and a service.
func (r *run) resolves(name string) bool {
	resolver := net.Resolver{PreferGo: true, Dial: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "udp", r.dns)
	}}
	var err error
	r.until("DNS answers", time.Millisecond, func() bool {
		_, err = resolver.LookupNetIP(r.tb.Context(), "ip4", name+".service.consul.")
		failure, failed := errors.AsType[*net.DNSError](err)
		return !failed || failure.IsNotFound
	})
	return err == nil
}

// lists are the answers that grow with the fleet.
var lists = []string{
	"/healthz", "/metrics", "/v1/agent/members", "/v1/catalog/nodes", "/v1/catalog/services", "/v1/health/state/critical", "/v1/health/state/any",
	"/v1/hearsay/members", "/v1/hearsay/services",
}

// whileReading calls do, while a client asks for the lists without a pause.
func (r *run) whileReading(do func()) {
	var done atomic.Bool
	var client sync.WaitGroup
	defer client.Wait()
	defer done.Store(true)
	client.Go(func() { r.profile("reads", "profile?seconds=10") })
	client.Go(func() {
		for i := 0; !done.Load(); i++ {
			r.get(lists[i%len(lists)])
		}
	})
	do()
}

// read asks for the lists, and logs what each costs.
func (r *run) read() {
	for _, path := range lists {
		worked := r.worked()
		status, _, body := r.get(path)
		if status != http.StatusOK {
			r.tb.Errorf("%s: %d %s", path, status, body)
		}
		r.tb.Logf("%s: %d kB for %.0f ms of CPU time", path, len(body)/1000, millis(r.worked()-worked))
	}
}
