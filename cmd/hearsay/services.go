package main

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay/client"
	"github.com/hearsay-gossip/hearsay/client/api"
)

type servicesCmd struct {
	connection
	onChange
	JSON    bool     `name:"json" help:"Print JSON: the tags of each service or, if NAME is given, the instances of that service."`
	Counts  bool     `help:"Print the counts of instances by status as JSON."`
	Passing bool     `help:"With --exec and NAME, include only instances whose checks all pass."`
	Tag     []string `placeholder:"TAG" sep:"none" help:"With --exec and NAME, include only instances with this tag."`
	Name    string   `arg:"" optional:"" help:"Show the instances of this service."`
}

func (c *servicesCmd) Run(t *terminal) error {
	switch {
	case (c.Passing || len(c.Tag) > 0) && (c.Exec == "" || c.Name == ""):
		return usagef("--passing and --tag need --exec and the name of a service")
	case c.Exec != "":
		return c.execute(t)
	case c.Counts:
		return show(t, reading{c.connection, true}, c.counts, nil)
	case c.JSON:
		return show(t, reading{c.connection, true}, c.catalog, nil)
	case c.Name != "":
		return show(t, reading{connection: c.connection}, c.instances, c.printInstances)
	}
	return showTable(t, reading{connection: c.connection}, c.counts, summaryRows)
}

// counts returns the summary of the service that is named, or those of all.
func (c *servicesCmd) counts(ctx context.Context, cl *client.Client) ([]api.ServiceSummary, error) {
	all, err := cl.ServiceSummaries(ctx)
	return slices.DeleteFunc(all, func(s api.ServiceSummary) bool { return c.Name != "" && !strings.EqualFold(s.Name, c.Name) }), err
}

// catalog returns the instances of the service that is named, or the tags of all.
func (c *servicesCmd) catalog(ctx context.Context, cl *client.Client) (any, error) {
	if c.Name != "" {
		return cl.Instances(ctx, c.Name)
	}
	return cl.Services(ctx)
}

// summaryRows returns the table of all services. The columns of lost and last-resort instances are
// there only if there are any.
func summaryRows(services []api.ServiceSummary) [][]string {
	rows := [][]string{{"SERVICE", "TAGS", "PASSING", "WARNING", "CRITICAL", "MAINTENANCE", "LOST", "LAST RESORT"}}
	for _, s := range services {
		row := []string{s.Name, brief(strings.Join(s.Tags, ","), tagsMax)}
		for _, n := range []int{s.Passing, s.Warning, s.Critical, s.Maintenance, s.Lost, s.LastResort} {
			row = append(row, strconv.Itoa(n))
		}
		rows = append(rows, row)
	}
	if !slices.ContainsFunc(services, func(s api.ServiceSummary) bool { return s.Lost > 0 }) {
		rows = without(rows, "LOST")
	}
	if !slices.ContainsFunc(services, func(s api.ServiceSummary) bool { return s.LastResort > 0 }) {
		rows = without(rows, "LAST RESORT")
	}
	return rows
}

func (c *servicesCmd) instances(ctx context.Context, cl *client.Client) ([]api.ServiceInstance, error) {
	return cl.InstancesNow(ctx, c.Name)
}

// printInstances fails unless an instance is registered, whatever its health. One that has left with its node
// is shown, but does not count.
func (c *servicesCmd) printInstances(t *terminal, found []api.ServiceInstance) error {
	if len(found) > 0 {
		if err := table(t.stdout, instanceRows(found)); err != nil {
			return err
		}
	}
	if !slices.ContainsFunc(found, func(i api.ServiceInstance) bool { return !i.Left }) {
		return fmt.Errorf("service %q has no instances", c.Name)
	}
	return nil
}

// instanceRows returns the table of one service, ordered by node and ID.
func instanceRows(found []api.ServiceInstance) [][]string {
	slices.SortFunc(found, func(a, b api.ServiceInstance) int {
		return cmp.Or(cmp.Compare(a.Node, b.Node), cmp.Compare(a.ID, b.ID))
	})
	rows := [][]string{{"NODE", "ID", "ADDRESS", "TAGS", "STATUS", "REASON"}}
	for _, i := range found {
		address, status, reason := i.Address, i.Status, brief(i.Reason, reasonMax)
		if host, port, _ := net.SplitHostPort(address); port == "0" {
			address = host
		}
		switch {
		case i.Held:
			status = "last resort"
		case i.Lost:
			reason = "lost with its node: " + reason
		case status == "maintenance": // the name of the check says no more than the status
			if _, why, named := strings.Cut(reason, ": "); named {
				reason = why
			}
		}
		rows = append(rows, []string{i.Node, i.ID, address, brief(strings.Join(i.Tags, ","), tagsMax), status, reason})
	}
	return rows
}

// How much fits into a line of a table: of tags, of an output, and of a reason, which names its check, too.
const tagsMax, outputMax, reasonMax = 60, 80, 120

// brief returns the beginning of the first line of a text.
func brief(text string, most int) string {
	line, _, more := strings.Cut(strings.TrimSpace(text), "\n")
	if runes := []rune(line); len(runes) > most {
		line, more = string(runes[:most]), true
	}
	if more {
		line += " …"
	}
	return line
}

type checksCmd struct {
	reading
	Status string `enum:"any,passing,warning,critical" default:"any" help:"List only checks with this status: ${enum}."`
	Node   string `placeholder:"MEMBER" help:"List only the checks of the node with this name or ID."`
}

func (c *checksCmd) Run(t *terminal) error { return showTable(t, c.reading, c.read, checkRows) }

// timedCheck is a check, and since when it has had its status, if the agent knows that.
type timedCheck struct {
	api.HealthCheck
	Since time.Time `json:",omitzero"`
}

func (c *checksCmd) read(ctx context.Context, cl *client.Client) ([]timedCheck, error) {
	checks, err := c.readChecks(ctx, cl)
	if err != nil {
		return nil, err
	}
	times, err := cl.ChecksSince(ctx)
	if err != nil {
		return nil, err
	}
	since := make(map[[3]string]time.Time, len(times))
	for _, s := range times {
		since[[3]string{s.Node, s.Check, s.Status}] = s.Since
	}
	timed := make([]timedCheck, len(checks))
	for i := range checks {
		k := &checks[i]
		timed[i] = timedCheck{*k, since[[3]string{k.Node, k.CheckID, k.Status}]}
	}
	return timed, nil
}

func (c *checksCmd) readChecks(ctx context.Context, cl *client.Client) ([]api.HealthCheck, error) {
	checks, err := cl.Checks(ctx, c.Status)
	updateOutputs(ctx, cl, checks)
	if c.Node == "" || err != nil {
		return checks, err
	}
	name := c.Node // a node that runs no agent has checks, but is not a member
	if !slices.ContainsFunc(checks, func(k api.HealthCheck) bool { return k.Node == name }) {
		m, err := cl.Member(ctx, name)
		if err != nil {
			return nil, err
		}
		name = m.Name
	}
	return slices.DeleteFunc(checks, func(k api.HealthCheck) bool { return k.Node != name }), nil
}

func checkRows(checks []timedCheck) [][]string {
	rows := [][]string{{"NODE", "SERVICE", "CHECK", "STATUS", "SINCE", "OUTPUT"}}
	for i := range checks {
		k := &checks[i]
		since := "-"
		if !k.Since.IsZero() {
			since = clock(k.Since)
		}
		rows = append(rows, []string{k.Node, cmp.Or(k.ServiceID, "-"), k.CheckID, k.Status, since, brief(cmp.Or(k.Output, k.Notes), outputMax)})
	}
	return rows
}

type deregisterCmd struct {
	connection
	ID string `arg:"" help:"ID of a service registered on this agent."`
}

func (c *deregisterCmd) Run(t *terminal) error {
	return c.tell(t, "deregistered: "+c.ID, func(ctx context.Context, cl *client.Client) error { return cl.Deregister(ctx, c.ID) })
}

// tell makes a request to the agent, and prints done if it succeeds.
func (c *connection) tell(t *terminal, done string, call func(context.Context, *client.Client) error) error {
	if err := c.do(t, call); err != nil {
		return err
	}
	return t.println(done)
}

type maintCmd struct {
	On    maintOnCmd  `cmd:"" help:"Hide a service, or all services of this node, from clients."`
	Off   maintOffCmd `cmd:"" help:"Turn maintenance mode off."`
	Drain drainCmd    `cmd:"" help:"Hide a service from clients, and deregister it after a delay."`
}

type maintOnCmd struct {
	connection
	Reason string `placeholder:"TEXT" help:"Reason for the maintenance, which other operators can see."`
	ID     string `arg:"" optional:"" help:"ID of a service registered on this agent (default: all services of the node)."`
}

func (c *maintOnCmd) Run(t *terminal) error {
	return c.tell(t, "in maintenance: "+cmp.Or(c.ID, "this node"), func(ctx context.Context, cl *client.Client) error {
		return notAService(ctx, cl, c.ID, "on", cl.Maintain(ctx, c.ID, true, c.Reason))
	})
}

type maintOffCmd struct {
	connection
	ID string `arg:"" optional:"" help:"ID of a service registered on this agent (default: the node itself)."`
}

func (c *maintOffCmd) Run(t *terminal) error {
	return c.tell(t, "out of maintenance: "+cmp.Or(c.ID, "this node"), func(ctx context.Context, cl *client.Client) error {
		return notAService(ctx, cl, c.ID, "off", cl.Maintain(ctx, c.ID, false, ""))
	})
}

// notAService explains the error about an unknown service whose ID is the name of a member.
func notAService(ctx context.Context, cl *client.Client, id, verb string, err error) error {
	if id == "" || client.ReasonOf(err) != api.ReasonNotFound {
		return err
	}
	m, lookupErr := cl.Member(ctx, id)
	command := strings.Join([]string{"hearsay", "maint", verb}, " ")
	switch {
	case lookupErr != nil:
		return err
	case m.Self:
		return fmt.Errorf("%q is this host, not a service; for the whole host, run %q without an ID", id, command)
	}
	return fmt.Errorf("%q is a host, not a service of this agent; run %q without an ID on that host, or with --http for its agent", id, command)
}

type drainCmd struct {
	connection
	After string `default:"30s" help:"How long to wait before deregistering the service."`
	ID    string `arg:"" help:"ID of a service registered on this agent."`
}

func (c *drainCmd) Run(t *terminal) error {
	return c.tell(t, "draining: "+c.ID, func(ctx context.Context, cl *client.Client) error {
		return notAService(ctx, cl, c.ID, "on", cl.Drain(ctx, c.ID, c.After))
	})
}
