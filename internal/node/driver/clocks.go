package driver

import (
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/seal"
)

const (
	// clockCheck is how often the clocks are compared.
	clockCheck = time.Second
	// clockJump is how far the wall clock must run ahead of the monotonic one to show that the
	// host was suspended: more than any gradual correction, and less than any real suspension.
	clockJump = 5 * time.Second
	// clockSlack is how far the wall clock may be from what the machine was told, since facts
	// expire by it.
	clockSlack = 100 * time.Millisecond
)

// clocks notices when the wall clock and the monotonic clock of this host drift apart.
type clocks struct {
	*protocol
	box *seal.Box

	told     time.Time // the wall clock at time 0 of the machine, as the machine was told
	lastWall time.Time // when the wall clock was compared last
	lastTime core.Time
	input    core.Clock // reused
}

// compare notices that the host was suspended. The monotonic clock of Linux stops
// meanwhile, so the protocol goes on as if nothing had happened. But a copy of this virtual
// machine may have been resumed as well, and two copies must not seal with the same session
// keys. So the node begins new sessions.
func (c *clocks) compare(now core.Time) {
	if now.Sub(c.lastTime) < clockCheck {
		return
	}
	wall := time.Now().Round(0)
	ahead := wall.Sub(c.lastWall) - now.Sub(c.lastTime)
	c.lastWall, c.lastTime = wall, now
	if start := wall.Add(-time.Duration(now)); start.Sub(c.told).Abs() > clockSlack {
		c.told = start
		c.input = core.Clock{Wall: wall.UnixNano()}
		c.Step(&c.input)
	}
	if ahead > clockJump || ahead < -clockJump {
		c.box.Renew()
		c.log.Warn("clock jumped: suspended, or set", "ahead", ahead)
	}
}
