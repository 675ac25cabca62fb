package main

import (
	"context"

	"github.com/hearsay-gossip/hearsay/client"
)

type bootstrapCmd struct{ connection }

// Help is shown below the line of the command.
func (bootstrapCmd) Help() string {
	return "An agent that cannot sync its cluster's data keeps waiting, and its error messages suggest this command. " +
		"Use it only if no member that has the data will ever return, because the agent then treats any data that it is missing as nonexistent. " +
		"If several agents are waiting together, run the command on just one of them; the others sync from that agent. " +
		"It also ends the wait of a cluster that is really new, and the staleness of a restarted agent whose peers are gone for good."
}

func (c *bootstrapCmd) Run(t *terminal) error {
	if err := c.do(t, func(ctx context.Context, cl *client.Client) error { return cl.Bootstrap(ctx) }); err != nil {
		return err
	}
	return t.println("the agent is loaded, with the data that it has")
}
