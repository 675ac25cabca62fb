package telemetry

import (
	"flag"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/seal"
)

var rewrite = flag.Bool("rewrite", false, "rewrite the golden page")

// numbers returns statistics that are all different, so that a mix-up of two is
// noticed.
func numbers() hearsay.Stats {
	s := hearsay.Stats{
		Alive: 101, Suspect: 102, Dead: 103, Left: 104, Held: 130, Missing: 137, Deaf: 138 * time.Second, Unreachable: 135, Flapping: 136, Degraded: 131, Reports: [4]uint64{0, 132, 133, 134}, Health: 3, HotRumors: 105, MetaKeys: 106, SnapshotAge: 1500 * time.Millisecond,
		DatagramsSent: 107, DatagramsReceived: 108, DatagramBytesSent: 109, DatagramBytesReceived: 110,
		FramesSent: 111, FramesReceived: 112, StreamBytesSent: 113, StreamBytesReceived: 114,
		StreamsOpened: 115, StreamsOpen: 116, Probes: 117, ProbeFailures: 118, Suspicions: 119, Deaths: 120,
		FalseDeaths: 121, Refutations: 122, Pauses: 123, Misplaced: 219, Syncs: 124, Joins: 125, JoinFailures: 126,
		Drops: []hearsay.Drop{{Reason: "replay", Count: 127}, {Reason: "malformed"}},
	}
	s.Messages = hearsay.MessageStats{
		Published: 201, Delivered: 202, Duplicates: 203, Repaired: 204, Missed: 205, Relays: 406, Retransmits: 200, BytesEager: 207,
		BytesRepair: 208, BytesControl: 209, QueueBytes: 210, WindowBytes: 211, InFlight: 212, Queries: 213, Answers: 214,
		DirectSent: 215, DirectReceived: 216, DirectFailed: 217, BytesDirect: 218,
	}
	s.Congestion = hearsay.CongestionStats{Overloaded: 801 * time.Second, Waited: 802 * time.Millisecond, Budget: 803, Spent: 804, Refused: 805, Fallbacks: 806}
	s.Requests = hearsay.RequestStats{Answered: 961, HandlerFailed: 962, Busy: 963, NoHandler: 964, Gone: 965, TimedOut: 966, Canceled: 967, Other: 968}
	s.Shards = []hearsay.ShardStats{{
		Name: "carts", Keys: 971, Bytes: 972, MaxBytes: 973, Moving: 974, Unavailable: 975, Lost: 976, Merges: 977,
		InOneZone: 978, DiskBytes: 979, Evictions: 980, Awaited: []string{"a", "b"}, DiskProblem: "full", Problems: []string{"map-full"},
		Served: 981, Hits: 982, Misses: 983, Conflicts: 984, Loads: 990, Bypasses: 991,
	}, {
		Name:  "connected",
		Calls: []hearsay.ShardCallStats{{Call: "get", Succeeded: 985, Unavailable: 986, Full: 987, TimedOut: 988, Other: 989}},
		Loads: 992, Bypasses: 993,
	}}
	s.Shards[1].Calls[0].Latency.Add(time.Millisecond, 985)
	s.Shared = hearsay.SharedStats{Keys: 501, Bytes: 502, Divergences: 503, Missing: 504, Unspread: 505, InStep: 4500 * time.Millisecond}
	for i := range s.Messages.Latency.Counts {
		s.Messages.Latency.Counts[i] = uint64(i + 2)
		s.Shared.Spread.Counts[i] = uint64(i + 3)
	}
	s.Shared.Spread.Sum = 5500 * time.Millisecond
	s.Messages.Latency.Sum = 3500 * time.Millisecond
	for i := range s.ProbeRTT.Counts {
		s.ProbeRTT.Counts[i] = uint64(i + 1)
		s.ProbeRTT.Count += uint64(i + 1)
	}
	s.ProbeRTT.Sum = 2500 * time.Millisecond
	return s
}

func source() Source {
	return Source{
		Stats: numbers, Saves: func() (uint64, uint64) { return 128, 129 },
		HTTP:     func() ([6]uint64, int) { return [6]uint64{2: 301, 3: 302, 4: 303, 5: 304}, 305 },
		Replaced: func() int { return 139 },
		Etcd:     func() (bool, map[string]uint64) { return true, map[string]uint64{"ok": 951} },
		Keys:     func() (int, time.Duration) { return 130, 131 * time.Second },
		Refused: func() map[string]uint64 {
			return map[string]uint64{"accept_error": 306, "connection": 307, "wait": 308}
		},
		DNS: func() (queries, answers map[string]uint64, truncated, refusedConns uint64) {
			return map[string]uint64{"SRV": 601}, map[string]uint64{"nxdomain": 602}, 603, 604
		},
		Problems:     func() []Problem { return []Problem{{"disk-hung", "critical", true}, {"slow", "warning", false}} },
		Culprits:     func(yield func(member, code string) bool) { yield("c", "members-dead") },
		DataAge:      func() time.Duration { return 901 * time.Second },
		AuditLost:    func() uint64 { return 703 },
		Certificates: func() []Certificate { return []Certificate{{"tls-cert", 701 * time.Second, 702 * time.Second}} },
		Datacenters: func() Datacenters {
			return Datacenters{Requests: map[string]uint64{"us": 801}, Refused: 802, Links: []api.Link{
				{Datacenter: "us", State: api.LinkUp, RTTSeconds: 0.2}, {Datacenter: "us", State: api.LinkUp, RTTSeconds: 0.1}, {Datacenter: "ap", State: api.LinkDown},
			}}
		},
		Checks: func() map[string]int {
			return map[string]int{"passing": 606, "critical": 607}
		},
		HeldInstances: func() int { return 605 },
		Version:       "v1.2.3", Name: "a", Datacenter: "eu", Cluster: strings.Repeat("ab", 16),
	}
}

func registry(t *testing.T) *prometheus.Registry {
	t.Helper()
	r := prometheus.NewPedanticRegistry()
	if err := r.Register(NewCollector(source())); err != nil {
		t.Fatal(err)
	}
	return r
}

func TestNamesAndUnitsFollowTheRules(t *testing.T) {
	problems, err := testutil.GatherAndLint(registry(t))
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range problems {
		t.Errorf("%s: %s", p.Metric, p.Text)
	}
}

func get(t *testing.T, h http.Handler) string {
	t.Helper()
	w := httptest.NewRecorder()
	h.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/metrics", nil))
	text, err := io.ReadAll(w.Result().Body)
	if err != nil || w.Code != http.StatusOK {
		t.Fatalf("status %d, %v: %s", w.Code, err, text)
	}
	return string(text)
}

var goVersion = regexp.MustCompile(`go="[^"]*"`)

func TestPageIsAsDocumented(t *testing.T) {
	page := get(t, promhttp.HandlerFor(registry(t), promhttp.HandlerOpts{}))
	page = goVersion.ReplaceAllString(page, `go="GO"`)
	golden := filepath.Join("testdata", "metrics.txt")
	if *rewrite {
		if err := os.WriteFile(golden, []byte(page), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(golden)
	if err != nil {
		t.Fatal(err)
	}
	if page != string(want) {
		t.Errorf("the page is not %s; see the difference after -rewrite:\n%s", golden, page)
	}
}

func TestEveryDropReasonIsThereFromTheStart(t *testing.T) {
	cfg := hearsay.Local()
	cfg.Name, cfg.Ring, cfg.Logger = "a", seal.DevRing("telemetry"), slog.New(slog.DiscardHandler)
	node, err := hearsay.Start(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	defer node.Close()
	h, err := Handler(Source{Stats: node.Stats, Version: "v0", Cluster: cfg.Ring.Cluster().String()})
	if err != nil {
		t.Fatal(err)
	}
	page := get(t, h)
	for _, d := range node.Stats().Drops {
		if line := `hearsay_packets_dropped_total{reason="` + d.Reason + `"} `; !strings.Contains(page, line) {
			t.Errorf("no line %s", line)
		}
	}
	for _, r := range seal.Reasons() {
		if line := `hearsay_packets_dropped_total{reason="` + r.String() + `"} `; !strings.Contains(page, line) {
			t.Errorf("no line %s", line)
		}
	}
	for _, name := range []string{"go_goroutines ", "process_start_time_seconds ", `hearsay_members{state="alive"} 1`} {
		if !strings.Contains(page, name) {
			t.Errorf("no line %s", name)
		}
	}
	if strings.Contains(page, "state_saves") {
		t.Error("saves are counted without a data directory")
	}
}
