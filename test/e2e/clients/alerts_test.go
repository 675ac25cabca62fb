package clients

import (
	"fmt"
	"maps"
	"net"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/consul/api"

	"github.com/hearsay-gossip/hearsay/internal/lab/certs"
	"github.com/hearsay-gossip/hearsay/internal/lab/launch"
)

// The number of phases for which a fault lasts.
const forAPhase, forADay = 1, 49

// fires waits until the metrics of agents would raise an alert that those of well have not raised.
func fires(t *testing.T, alert string, well scrape, phases int, agents ...*agent) {
	t.Helper()
	expect(t, "before the fault", firing(t, slices.Repeat(history{well}, phases), alert))
	await(t, "the alerts", "["+alert+"]", func() string {
		return fmt.Sprint(firing(t, append(history{well}, slices.Repeat(history{scrapeAll(t, agents...)}, phases)...), alert))
	})
}

func command(t *testing.T, args ...string) {
	t.Helper()
	path, err := binary()
	must(t, err)
	if out, err := exec.Command(path, args...).CombinedOutput(); err != nil {
		t.Fatalf("%v: %v: %s", args, err, out)
	}
}

// another starts an agent without a data directory.
func another(t *testing.T, name, program string, args ...string) *agent {
	t.Helper()
	args = append(args, "--bind", "127.0.0.1:0", "--http", "127.0.0.1:0", "--dns", "off")
	return (&agent{t: t, name: name, program: program, args: args}).begin()
}

func TestAlertsFireForFaultsOfTheCluster(t *testing.T) {
	dir, all := trio(t)
	a, well := all[0], quiet(t, all...)

	for _, one := range all {
		must(t, one.client.Agent().ServiceRegister(&api.AgentServiceRegistration{Name: "web", Check: &api.AgentServiceCheck{TTL: "1h"}}))
	}
	fires(t, "HearsayServiceFailing", well, forAPhase, all...)

	host := another(t, "host", "", "--secret", filepath.Join(dir, "secret"), "--join", a.gossip)
	for _, one := range all {
		must(t, one.client.Agent().ServiceDeregister("web"))
	}
	must(t, host.client.Agent().ServiceRegister(&api.AgentServiceRegistration{Name: "db"}))
	await(t, "the service", "1", func() string {
		found, _, _ := a.client.Health().Service("db", "", true, nil)
		return fmt.Sprint(len(found))
	})
	host.kill()
	await(t, "the death", "1", func() string { return a.count("dead") })
	fires(t, "HearsayServiceFailing", well, forAPhase, a)
	command(t, "force-leave", "--all-dead", "--http", a.http)

	command(t, "keys", "install", "--http", a.http)
	fires(t, "HearsayKeysUnfinished", well, forADay, all...)

	foreign := t.TempDir()
	command(t, "init", "--dir", foreign)
	stranger := another(t, "stranger", "", "--secret", foreign, "--join", a.gossip)
	fires(t, "HearsayForeignTraffic", well, forAPhase, a)
	fires(t, "HearsayProblem", well, forAPhase, stranger)
	stranger.kill()

	older := filepath.Join(t.TempDir(), "hearsay")
	must(t, launch.Build(t.Context(), "../../..", older, "-ldflags=-X main.release=v0.0.1"))
	old := another(t, "old", older, "--secret", filepath.Join(dir, "secret"), "--join", a.gossip)
	fires(t, "HearsayVersionsDiffer", well, forADay, a, old)

	all[2].signal(syscall.SIGTERM) // one that crashes raises HearsayMemberDead
	fires(t, "HearsayScrapeFailing", well, forAPhase, all...)
}

func TestAlertsFireForMembersThatFreeze(t *testing.T) {
	dir, all := trio(t)
	a, well := all[0], quiet(t, all...)
	for range 4 {
		all[2].signal(syscall.SIGSTOP)
		await(t, "the death", "1", func() string { return a.count("dead") })
		all[2].signal(syscall.SIGCONT)
		await(t, "the return", "3", func() string { return a.count("alive") })
	}
	fires(t, "HearsayFalseDeaths", well, forAPhase, a)

	for i := range 4 {
		all = append(all, another(t, fmt.Sprint("more-", i), "", "--secret", filepath.Join(dir, "secret"), "--join", a.gossip))
	}
	await(t, "more members", "7", func() string { return a.count("alive") })
	for _, other := range all[2:] {
		other.signal(syscall.SIGSTOP)
	}
	fires(t, "HearsayPartition", well, forAPhase, all[:2]...)
	await(t, "one alert, although the data is old", "[HearsayPartition] true", func() string {
		stale := a.metric("hearsay_data_age_seconds") > 10
		return fmt.Sprint(firing(t, history{well, scrapeAll(t, all[:2]...)}, "HearsayPartition", "HearsayDataStale", "HearsayMemberDead"), stale)
	})
}

func TestAnAlertFiresForADatacenterThatIsGone(t *testing.T) {
	ca := certs.CA(t, "ca")
	gateway := func(name, listen, remote string) *agent {
		own := ca.Issue(t, "gateway."+name+".consul")
		return another(t, name, "", "--dev", "--datacenter", name, "--gateway", listen, "--remote", remote,
			"--gateway-ca", ca.CertFile, "--tls-cert", own.CertFile, "--tls-key", own.KeyFile)
	}
	eu, us := gateway("eu", "127.0.0.81:8443", "us=127.0.0.82:8443"), gateway("us", "127.0.0.82:8443", "eu=127.0.0.81:8443")
	await(t, "the link", "1", func() string { return fmt.Sprint(eu.metric("hearsay_links_up")) })
	well := scrapeAll(t, eu)
	us.kill()
	fires(t, "HearsayDatacenterUnreachable", well, forAPhase, eu)
}

// throttle passes connections on at 160 kB/s.
func throttle(t *testing.T, listen, to string) {
	t.Helper()
	l, err := net.Listen("tcp", listen)
	must(t, err)
	t.Cleanup(func() { l.Close() })
	pass := func(to, from net.Conn) {
		defer to.Close()
		for buffer := make([]byte, 16<<10); ; {
			n, err := from.Read(buffer)
			if _, failed := to.Write(buffer[:n]); err != nil || failed != nil {
				return
			}
			<-time.After(time.Duration(n) * time.Second / (160 << 10))
		}
	}
	go func() {
		for in, err := l.Accept(); err == nil; in, err = l.Accept() {
			out, err := net.Dial("tcp", to)
			if err != nil {
				in.Close()
				continue
			}
			go pass(out, in)
			go pass(in, out)
		}
	}()
}

func TestAnAlertFiresForFactsThatTakeLongToCome(t *testing.T) {
	secret := t.TempDir()
	command(t, "init", "--dir", secret)
	behindSlowLink := func(name, bind, advertise string, args ...string) *agent {
		throttle(t, advertise, bind)
		args = append(args, "--secret", secret, "--bind", bind, "--advertise", advertise, "--http", "127.0.0.1:0", "--dns", "off")
		return (&agent{t: t, name: name, args: args}).begin()
	}
	a := behindSlowLink("a", "127.0.0.83:7946", "127.0.0.84:7946")
	well := scrapeAll(t, a)
	for i := range 150 {
		_, err := a.client.KV().Put(&api.KVPair{Key: fmt.Sprint(i), Value: make([]byte, 100<<10)}, nil)
		must(t, err)
	}
	b := behindSlowLink("b", "127.0.0.85:7946", "127.0.0.86:7946", "--join", "127.0.0.84:7946")
	fires(t, "HearsayDataStale", well, forAPhase, b)
	// An agent whose data counts as current may lack writes, too, if only their writer has them.
	await(t, "the alert for an agent that is current", "[HearsayFactsBehind]", func() string {
		now := scrapeAll(t, b)
		maps.DeleteFunc(now, func(_ string, s series) bool { return s.labels.Get("__name__") == "hearsay_data_age_seconds" })
		return fmt.Sprint(firing(t, history{well, now}, "HearsayFactsBehind"))
	})
}
