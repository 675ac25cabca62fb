package problem

import (
	"slices"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/client/api"
)

func nobody(string) bool { return false }

func TestAnEndedProblemIsRememberedForADay(t *testing.T) {
	var h History
	disk := api.AgentProblem{Node: "b", NodeID: "b", Code: api.ProblemDiskFailing, Severity: critical, Cause: "full", Since: begin}
	h.Step(begin, []api.AgentProblem{disk}, nobody)
	if h.Step(begin.Add(time.Minute), nil, func(id string) bool { return id == "b" }) {
		t.Errorf("while its member is down, a problem has ended: %+v", h.Ended)
	}
	disk.Since = begin.Add(2 * time.Minute) // it is back, and has the problem again
	h.Step(disk.Since, []api.AgentProblem{disk}, nobody)
	end := begin.Add(time.Hour)
	want := []api.EndedProblem{{Node: "b", Code: api.ProblemDiskFailing, Severity: critical, Cause: "full", Since: begin, Until: end}}
	if !h.Step(end, nil, nobody) || h.Step(end.Add(day), nil, nobody) || !slices.Equal(h.Ended, want) {
		t.Errorf("%+v, want %+v", h.Ended, want)
	}
	if h.Step(end.Add(day+time.Second), nil, nobody); len(h.Ended) > 0 {
		t.Errorf("after a day: %+v", h.Ended)
	}
}

func TestAProblemThatFlapsDoesNotPushOutAnother(t *testing.T) {
	var h History
	h.Step(begin, []api.AgentProblem{{Code: api.ProblemPartition}}, nobody)
	for range 2 * historyMax {
		h.Step(begin, []api.AgentProblem{{Code: api.ProblemSlow}}, nobody)
		h.Step(begin, nil, nobody)
	}
	if len(h.Ended) != historyMax || h.Ended[0].Code != api.ProblemPartition {
		t.Errorf("%d problems, the first is %+v", len(h.Ended), h.Ended[0])
	}
}
