package main

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client"
	"github.com/hearsay-gossip/hearsay/client/api"
)

type kvHistoryCmd struct {
	reading
	Key string `arg:""`
}

// Help is shown below the line of the command.
func (kvHistoryCmd) Help() string {
	return "Lists the changes that this agent has seen in the last week. Only the agent that took a write knows the accessor of its token.\n\n" +
		"If the key is below a prefix of the agent's setting kv-history, and your token may write it, the list also has its last ten values. " +
		"The exit code is 1 if the agent knows no change of the key."
}

func (c *kvHistoryCmd) Run(t *terminal) error {
	h, err := ask(t, &c.connection, func(ctx context.Context, cl *client.Client) (api.KVHistory, error) { return cl.History(ctx, c.Key) })
	if err != nil {
		return err
	}
	if !c.JSON {
		printExtent(t, h.Since, h.CompleteSince)
	}
	if len(h.Changes) == 0 {
		return fmt.Errorf("this agent knows no change of the key %q", c.Key)
	}
	if h.More {
		t.warn("older changes are left out")
	}
	if h.KeepsValues && !h.ShowsValues {
		t.warn("values are left out, because old ones need the right to write the key")
	}
	if !h.KeepsValues && !c.JSON {
		fmt.Fprintln(t.stderr, "hearsay: this agent keeps no old values of the key, because no prefix of its setting kv-history matches")
	}
	return t.show(c.JSON, h, historyRows(&h))
}

// historyRows returns the table of a key's changes. It has a column for tokens and for values only if there are any.
func historyRows(h *api.KVHistory) [][]string {
	rows := [][]string{{"TIME", "CHANGE", "WRITER", "TOKEN", "VALUE"}}
	for i := range h.Changes {
		c := &h.Changes[i]
		change, value := c.Kind, "-"
		switch {
		case c.Kind == api.KindKeysChanged:
			change = fmt.Sprintf("maybe among %d changes of %s* since %s", c.Changes, c.Prefix, clock(c.First))
		case c.Changes > 1:
			change += fmt.Sprintf(", the last of %d changes since %s", c.Changes, clock(c.First))
		}
		if c.Current {
			change += " (current)"
		}
		if c.Value != nil {
			value = shown(c.Value)
		} else if c.Kind == hearsay.ChangeSet.String() {
			value = "(not kept)"
		}
		rows = append(rows, []string{clock(c.Time), change, cmp.Or(c.Writer, "-"), cmp.Or(c.Accessor, "-"), value})
	}
	if !slices.ContainsFunc(h.Changes, func(c api.KVChange) bool { return c.Accessor != "" }) {
		rows = without(rows, "TOKEN")
	}
	if !h.ShowsValues {
		rows = without(rows, "VALUE")
	}
	return rows
}

type kvUndoCmd struct {
	connection
	copies
	Key string `arg:""`
}

// Help is shown below the line of the command.
func (kvUndoCmd) Help() string {
	return "The key must be below a prefix of the agent's setting kv-history. " +
		"The value comes back with its flags, and with what is left of its TTL.\n\n" +
		"An undo is a write like any other, so a second undo brings back the value that the first has replaced. " +
		"To go further back, choose a value from hearsay kv history, and write it with hearsay kv put."
}

func (c *kvUndoCmd) Run(t *terminal) error {
	terms, err := c.terms(c.Timeout)
	if err != nil {
		return err
	}
	origin, err := ask(t, &c.connection, func(ctx context.Context, cl *client.Client) (api.KVChange, error) { return cl.Undo(ctx, c.Key, terms) })
	if err != nil {
		return err
	}
	return t.println(fmt.Sprintf("restored the value of %s that %s wrote at %s", c.Key, cmp.Or(origin.Writer, "a member"), clock(origin.Time)))
}
