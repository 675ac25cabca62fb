package main

import (
	"context"
	"iter"

	"github.com/hearsay-gossip/hearsay/client"
)

type monitorCmd struct {
	connection
	LogLevel string `enum:"debug,info,warn,error" default:"info" help:"Lowest level to show: ${enum}."`
	JSON     bool   `name:"json" help:"Print one JSON object per line."`
}

// Help is shown below the line of the command.
func (monitorCmd) Help() string {
	return "Prints new lines of the agent's log until interrupted. " +
		"With --log-level debug, it also prints lines below the agent's configured log level. " +
		"This does not affect what the agent writes to its own log."
}

func (c *monitorCmd) Run(t *terminal) error {
	cl, err := c.client(t)
	if err != nil {
		return err
	}
	for line, err := range follow(t, new(patience), func(ctx context.Context) iter.Seq2[string, error] {
		return cl.Log(ctx, client.LogOptions{Level: c.LogLevel, JSON: c.JSON})
	}) {
		if err == nil {
			err = t.printf("%s\n", line)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
