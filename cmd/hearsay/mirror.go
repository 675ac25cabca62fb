package main

import (
	"fmt"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/command/migrate"
)

type mirrorCmd struct {
	connection
	Every time.Duration `default:"1s" help:"How often to copy the services."`
	Back  bool          `help:"Also copy services that have moved to hearsay back to Consul, for clients that still query Consul."`
	Once  bool          `help:"Copy the services once, and stop."`
	From  string        `arg:"" name:"address" help:"HTTP address of a Consul agent on this host."`
}

// Help is shown below the line of the command.
func (mirrorCmd) Help() string {
	return "Continuously copies a Consul agent's services, their status and the node's metadata to the hearsay agent. " +
		"If both agents load a service from a file, the command copies that service's TTL updates and maintenance mode. " +
		"Run it alongside each Consul agent until it prints \"mirrored: 0 services\" and reports no checks. " +
		"Mirrored services become critical one minute after the command stops.\n\n" + consulAccess
}

func (c *mirrorCmd) Run(t *terminal) error {
	if c.Every < time.Second || c.Every > migrate.CopyTTL/2 {
		return usagef("--every %v: want 1s to %v", c.Every, migrate.CopyTTL/2)
	}
	from, to, err := c.both(t, c.From)
	if err != nil {
		return err
	}
	defer from.Close()
	mirror := migrate.Mirror{From: from, To: to, Back: c.Back, Warn: t.warn}
	ticker := time.NewTicker(c.Every)
	defer ticker.Stop()
	for before := ""; ; {
		count, err := within(t, c.Timeout, mirror.Round)
		out, now := t.stdout, mirrored(count)
		switch {
		case t.ctx.Err() != nil:
			return nil
		case c.Once && err != nil:
			return err
		case err != nil:
			out, now = t.stderr, "hearsay: "+escape(strings.ReplaceAll(err.Error(), "\n", "; "))
		}
		if now != before {
			fmt.Fprintln(out, now)
		}
		if before = now; c.Once {
			return nil
		}
		select {
		case <-ticker.C:
		case <-t.ctx.Done():
			return nil
		}
	}
}

func mirrored(count migrate.Mirrored) string {
	text := "mirrored: " + counted(count.Services, "service")
	if count.Checks > 0 {
		text += ", and " + counted(count.Checks, "check") + " of the node or of services in files"
	}
	return text
}
