package main

import (
	"context"
	"fmt"
	"iter"
	"slices"
	"strings"
	"time"

	"github.com/alecthomas/kong"

	"github.com/hearsay-gossip/hearsay/client"
	"github.com/hearsay-gossip/hearsay/client/api"
)

// followEvery is how often --follow asks for new entries.
const followEvery = 500 * time.Millisecond

type timelineCmd struct {
	connection
	Since   string `placeholder:"TIME" help:"Begin at this time: how long ago, such as 20m or 2d, or a time such as 14:05 or '2006-01-02 14:05' (default: an hour before the end, and at least an hour ago)."`
	Until   string `placeholder:"TIME" help:"End at this time, and include all of its second, minute or day (default: now)."`
	Node    string `placeholder:"NAME" help:"Show only this node, with its services, checks and writes."`
	Service string `placeholder:"NAME" help:"Show only the service with this name or ID."`
	Key     string `placeholder:"KEY" help:"Show only this key, and the keys in a folder of that name."`
	Follow  bool   `help:"Then print each new entry, until interrupted."`
	JSON    bool   `name:"json" help:"Print JSON. With --follow, print one entry per line."`
}

// Help is shown below the line of the command.
func (timelineCmd) Help() string {
	return "Each agent records the changes of members, services, checks, problems and keys that it sees, and keeps them for a week. " +
		"It records no values, and summarizes what changes very often. " +
		"An agent misses changes while it is stopped or cut off, so ask another agent about that time.\n\n" +
		"Times are in the local time zone, and in UTC with --json."
}

// Validate refuses a repeated filter, of which only the last would count.
func (c *timelineCmd) Validate(parsed *kong.Context) error {
	given := make(map[string]bool)
	for _, p := range parsed.Path {
		if p.Flag == nil || !slices.Contains([]string{"node", "service", "key"}, p.Flag.Name) {
			continue
		}
		if given[p.Flag.Name] {
			return fmt.Errorf("--%[1]s is repeated; choose one %[1]s at a time", p.Flag.Name)
		}
		given[p.Flag.Name] = true
	}
	return c.connection.Validate()
}

func (c *timelineCmd) Run(t *terminal) error {
	if c.Follow && c.Until != "" {
		return usagef("--follow cannot be combined with --until")
	}
	o := client.TimelineOptions{Node: c.Node, Service: c.Service, Key: c.Key}
	since, until, err := parsePeriod(c.Since, c.Until, time.Now())
	if err != nil {
		return err
	}
	switch {
	case c.Since != "":
	case until.at.After(time.Now()): // as at the end of today
		since = moment{}.hourBefore()
	default:
		since = until.hourBefore()
	}
	o.Since, o.Until = since.text, until.text
	if c.Follow {
		return c.follow(t, o)
	}
	found, err := ask(t, &c.connection, func(ctx context.Context, cl *client.Client) (api.Timeline, error) { return cl.Timeline(ctx, o) })
	if err != nil {
		return err
	}
	warnOfOmissions(t, &found)
	if c.JSON {
		return printJSON(t.stdout, found)
	}
	printExtent(t, found.Since, found.CompleteSince)
	if len(found.Entries) == 0 {
		fmt.Fprintln(t.stderr, "hearsay: no entry matches; use --since to look further back")
	}
	return c.print(t, found.Entries)
}

// follow prints the entries so far, and then the new ones. It continues after a restart of the agent.
func (c *timelineCmd) follow(t *terminal, o client.TimelineOptions) error {
	if err := c.keep(t); err != nil {
		return err
	}
	poll := func(context.Context) iter.Seq2[api.Timeline, error] {
		return func(yield func(api.Timeline, error) bool) {
			read := func(ctx context.Context, cl *client.Client) (api.Timeline, error) { return cl.Timeline(ctx, o) }
			for yield(ask(t, &c.connection, read)) && t.sleep(followEvery) {
			}
		}
	}
	for found, err := range follow(t, new(patience), poll) {
		if err != nil {
			return err
		}
		warnOfOmissions(t, &found)
		if o.After == 0 && !c.JSON {
			printExtent(t, found.Since, found.CompleteSince)
		}
		if err := c.print(t, found.Entries); err != nil {
			return err
		}
		o.After, o.Since = found.Revision, "" // a write that arrives late has an earlier time
	}
	return nil
}

func (c *timelineCmd) print(t *terminal, entries []api.TimelineEntry) (err error) {
	for i := 0; i < len(entries) && err == nil; i++ {
		if e := &entries[i]; c.JSON {
			err = printLine(t.stdout, e)
		} else {
			err = t.println(clock(e.Time) + "  " + e.Text)
		}
	}
	return err
}

func warnOfOmissions(t *terminal, found *api.Timeline) {
	if found.More {
		t.warn("there are more entries before " + clock(found.Entries[0].Time) + "; use --until or a filter to see them")
	}
	if hidden := slices.DeleteFunc(slices.Clone(found.Hides), func(kind string) bool { return kind == "event" }); len(hidden) > 0 {
		t.warn("entries may be missing, because the token may not read every " + strings.Join(hidden, ", "))
	}
}

// printExtent says on standard error which time an agent's records cover.
func printExtent(t *terminal, since, complete time.Time) {
	earlier := ""
	if clock(since) != clock(complete) {
		earlier = ", and has earlier entries since " + clock(since)
	}
	fmt.Fprintf(t.stderr, "hearsay: this agent's timeline is complete since %s%s\n", complete.Local().Format(time.DateTime+" MST"), earlier)
}

// clock returns a time in the local zone, to the second.
func clock(at time.Time) string { return at.Local().Format(time.DateTime) }
