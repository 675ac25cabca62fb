package main

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client"
	"github.com/hearsay-gossip/hearsay/client/api"
)

type kvHistoryCmd struct {
	reading
	Recurse bool   `help:"List the changes of all keys that begin with KEY, without values."`
	Key     string `arg:""`
}

// Help is shown below the line of the command.
func (kvHistoryCmd) Help() string {
	return "Lists the changes that this agent has seen in the last week. Only the agent that took a write knows the accessor of its token.\n\n" +
		"If the key is below a prefix of the agent's setting kv-history, and your token may write it, the list also has its last ten values. " +
		"Below such a prefix, --recurse names every key of a large import or deletion, which the timeline only counts. " +
		"The exit code is 1 if the agent knows no change of the key."
}

func (c *kvHistoryCmd) Run(t *terminal) error {
	h, err := ask(t, &c.connection, func(ctx context.Context, cl *client.Client) (api.KVHistory, error) {
		if c.Recurse {
			return cl.HistoryBelow(ctx, c.Key)
		}
		return cl.History(ctx, c.Key)
	})
	if err != nil {
		return err
	}
	if !c.JSON {
		printExtent(t, h.Since, h.CompleteSince)
	}
	if c.Recurse {
		return c.showFolder(t, &h)
	}
	if len(h.Changes) == 0 {
		return fmt.Errorf("this agent knows no change of the key %q; for a folder, add --recurse", c.Key)
	}
	if strings.HasSuffix(c.Key, "/") && !c.JSON {
		fmt.Fprintln(t.stderr, "hearsay: this is the history of one key; for a folder, add --recurse")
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
	return t.show(c.JSON, h, historyRows(&h, false))
}

func (c *kvHistoryCmd) showFolder(t *terminal, h *api.KVHistory) error {
	if len(h.Changes) == 0 {
		return fmt.Errorf("this agent knows no change of a key that begins with %q", c.Key)
	}
	if h.More {
		t.warn("older changes are left out; use a longer prefix to see them")
	}
	if !h.KeepsValues && slices.ContainsFunc(h.Changes, func(c api.KVChange) bool { return c.Kind == api.KindKeysChanged }) {
		t.warn("keys may be missing, because a summary names them only below a prefix of the agent's setting kv-history")
	}
	return t.show(c.JSON, h, historyRows(h, true))
}

// historyRows returns the table of some changes. It has a column for tokens and for values only if there are any.
func historyRows(h *api.KVHistory, isFolder bool) [][]string {
	rows := [][]string{{"TIME", "KEY", "CHANGE", "WRITER", "TOKEN", "VALUE"}}
	for i := range h.Changes {
		c := &h.Changes[i]
		change, value := c.Kind, "-"
		switch {
		case c.Kind == api.KindKeysChanged && isFolder:
			change = fmt.Sprintf("%d changes since %s", c.Changes, clock(c.First))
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
		rows = append(rows, []string{clock(c.Time), cmp.Or(c.Key, c.Prefix+"*"), change, cmp.Or(c.Writer, "-"), cmp.Or(c.Accessor, "-"), value})
	}
	if !slices.ContainsFunc(h.Changes, func(c api.KVChange) bool { return c.Accessor != "" }) {
		rows = without(rows, "TOKEN")
	}
	if !h.ShowsValues {
		rows = without(rows, "VALUE")
	}
	if !isFolder {
		rows = without(rows, "KEY")
	}
	return rows
}

type kvUndoCmd struct {
	connection
	copies
	Recurse bool   `help:"Restore the keys that begin with KEY, and that the last deletion among them has removed. The command lists them first, and asks for confirmation."`
	Since   string `placeholder:"TIME" help:"With --recurse, undo all deletions from this time on: how long ago, such as 20m, or a time such as 14:05."`
	Until   string `placeholder:"TIME" help:"With --recurse, undo all deletions up to this time."`
	Yes     bool   `help:"With --recurse, do not ask for confirmation."`
	Key     string `arg:""`
}

// Help is shown below the line of the command.
func (kvUndoCmd) Help() string {
	return "The key must be below a prefix of the agent's setting kv-history. " +
		"The value comes back with its flags, and with what is left of its TTL.\n\n" +
		"An undo is a write like any other, so a second undo brings back the value that the first has replaced. " +
		"To go further back, choose a value from hearsay kv history, and write it with hearsay kv put.\n\n" +
		"With --recurse, keys that have got a new value since the deletion are left alone, so it is safe to repeat the command. " +
		"The exit code is 1 if a value cannot be restored."
}

func (c *kvUndoCmd) Run(t *terminal) error {
	terms, err := c.terms(c.Timeout)
	if err != nil {
		return err
	}
	if c.Recurse {
		return c.undelete(t, terms)
	}
	if c.Since != "" || c.Until != "" || c.Yes {
		return usagef("--since, --until and --yes need --recurse")
	}
	origin, err := ask(t, &c.connection, func(ctx context.Context, cl *client.Client) (api.KVChange, error) { return cl.Undo(ctx, c.Key, terms) })
	if client.ReasonOf(err) == api.ReasonNoUndo && strings.HasSuffix(c.Key, "/") {
		return fmt.Errorf("%w; for a folder, add --recurse", err)
	}
	if err != nil {
		return err
	}
	return t.println(fmt.Sprintf("restored the value of %s that %s wrote at %s", c.Key, cmp.Or(origin.Writer, "a member"), clock(origin.Time)))
}
