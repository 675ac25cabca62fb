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
	Back  bool          `help:"Also copy to Consul what has moved to hearsay, for clients that still ask Consul."`
	Once  bool          `help:"Copy the services once, and stop."`
	From  string        `arg:"" name:"address" help:"HTTP interface of a Consul agent on this host."`
}

// Help is shown below the line of the command.
func (mirrorCmd) Help() string {
	return "Copies the services of a Consul agent, with their status and the metadata of the node, to the hearsay agent for as long as this command runs. " +
		"For services that both read from a file it copies TTL reports and maintenance. " +
		"Run it beside each Consul agent, until it prints \"mirrored: 0 services\" and no checks. " +
		"What it has copied becomes critical a minute after it has stopped. " + consulAccess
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
