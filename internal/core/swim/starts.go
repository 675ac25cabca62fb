package swim

import (
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

// An epoch is the time at which a member has started, by the member's own clock; see [member.NextEpoch]. A program may
// choose other epochs, so the results of this file are only estimates.

// Lead returns how long before this node the earliest live member has started. It is 0 if this node is the earliest.
func (m *Machine) Lead() time.Duration {
	own := m.table.self.claim().Epoch
	earliest := own
	for _, e := range m.table.live {
		earliest = min(earliest, e.claim().Epoch)
	}
	return time.Duration(own-earliest) * member.EpochResolution
}

// StartOf returns when an epoch has begun.
func (m *Machine) StartOf(epoch member.Epoch) member.Time {
	return member.Time(int64(epoch)*int64(member.EpochResolution) - m.schedule.wall)
}
