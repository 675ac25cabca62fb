package main

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/hearsay-gossip/hearsay/client"
	"github.com/hearsay-gossip/hearsay/client/api"
)

type checkCmd struct {
	connection
	Output string `placeholder:"TEXT" help:"Text to show with the status."`
	Status string `arg:"" enum:"pass,warn,fail" help:"Status of the service: ${enum}."`
	ID     string `arg:"" help:"ID of the check, as shown by hearsay checks, or the ID of a service that has exactly one TTL check."`
}

// Help is shown below the line of the command.
func (checkCmd) Help() string {
	return "Use this command for services that were registered on this agent with --ttl. " +
		"If no status is reported within the TTL, the check becomes critical."
}

// statuses are the statuses of checks by the words of the command.
var statuses = map[string]string{"pass": "passing", "warn": "warning", "fail": "critical"}

func (c *checkCmd) Run(t *terminal) error {
	return c.do(t, func(ctx context.Context, cl *client.Client) error {
		err := cl.ReportCheck(ctx, c.ID, statuses[c.Status], c.Output)
		if client.ReasonOf(err) == api.ReasonNotFound {
			err = c.reportService(ctx, cl, err)
		}
		return err
	})
}

// reportService reports the status of the TTL check of the service c.ID. It returns notFound if no
// check belongs to such a service.
func (c *checkCmd) reportService(ctx context.Context, cl *client.Client, notFound error) error {
	checks, err := cl.OwnChecks(ctx)
	if err != nil {
		return err
	}
	var ids []string
	checked := false
	for id := range checks {
		if c.ID != "" && checks[id].ServiceID == c.ID {
			checked = true
			if checks[id].Type == "ttl" {
				ids = append(ids, id)
			}
		}
	}
	switch {
	case !checked:
		return notFound
	case len(ids) == 0:
		return fmt.Errorf("service %q has no TTL check", c.ID)
	case len(ids) > 1:
		slices.Sort(ids)
		return fmt.Errorf("service %q has several TTL checks; name one of %s", c.ID, escape(strings.Join(ids, ", ")))
	}
	return cl.ReportCheck(ctx, ids[0], statuses[c.Status], c.Output)
}
