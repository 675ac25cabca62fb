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

// refusesFetch reports whether a vector asks for the end of a fetch that this node must not answer, since it is not
// loaded and has not said so. It says so now, and the member then asks another one.
func (m *Machine) refusesFetch(now Time, from Peer, v *wire.Vector) bool {
	c := m.catchUp
	if !c.quiet || c.status.Err == nil || from.Lane != Stream {
		return false
	}
	if !v.Want || v.Covered != wire.AllSlices {
		return false
	}
	if o := m.published(from.ID); o.Mark == catchup.Unmarked && o.Saved.State == catchup.Loaded {
		return false // a founder compares with its first members, and is loaded whatever they have
	}
	c.speak(now)
	c.allowed = min(c.allowed, now) // the mark must not come after the answer to the next fetch
	return true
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
