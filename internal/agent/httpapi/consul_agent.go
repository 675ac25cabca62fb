package httpapi

import (
	"bytes"
	"cmp"
	"context"
	"log/slog"
	"net/http"
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/catalog"
	"github.com/hearsay-gossip/hearsay/internal/agent/httpapi/internal/shapes"
	"github.com/hearsay-gossip/hearsay/internal/agent/records"
	"github.com/hearsay-gossip/hearsay/internal/agent/reload"
	"github.com/hearsay-gossip/hearsay/internal/agent/services"
	"github.com/hearsay-gossip/hearsay/internal/base/sleep"
	"github.com/hearsay-gossip/hearsay/member"
)

// consulAgent serves what concerns this agent and its list of members.
type consulAgent struct{ *backend }

// consulVersion is the release of Consul that the agent claims to be. Tools choose features by it, so it
// is the earliest that Nomad accepts.
const consulVersion = "1.8.0"

// self describes the agent. Each field is an object, since clients decode them into one type.
func (h *consulAgent) self(w http.ResponseWriter, _ *http.Request) error {
	info, self := h.agent.Describe(), h.node.Self()
	out := api.AgentSelf{
		Config: api.AgentConfig{
			Datacenter: h.datacenter(), PrimaryDatacenter: h.datacenter(), NodeName: self.Name, NodeID: catalog.UUIDOf(self.ID),
			Revision: info.Build.Revision, Version: consulVersion, HearsayVersion: info.Build.Version, BuildDate: info.Build.Date,
		},
		Member:      h.agentMemberOf(&self),
		Meta:        map[string]string{},
		Stats:       h.stats(&info),
		DebugConfig: map[string]any{"ConnectEnabled": false, "GRPCPort": -1}, // Nomad warns every 15 s without these
	}
	if at, known := h.node.Coordinates()[self.ID]; known {
		out.Coord = new(placeOf(&at))
	}
	for key, value := range h.node.MetaOf(self.ID) {
		if !services.IsReserved(key) {
			out.Meta[key] = string(value)
		}
	}
	return ok(w, out)
}

// stats returns what consul info prints.
func (h *consulAgent) stats(info *api.Info) map[string]map[string]string {
	stats, services, checks := h.node.Stats(), 0, 0
	if h.cfg.Catalog != nil {
		services, checks = len(h.cfg.Catalog.OwnServices()), len(h.cfg.Catalog.OwnChecks())
	}
	return map[string]map[string]string{
		"agent":  {"services": strconv.Itoa(services), "checks": strconv.Itoa(checks)},
		"build":  {"version": consulVersion, "revision": info.Build.Revision, "prerelease": "", "hearsay": info.Build.Version},
		"consul": {"server": "false", "known_servers": strconv.Itoa(stats.Alive + stats.Suspect)},
		"runtime": {
			"os": runtime.GOOS, "arch": runtime.GOARCH, "version": runtime.Version(),
			"cpu_count": strconv.Itoa(runtime.NumCPU()), "max_procs": strconv.Itoa(runtime.GOMAXPROCS(0)), "goroutines": strconv.Itoa(runtime.NumGoroutine()),
		},
		"serf_lan": {
			"members": strconv.Itoa(stats.Alive + stats.Suspect + stats.Dead + stats.Left), "failed": strconv.Itoa(stats.Dead), "left": strconv.Itoa(stats.Left),
			"health_score": strconv.Itoa(stats.Health), "encrypted": strconv.FormatBool(info.Security != "insecure"),
		},
	}
}

// members lists each name once, as Consul does: consul_exporter fails the whole scrape if a name repeats. Of
// several members with one name, it takes the one with the best standing.
func (h *consulAgent) members(w http.ResponseWriter, r *http.Request) error {
	members, _ := h.listedMembers()
	q := r.URL.Query()
	if wanPool.isOther(q) || segmentPool.isOther(q) {
		members = nil
	}
	slices.SortStableFunc(members, func(a, b hearsay.Member) int {
		return cmp.Or(strings.Compare(a.Name, b.Name), cmp.Compare(a.Standing, b.Standing))
	})
	members = slices.CompactFunc(members, func(a, b hearsay.Member) bool { return a.Name == b.Name })
	out, err := matching(q, shapes.Each(seen(members, callerOf(r).seesMember), h.agentMemberOf))
	if err != nil {
		return err
	}
	return ok(w, out)
}

// agentStates are Consul's numbers for states. It shows suspects as alive.
var agentStates = map[member.State]int{member.Alive: 1, member.Suspect: 1, member.Left: 3, member.Dead: 4}

func (b *backend) agentMemberOf(m *hearsay.Member) api.AgentMember {
	state := m.State
	if m.Abandoned { // nobody is left to confirm its death
		state = member.Dead
	}
	return api.AgentMember{
		Name: m.Name, Addr: m.Addr.Addr().String(), Port: m.Addr.Port(), Status: agentStates[state],
		Tags: map[string]string{"id": catalog.UUIDOf(m.ID), "dc": b.datacenter(), "role": "node", "segment": "", "build": consulVersion + ":hearsay", "vsn": "2"},
	}
}

// metrics returns the metrics of the agent: as JSON, or as text with ?format=prometheus.
func (h *consulAgent) metrics(w http.ResponseWriter, r *http.Request) error {
	if r.URL.Query().Get("format") == "prometheus" {
		return h.serveMetrics(w, r)
	}
	stats := h.node.Stats()
	out := api.AgentMetrics{Timestamp: time.Now().UTC().Format("2006-01-02 15:04:05 -0700 MST"), Points: []any{}, Samples: []api.MetricSample{}}
	for name, value := range map[string]int{
		"members.alive": stats.Alive, "members.suspect": stats.Suspect, "members.dead": stats.Dead, "members.left": stats.Left, "health": stats.Health,
	} {
		out.Gauges = append(out.Gauges, api.MetricGauge{Name: "hearsay." + name, Value: float64(value), Labels: map[string]string{}})
	}
	for name, value := range map[string]uint64{
		"probes": stats.Probes, "probe.failures": stats.ProbeFailures, "deaths": stats.Deaths, "suspicions": stats.Suspicions,
		"datagrams.sent": stats.DatagramsSent, "datagrams.received": stats.DatagramsReceived,
	} {
		out.Counters = append(out.Counters, api.MetricSample{Name: "hearsay." + name, Count: value, Sum: float64(value), Labels: map[string]string{}})
	}
	slices.SortFunc(out.Gauges, func(a, b api.MetricGauge) int { return strings.Compare(a.Name, b.Name) })
	slices.SortFunc(out.Counters, func(a, b api.MetricSample) int { return strings.Compare(a.Name, b.Name) })
	return ok(w, out)
}

func (h *consulAgent) version(w http.ResponseWriter, _ *http.Request) error {
	build := h.agent.Describe().Build
	return ok(w, map[string]string{"SHA": build.Revision, "HumanVersion": build.Version, "BuildDate": build.Date, "FIPS": ""})
}

func agentHost(w http.ResponseWriter, _ *http.Request) error {
	name, err := os.Hostname()
	if err != nil {
		return err
	}
	return ok(w, map[string]any{
		"Host":           map[string]string{"hostname": name, "os": runtime.GOOS, "kernelArch": runtime.GOARCH},
		"CPU":            []map[string]int{{"cores": runtime.NumCPU()}},
		"CollectionTime": time.Now().UnixNano(),
	})
}

func (h *consulAgent) join(_ http.ResponseWriter, r *http.Request) error {
	if err := wanPool.checkQuery(r.URL.Query()); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(r.Context(), joinTimeout)
	defer cancel()
	if _, err := h.node.Join(ctx, r.PathValue("address")); err != nil {
		return refuse(http.StatusInternalServerError, api.ReasonUnreachable, err.Error())
	}
	return nil
}

func (h *consulAgent) leave(w http.ResponseWriter, r *http.Request) error {
	_, err := h.leaveCluster(w, r)
	return err
}

func (h *consulAgent) reload(w http.ResponseWriter, r *http.Request) error {
	if h.cfg.Reload == nil {
		w.Header().Set(unsupportedHeader, "reload")
		return refuse(http.StatusNotImplemented, api.ReasonNotFound, "this agent cannot reload its settings")
	}
	err := h.cfg.Reload()
	warnings, failed := reload.Split(err)
	if failed {
		return refuse(http.StatusInternalServerError, api.ReasonInternal, err.Error())
	}
	for _, warning := range warnings {
		h.cfg.Logger.Warn("some settings were not reloaded", "err", warning)
		w.Header().Add(api.ProblemHeader, warning.Error())
	}
	if h.cfg.SaveServices != nil { // the reload may have ended a maintenance mode, which a crash would bring back
		if err := h.cfg.SaveServices(r.Context()); err != nil {
			addProblem(w, err.Error())
		}
	}
	return nil
}

// logLevels are the levels by Consul's names.
var logLevels = map[string]slog.Level{
	"": slog.LevelInfo, "trace": slog.LevelDebug, "debug": slog.LevelDebug, "info": slog.LevelInfo, "warn": slog.LevelWarn, "err": slog.LevelError, "error": slog.LevelError,
}

// monitor streams the lines of the log.
func (h *consulAgent) monitor(w http.ResponseWriter, r *http.Request) error {
	q := r.URL.Query()
	level, known := logLevels[strings.ToLower(q.Get("loglevel"))]
	if !known {
		return badRequest("Unknown log level: " + quote(q.Get("loglevel")) + ": want one of trace, debug, info, warn, err")
	}
	asJSON, err := flagOf(q, "logjson")
	if err != nil {
		return err
	}
	if err := h.waiters.mayWait(r); err != nil {
		return err
	}
	if h.cfg.Log == nil {
		return refuse(http.StatusNotImplemented, api.ReasonNotFound, "this agent does not offer its log")
	}
	lines := h.cfg.Log.Follow(level, asJSON)
	defer lines.Stop()
	w.Header().Set("Content-Type", plainText)
	h.waiters.streams.Add(1)
	defer h.waiters.streams.Add(-1)
	control := http.NewResponseController(w)
	tell := func(line []byte) error {
		if lost := lines.Lost(); lost > 0 {
			line = append(lostLines(lost, asJSON), line...)
		}
		if _, err := w.Write(line); err != nil {
			return err
		}
		return control.Flush()
	}
	for err := control.Flush(); err == nil; {
		select {
		case line := <-lines.Lines:
			err = tell(line)
		case <-r.Context().Done(): // if the agent ends, its last lines say why
			for err == nil && len(lines.Lines) > 0 {
				err = tell(<-lines.Lines)
			}
			return nil
		}
	}
	return nil // the reader is gone
}

// lostLines returns a line that says how many lines a slow reader has lost.
func lostLines(count uint64, asJSON bool) []byte {
	var line bytes.Buffer
	log := slog.New(slog.NewTextHandler(&line, nil))
	if asJSON {
		log = slog.New(slog.NewJSONHandler(&line, nil))
	}
	log.Warn("lines of the log were lost: this reader is too slow", "count", count)
	return line.Bytes()
}

const (
	// verdictWait is how long a forced leave waits for the death of a member: scripts ask for it right
	// after they have stopped a host. On a LAN a frozen agent is dead after some six seconds.
	verdictWait  = 10 * time.Second
	verdictEvery = 50 * time.Millisecond
	// successorWait is how long it waits for a suspicion, if the name is also that of a dead member, which is probably meant.
	successorWait = 3 * time.Second
)

// forceLeave marks a dead or unreachable member as left on all members. With ?prune their lists no longer show it. As
// in Consul, it is no error if the member has left already, or stays since it is alive.
func (h *consulAgent) forceLeave(w http.ResponseWriter, r *http.Request) error {
	q := r.URL.Query()
	if q.Has("wan") { // on this path Consul takes the bare name for true
		q.Set("wan", cmp.Or(q.Get("wan"), "true"))
	}
	prune, err := flagOf(q, "prune")
	if err := cmp.Or(err, wanPool.checkQuery(q)); err != nil {
		return err
	}
	m, err := lookup(h.node, r.PathValue("node"))
	unlisted := err != nil && refusalOf(err).Reason == api.ReasonUnknownMember
	name := h.memberName(r.PathValue("node"))
	if unlisted { // a member of an earlier run or a forgotten member, which is in no list to prune
		isRetired := h.retireMember(r.Context(), r.PathValue("node")) == nil
		hadSessions := h.endSessionsOfRetired(w, r, name)
		if isRetired || hadSessions {
			return nil
		}
	}
	byName := strings.EqualFold(m.Name, r.PathValue("node"))
	namesake := func(o hearsay.Member) bool { return byName && o.ID != m.ID && o.Name == m.Name && !o.Live() }
	replaces := slices.ContainsFunc(h.node.Members(), func(o hearsay.Member) bool { return namesake(o) && o.State == member.Dead })
	var gone []hearsay.Member // a name stands for all that have it
	if err == nil {
		m = h.awaitVerdict(r.Context(), m, replaces)
		gone = slices.DeleteFunc(slices.Clone(h.node.Members()), func(o hearsay.Member) bool {
			return !namesake(o) && (o.ID != m.ID || isRunning(&o))
		})
	}
	for i := range gone {
		err = cmp.Or(err, h.retire(r.Context(), &gone[i], prune))
	}
	if err != nil {
		return refuse(http.StatusInternalServerError, refusalOf(err).Reason, err.Error())
	}
	if byName && h.node.Retire(r.Context(), m.Name) == nil { // the name may also be that of a peer of the last run, which no list has
		replaces = true
	}
	if isRunning(&m) && !replaces {
		w.Header().Set(api.ProblemHeader, "the member is alive, and stays")
	}
	if prune && len(gone) > 0 {
		err = h.confirm(w, r)
	}
	if len(gone) > 0 {
		h.endSessionsOfRetired(w, r, name)
	}
	return err
}

func (h *consulAgent) retire(ctx context.Context, m *hearsay.Member, prune bool) (err error) {
	if m.State != member.Left {
		err = h.retireMember(ctx, m.ID.String())
	} else {
		_ = h.node.Retire(ctx, m.ID.String()) // so that this agent does not expect it after a restart; the table does not change
	}
	if err == nil && prune {
		err = pruned(h.node).Put(ctx, m.ID.String(), m.Epoch)
	}
	return err
}

// awaitVerdict waits a while for a member to be dead or unreachable, and returns it as it is then.
func (h *consulAgent) awaitVerdict(ctx context.Context, m hearsay.Member, replaces bool) hearsay.Member {
	began := time.Now()
	ctx, cancel := context.WithTimeout(ctx, verdictWait)
	defer cancel()
	for isRunning(&m) && !m.Self && ctx.Err() == nil {
		if replaces && m.State == member.Alive && time.Since(began) >= successorWait {
			break
		}
		sleep.For(ctx, verdictEvery)
		if now, found := h.node.LookupID(m.ID); found {
			m = now
		}
	}
	return m
}

// pruned holds the members that lists leave out: the epoch in which they were pruned, by their IDs.
func pruned(node Node) *records.Table[uint64] {
	return records.New(records.Pruned, node, records.JSON[uint64], nil)
}

func isPruned(node Node, m *hearsay.Member) bool {
	if m.State != member.Left {
		return false
	}
	epoch, found := pruned(node).Get(m.ID.String())
	return found && epoch == m.Epoch
}
