package main

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/federation"
)

type gatewayCertsCmd struct {
	Dir         string   `required:"" placeholder:"DIR" help:"Output directory for ca.pem, and for each datacenter's NAME.pem and NAME-key.pem."`
	Datacenters []string `arg:"" name:"datacenter" help:"Names of the datacenters."`
}

func (gatewayCertsCmd) Help() string {
	return "The certificates are valid for 90 days. The CA's private key is discarded, so you must list all datacenters in a single run. " +
		"In production, use your own CA."
}

func (c *gatewayCertsCmd) Run(t *terminal) error {
	files, err := federation.WriteTrialCertificates(c.Dir, list(c.Datacenters), time.Now())
	if err != nil {
		return err
	}
	for _, file := range files {
		fmt.Fprintln(t.stdout, escape(file))
	}
	return nil
}

// datacenterRows returns the rows of hearsay info about the datacenter and its links.
func datacenterRows(info *api.Info) (rows [][]string) {
	if info.Datacenter != "" {
		rows = append(rows, []string{"datacenter", info.Datacenter})
	}
	for _, l := range info.Links {
		state := l.State
		if l.State == api.LinkUp {
			state += fmt.Sprintf(", round trip %.1f ms", 1000*l.RTTSeconds)
		}
		rows = append(rows, []string{"link to " + l.Datacenter, strings.TrimSuffix("gateway "+cmp.Or(l.Gateway, "-")+": "+state+": "+l.Problem, ": ")})
	}
	return rows
}
