package replication

import (
	"maps"
	"slices"

	"github.com/hearsay-gossip/hearsay/shard/internal/place"
)

// Members is what a member knows of the others at one moment.
type Members struct {
	*place.Layout
	Self     place.Status
	Statuses map[uint64]place.Status // of the reachable members and this one, by run
	Peers    map[uint64]Peer         // the other reachable members, by run
	Absent   []place.Status          // the members that are suspected, or dead but possibly behind a partition
}

// View is the members at one moment, with what follows from them. It never changes.
type View struct {
	Members
	// IsCache is set if all members have opened the map as a cache.
	IsCache bool

	// isPair is set if exactly two members with disks serve.
	isPair bool
	// hasSuccessor is set if this member is stopping, and another with a disk has served since it began to stop. After a restart,
	// that one may serve without waiting for this one.
	hasSuccessor bool
	// mayRestartAlone is a serving member whose disk has stopped working before it could list any other holder, or nil. After a crash,
	// that member would take its old copies for the only ones, so nothing is committed while it serves beside others with disks.
	mayRestartAlone *place.Status
}

// NewView returns the view that follows another. before is nil for the first view of a run.
func NewView(before *View, m Members) *View {
	v := &View{Members: m, IsCache: true, hasSuccessor: before != nil && before.hasSuccessor}
	isStopping := m.Self.Phase >= place.Draining
	var servingDisks []place.Status
	for _, run := range slices.Sorted(maps.Keys(m.Statuses)) {
		status := m.Statuses[run]
		v.IsCache = v.IsCache && status.Cache
		if status.Disk == 0 {
			continue
		}
		if status.Phase.Serves() {
			servingDisks = append(servingDisks, status)
		}
		hasServed := run != m.Self.Run && status.Phase >= place.Serving
		if isStopping && hasServed {
			v.hasSuccessor = true
		}
	}
	for _, status := range m.Absent {
		v.IsCache = v.IsCache && status.Cache
	}
	v.isPair = len(servingDisks) == 2
	i := slices.IndexFunc(servingDisks, func(status place.Status) bool { return status.NamesNoPeer })
	if i >= 0 && len(servingDisks) > 1 {
		v.mayRestartAlone = &servingDisks[i]
	}
	return v
}

// isPresent reports whether a run is this member's, or a reachable one.
func (v *View) isPresent(run uint64) bool {
	_, is := v.Statuses[run]
	return is
}

// peerRuns returns the runs of the peers in order.
func (v *View) peerRuns() []uint64 { return slices.Sorted(maps.Keys(v.Peers)) }
