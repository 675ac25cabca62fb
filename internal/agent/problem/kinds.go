package problem

import (
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/base/hang"
	"github.com/hearsay-gossip/hearsay/view"
)

// Kind is what all problems with one code have in common. Its remedy is in symptoms.txt.
type Kind struct {
	Code     api.ProblemCode
	Severity string

	// patience is how long a finding must last to be a problem. It is longer than the finding lasts
	// in a healthy cluster, where members start and stop.
	patience time.Duration
	// common is set if every agent of the cluster finds the same. Such problems are not published,
	// since a thousand agents would tell each other what they know already.
	common bool
	// ofLoad is set if an overload, or another shared cause, makes many agents find it at the same moment; see [Publisher.Spread].
	ofLoad bool
	rule   func(*Sight) finding
}

const (
	critical, warning = api.SeverityCritical, api.SeverityWarning

	// brief outlasts the detection of a member that has crashed, and its return.
	brief = 10 * time.Second
	// startup is how far apart the agents of a new cluster may start. With the time between two looks
	// it must stay below the 30 s after which an agent stops waiting for its seeds.
	startup = 20 * time.Second
	// overloadPatience outlasts the fallback after a pause or a burst, and the 5 s for which a node reports one that has ended.
	overloadPatience = 20 * time.Second
	day              = 24 * time.Hour
)

// Kinds are all kinds of problems, in the order in which they are shown: the critical ones first, and
// causes before their effects. Do not change the slice.
var Kinds = []Kind{
	{Code: api.ProblemAgentHung, Severity: critical, patience: hang.Limit, rule: func(s *Sight) finding { return hung(s.Busy.Agent) }},
	shared(api.ProblemDiskHung),
	shared(api.ProblemDiskFailing),
	{Code: api.ProblemAuditLogHung, Severity: critical, patience: hang.Limit, rule: func(s *Sight) finding { return hung(s.Busy.Audit) }},
	{Code: api.ProblemAuditLogFailing, Severity: critical, rule: func(s *Sight) finding { return finding{cause: s.AuditFailure} }},
	{Code: api.ProblemTwin, Severity: critical, rule: twin},
	{Code: api.ProblemKeyMissing, Severity: critical, patience: brief, rule: keyMissing},
	{Code: api.ProblemKeyUnconfirmed, Severity: critical, patience: brief, rule: keyUnconfirmed},
	{Code: api.ProblemKeyLeaked, Severity: critical, common: true, rule: keyLeaked},
	{Code: api.ProblemExpulsionUnfinished, Severity: critical, patience: 30 * time.Second, common: true, rule: expulsionUnfinished},
	{Code: api.ProblemReleaseSkipped, Severity: critical, rule: releaseSkipped},
	{Code: api.ProblemOldRelease, Severity: critical, common: true, rule: oldRelease},
	{Code: api.ProblemJoinFailing, Severity: critical, patience: startup, rule: joinFailing},
	{Code: api.ProblemSyncStalled, Severity: critical, patience: brief, rule: syncStalled},
	{Code: api.ProblemCutOff, Severity: critical, patience: brief, rule: cutOff},
	{Code: api.ProblemPartition, Severity: critical, patience: brief, common: true, rule: partition},
	{Code: api.ProblemDataStale, Severity: critical, patience: brief, rule: dataStale},
	{Code: api.ProblemDatacenterUnreachable, Severity: critical, patience: startup, common: true, rule: datacenterUnreachable},
	{Code: api.ProblemEtcdFailing, Severity: critical, ofLoad: true, rule: func(s *Sight) finding { return finding{cause: s.Etcd.Failure} }},
	{Code: api.ProblemEtcdSettingsDiffer, Severity: critical, patience: brief, ofLoad: true, rule: etcdSettingsDiffer},
	{Code: api.ProblemCertificateExpired, Severity: critical, rule: certificateExpired},
	{Code: api.ProblemTokenInvalid, Severity: critical, patience: brief, rule: func(s *Sight) finding { return finding{cause: s.TokenFailure} }},
	{Code: api.ProblemReplicationFailing, Severity: critical, patience: startup, rule: replicationFailing},
	{Code: api.ProblemServicesUnpublished, Severity: critical, patience: brief, rule: servicesUnpublished},
	{Code: api.ProblemLastResort, Severity: critical, patience: 2 * time.Minute, common: true, rule: lastResort},
	{Code: api.ProblemMapNotHeld, Severity: critical, patience: brief, rule: mapNotHeld},
	{Code: api.ProblemMapDown, Severity: critical, patience: brief, common: true, rule: mapDown},
	shared(api.ProblemMapDiskFailing),
	shared(api.ProblemMapKeysLost),
	shared(api.ProblemMapUnavailable),
	shared(api.ProblemMapFull),
	{Code: api.ProblemUDPBlocked, Severity: warning, patience: brief, rule: brokenPaths(view.PathNoUDP, "UDP does not get through to or from ")},
	{Code: api.ProblemTCPBlocked, Severity: warning, patience: brief, rule: brokenPaths(view.PathNoTCP, "TCP does not get through to or from ")},
	{Code: api.ProblemLargePacketsLost, Severity: warning, patience: brief, rule: brokenPaths(view.PathNoLargePackets, "large packets are lost to or from ")},
	{Code: api.ProblemAddressUnreachable, Severity: warning, patience: startup, rule: addressUnreachable},
	// Only a warning: a seed that resolves to the agent alone may mean a split cluster, or may just be redundant.
	{Code: api.FindingSeedUnusable, Severity: warning, patience: startup, rule: func(s *Sight) finding { return finding{cause: s.SeedProblem} }},
	{Code: api.ProblemMembersMissing, Severity: warning, patience: brief, common: true, rule: membersMissing},
	{Code: api.ProblemMembersDead, Severity: warning, patience: 5 * time.Minute, common: true, rule: membersDead},
	{Code: api.ProblemLinkFailing, Severity: warning, patience: time.Minute, rule: linkFailing},
	{Code: api.ProblemDatacenterMismatch, Severity: warning, patience: startup, common: true, rule: datacenterMismatch},
	{Code: api.ProblemMemoryLow, Severity: warning, patience: brief, ofLoad: true, rule: memoryLow},
	shared(api.FindingDiskLow),
	shared(api.ProblemMapNearlyFull),
	shared(api.ProblemMapMayLackWrites),
	shared(api.ProblemMapCopiesLow),
	shared(api.ProblemMapStalled),
	{Code: api.ProblemDataInMemory, Severity: warning, rule: func(s *Sight) finding { return finding{cause: s.DataInMemory} }},
	{Code: api.ProblemConnectionsExhausted, Severity: warning, patience: risingFor, rule: connectionsExhausted},
	{Code: api.ProblemDNSUnavailable, Severity: warning, patience: brief, rule: func(s *Sight) finding { return finding{cause: s.DNSFailure} }},
	{Code: api.FindingCannotStart, Severity: warning, patience: brief, rule: cannotStart},
	{Code: api.ProblemRecordUnreadable, Severity: warning, patience: brief, common: true, rule: recordUnreadable},
	{Code: api.ProblemQueryConflict, Severity: warning, patience: brief, common: true, rule: queryConflict},
	{Code: api.ProblemStoreNearlyFull, Severity: warning, rule: storeNearlyFull},
	{Code: api.FindingEtcdURLUnusable, Severity: warning, ofLoad: true, rule: func(s *Sight) finding { return finding{cause: s.Etcd.Foreign} }},
	{Code: api.ProblemEtcdHidesKeys, Severity: warning, ofLoad: true, rule: etcdHidesKeys},
	{Code: api.ProblemFactsDiffer, Severity: warning, rule: writesUnsent},
	{Code: api.ProblemLogHung, Severity: warning, patience: hang.Limit, rule: func(s *Sight) finding { return hung(s.Busy.Log) }},
	{Code: api.ProblemServiceFiles, Severity: warning, patience: brief, rule: func(s *Sight) finding { return finding{cause: s.FilesFailure} }},
	{Code: api.ProblemFilesHung, Severity: warning, patience: hang.Limit, rule: func(s *Sight) finding { return hung(s.Busy.Files) }},
	{Code: api.ProblemClockWrong, Severity: warning, patience: brief, rule: clockWrong},
	{Code: api.ProblemMemberClockWrong, Severity: warning, patience: brief, common: true, rule: memberClockWrong},
	{Code: api.ProblemNameConflict, Severity: warning, patience: brief, rule: nameConflict},
	{Code: api.ProblemOverloaded, Severity: warning, patience: overloadPatience, ofLoad: true, rule: overloaded},
	{Code: api.ProblemDegraded, Severity: warning, patience: startup, rule: degraded},
	{Code: api.ProblemSlow, Severity: warning, patience: startup, ofLoad: true, rule: slow},
	{Code: api.ProblemForeignTraffic, Severity: warning, patience: 15 * time.Minute, rule: foreignTraffic},
	{Code: api.ProblemCertificateExpiring, Severity: warning, rule: certificateExpiring},
	{Code: api.ProblemCertificateUnusable, Severity: warning, patience: brief, rule: func(s *Sight) finding { return finding{cause: s.TLSFailure} }},
	{Code: api.ProblemTLSFileFlawed, Severity: warning, patience: startup, rule: func(s *Sight) finding { return finding{cause: s.TLSFlaw} }},
	{Code: api.FindingKeysDiffer, Severity: warning, patience: startup, rule: keyChangeFailing},
	{Code: api.ProblemKeyFileOutdated, Severity: warning, rule: keyFileOutdated},
	{Code: api.ProblemRotationUnfinished, Severity: warning, patience: day, common: true, rule: rotationUnfinished},
	{Code: api.ProblemBackupOverdue, Severity: warning, common: true, rule: backupOverdue},
	{Code: api.ProblemKeyOld, Severity: warning, common: true, rule: keyOld},
}

// IsCommon reports whether a problem is one of the whole cluster, and not of the agent that lists it.
func IsCommon(code api.ProblemCode) bool {
	k := kindOf(code)
	return k != nil && k.common
}

// kindOf returns the kind with a code; nil if a later release has added it.
func kindOf(code api.ProblemCode) *Kind {
	i := slices.IndexFunc(Kinds, func(k Kind) bool { return k.Code == code })
	if i < 0 {
		return nil
	}
	return &Kinds[i]
}
