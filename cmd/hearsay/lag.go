package main

import (
	"fmt"
	"strconv"
	"time"

	"github.com/hearsay-gossip/hearsay/client"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/base/plaintext"
)

type lagCmd struct{ reading }

func (c *lagCmd) Run(t *terminal) error {
	return show(t, c.reading, method((*client.Client).Lag), printLag)
}

func printLag(t *terminal, lag api.Lag) error {
	entries := "KV entries"
	if lag.Facts == 1 {
		entries = "KV entry"
	}
	fmt.Fprintf(t.stdout, "%d %s, KV hash %s\n", lag.Facts, entries, lag.Root)
	if lag.Coming > 0 {
		fmt.Fprintf(t.stdout, "this agent is catching up: about %s still to come\n", counted(lag.Coming, "write"))
	}
	fmt.Fprintln(t.stdout, backlog(&lag))
	if len(lag.Absent) > 0 {
		fmt.Fprintln(t.stdout, "these members get no writes now, and may lack any: "+escape(absentees(lag.Absent)))
	}
	if lag.Problem != "" {
		fmt.Fprintln(t.stdout, "problem: "+escape(lag.Problem))
	}
	if lag.MostSeconds > 0 {
		fmt.Fprintf(t.stdout, "half of its writes reached all live members within %s, and 99 %% within %s\n", seconds(lag.HalfSeconds), seconds(lag.MostSeconds))
	}
	rows := [][]string{{"MEMBER", "MISSING HERE", "LAST IN SYNC"}}
	for _, m := range lag.Members {
		inSync := "never"
		switch {
		case m.InStepSeconds != nil:
			inSync = time.Duration(*m.InStepSeconds*float64(time.Second)).Round(100*time.Millisecond).String() + " ago"
		case lag.Facts == 0 && lag.Writes == 0 && m.Missing == 0: // there is nothing to compare yet
			inSync = "-"
		}
		rows = append(rows, []string{m.Name, strconv.Itoa(m.Missing), inSync})
	}
	for _, m := range lag.Absent {
		rows = append(rows, []string{m.Name, "?", "unknown (" + m.State + ")"})
	}
	return table(t.stdout, rows)
}

// backlog says how many writes of the agent are not everywhere yet.
func backlog(lag *api.Lag) string {
	switch {
	case len(lag.Members) == 0:
		return "this agent knows no other live member, so only this agent has its writes"
	case lag.Writes == 0:
		return "all live members have all writes of this agent"
	case lag.Writes == 1:
		return "some members may lack 1 write of this agent, for " + seconds(lag.OldestSeconds)
	}
	return fmt.Sprintf("some members may lack %d writes of this agent, the first for %s", lag.Writes, seconds(lag.OldestSeconds))
}

// absentees names some members with their states. The table has all of them.
func absentees(members []api.Member) string {
	const namesMax = 5
	names := make([]string, len(members))
	for i := range members {
		names[i] = members[i].Name + " (" + members[i].State + ")"
	}
	return plaintext.Some(names, namesMax)
}
