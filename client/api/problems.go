package api

import "time"

// AgentProblem is something that is wrong with an agent now. An agent has at most one of each code.
type AgentProblem struct {
	Node   string      `json:"node"`    // the name of the agent that has it
	NodeID string      `json:"node_id"` // 32 hexadecimal digits
	Code   ProblemCode `json:"code"`
	// Severity is "critical" if clients get wrong answers or none, or data may be lost, and else
	// "warning".
	Severity string `json:"severity"`
	// Cause says what the agent has observed, without a full stop. Other agents may have it
	// shortened, and a minute late.
	Cause  string    `json:"cause"`
	Since  time.Time `json:"since"`  // when it began, by the clock of that agent
	Remedy string    `json:"remedy"` // what an operator should do, as whole sentences
}

// ProblemCode names a kind of [AgentProblem]. A code keeps its meaning, and the set may grow.
// docs/troubleshooting.md explains each.
type ProblemCode string

// The codes.
const (
	ProblemUDPBlocked       ProblemCode = "udp-blocked"
	ProblemTCPBlocked       ProblemCode = "tcp-blocked"
	ProblemLargePacketsLost ProblemCode = "large-packets-lost"
	ProblemJoinFailing      ProblemCode = "join-failing"
	ProblemDataStale        ProblemCode = "data-stale"
	ProblemPartition        ProblemCode = "partition"
	ProblemClockWrong       ProblemCode = "clock-wrong"
	ProblemDiskFailing      ProblemCode = "disk-failing"
	ProblemDiskHung         ProblemCode = "disk-hung"
	ProblemStoreNearlyFull  ProblemCode = "store-nearly-full"
)
