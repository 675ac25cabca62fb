package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/alecthomas/kong"

	"github.com/hearsay-gossip/hearsay/client"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/base/plaintext"
)

type mapStatusCmd struct {
	localConnection
	JSON    bool   `name:"json" xor:"output" help:"Print JSON."`
	Durable bool   `xor:"output" help:"Print only the names of the maps that agents hold and that are not caches, one per line. These need \"map backup\"."`
	Name    string `arg:"" optional:"" help:"Name of the map (default: all maps)."`
	Wait    bool   `help:"Wait until the map exists and is settled. If --timeout is given, fail after that time."`

	isBounded bool // --timeout is on the command line
}

// Help is shown below the line of the command.
func (mapStatusCmd) Help() string {
	return "A map is settled when all its running members have opened it and serve, and all its shards are available and where they belong.\n\n" +
		"KEYS and MEMORY count all copies that a member has. OWNS is the number of shards whose calls it serves, and MOVING " +
		"that of the shards which it waits for, or still has to hand over."
}

// settlePoll is how often --wait asks.
const settlePoll = 500 * time.Millisecond

// AfterApply notes whether the wait has a limit. The default of --timeout is too short for the hand-over of a large map.
func (c *mapStatusCmd) AfterApply(parsed *kong.Context) error {
	c.isBounded = slices.ContainsFunc(parsed.Path, func(p *kong.Path) bool { return p.Flag != nil && p.Flag.Name == "timeout" })
	return nil
}

func (c *mapStatusCmd) Run(t *terminal) error {
	read := func(t *terminal) ([]api.MapStatus, error) { return ask(t, &c.connection, c.read) }
	switch {
	case c.Wait:
		read = c.awaitSettled
	case c.Durable: // a backup must not miss a map
		read = func(t *terminal) ([]api.MapStatus, error) { return ask(t, &c.connection, c.readWhole) }
	}
	all, err := read(t)
	switch {
	case err != nil:
		return err
	case c.Durable:
		return printKeys(t, durableMaps(all))
	case c.JSON && c.Name != "":
		return printJSON(t.stdout, all[0])
	case c.JSON:
		return printJSON(t.stdout, all)
	case len(all) == 0:
		return t.println("no member is known to hold a map")
	}
	for i := range all {
		if i > 0 {
			fmt.Fprintln(t.stdout)
		}
		if err := printMapStatus(t, &all[i]); err != nil {
			return err
		}
	}
	return nil
}

func (c *mapStatusCmd) read(ctx context.Context, cl *client.Client) ([]api.MapStatus, error) {
	if c.Name == "" {
		return cl.MapStatuses(ctx)
	}
	one, err := cl.MapStatus(ctx, c.Name)
	if err != nil {
		return nil, err
	}
	return []api.MapStatus{one}, nil
}

// awaitSettled asks until the maps are settled, and says on standard error what it waits for.
func (c *mapStatusCmd) awaitSettled(t *terminal) ([]api.MapStatus, error) {
	if err := c.keep(t); err != nil {
		return nil, err
	}
	if c.isBounded {
		ctx, cancel := context.WithTimeout(t.ctx, c.Timeout)
		defer cancel()
		t = t.with(ctx)
	}
	for last := "the agent has not answered"; ; {
		all, err := ask(t, &c.connection, c.readWhole)
		err = cmp.Or(err, notHeld(all))
		obstacle := unsettled(all)
		switch {
		case err == nil && obstacle == "":
			return all, nil
		case t.ctx.Err() != nil:
			return nil, fmt.Errorf("not settled: %s", last)
		case err != nil && !mayPass(err):
			return nil, err
		case err != nil && obstacle != "":
			obstacle += "; " + err.Error()
		case err != nil:
			obstacle = err.Error()
		}
		if obstacle != last {
			fmt.Fprintln(t.stderr, "waiting: "+escape(obstacle))
			last = obstacle
		}
		t.sleep(settlePoll)
	}
}

var errMapsIncomplete = errors.New("the agent may not know all members yet")

// readWhole is read for an agent that knows its cluster. Another could call a map settled of which it knows only a part, so
// its statuses come with errMapsIncomplete.
func (c *mapStatusCmd) readWhole(ctx context.Context, cl *client.Client) ([]api.MapStatus, error) {
	_, problem, err := cl.MembersChecked(ctx)
	if err != nil {
		return nil, err
	}
	all, err := c.read(ctx, cl)
	if problem != "" {
		err = errMapsIncomplete
	}
	return all, err
}

// mayPass reports whether an error is one of an agent or a map that is still starting.
func mayPass(err error) bool {
	reason := client.ReasonOf(err)
	return reason == api.ReasonUnknownMap || reason == api.ReasonNotReady ||
		errors.Is(err, errMapsIncomplete) || errors.Is(err, errLate) || errors.Is(err, client.ErrUnavailable)
}

// notHeld returns an error if the agent has failed to take its share of a map. No wait would end that.
func notHeld(all []api.MapStatus) error {
	for i := range all {
		for _, p := range all[i].Problems {
			if p.Code == api.ProblemMapNotHeld {
				return fmt.Errorf("%s: %s", p.Code, p.Cause)
			}
		}
	}
	return nil
}

// unsettled describes the maps that are not settled. It is empty if there are none.
func unsettled(all []api.MapStatus) string {
	var texts []string
	for i := range all {
		if m := &all[i]; !m.Settled {
			texts = append(texts, m.Name+": "+m.Summary+whyUnavailable(m))
		}
	}
	return strings.Join(texts, "; ")
}

// whyUnavailable returns a remark on whom the keys of a map wait for, or "".
func whyUnavailable(m *api.MapStatus) string {
	for _, p := range m.Problems {
		if p.Code == api.ProblemMapUnavailable {
			return " (" + p.Cause + ")"
		}
	}
	return ""
}

func printMapStatus(t *terminal, m *api.MapStatus) error {
	fmt.Fprintln(t.stdout, escape(m.Name+": "+m.Summary+mapFigures(m)))
	rows := [][]string{{"MEMBER", "STATE", "ZONE", "KEYS", "MEMORY", "LIMIT", "CALLS/S", "OWNS", "MOVING", "NOTE"}}
	for i := range m.Members {
		one := &m.Members[i]
		figures := slices.Repeat([]string{"-"}, 6)
		if one.Reported {
			figures = []string{
				strconv.Itoa(one.Keys), plaintext.Size(one.Bytes), plaintext.Size(one.MaxBytes),
				fmt.Sprintf("%.0f", one.CallsPerSecond), strconv.Itoa(one.Owned), strconv.Itoa(one.Moving),
			}
		}
		rows = append(rows, slices.Concat([]string{one.Name, one.State, cmp.Or(one.Zone, "-")}, figures, []string{mapMemberNote(m, one)}))
	}
	if err := table(t.stdout, rows); err != nil {
		return err
	}
	printLimitCauses(t, m.Members)
	for _, p := range m.Problems {
		where := ""
		if len(p.Members) > 0 {
			where = "on " + plaintext.Some(p.Members, 5) + ", "
		}
		fmt.Fprintf(t.stdout, "%s\n  %s\n", escape(fmt.Sprintf("%s (%s): %s%s", p.Code, p.Severity, where, p.Cause)), escape(p.Remedy))
	}
	return nil
}

// printLimitCauses says why members have less memory for a map than its own limit.
func printLimitCauses(t *terminal, members []api.MapMember) {
	names := map[string][]string{}
	for i := range members {
		if one := &members[i]; one.LimitCause != "" {
			names[one.LimitCause] = append(names[one.LimitCause], one.Name)
		}
	}
	for _, cause := range slices.Sorted(maps.Keys(names)) {
		fmt.Fprintln(t.stdout, escape("limit: on "+plaintext.Some(names[cause], 5)+", "+cause))
	}
}

// mapFigures returns the numbers of a whole map, to follow its summary.
func mapFigures(m *api.MapStatus) string {
	if m.Shards == 0 { // no member has reported
		return ""
	}
	if m.Uncounted {
		return "; the number of keys is unknown"
	}
	keys := counted(m.Keys, "key")
	if m.Partial || m.Unavailable > 0 {
		keys = "at least " + keys
	}
	if m.Cache {
		keys = "a cache of " + keys
	}
	copies := strconv.Itoa(m.Copies)
	if m.FewestCopies > 0 && m.FewestCopies < m.Copies {
		copies = fmt.Sprintf("%d of %d", m.FewestCopies, m.Copies)
	}
	text := fmt.Sprintf("; %s, copies: %s, calls/s: %.0f", keys, copies, m.CallsPerSecond)
	if m.Loads > 0 {
		text += fmt.Sprintf(", loads: %d (%d bypassed the cache)", m.Loads, m.Bypasses)
	}
	if m.Lost > 0 {
		text += fmt.Sprintf("; writes were lost in %d of %d shards", m.Lost, m.Shards)
	}
	return text
}

// memberFaults are the problems of a map that are the fault of the member that has them.
var memberFaults = map[api.ProblemCode]string{
	api.ProblemMapFull: "full", api.ProblemMapNearlyFull: "nearly full", api.ProblemMapDiskFailing: "disk failing", api.ProblemMapStalled: "stalled",
}

func mapMemberNote(m *api.MapStatus, one *api.MapMember) string {
	var notes []string
	for _, p := range m.Problems {
		if note := memberFaults[p.Code]; note != "" && one.Reported && slices.Contains(p.Members, one.Name) {
			notes = append(notes, note)
		}
	}
	if one.Busy {
		notes = append(notes, "busy")
	}
	return strings.Join(notes, ", ")
}

type mapLocateCmd struct {
	reading
	Name string `arg:"" help:"Name of the map."`
	Key  string `arg:"" help:"The key, which need not exist."`
}

func (c *mapLocateCmd) Run(t *terminal) error {
	locate := func(ctx context.Context, cl *client.Client) (api.MapLocation, error) {
		return cl.MapLocate(ctx, c.Name, c.Key)
	}
	return showTable(t, c.reading, locate, func(at api.MapLocation) [][]string {
		rows := [][]string{{"MEMBER", "ROLE", "ZONE", "ADDRESS", "SHARD"}}
		for _, m := range at.Members {
			role := "copy"
			if m.Owner {
				role = "owner"
			}
			rows = append(rows, []string{m.Name, role, cmp.Or(m.Zone, "-"), m.Address, strconv.Itoa(at.Shard)})
		}
		return rows
	})
}
