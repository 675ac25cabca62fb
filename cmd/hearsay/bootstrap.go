package main

import (
	"context"

	"github.com/hearsay-gossip/hearsay/client"
)

type bootstrapCmd struct{ connection }

// Help is shown below the line of the command.
func (bootstrapCmd) Help() string {
	return "An agent that cannot get its cluster's data waits, and its errors name this command. Use it only if no member with the data will return: " +
		"the agent then says of whatever it lacks that it does not exist. Agents that wait with it load from it, so one command is enough."
}

func (c *bootstrapCmd) Run(t *terminal) error {
	if err := c.do(t, func(ctx context.Context, cl *client.Client) error { return cl.Bootstrap(ctx) }); err != nil {
		return err
	}
	return t.println("the agent is loaded, with the data that it has")
}
