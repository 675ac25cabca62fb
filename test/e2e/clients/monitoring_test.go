package clients

import (
	"context"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/consul/api"
	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/histogram"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/rulefmt"
	"github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/promql/parser"
	"github.com/prometheus/prometheus/storage"
	"github.com/prometheus/prometheus/tsdb/chunkenc"
	"github.com/prometheus/prometheus/tsdb/chunks"
	"github.com/prometheus/prometheus/util/annotations"

	"github.com/hearsay-gossip/hearsay/internal/lab/certs"
)

// These tests evaluate the alert rules and the dashboard on the metrics of real agents. One scrape is reused
// for many minutes of simulated time, so that no test has to wait that long.

var monitoring = filepath.Join("..", "..", "..", "deploy", "monitoring")

// scrape is the metrics of all agents at one moment, by series.
type scrape map[string]series

type series struct {
	labels labels.Labels
	value  float64
}

// scrapeAll reads the metrics of agents as Prometheus does it.
func scrapeAll(t *testing.T, agents ...*agent) scrape {
	t.Helper()
	all := make(scrape)
	for _, a := range agents {
		resp, err := http.Get("http://" + a.http + "/metrics")
		up := 0.0
		all.add(a.http, "up", &dto.Metric{Gauge: &dto.Gauge{Value: &up}})
		if err != nil {
			continue
		}
		up = 1
		all.add(a.http, "up", &dto.Metric{Gauge: &dto.Gauge{Value: &up}})
		text := expfmt.NewTextParser(model.LegacyValidation)
		families, err := text.TextToMetricFamilies(resp.Body)
		must(t, errors.Join(err, resp.Body.Close()))
		for name, family := range families {
			for _, m := range family.Metric {
				all.add(a.http, name, m)
			}
		}
	}
	return all
}

func (s scrape) add(instance, name string, m *dto.Metric) {
	own := map[string]string{"job": "hearsay", "instance": instance}
	for _, l := range m.Label {
		own[l.GetName()] = l.GetValue()
	}
	put := func(suffix string, value float64, more ...string) {
		all := maps.Clone(own)
		all["__name__"] = name + suffix
		for i := 0; i < len(more); i += 2 {
			all[more[i]] = more[i+1]
		}
		l := labels.FromMap(all)
		s[l.String()] = series{l, value}
	}
	switch {
	case m.Gauge != nil:
		put("", m.Gauge.GetValue())
	case m.Counter != nil:
		put("", m.Counter.GetValue())
	case m.Untyped != nil:
		put("", m.Untyped.GetValue())
	case m.Histogram != nil:
		for _, b := range m.Histogram.Bucket {
			put("_bucket", float64(b.GetCumulativeCount()), "le", fmt.Sprint(b.GetUpperBound()))
		}
		put("_bucket", float64(m.Histogram.GetSampleCount()), "le", "+Inf")
		put("_count", float64(m.Histogram.GetSampleCount()))
		put("_sum", m.Histogram.GetSampleSum())
	}
}

const (
	scrapeEvery = 15 * time.Second
	phase       = 30 * time.Minute // the simulated time that each scrape covers
)

// history is what Prometheus would have stored. Each scrape covers one phase, during which counters grow evenly
// to their values in that scrape.
type history []scrape

// at returns the value of a series at a fraction of phase i.
func (h history) at(i int, key string, part float64) float64 {
	now := h[i][key]
	if i == 0 || !counter.MatchString(now.labels.Get("__name__")) {
		return now.value
	}
	before := min(h[i-1][key].value, now.value)
	return before + part*(now.value-before)
}

var counter = regexp.MustCompile("_(total|bucket|count|sum)$")

var historyBegin = time.Unix(1_800_000_000, 0)

func (h history) end() time.Time { return historyBegin.Add(time.Duration(len(h)) * phase) }

// Querier implements storage.Queryable.
func (h history) Querier(mint, maxt int64) (storage.Querier, error) {
	return &storage.MockQuerier{SelectMockFunction: func(_ bool, _ *storage.SelectHints, matchers ...*labels.Matcher) storage.SeriesSet {
		found := make(map[string]*storage.SeriesEntry)
		samples := make(map[string][]chunks.Sample)
		for i, s := range h {
			begin := historyBegin.Add(time.Duration(i) * phase)
			for key, one := range s {
				if !slices.ContainsFunc(matchers, func(m *labels.Matcher) bool { return !m.Matches(one.labels.Get(m.Name)) }) {
					for at := begin; at.Before(begin.Add(phase)); at = at.Add(scrapeEvery) {
						if ms := at.UnixMilli(); ms >= mint && ms <= maxt {
							samples[key] = append(samples[key], sample{ms, h.at(i, key, float64(at.Sub(begin))/float64(phase))})
						}
					}
					found[key] = storage.NewListSeries(one.labels, samples[key])
				}
			}
		}
		set := &seriesList{at: -1}
		for _, key := range slices.Sorted(maps.Keys(found)) {
			set.all = append(set.all, found[key])
		}
		return set
	}}, nil
}

// database is a history with the results of recording rules.
type database struct {
	history
	recorded []storage.Series
}

func (db *database) record(name string, s promql.Series) {
	var samples []chunks.Sample
	for _, p := range s.Floats {
		samples = append(samples, sample{p.T, p.F})
	}
	db.recorded = append(db.recorded, storage.NewListSeries(labels.NewBuilder(s.Metric).Set("__name__", name).Labels(), samples))
}

// Querier implements storage.Queryable.
func (db *database) Querier(mint, maxt int64) (storage.Querier, error) {
	scraped, err := db.history.Querier(mint, maxt)
	return &storage.MockQuerier{SelectMockFunction: func(_ bool, _ *storage.SelectHints, matchers ...*labels.Matcher) storage.SeriesSet {
		set := scraped.Select(context.Background(), false, nil, matchers...).(*seriesList)
		for _, s := range db.recorded {
			if !slices.ContainsFunc(matchers, func(m *labels.Matcher) bool { return !m.Matches(s.Labels().Get(m.Name)) }) {
				set.all = append(set.all, s)
			}
		}
		return set
	}}, err
}

type sample struct {
	at    int64
	value float64
}

func (s sample) T() int64                      { return s.at }
func (s sample) ST() int64                     { return 0 }
func (s sample) F() float64                    { return s.value }
func (s sample) H() *histogram.Histogram       { return nil }
func (s sample) FH() *histogram.FloatHistogram { return nil }
func (s sample) Type() chunkenc.ValueType      { return chunkenc.ValFloat }
func (s sample) Copy() chunks.Sample           { return s }

type seriesList struct {
	storage.SeriesSet
	all []storage.Series
	at  int
}

func (l *seriesList) Next() bool                        { l.at++; return l.at < len(l.all) }
func (l *seriesList) At() storage.Series                { return l.all[l.at] }
func (l *seriesList) Err() error                        { return nil }
func (l *seriesList) Warnings() annotations.Annotations { return nil }

var promQL = parser.NewParser(parser.Options{})

func newEngine() *promql.Engine {
	return promql.NewEngine(promql.EngineOpts{MaxSamples: 1e8, Timeout: time.Minute, LookbackDelta: time.Second, Parser: promQL})
}

// rulesOf reads the rules as promtool checks them.
func rulesOf(t *testing.T) []rulefmt.Rule {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(monitoring, "alerts.yml"))
	must(t, err)
	groups, errs := rulefmt.Parse(text, false, model.LegacyValidation, promQL, slog.New(slog.DiscardHandler))
	must(t, errors.Join(errs...))
	var all []rulefmt.Rule
	for _, g := range groups.Groups {
		all = append(all, g.Rules...)
	}
	return all
}

// firing returns, in order, the alerts that fire at some time in a history: those whose expression holds for
// the duration that the rule requires. If only has names, it evaluates no other alert.
func firing(t *testing.T, h history, only ...string) []string {
	t.Helper()
	engine, db := newEngine(), &database{history: h}
	var names []string
	for _, r := range rulesOf(t) {
		if r.Record == "" && len(only) > 0 && !slices.Contains(only, r.Alert) {
			continue
		}
		q, err := engine.NewRangeQuery(t.Context(), db, nil, r.Expr, historyBegin, h.end().Add(-scrapeEvery), scrapeEvery)
		must(t, err)
		result := q.Exec(t.Context())
		matrix, err := result.Matrix()
		must(t, err)
		for _, s := range matrix {
			if r.Record != "" {
				db.record(r.Record, s)
			} else if longest(s.Floats) >= time.Duration(r.For) && !slices.Contains(names, r.Alert) {
				names = append(names, r.Alert)
			}
		}
		q.Close()
	}
	slices.Sort(names)
	return names
}

// longest returns for how long an expression held without a pause.
func longest(points []promql.FPoint) (most time.Duration) {
	for i, begin := 0, 0; i < len(points); i++ {
		if i > 0 && points[i].T-points[i-1].T > scrapeEvery.Milliseconds() {
			begin = i
		}
		most = max(most, time.Duration(points[i].T-points[begin].T)*time.Millisecond)
	}
	return most
}

// metric returns the value of a metric without labels at an agent.
func (a *agent) metric(name string) float64 {
	for _, s := range scrapeAll(a.t, a) {
		if s.labels.Get("__name__") == name {
			return s.value
		}
	}
	a.t.Fatalf("%s: no metric %s", a.name, name)
	return 0
}

// trio starts three agents with data directories.
func trio(t *testing.T) (dir string, all []*agent) {
	t.Helper()
	path, err := binary()
	must(t, err)
	dir = t.TempDir()
	if out, err := exec.Command(path, "init", "--dir", filepath.Join(dir, "secret")).CombinedOutput(); err != nil {
		t.Fatalf("init: %v: %s", err, out)
	}
	for _, name := range []string{"a", "b", "c"} {
		a := &agent{t: t, name: name, args: []string{
			"--bind", "127.0.0.1:0", "--http", "127.0.0.1:0", "--dns", "off", "--secret", filepath.Join(dir, "secret"), "--data", filepath.Join(dir, name),
		}}
		if len(all) > 0 {
			a.args = append(a.args, "--join", all[0].gossip)
		}
		all = append(all, a.begin())
	}
	for _, a := range all {
		await(t, a.name+" sees all", "3", func() string { return a.count("alive") })
	}
	return dir, all
}

// quiet scrapes the agents at a moment when all is well. On a busy machine an agent may briefly hear no peer.
func quiet(t *testing.T, agents ...*agent) (s scrape) {
	t.Helper()
	await(t, "a quiet moment", "0", func() string {
		s = scrapeAll(t, agents...)
		deaf := 0.0
		for _, one := range s {
			name := one.labels.Get("__name__")
			if name == "hearsay_deaf_seconds" || name == "hearsay_data_age_seconds" || one.labels.Get("state") == "suspect" {
				deaf += one.value
			}
		}
		return fmt.Sprint(deaf)
	})
	return s
}

// begin starts an agent and ends it with the test.
func (a *agent) begin() *agent {
	a.t.Helper()
	a.start()
	a.t.Cleanup(func() {
		a.kill()
		if a.t.Failed() {
			a.t.Logf("%s:\n%s", a.name, a.process.Tail())
		}
	})
	return a
}

// count returns how many members an agent sees in a state.
func (a *agent) count(state string) string {
	for _, s := range scrapeAll(a.t, a) {
		if s.labels.Get("__name__") == "hearsay_members" && s.labels.Get("state") == state {
			return fmt.Sprint(s.value)
		}
	}
	return "none"
}

func expect(t *testing.T, what string, got []string, want ...string) {
	t.Helper()
	if !slices.Equal(got, want) {
		t.Errorf("%s: %q fire, want %q", what, got, want)
	}
}

// A replaced host raises no alert, but a host that is gone for good does.
func TestAlertsTellAReplacedHostFromADeadOne(t *testing.T) {
	_, all := trio(t)
	well := quiet(t, all...)
	expect(t, "a healthy cluster", firing(t, history{well}))
	lost := all[2]
	lost.kill()
	await(t, "the death", "1", func() string { return all[0].count("dead") })
	await(t, "the death", "1", func() string { return all[1].count("dead") })
	dead := quiet(t, all[:2]...)
	expect(t, "a dead host", firing(t, history{well, dead}), "HearsayMemberDead")

	heir := &agent{t: t, name: lost.name, args: append(slices.Clone(lost.args), "--data", filepath.Join(t.TempDir(), "new"), "--bind", lost.gossip)}
	heir.begin()
	for _, a := range all[:2] {
		await(t, "the new host", "3", func() string { return a.count("alive") })
	}
	begun := quiet(t, all[0], all[1], heir)
	pause(t.Context(), 8*time.Second) // the others would try the dead member again meanwhile
	expect(t, "a replaced host", firing(t, history{begun, quiet(t, all[0], all[1], heir)}))
}

func TestAlertsFireForFaultsOfOneAgent(t *testing.T) {
	dir, all := trio(t)
	a := all[0]
	well := quiet(t, all...)

	wrong := maps.Clone(well) // faked, since a single process cannot have its own clock
	for key, s := range wrong {
		if s.labels.Get("__name__") == "hearsay_clock_ahead_seconds" && s.labels.Get("instance") == a.http {
			wrong[key] = series{s.labels, -7.5}
		}
	}
	expect(t, "a wrong clock", firing(t, history{well, wrong}), "HearsayClockWrong")

	secret := t.TempDir() // with a key that is 15 months old
	must(t, os.CopyFS(secret, os.DirFS(filepath.Join(dir, "secret"))))
	key, then := filepath.Join(secret, "ring.key"), time.Now().AddDate(-1, -3, 0)
	must(t, errors.Join(os.Chmod(key, 0o600), os.Chtimes(key, then, then)))
	old := &agent{t: t, name: "old", args: []string{"--bind", "127.0.0.1:0", "--http", "127.0.0.1:0", "--dns", "off", "--secret", secret}}
	old.begin()
	expect(t, "an old key", firing(t, history{quiet(t, old)}), "HearsayKeyOld")

	// No file can be created in the data directory, as on a full disk.
	data := filepath.Join(dir, "a")
	must(t, os.Rename(data, data+".away"))
	if _, err := a.client.KV().Put(&api.KVPair{Key: "some", Value: []byte("fact")}, nil); err != nil {
		t.Fatal(err)
	}
	await(t, "a write that fails", "true", func() string { return fmt.Sprint(a.metric("hearsay_state_save_failures_total") > 0) })
	expect(t, "a full disk", firing(t, history{well, quiet(t, all...)}), "HearsayDiskFailing")
	must(t, os.Rename(data+".away", data))

	// A second agent runs on a copy of the data directory of b.
	must(t, os.CopyFS(filepath.Join(dir, "copy"), os.DirFS(filepath.Join(dir, "b"))))
	must(t, os.Chmod(filepath.Join(dir, "copy", "node.key"), 0o600))
	twin := &agent{t: t, name: "b", args: append(slices.Clone(all[1].args), "--data", filepath.Join(dir, "copy"))}
	twin.begin()
	await(t, "the twin", "1", func() string { return fmt.Sprint(max(all[1].metric("hearsay_twin"), twin.metric("hearsay_twin"))) })
	if got := firing(t, history{well, scrapeAll(t, all[1], twin)}); !slices.Contains(got, "HearsayTwin") {
		t.Errorf("a twin: %q fire", got)
	}
	twin.kill()

	// All other agents go silent at once, so a is cut off.
	for _, other := range all[1:] {
		other.signal(syscall.SIGSTOP)
	}
	await(t, "silence", "true", func() string { return fmt.Sprint(a.metric("hearsay_deaf_seconds") > 2) })
	alone := maps.Clone(well) // as if the others were running behind a firewall
	maps.Copy(alone, scrapeAll(t, a))
	if got := firing(t, history{well, alone}); !slices.Contains(got, "HearsayAgentCutOff") {
		t.Errorf("an agent that is cut off: %q fire", got)
	}
}

// The metrics are faked here. Tests of the agent show that real faults set them.
func TestAlertsFireForAProblemAndForOldData(t *testing.T) {
	a := &agent{t: t, name: "a", args: []string{"--bind", "127.0.0.1:0", "--http", "127.0.0.1:0", "--dns", "off", "--dev"}}
	well := quiet(t, a.begin())
	with := func(name, code string, value float64) history {
		ill := maps.Clone(well)
		for key, s := range ill {
			if s.labels.Get("__name__") == name && s.labels.Get("code") == code {
				ill[key] = series{s.labels, value}
			}
		}
		return history{well, ill}
	}
	for _, code := range []string{"disk-hung", "agent-hung", "join-failing", "store-nearly-full"} {
		expect(t, code, firing(t, with("hearsay_problem", code, 1)), "HearsayProblem")
	}
	expect(t, "a failed probe of the disk", firing(t, with("hearsay_problem", "disk-failing", 1)), "HearsayDiskFailing")
	expect(t, "old data", firing(t, with("hearsay_data_age_seconds", "", 20)), "HearsayDataStale")
}

func TestAlertsFireBeforeACertificateExpires(t *testing.T) {
	const day = 24 * time.Hour
	ca := certs.CA(t, "ca")
	for _, c := range []struct {
		lifetime, left time.Duration
		want           []string
	}{
		{365 * day, 15 * day, nil},
		{365 * day, 13 * day, []string{"HearsayCertificateExpiring"}},
		{day, 7 * time.Hour, nil},
		{day, 4 * time.Hour, []string{"HearsayCertificateExpiring"}},
		{day, -time.Minute, []string{"HearsayCertificateExpired"}},
	} {
		own := ca.Issue(t, "a", func(cert *x509.Certificate) {
			cert.NotAfter = time.Now().Add(c.left)
			cert.NotBefore = cert.NotAfter.Add(-c.lifetime)
		})
		a := &agent{t: t, name: "a", args: []string{
			"--dev", "--bind", "127.0.0.1:0", "--dns", "off", "--http", "127.0.0.1:0,https://127.0.0.1:0", "--tls-cert", own.CertFile, "--tls-key", own.KeyFile,
		}}
		a.begin()
		expect(t, fmt.Sprint(c.left, " of ", c.lifetime), firing(t, history{scrapeAll(t, a)}), c.want...)
		a.kill()
	}
}

// Each query of the dashboard is valid and finds the metrics that it refers to.
func TestDashboardAsksForWhatAgentsTell(t *testing.T) {
	text, err := os.ReadFile(filepath.Join(monitoring, "dashboard.json"))
	must(t, err)
	var dashboard struct {
		Panels []struct {
			Title   string
			Targets []struct{ Expr string }
		}
	}
	must(t, json.Unmarshal(text, &dashboard))
	a := &agent{t: t, name: "a", args: []string{"--bind", "127.0.0.1:0", "--http", "127.0.0.1:0", "--dns", "off", "--dev", "--data", t.TempDir(), "--map", "m"}}
	a.begin()
	must(t, a.client.Agent().ServiceRegister(&api.AgentServiceRegistration{Name: "web"}))
	await(t, "the metrics have the map", "true", func() string {
		return fmt.Sprint(strings.Contains(fmt.Sprint(scrapeAll(t, a)), "hearsay_shard_keys"))
	})
	now := history{scrapeAll(t, a)}
	engine, queries := newEngine(), 0
	variables := strings.NewReplacer("$__rate_interval", "1m", "$job", ".*", "$instance", ".*")
	for _, p := range dashboard.Panels {
		for _, target := range p.Targets {
			queries++
			expr := variables.Replace(target.Expr)
			q, err := engine.NewInstantQuery(context.Background(), now, nil, expr, now.end().Add(-scrapeEvery))
			if err != nil {
				t.Errorf("%s: %s: %v", p.Title, expr, err)
				continue
			}
			result := q.Exec(t.Context())
			if vector, err := result.Vector(); err != nil || len(vector) == 0 && !strings.HasSuffix(expr, "> 0") {
				t.Errorf("%s: %s finds nothing: %v", p.Title, expr, err)
			}
			q.Close()
		}
	}
	if queries < 15 {
		t.Errorf("%d queries", queries)
	}
}
