package httpapi

import (
	"fmt"
	"net/http"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/member"
)

// hearsaySelf serves what this agent says about itself, and the stream for its dashboard.
type hearsaySelf struct{ *backend }

func (h *hearsaySelf) show(w http.ResponseWriter, r *http.Request) error {
	info := h.info()
	if !callerOf(r).has(allServices) {
		info.FileServices = nil
	}
	return ok(w, info)
}

func (h *hearsaySelf) info() api.Info {
	info := h.agent.Describe()
	self, stats := h.node.Self(), h.node.Stats()
	_, hidden := h.listedMembers()
	info.Self, info.Problems = memberOf(&self), append([]api.AgentProblem{}, h.cfg.Problems(false)...)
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
	if err := h.agent.Ready(); err != nil {
		info.NotReady = err.Error()
	} else {
		info.Ready = true
	}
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
