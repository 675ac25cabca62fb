package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/client"
	"github.com/hearsay-gossip/hearsay/client/api"
)

type mirrorCmd struct {
	connection
	Every time.Duration `default:"5s" help:"How often to copy the services."`
	Once  bool          `help:"Copy the services once, and stop."`
	From  string        `arg:"" name:"address" help:"HTTP interface of a Consul agent on this host."`
}

// Help is shown below the line of the command.
func (mirrorCmd) Help() string {
	return "Copies the services of a Consul agent, with their status, to the hearsay agent for as long as this command runs. " +
		"Run it beside each Consul agent. When it has stopped, the copied services become critical after a minute."
}

const (
	// mirrorMeta is the metadata key that marks a copied service. Its value is the address of the
	// source.
	mirrorMeta = "hearsay-mirror"
	// mirrorTTL is how long a copy stays passing if the mirror does not refresh it.
	mirrorTTL = time.Minute
)

func (c *mirrorCmd) Run(t *terminal) error {
	if c.Every < time.Second || c.Every > mirrorTTL/2 {
		return fmt.Errorf("--every %v: want 1s to %v%w", c.Every, mirrorTTL/2, silent{errUsage})
	}
	from, err := client.New(c.From, client.Options{})
	if err != nil {
		return err
	}
	to, err := c.client(t)
	if err != nil {
		return err
	}
	ticker := time.NewTicker(c.Every)
	defer ticker.Stop()
	for before := -1; ; {
		ctx, cancel := context.WithTimeout(t.ctx, c.Timeout)
		copied, err := c.copy(ctx, from, to)
		cancel()
		switch {
		case t.ctx.Err() != nil:
			return nil
		case c.Once && err != nil:
			return err
		case err != nil:
			fmt.Fprintf(t.stderr, "hearsay: %s\n", escape(err.Error()))
		case copied != before:
			fmt.Fprintf(t.stdout, "mirrored: %s\n", counted(copied, "service"))
			before = copied
		}
		if c.Once {
			return nil
		}
		select {
		case <-ticker.C:
		case <-t.ctx.Done():
			return nil
		}
	}
}

// copy registers the services of the agent from with the agent to, and removes the copies of
// services that are gone. It does not change services that it has not copied.
func (c *mirrorCmd) copy(ctx context.Context, from, to *client.Client) (copied int, err error) {
	theirs, err := from.OwnServices(ctx)
	if err != nil {
		return 0, fmt.Errorf("%s: %w", c.From, err)
	}
	checks, err := from.OwnChecks(ctx)
	if err != nil {
		return 0, fmt.Errorf("%s: %w", c.From, err)
	}
	ours, err := to.OwnServices(ctx)
	if err != nil {
		return 0, err
	}
	var errs []error
	for _, id := range slices.Sorted(maps.Keys(theirs)) {
		if there, found := ours[id]; found && there.Meta[mirrorMeta] != c.From {
			continue
		}
		copied++
		errs = append(errs, c.offer(ctx, to, theirs[id], checks))
	}
	for id, s := range ours {
		if _, still := theirs[id]; !still && s.Meta[mirrorMeta] == c.From {
			errs = append(errs, to.Deregister(ctx, id))
		}
	}
	return copied, errors.Join(errs...)
}

// offer registers a copy, and reports the worst status of its checks and those of its node.
func (c *mirrorCmd) offer(ctx context.Context, to *client.Client, s api.AgentService, checks map[string]api.AgentCheck) error {
	meta := maps.Clone(s.Meta)
	if meta == nil {
		meta = make(map[string]string)
	}
	meta[mirrorMeta] = c.From
	status, output := "passing", "mirrored from "+c.From
	for _, id := range slices.Sorted(maps.Keys(checks)) {
		if k := checks[id]; (k.ServiceID == s.ID || k.ServiceID == "") && severity[k.Status] > severity[status] {
			status, output = k.Status, k.Name+": "+k.Output
		}
	}
	err := to.Register(ctx, api.ServiceRegistration{
		ID: s.ID, Name: s.Service, Tags: s.Tags, Port: s.Port, Address: s.Address, SocketPath: s.SocketPath, Meta: meta,
		TaggedAddresses: s.TaggedAddresses, Weights: &s.Weights, EnableTagOverride: s.EnableTagOverride,
		Check: &api.CheckRegistration{ID: mirrorMeta + ":" + s.ID, Name: "Mirror of Consul", TTL: mirrorTTL.String(), Status: status},
	})
	if err != nil {
		return err
	}
	return to.ReportCheck(ctx, mirrorMeta+":"+s.ID, status, output)
}
