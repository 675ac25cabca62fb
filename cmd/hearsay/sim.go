package main

import (
	"errors"
	"fmt"
	"io/fs"

	"github.com/hearsay-gossip/hearsay/internal/agent/ui"
	"github.com/hearsay-gossip/hearsay/internal/command/simcmd/clustercmd"
	"github.com/hearsay-gossip/hearsay/internal/command/simcmd/spreadcmd"
	"github.com/hearsay-gossip/hearsay/internal/command/simcmd/swarmcmd"
)

type simCmd struct {
	Spread  spreadcmd.Spread   `cmd:"" help:"Simulate how a rumor spreads in rounds, and compare it with theory."`
	Cluster clustercmd.Cluster `cmd:"" help:"Simulate many nodes that run the real protocol, in virtual time."`
	Swarm   swarmcmd.Swarm     `cmd:"" help:"Test the protocol with random fault schedules, and save the schedules that break it."`
	Replay  swarmcmd.Replay    `cmd:"" help:"Replay a fault schedule from a file."`
	Plan    clustercmd.Plan    `cmd:"" help:"Estimate how a cluster will behave before you build it."`
	Page    simPageCmd         `cmd:"" help:"Write a static web page that shows how gossip spreads."`
}

type simPageCmd struct {
	Dir string `arg:"" help:"Directory for the files. It is created if it does not exist."`
}

// Help explains the command, for --help.
func (*simPageCmd) Help() string {
	return "The page is the gossip explorer that every agent serves at /ui/sim/. " +
		"It runs entirely in the browser and needs no agent, so any web server can host it."
}

func (c *simPageCmd) Run(t *terminal) error {
	if err := ui.WriteExplorer(c.Dir); errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("%w; nothing was written: want a new directory, or an empty one", err)
	} else if err != nil {
		return err
	}
	return t.printf("The page is in %s. Any web server can serve it.\n", c.Dir)
}
