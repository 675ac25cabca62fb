// Package fault has the problems that any node can have, whether it is an agent or a program embeds it: those of its data
// directory and of its maps. It does no I/O.
//
// An agent adds these kinds to its own list, in internal/agent/problem, which also has the remedies. An embedded node keeps a
// [List] of them alone. Both publish their problems in the same form, so that every agent shows them.
package fault

import (
	"fmt"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/base/hang"
	"github.com/hearsay-gossip/hearsay/internal/base/plaintext"
	"github.com/hearsay-gossip/hearsay/internal/frontend/sharding"
)

// The severities.
const Critical, Warning = "critical", "warning"

// Sight is what a node observes at one moment. The zero value of each field is healthy.
type Sight struct {
	DiskFailure       string         // why the last write failed
	CompactionFailure string         // why the last snapshot was not written
	DiskBusy          hang.Operation // the oldest one in the data directory
	Maps              []sharding.Status
}

// Finding is what a rule sees in one sight.
type Finding struct {
	Cause string    // empty if all is well
	Since time.Time // zero if the sight does not tell
}

// Kind is what all problems with one code have in common.
type Kind struct {
	Code, Severity string
	// Patience is how long a finding must last to be a problem.
	Patience time.Duration

	// A kind has one of these rules. The cause for a map is the same at all members that have the same fault, so that
	// hearsay doctor says it once.
	ofNode func(*Sight) Finding
	ofMap  func(*sharding.Status) string
}

const (
	// brief outlasts the detection of a member that has crashed.
	brief = 10 * time.Second
	// restart outlasts the restart of a process.
	restart = 20 * time.Second
	// nearlyFull, in percent, leaves room for the share of one failed member among five.
	nearlyFull = 80
	// namesMax is how many names a cause lists.
	namesMax = 5
)

// Kinds are all kinds, the critical ones first. Do not change the slice.
var Kinds = []Kind{
	{Code: "disk-hung", Severity: Critical, Patience: hang.Limit, ofNode: diskHung},
	{Code: "disk-failing", Severity: Critical, ofNode: func(s *Sight) Finding { return Finding{Cause: s.DiskFailure} }},
	{Code: "map-disk-failing", Severity: Critical, Patience: brief, ofMap: mapDiskFailing},
	{Code: "map-keys-lost", Severity: Critical, ofMap: mapKeysLost},
	{Code: "map-unavailable", Severity: Critical, Patience: brief, ofMap: mapUnavailable},
	{Code: "map-full", Severity: Critical, ofMap: mapFull},
	{Code: "disk-low", Severity: Warning, Patience: brief, ofNode: diskLow},
	{Code: "map-nearly-full", Severity: Warning, Patience: brief, ofMap: mapNearlyFull},
	{Code: "map-may-lack-writes", Severity: Warning, ofMap: mapMayLackWrites},
	{Code: "map-copies-low", Severity: Warning, Patience: restart, ofMap: mapCopiesLow},
	{Code: "map-stalled", Severity: Warning, ofMap: mapStalled},
}

// Find applies the rule of a kind. The cause covers all maps that have the fault.
func (k *Kind) Find(s *Sight) Finding {
	if k.ofNode != nil {
		return k.ofNode(s)
	}
	var causes []string
	for i := range s.Maps {
		if cause := k.ofMap(&s.Maps[i]); cause != "" {
			causes = append(causes, cause)
		}
	}
	return Finding{Cause: strings.Join(causes, "; ")}
}

// OfMap returns the faults that a member of a map has at this moment, however briefly.
func OfMap(m *sharding.Status) (all []Problem) {
	for i := range Kinds {
		k := &Kinds[i]
		if k.ofMap == nil {
			continue
		}
		if cause := k.ofMap(m); cause != "" {
			all = append(all, Problem{Code: k.Code, Severity: k.Severity, Cause: OneLine(cause, CauseMax)})
		}
	}
	return all
}

// IsOfMap reports whether a kind concerns a single map.
func (k *Kind) IsOfMap() bool { return k.ofMap != nil }

func causeIf(holds bool, format string, args ...any) string {
	if !holds {
		return ""
	}
	return fmt.Sprintf(format, args...)
}

// diskHung finds any operation that is under way. The patience tells those that hang.
func diskHung(s *Sight) Finding {
	if s.DiskBusy.What == "" {
		return Finding{}
	}
	return Finding{s.DiskBusy.Err().Error(), s.DiskBusy.Since}
}

// diskLow leaves out a disk that is listed as failing, which says more.
func diskLow(s *Sight) Finding {
	return Finding{Cause: causeIf(s.CompactionFailure != "" && s.DiskFailure == "", "the last snapshot could not be written: %s", s.CompactionFailure)}
}

func mapDiskFailing(m *sharding.Status) string {
	return causeIf(m.DiskProblem != "", "the disk of the map %q does not work: %s", m.Name, m.DiskProblem)
}

func mapKeysLost(m *sharding.Status) string {
	return causeIf(m.LostLately > 0, "keys of the map %q are lost or outdated, because the members that had them are gone", m.Name)
}

func mapUnavailable(m *sharding.Status) string {
	switch {
	case len(m.Unavailable) == 0:
		return ""
	case m.WaitsFor != "":
		return fmt.Sprintf("keys of the map %q are unavailable, and it waits for %s", m.Name, m.WaitsFor)
	}
	return fmt.Sprintf("keys of the map %q are unavailable, because no reachable member has a complete copy%s", m.Name, absentees(m))
}

func mapFull(m *sharding.Status) string {
	if m.Shortage != "" {
		return fmt.Sprintf("the map %q refuses writes that add data, because %s", m.Name, m.Shortage)
	}
	isNear := m.Bytes >= m.MaxBytes-m.MaxBytes/32
	return causeIf((m.Full || m.WasFull) && isNear, "the map %q has reached its memory limit of %s, and refuses writes that add data", m.Name, memoryLimit(m))
}

// memoryLimit describes the limit of a map, with its cause if that is not the map's own setting.
func memoryLimit(m *sharding.Status) string {
	if m.LimitCause == "" {
		return plaintext.Size(m.MaxBytes)
	}
	return fmt.Sprintf("%s (%s)", plaintext.Size(m.MaxBytes), m.LimitCause)
}

// mapNearlyFull leaves out a cache, which is meant to be full, and a full map, which says more.
func mapNearlyFull(m *sharding.Status) string {
	if mapFull(m) != "" {
		return ""
	}
	if m.Scarcity != "" {
		return fmt.Sprintf("the map %q may soon refuse writes, because %s", m.Name, m.Scarcity)
	}
	isNear := m.MaxBytes > 0 && float64(m.Bytes) >= float64(m.MaxBytes)*nearlyFull/100
	return causeIf(isNear && !m.Cache, "the map %q uses more than %d %% of its memory limit of %s", m.Name, nearlyFull, memoryLimit(m))
}

func mapMayLackWrites(m *sharding.Status) string {
	return causeIf(m.LacksWritesOf != "", "the map %q may lack writes that only the silent members %s have", m.Name, m.LacksWritesOf)
}

func mapCopiesLow(m *sharding.Status) string {
	isLow := m.FewestCopies > 0 && m.FewestCopies < m.ExpectedCopies
	return causeIf(isLow && !m.Cache, "keys of the map %q have only %d of their %d copies%s", m.Name, m.FewestCopies, m.Copies, absentees(m))
}

// mapStalled leaves out a map with unavailable keys, which says more.
func mapStalled(m *sharding.Status) string {
	return causeIf(m.Stall != "" && len(m.Unavailable) == 0, "the map %q does not settle: %s", m.Name, m.Stall)
}

func absentees(m *sharding.Status) string {
	names := make([]string, len(m.Absent))
	for i, absent := range m.Absent {
		names[i] = absent.Name
	}
	return causeIf(len(names) > 0, "; not running: %s", plaintext.Some(names, namesMax))
}
