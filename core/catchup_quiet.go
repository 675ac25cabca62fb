package core

import (
	"errors"

	"github.com/hearsay-gossip/hearsay/core/catchup"
	"github.com/hearsay-gossip/hearsay/wire"
)

// Speak makes a quiet node publish whether it is loaded; see [CatchUp.Quiet].
type Speak struct{}

func (Speak) input() {}

// speakOfData ends the quiet of a node once it has data that others could load from it.
func (m *Machine) speakOfData(now Time) {
	if !m.catchUp.quiet {
		return
	}
	if _, version := m.metadata.Stamp(m.cfg.ID); version > 0 || m.SharedRoots().Context != 0 {
		m.catchUp.speak(now)
	}
}

// onJoin notes that another node joins through this one. If no seed has answered this one yet, neither may take the
// other for loaded just because it has published nothing.
func (c *catchingUp) onJoin(now Time) {
	if c.quiet && !c.answered {
		c.joinedEarly = true
		c.speak(now)
	}
}

// mayBeQuiet reports whether a member that has published nothing may be a quiet node which waits for this one.
func (m *Machine) mayBeQuiet(o catchup.Member) bool {
	unpublished := o.Mark == catchup.Unmarked && o.Saved == catchup.Saved{}
	return m.catchUp.joinedEarly && !m.catchUp.answered && unpublished && m.swim.Supports(o.ID, wire.FeatureSave)
}

func (c *catchingUp) speak(now Time) {
	if c.quiet {
		c.quiet, c.due = false, min(c.due, now)
	}
}

// concernsOthers reports whether even a quiet node must publish a decision: it is the first of a cluster, whose
// founding the others inherit, or it has members that might load from it although it has no source itself.
func concernsOthers(d *catchup.Decision, s *catchup.Sight) bool {
	if len(s.Members) == 0 {
		return d.Err == nil
	}
	return d.Err != nil && !errors.Is(d.Err, catchup.ErrLoading)
}
