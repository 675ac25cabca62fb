package main

import (
	"errors"
	"fmt"

	"github.com/hearsay-gossip/hearsay/agent"
)

// dataOff is the value of --data with which an operator chooses an agent without a data directory.
const dataOff = "off"

// errNoData keeps the command from starting an agent that would forget everything although nobody has asked for that.
// [agent.Start] has no such rule, because programs and tests often embed an agent that needs no disk.
var errNoData = errors.New("no data directory: give --data DIR, or --data off for an agent that forgets everything when it stops")

// dataDir returns the directory that a value of --data names; empty if it names none.
func dataDir(value string) string {
	if value == dataOff {
		return ""
	}
	return value
}

// lacksData reports whether the settings leave it open where the agent keeps its data.
func (c *agentCmd) lacksData() bool { return c.Data == "" && !c.Dev }

// checkData returns the error with which hearsay agent refuses such settings.
func (c *agentCmd) checkData() error {
	if c.lacksData() {
		return fmt.Errorf("%w: %w", agent.ErrConfig, errNoData)
	}
	return nil
}

// dataNotes is checkData for validate and doctor, which are often given only some of the agent's settings.
func (c *agentCmd) dataNotes() []string {
	if c.lacksData() {
		return []string{"these settings have no data directory; hearsay agent also needs --data DIR, or --data off"}
	}
	return nil
}
