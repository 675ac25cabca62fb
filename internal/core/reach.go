package core

import "github.com/hearsay-gossip/hearsay/internal/core/parts/confirm"

// CheckReach finds out whether this node may lack writes that other members have finished; see [confirm.Check]. A deletion
// needs that, since a key that has no value here may then have one elsewhere. The machine keeps the input until it sets Done.
type CheckReach confirm.Check

func (*CheckReach) input() {}

func (m *Machine) checkReach(now Time, check *confirm.Check) {
	data := m.Freshness()
	if data.Age(now) > 0 {
		check.End(true)
		return
	}
	m.confirm.Check(now, check)
}

// AwaitWriters waits until this node shows all writes that some members have made so far; see [confirm.Flush]. The
// machine keeps the input until it sets Done, in this step or a later one.
type AwaitWriters confirm.Flush

func (*AwaitWriters) input() {}
