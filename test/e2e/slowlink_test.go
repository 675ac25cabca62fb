//go:build e2e && linux

package e2e

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/lab/netlab"
)

func TestFactsOverASlowLink(t *testing.T) {
	netlab.Require(t)
	t.Parallel()
	const mb = 4
	facts, plain := passLink(t, mb, 10, 0)
	if facts.mb+plain.mb > 2.5*mb { // copies may still be on their way during the download
		t.Errorf("the link was filled with copies: %.1f MB of facts, and %.1f MB by HTTP", facts.mb, plain.mb)
	}
}

// BenchmarkSlowLink is the workload slow-link of the module bench.
func BenchmarkSlowLink(b *testing.B) {
	netlab.Require(b)
	for _, link := range []struct {
		mb, mbit int
		trip     time.Duration
	}{{20, 10, 0}, {100, 50, 50 * time.Millisecond}} {
		b.Run(fmt.Sprintf("%dMB,%dMbit,%v", link.mb, link.mbit, link.trip), func(b *testing.B) {
			facts, plain := passLink(b, link.mb, link.mbit, link.trip)
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(facts.took.Seconds(), "hearsay-s")
			b.ReportMetric(plain.took.Seconds(), "HTTP-s")
			b.ReportMetric(facts.mb, "hearsay-MB")
			b.ReportMetric(plain.mb, "HTTP-MB")
		})
	}
}

// transfer is the time and the traffic that some data took on a link.
type transfer struct {
	took time.Duration
	mb   float64
}

// passLink lets a new agent fetch mb megabytes of facts from another, and then downloads as many bytes
// by HTTP over the same link.
func passLink(t testing.TB, mb, mbit int, trip time.Duration) (facts, plain transfer) {
	t.Helper()
	lab, err := netlab.NewTAP(t, 2, 1, netlab.Path{Delay: trip / 2})
	if err != nil {
		t.Fatal(err)
	}
	tc := func(args string) string {
		out, err := lab.Host(0).Command(t.Context(), "tc", strings.Fields(args)...).CombinedOutput()
		if err != nil {
			t.Fatalf("tc %s: %v\n%s", args, err, out)
		}
		return string(out)
	}
	tc(fmt.Sprintf("qdisc add dev eth0 root tbf rate %dmbit burst 32kb latency 50ms", mbit))
	sent := func() float64 {
		n, _ := strconv.ParseFloat(regexp.MustCompile(`Sent (\d+)`).FindStringSubmatch(tc("-s qdisc show dev eth0"))[1], 64)
		return n
	}
	measure := func(pass func()) transfer {
		began, before := time.Now(), sent()
		pass()
		return transfer{time.Since(began), (sent() - before) / 1e6}
	}

	plans := spread(lab, members(t, 2))
	for i := range plans {
		plans[i].more = []string{"--network", "wan"}
	}
	seed, value, values := plans[0].run(t), strings.Repeat("x", 500_000), 2*mb
	for i := range values {
		if err := write(seed, fmt.Sprint("config/", i), value); err != nil {
			t.Fatal(err)
		}
	}
	plans[1].seeds = []string{seed.gossip}
	facts = measure(func() {
		far := plans[1].start(t)
		await(t, 10*time.Minute, "the facts have come", func() error {
			if err := far.meet(); err != nil {
				return err
			}
			lag, err := ask(far.Lag)
			if err == nil && lag.Facts != values {
				err = fmt.Errorf("%d of %d are here, and %d are coming", lag.Facts, values, lag.Coming)
			}
			return err
		})
	})
	return facts, measure(func() { download(t, lab, bytes.Repeat([]byte(value), values)) })
}

// download serves a body on host 0, and reads it on host 1.
func download(t testing.TB, lab *netlab.Lab, body []byte) {
	t.Helper()
	var listener net.Listener
	err := lab.Host(0).Do(func() (err error) {
		listener, err = new(net.ListenConfig).Listen(t.Context(), "tcp", at(lab.Host(0), 8080))
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	server := http.Server{ReadHeaderTimeout: time.Minute, Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = w.Write(body) // the client reports what it lacks
	})}
	go func() { _ = server.Serve(listener) }() // it ends by Close
	defer server.Close()
	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+listener.Addr().String(), nil)
	if err != nil {
		t.Fatal(err)
	}
	response, err := lab.Host(1).HTTPClient().Transport.RoundTrip(request)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	if n, err := io.Copy(io.Discard, response.Body); err != nil || n != int64(len(body)) {
		t.Fatalf("%d of %d bytes by HTTP: %v", n, len(body), err)
	}
}
