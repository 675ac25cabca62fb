package telemetry

import "github.com/hearsay-gossip/hearsay"

var (
	requests       = desc("requests_total", "Requests of this node to single members that have ended, by result.", "result")
	requestLatency = desc("request_seconds", "Time until a request of this node was answered.")
)

func (p page) addRequests(s *hearsay.RequestStats) {
	addCounts(p, requests, map[string]uint64{
		"answered": s.Answered, "handler_failed": s.HandlerFailed, "busy": s.Busy, "no_handler": s.NoHandler,
		"gone": s.Gone, "timed_out": s.TimedOut, "canceled": s.Canceled, "other": s.Other,
	})
	p.addDurations(requestLatency, &s.Latency)
}
