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
// docs/reference/symptoms.md explains each.
type ProblemCode string

// The codes for the network and the data that it carries.
const (
	ProblemJoinFailing           ProblemCode = "join-failing"
	ProblemSyncStalled           ProblemCode = "initial-sync-stalled"
	ProblemCutOff                ProblemCode = "cut-off"
	ProblemDataStale             ProblemCode = "data-stale"
	ProblemPartition             ProblemCode = "partition"
	ProblemMembersMissing        ProblemCode = "members-missing"
	ProblemMembersDead           ProblemCode = "members-dead"
	ProblemUDPBlocked            ProblemCode = "udp-blocked"
	ProblemTCPBlocked            ProblemCode = "tcp-blocked"
	ProblemLargePacketsLost      ProblemCode = "large-packets-lost"
	ProblemAddressUnreachable    ProblemCode = "address-unreachable"
	ProblemDatacenterUnreachable ProblemCode = "datacenter-unreachable"
	ProblemFactsDiffer           ProblemCode = "facts-differ"
	ProblemStoreNearlyFull       ProblemCode = "store-nearly-full"
	ProblemLastResort            ProblemCode = "last-resort"
	ProblemBackupOverdue         ProblemCode = "backup-overdue"
	ProblemLinkFailing           ProblemCode = "link-failing"
	ProblemReplicationFailing    ProblemCode = "acl-replication-failing"
	ProblemDatacenterMismatch    ProblemCode = "datacenter-mismatch"
	ProblemServicesUnpublished   ProblemCode = "services-unpublished"
	ProblemRecordUnreadable      ProblemCode = "record-unreadable"
	ProblemQueryConflict         ProblemCode = "query-conflict"
)

// The codes for the etcd that stores sessions and locks.
const (
	ProblemEtcdFailing        ProblemCode = "etcd-failing"
	ProblemEtcdSettingsDiffer ProblemCode = "etcd-settings-differ"
	ProblemEtcdHidesKeys      ProblemCode = "etcd-hides-keys"
)

// The codes for sharded maps. Programs that embed a node report them too, as they do [ProblemDiskHung], [ProblemDiskFailing] and
// [FindingDiskLow].
const (
	ProblemMapFull          ProblemCode = "map-full"
	ProblemMapNearlyFull    ProblemCode = "map-nearly-full"
	ProblemMapUnavailable   ProblemCode = "map-unavailable"
	ProblemMapKeysLost      ProblemCode = "map-keys-lost"
	ProblemMapMayLackWrites ProblemCode = "map-may-lack-writes"
	ProblemMapCopiesLow     ProblemCode = "map-copies-low"
	ProblemMapDiskFailing   ProblemCode = "map-disk-failing"
	ProblemMapStalled       ProblemCode = "map-stalled"
	ProblemMapDown          ProblemCode = "map-down"
	ProblemMapNotHeld       ProblemCode = "map-not-held"
)

// The codes for the host and the process.
const (
	ProblemAgentHung            ProblemCode = "agent-hung"
	ProblemDiskHung             ProblemCode = "disk-hung"
	ProblemDiskFailing          ProblemCode = "disk-failing"
	ProblemDataInMemory         ProblemCode = "data-in-memory"
	ProblemAuditLogHung         ProblemCode = "audit-log-hung"
	ProblemAuditLogFailing      ProblemCode = "audit-log-failing"
	ProblemTokenInvalid         ProblemCode = "token-invalid"
	ProblemLogHung              ProblemCode = "log-hung"
	ProblemServiceFiles         ProblemCode = "service-files-invalid"
	ProblemFilesHung            ProblemCode = "files-hung"
	ProblemClockWrong           ProblemCode = "clock-wrong"
	ProblemMemberClockWrong     ProblemCode = "member-clock-wrong"
	ProblemOverloaded           ProblemCode = "overloaded"
	ProblemSlow                 ProblemCode = "slow"
	ProblemDegraded             ProblemCode = "degraded"
	ProblemMemoryLow            ProblemCode = "memory-low"
	ProblemConnectionsExhausted ProblemCode = "connections-exhausted"
	ProblemDNSUnavailable       ProblemCode = "dns-unavailable"
)

// The codes for identities, keys and certificates.
const (
	ProblemTwin                ProblemCode = "twin"
	ProblemOldRelease          ProblemCode = "old-release"
	ProblemReleaseSkipped      ProblemCode = "release-skipped"
	ProblemNameConflict        ProblemCode = "name-conflict"
	ProblemKeyMissing          ProblemCode = "key-missing"
	ProblemKeyUnconfirmed      ProblemCode = "key-unconfirmed"
	ProblemKeyLeaked           ProblemCode = "key-leaked"
	ProblemExpulsionUnfinished ProblemCode = "expulsion-unfinished"
	ProblemKeyOld              ProblemCode = "key-old"
	ProblemRotationUnfinished  ProblemCode = "rotation-unfinished"
	ProblemForeignTraffic      ProblemCode = "foreign-traffic"
	ProblemCertificateExpiring ProblemCode = "certificate-expiring"
	ProblemCertificateUnusable ProblemCode = "certificate-unusable"
	ProblemKeyFileOutdated     ProblemCode = "key-file-outdated"
	ProblemCertificateExpired  ProblemCode = "certificate-expired"
	ProblemTLSFileFlawed       ProblemCode = "tls-file-flawed"
)

// The values of [AgentProblem.Severity].
const (
	SeverityCritical = "critical"
	SeverityWarning  = "warning"
)

// Diagnosis is what hearsay doctor has found.
type Diagnosis struct {
	// Findings is empty if all is well. It has an entry for each trial that could not be made.
	Findings []Finding `json:"findings"`
	// Tried are the members and seeds to which paths were tried, by name or address.
	Tried []string `json:"tried"`
	// Notes say what was left out on purpose, such as the members outside the sample.
	Notes []string `json:"notes"`
	// Ended are the problems of all agents that the agent has seen end in the last day, the oldest first. They are no findings.
	Ended []EndedProblem `json:"ended,omitempty"`
}

// EndedProblem is an [AgentProblem] that is over.
type EndedProblem struct {
	Node     string      `json:"node"`
	Code     ProblemCode `json:"code"`
	Severity string      `json:"severity"`
	Cause    string      `json:"cause"` // as it was worded last
	Since    time.Time   `json:"since"`
	Until    time.Time   `json:"until"` // when the agent that tells of it saw it end
}

// Finding is one thing that an operator should mend.
type Finding struct {
	Code ProblemCode `json:"code"`
	// Members are the names of the members, or the addresses of the seeds, that it is about.
	Members []string `json:"members"`
	Cause   string   `json:"cause"`  // what was observed, without a full stop
	Remedy  string   `json:"remedy"` // what an operator should do, as whole sentences
	// Reported is set for a problem that agents report themselves. Other findings come from trials.
	Reported bool `json:"reported"`
}

// The codes of findings. FindingSeedUnusable, FindingKeysDiffer, FindingDiskLow and FindingCannotStart can be problems, too.
// Findings also have the codes of problems.
const (
	FindingUnreachable    ProblemCode = "unreachable"
	FindingWrongPeer      ProblemCode = "wrong-peer"
	FindingSeedUnusable   ProblemCode = "seed-unusable"
	FindingKeysDiffer     ProblemCode = "keys-differ"
	FindingVersionsDiffer ProblemCode = "versions-differ"
	FindingDiskLow        ProblemCode = "disk-low"
	FindingCannotStart    ProblemCode = "cannot-start"
	FindingNotTried       ProblemCode = "not-tried"
	FindingMemberExpelled ProblemCode = "member-expelled"
	FindingACLOff         ProblemCode = "acl-off"

	FindingEtcdURLUnusable ProblemCode = "etcd-url-unusable"
)
