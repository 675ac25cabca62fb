package main

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client"
	"github.com/hearsay-gossip/hearsay/client/api"
)

type infoCmd struct {
	connection
	JSON    bool `name:"json" help:"Print JSON."`
	Ready   bool `help:"Fail unless the agent is ready, as /readyz does."`
	Current bool `help:"Fail unless the agent is ready and its data is current, which shows that it has met its cluster."`
}

func (c *infoCmd) Run(t *terminal) error {
	info, err := ask(t, &c.connection, func(ctx context.Context, cl *client.Client) (api.Info, error) {
		return cl.Info(ctx)
	})
	if err != nil {
		return err
	}
	if (c.Ready || c.Current) && !info.Ready {
		return fmt.Errorf("the agent is not ready: %s", info.NotReady)
	}
	if c.Current && info.StaleCause != "" {
		return fmt.Errorf("the data of the agent is stale: %s", info.StaleCause)
	}
	if c.JSON {
		return printJSON(t.stdout, info)
	}
	n := info.Counts
	rows := [][]string{
		{"name", info.Self.Name},
		{"id", info.Self.ID},
		{"address", info.Self.Address},
		{"zone", cmp.Or(info.Self.Zone, "-")},
		{"state", info.Self.State},
		{"epoch", strconv.FormatUint(info.Self.Epoch, 10)},
		{"incarnation", strconv.FormatUint(info.Self.Incarnation, 10)},
		{"cluster", info.Cluster},
		{"security", info.Security},
		{"state hash", info.Root},
		{"health", health(&info)},
		{"members", fmt.Sprintf("%d alive, %d suspect, %d dead, %d left", n.Alive, n.Suspect, n.Dead, n.Left)},
		{"metadata", strconv.Itoa(info.Facts) + " keys of all members"},
		{"shared facts", strconv.Itoa(info.SharedFacts) + " keys"},
		{"gossip queue", strconv.Itoa(info.HotRumors)},
		{"ready", ready(&info)},
		{"age of data", dataAge(&info)},
		{"data", data(&info)},
		{"version", info.Build.Version + " (" + info.Build.Go + ")"},
	}
	return table(t.stdout, slices.Concat(rows, datacenterRows(&info), problemRows(info.Problems)))
}

// problemRows returns two rows for each problem: what it is, and what to do.
func problemRows(problems []api.AgentProblem) (rows [][]string) {
	for _, p := range problems {
		what := fmt.Sprintf("%s (%s, since %s): %s", p.Code, p.Severity, p.Since.Format(time.RFC3339), p.Cause)
		rows = append(rows, []string{"problem", what}, []string{"  remedy", p.Remedy})
	}
	return rows
}

// olderAgent stands for what an agent without a list of problems does not tell.
const olderAgent = "unknown: the agent has an older release; see --json"

func health(info *api.Info) string {
	switch {
	case info.Problems == nil:
		return olderAgent
	case len(info.Problems) == 0:
		return "ok"
	}
	return counted(len(info.Problems), "problem") + ", see below"
}

// dataAge says how old the data of the agent may be.
func dataAge(info *api.Info) string {
	switch {
	case info.Problems == nil:
		return olderAgent
	case info.DataAgeSeconds == 0:
		return "current"
	case info.StaleCause == string(hearsay.StaleNeverSynced):
		return "unknown (" + info.StaleCause + ")"
	}
	return fmt.Sprintf("%.0f s (%s)", info.DataAgeSeconds, info.StaleCause)
}

// ready says whether the agent has found its cluster, and if not, why.
func ready(info *api.Info) string {
	text := strconv.FormatBool(info.Ready)
	if info.NotReady != "" {
		text += ": " + info.NotReady
	}
	return text
}

func data(info *api.Info) string {
	switch {
	case info.Problem != "":
		return "not saved: " + info.Problem
	case info.Durable:
		return "saved"
	}
	return "not kept"
}
