//go:build datacenters && linux

package datacenters

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/miekg/dns"
)

// The benchmarks of this file are the workload datacenters of the module bench. Each makes one measurement.

func BenchmarkHAProxy(b *testing.B) {
	away, back := loseDatacenter(b)
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(away.Seconds(), "failover-s")
	b.ReportMetric(back.Seconds(), "return-s")
}

func BenchmarkGateways(b *testing.B) {
	w := newWorld(b)
	eu, us := w.agents["eu"], w.agents["us"]
	millis := func(what string, d time.Duration) { b.ReportMetric(d.Seconds()*1000, what+"-ms") }
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(idleBytes(b, eu[0]), "idle-connection-B/s")
	consulEU, consulUS := w.startConsul()
	for _, side := range []struct {
		name                 string
		asked, local, remote *agent
	}{{"hearsay", eu[3], eu[4], us[4]}, {"Consul", consulEU, consulEU, consulUS}} {
		var failovers, changes []time.Duration
		for i := range 9 {
			service := fmt.Sprint("s", i) // a new one each time, so that no response is kept
			side.local.offer(service, 1)
			side.remote.offer(service, 2)
			failovers = append(failovers, failover(side.asked, side.local, service))
			changes = append(changes, remoteChange(side.asked, side.remote, service))
		}
		slices.Sort(failovers)
		slices.Sort(changes)
		millis(side.name+"-failover", failovers[4])
		millis(side.name+"-remote-change", changes[4])

		side.local.offer("web", 1)
		side.remote.offer("web", 2)
		side.asked.shows("/v1/health/service/web?passing", `"Port":1,`)
		side.asked.shows("/v1/health/service/web?passing&dc=us", `"Port":2,`)
		crossed := func() float64 {
			return eu[0].metric("hearsay_link_requests_total") + eu[1].metric("hearsay_link_requests_total")
		}
		dnsRate(side.asked, "web.service.us.consul.")
		before, local, remote := crossed(), 0, 0
		for range 4 {
			local, remote = local+dnsRate(side.asked, "web.service.consul."), remote+dnsRate(side.asked, "web.service.us.consul.")
		}
		b.ReportMetric(float64(local)/4, side.name+"-local-DNS/s")
		b.ReportMetric(float64(remote)/4, side.name+"-remote-DNS/s")
		if side.name == "hearsay" {
			b.ReportMetric(crossed()-before, "hearsay-DNS-requests-on-links")
		}
	}

	const path = "/v1/health/service/web?dc=us&passing"
	for i, side := range []struct {
		gateways []*agent
		metric   string
	}{{us[:2], "hearsay_http_answers_total"}, {eu[:2], "hearsay_link_requests_total"}} {
		before := side.gateways[0].metric(side.metric)
		for range 10 {
			eu[3].shows(path, "200")
		}
		victim := side.gateways[1]
		if side.gateways[0].metric(side.metric) >= before+10 {
			victim = side.gateways[0]
		}
		millis([]string{"remote", "local"}[i]+"-gateway-killed", killUnderWatchers(eu[3], path, victim, us[4], 10+i))
	}
}

// failover returns the time from the failure of the last local instance to remote ones in a query's result.
func failover(asked, local *agent, service string) time.Duration {
	asked.write("POST", "/v1/query", fmt.Sprintf(`{"Name": %q, "Service": {"Service": %[1]q, "Failover": {"Datacenters": ["us"]}}}`, service))
	path := "/v1/query/" + service + "/execute"
	asked.shows("/v1/health/service/"+service+"?passing", `"Port":1,`) // so that the query has never failed over
	asked.shows(path, `"Port":1,`)
	asked.shows("/v1/catalog/services?dc=us", `"`+service+`"`)
	begun := time.Now()
	local.write("PUT", "/v1/agent/check/fail/service:"+service, "")
	await(asked.t, `"Port":2,`, time.Millisecond, func() string { got, _ := asked.request("GET", path, ""); return got })
	return time.Since(begun).Round(time.Millisecond)
}

// remoteChange returns the time from a remote health change to the end of a blocking query.
func remoteChange(asked, remote *agent, service string) time.Duration {
	path := "/v1/health/service/" + service + "?dc=us&passing"
	got, index := asked.request("GET", path, "")
	ended := make(chan time.Time, 1)
	go func() {
		for strings.HasPrefix(got, "200 [{") {
			got, index = asked.request("GET", path+"&index="+index, "")
		}
		ended <- time.Now()
	}()
	<-time.After(8 * oneWay) // the query is on its way
	begun := time.Now()
	remote.write("PUT", "/v1/agent/check/fail/service:"+service, "")
	took := (<-ended).Sub(begun)
	if !strings.HasPrefix(got, "200 []") {
		asked.t.Fatal(got)
	}
	return took.Round(time.Millisecond)
}

// dnsRate returns how many queries one client gets answered in a second.
func dnsRate(a *agent, name string) int {
	socket, err := a.host.DialContext(a.t.Context(), "udp", a.dns)
	must(a.t, err)
	defer socket.Close()
	conn, client, n, begun := &dns.Conn{Conn: socket}, dns.Client{Timeout: patience}, 0, time.Now()
	for ; time.Since(begun) < 300*time.Millisecond; n++ {
		if m, _, err := client.ExchangeWithConn(new(dns.Msg).SetQuestion(name, dns.TypeA), conn); err != nil || len(m.Answer) != 1 {
			a.t.Fatalf("%s: %v, %v", name, m, err)
		}
	}
	return int(float64(n) / time.Since(begun).Seconds())
}

func killUnderWatchers(asked *agent, path string, victim, remote *agent, port int) time.Duration {
	t, want := asked.t, fmt.Sprintf(`"Port":%d,`, port)
	_, first := asked.request("GET", path, "")
	var watchers sync.WaitGroup
	for range 1000 {
		<-time.After(10 * time.Millisecond) // this process is also the switch of the lab, and must keep forwarding
		watchers.Go(func() {
			for got, index := "", first; !strings.Contains(got, want); {
				if got, index = asked.request("GET", path+"&index="+index, ""); !strings.HasPrefix(got, "200 [{") {
					t.Errorf("a watcher got %s", got)
					return
				}
			}
		})
	}
	await(t, "true", 100*time.Millisecond, func() string { return fmt.Sprint(asked.metric("go_goroutines") > 2000) }) // two for each
	begun := time.Now()
	must(t, victim.process.Signal(os.Kill))
	remote.offer("web", port)
	watchers.Wait()
	return time.Since(begun).Round(time.Millisecond)
}

// idleBytes returns the traffic of one connection between gateways, with IP headers.
func idleBytes(t testing.TB, gateway *agent) float64 {
	t.Helper()
	const connections = 4 // that it has opened
	nft := func(script string) string { return output(t, gateway.host.Command(t.Context(), "nft", script)) }
	nft("add table ip count; add chain ip count out { type filter hook output priority 0; }; add chain ip count in { type filter hook input priority 0; };" +
		"add rule ip count out tcp dport 8443 counter; add rule ip count in tcp sport 8443 counter")
	begun, sum := time.Now(), 0
	<-time.After(10 * time.Second)
	for _, m := range regexp.MustCompile(`bytes (\d+)`).FindAllStringSubmatch(nft("list table ip count"), -1) {
		n, _ := strconv.Atoi(m[1])
		sum += n
	}
	return float64(sum) / time.Since(begun).Seconds() / connections
}
