package httpapi

import (
	"context"
	"fmt"
	"net/http"
	"net/http/pprof"
	runtime "runtime/pprof"
	"slices"
	"strings"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/acl"
	"github.com/hearsay-gossip/hearsay/internal/agent/httpapi/internal/shapes"
	"github.com/hearsay-gossip/hearsay/member"
)

// hearsaySelf serves what this agent says about itself and its health, and the stream for its dashboard.
type hearsaySelf struct{ *backend }

func (h *hearsaySelf) show(w http.ResponseWriter, r *http.Request) error {
	info := h.info(h.redactorOf(callerOf(r)))
	if info.Ready {
		info.UnsettledMaps = h.unsettledMaps()
	}
	if len(info.UnsettledMaps) > 0 {
		info.Ready, info.NotReady = false, info.UnsettledMaps[0].Cause
	}
	if !callerOf(r).has(allServices) {
		info.FileServices = nil
	}
	return ok(w, info)
}

func (h *hearsaySelf) info(x redactor) api.Info {
	notReady := h.agent.Ready() // first, since it may wait for the sync that changes all the rest
	info := h.agent.Describe()
	self, stats := h.node.Self(), h.node.Stats()
	_, hidden := h.listedMembers()
	info.Self, info.Problems = memberOf(&self), h.cfg.Problems(false)
	info.Self.Maintenance = h.maintenance()[info.Self.ID]
	info.Root, info.Health, info.Counts = rootOf(&stats), stats.Health, countsOf(&stats)
	info.Counts.Dead -= hidden[member.Dead]
	info.Counts.Left -= hidden[member.Left]
	info.Facts, info.SharedFacts, info.HotRumors = stats.MetaKeys, userKeys(h.node, stats.Shared.Keys), stats.HotRumors
	info.Missing, info.Held, info.DeafSeconds = stats.Missing, stats.Held, stats.Deaf.Seconds()
	if stats.Twin.IsValid() {
		info.Twin = stats.Twin.String()
	}
	info.ClockAheadSeconds = stats.ClockAhead.Seconds()
	for _, c := range stats.WrongClocks {
		info.WrongClocks = append(info.WrongClocks, api.WrongClock{ID: c.ID.String(), Name: c.Name, AheadSeconds: c.Ahead.Seconds()})
	}
	if notReady != nil {
		info.NotReady = notReady.Error()
	} else {
		info.Ready = true
	}
	x.info(&info)
	return info
}

func (h *hearsaySelf) stats(w http.ResponseWriter, _ *http.Request) error {
	return ok(w, statsOf(h.node.Stats()))
}

func statsOf(st hearsay.Stats) api.Stats {
	out := api.Stats{
		Counts: countsOf(&st), Health: st.Health, HotRumors: st.HotRumors, Facts: st.MetaKeys, Root: rootOf(&st),
		Datagrams:     api.Traffic{Sent: st.DatagramsSent, Received: st.DatagramsReceived, SentBytes: st.DatagramBytesSent, ReceivedBytes: st.DatagramBytesReceived},
		Frames:        api.Traffic{Sent: st.FramesSent, Received: st.FramesReceived, SentBytes: st.StreamBytesSent, ReceivedBytes: st.StreamBytesReceived},
		StreamsOpened: st.StreamsOpened, StreamsOpen: st.StreamsOpen,
		Probes: st.Probes, ProbeFailures: st.ProbeFailures,
		Suspicions: st.Suspicions, Deaths: st.Deaths, FalseDeaths: st.FalseDeaths, Refutations: st.Refutations,
		Pauses: st.Pauses, Syncs: st.Syncs, Joins: st.Joins, JoinFailures: st.JoinFailures,
		Drops: make(map[string]uint64, len(st.Drops)),
	}
	for _, d := range st.Drops {
		out.Drops[d.Reason] = d.Count
	}
	return out
}

func countsOf(s *hearsay.Stats) api.Counts {
	return api.Counts{Alive: s.Alive, Suspect: s.Suspect, Dead: s.Dead, Left: s.Left}
}

// rootOf returns the root as 16 digits: JSON numbers are only safe up to 2^53.
func rootOf(s *hearsay.Stats) string { return fmt.Sprintf("%016x", s.Root) }

// examine takes no parameters, so a caller cannot choose where the trials are sent.
func (h *hearsaySelf) examine(w http.ResponseWriter, r *http.Request, _ struct{}) error {
	if h.cfg.Diagnose == nil {
		return refuse(http.StatusNotImplemented, api.ReasonNotFound, "this agent makes no trials")
	}
	found, err := h.cfg.Diagnose(r.Context())
	return reply(w, found, err)
}

func (h *hearsaySelf) recentLog(w http.ResponseWriter, _ *http.Request) error {
	if h.cfg.Log == nil {
		return refuse(http.StatusNotImplemented, api.ReasonNotFound, "this agent does not offer its log")
	}
	write(w, http.StatusOK, plainText, h.cfg.Log.Recent())
	return nil
}

// profile returns a profile of the process to clients that may write, even if [Config].Pprof is
// off, so that a fault can be examined before the agent is restarted.
func profile(w http.ResponseWriter, r *http.Request) error {
	ctx, cancel := context.WithTimeout(r.Context(), profileMax)
	defer cancel()
	name := r.PathValue("name")
	switch {
	case name == "cpu":
		pprof.Profile(w, r.WithContext(ctx))
	case runtime.Lookup(name) != nil:
		// With ?seconds= the handler would return the difference over that time.
		r.URL.RawQuery = "debug=" + r.URL.Query().Get("debug")
		pprof.Handler(name).ServeHTTP(w, r.WithContext(ctx))
	default:
		return refuse(http.StatusNotFound, api.ReasonNotFound, "no such profile: "+quote(name))
	}
	return nil
}

func (h *hearsaySelf) problems(w http.ResponseWriter, r *http.Request) error {
	all, err := flagOf(r.URL.Query(), "all")
	if err != nil {
		return err
	}
	if all { // a filtered list would pass for that of a healthy cluster
		if err := callerOf(r).needAccess(acl.Access{Resource: acl.Agent, Level: acl.Read, Below: true}); err != nil {
			return err
		}
		warnOfLoading(w, h.unloaded())
	}
	return ok(w, h.redactorOf(callerOf(r)).problems(h.cfg.Problems(all)))
}

// healthy fails only for what a restart would mend. Other problems are in the body.
func (h *hearsaySelf) healthy(w http.ResponseWriter, r *http.Request) error {
	if err := h.agent.Healthy(); err != nil {
		return refuse(http.StatusServiceUnavailable, api.ReasonClosed, err.Error())
	}
	return h.answerHealth(w, r, "ok")
}

// unsettledMaps returns the maps that an otherwise ready agent waits for. They are no part of [Agent.Ready], on which the leader's
// address and the confirmation of writes depend.
func (h *hearsaySelf) unsettledMaps() []api.UnsettledMap {
	if h.cfg.Maps == nil {
		return nil
	}
	return h.cfg.Maps.Unsettled()
}

func (h *hearsaySelf) ready(w http.ResponseWriter, r *http.Request) error {
	unlessLast, err := flagOf(r.URL.Query(), "unless-last")
	if err != nil {
		return err
	}
	if err := h.agent.Ready(); err != nil {
		return refuse(http.StatusServiceUnavailable, api.ReasonNotReady, h.redactorOf(callerOf(r)).text(err.Error()))
	}
	for _, m := range h.unsettledMaps() {
		if m.ServedElsewhere || !unlessLast { // the cause would tell anybody the name of the map
			return refuse(http.StatusServiceUnavailable, api.ReasonNotReady, "a sharded map has not settled yet; see hearsay map status")
		}
	}
	return h.answerHealth(w, r, "ready")
}

func (h *hearsaySelf) answerHealth(w http.ResponseWriter, r *http.Request, word string) error {
	problems := h.cfg.Problems(false)
	if i := slices.IndexFunc(problems, func(p api.AgentProblem) bool { return p.Code == api.ProblemAgentHung }); i >= 0 {
		return refuse(http.StatusServiceUnavailable, api.ReasonClosed, string(problems[i].Code)+": "+problems[i].Cause)
	}
	if len(problems) > 0 { // only now, because a hung agent could not list its members
		problems = h.redactorOf(callerOf(r)).problems(problems)
	}
	causes := shapes.Each(problems, func(p *api.AgentProblem) string { return p.Cause })
	return ok(w, status{word, strings.Join(causes, "; "), problems})
}

type status struct {
	Status   string             `json:"status"`
	Problem  string             `json:"problem,omitempty"` // the causes of all problems
	Problems []api.AgentProblem `json:"problems,omitempty"`
}
