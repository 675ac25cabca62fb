package main

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/hearsay-gossip/hearsay/client"
	"github.com/hearsay-gossip/hearsay/client/api"
)

type servicesCmd struct {
	connection
	JSON bool   `name:"json" help:"Print JSON."`
	Name string `arg:"" optional:"" help:"Show the instances of this service."`
}

func (c *servicesCmd) Run(t *terminal) error {
	if c.Name != "" {
		return c.instances(t)
	}
	if c.JSON {
		names, err := ask(t, &c.connection, func(ctx context.Context, cl *client.Client) (map[string][]string, error) {
			return cl.Services(ctx)
		})
		if err != nil {
			return err
		}
		return printJSON(t.stdout, names)
	}
	services, err := ask(t, &c.connection, func(ctx context.Context, cl *client.Client) ([]api.ServiceSummary, error) {
		return cl.ServiceSummaries(ctx)
	})
	if err != nil {
		return err
	}
	rows := [][]string{{"SERVICE", "TAGS", "PASSING", "WARNING", "CRITICAL", "MAINTENANCE"}}
	for i := range services {
		s := &services[i]
		row := []string{s.Name, strings.Join(s.Tags, ",")}
		for _, n := range []int{s.Passing, s.Warning, s.Critical, s.Maintenance} {
			row = append(row, strconv.Itoa(n))
		}
		rows = append(rows, row)
	}
	return table(t.stdout, rows)
}

func (c *servicesCmd) instances(t *terminal) error {
	found, err := ask(t, &c.connection, func(ctx context.Context, cl *client.Client) ([]api.ServiceEntry, error) {
		return cl.Instances(ctx, c.Name)
	})
	if err != nil {
		return err
	}
	if c.JSON {
		return printJSON(t.stdout, found)
	}
	if len(found) == 0 {
		return fmt.Errorf("service %q has no instances", c.Name)
	}
	held, err := c.held(t)
	if err != nil {
		return err
	}
	rows := [][]string{{"NODE", "ID", "ADDRESS", "TAGS", "STATUS", "REASON"}}
	for i := range found {
		e := &found[i]
		status, reason := worst(e.Checks)
		if held[[2]string{e.Node.Node, e.Service.ID}] {
			reason = "most instances failed at once: this is the status from before"
		}
		address := cmp.Or(e.Service.Address, e.Node.Address)
		if e.Service.Port != 0 {
			address = net.JoinHostPort(address, strconv.Itoa(e.Service.Port))
		}
		rows = append(rows, []string{e.Node.Node, e.Service.ID, address, strings.Join(e.Service.Tags, ","), status, reason})
	}
	return table(t.stdout, rows)
}

// held returns the instances, by node and ID, whose status the agent holds at what it was before
// most instances failed together.
func (c *servicesCmd) held(t *terminal) (map[[2]string]bool, error) {
	all, err := ask(t, &c.connection, func(ctx context.Context, cl *client.Client) ([]api.ServiceInstance, error) {
		return cl.InstancesNow(ctx, c.Name)
	})
	held := make(map[[2]string]bool)
	for i := range all {
		if all[i].Held {
			held[[2]string{all[i].Node, all[i].ID}] = true
		}
	}
	return held, err
}

// severity orders the statuses of checks.
var severity = map[string]int{"passing": 0, "warning": 1, "critical": 2}

// worst returns the status of an instance, and which check has it.
func worst(checks []api.HealthCheck) (status, reason string) {
	status = "passing"
	for _, k := range checks {
		if k.Type == "maintenance" {
			return "maintenance", k.Notes
		}
		if severity[k.Status] > severity[status] {
			status, reason = k.Status, k.Name+": "+brief(cmp.Or(k.Output, k.Notes))
		}
	}
	return status, reason
}

// briefMax is how much of an output fits into a line of a table.
const briefMax = 80

// brief returns the beginning of the first line of a text.
func brief(text string) string {
	line, _, more := strings.Cut(strings.TrimSpace(text), "\n")
	if runes := []rune(line); len(runes) > briefMax {
		line, more = string(runes[:briefMax]), true
	}
	if more {
		line += " …"
	}
	return line
}

type checksCmd struct {
	connection
	JSON   bool   `name:"json" help:"Print JSON."`
	Status string `enum:"any,passing,warning,critical" default:"any" help:"Only checks with this status: ${enum}."`
	Node   string `placeholder:"MEMBER" help:"Only checks of this node: a name or an ID."`
}

func (c *checksCmd) Run(t *terminal) error {
	checks, err := ask(t, &c.connection, func(ctx context.Context, cl *client.Client) ([]api.HealthCheck, error) {
		checks, err := cl.Checks(ctx, c.Status)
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
	})
	if err != nil {
		return err
	}
	if c.JSON {
		return printJSON(t.stdout, checks)
	}
	rows := [][]string{{"NODE", "SERVICE", "CHECK", "STATUS", "OUTPUT"}}
	for i := range checks {
		k := &checks[i]
		rows = append(rows, []string{k.Node, cmp.Or(k.ServiceID, "-"), k.CheckID, k.Status, brief(cmp.Or(k.Output, k.Notes))})
	}
	return table(t.stdout, rows)
}

type deregisterCmd struct {
	connection
	ID string `arg:"" help:"ID of a service of this agent."`
}

func (c *deregisterCmd) Run(t *terminal) error {
	return c.tell(t, "deregistered: "+c.ID, func(ctx context.Context, cl *client.Client) error { return cl.Deregister(ctx, c.ID) })
}

// tell makes a request to the agent, and prints done if it succeeds.
func (c *connection) tell(t *terminal, done string, call func(context.Context, *client.Client) error) error {
	_, err := ask(t, c, func(ctx context.Context, cl *client.Client) (struct{}, error) { return struct{}{}, call(ctx, cl) })
	if err == nil {
		_, err = fmt.Fprintln(t.stdout, escape(done))
	}
	return err
}

type maintCmd struct {
	On    maintOnCmd  `cmd:"" help:"Hide a service, or all services of this node, from clients."`
	Off   maintOffCmd `cmd:"" help:"End the maintenance."`
	Drain drainCmd    `cmd:"" help:"Hide a service from clients, and deregister it after a while."`
}

type maintOnCmd struct {
	connection
	Reason string `placeholder:"TEXT" help:"Reason to show to others."`
	ID     string `arg:"" optional:"" help:"ID of a service of this agent (default: all of the node)."`
}

func (c *maintOnCmd) Run(t *terminal) error {
	return c.tell(t, "in maintenance: "+cmp.Or(c.ID, "this node"), func(ctx context.Context, cl *client.Client) error {
		return cl.Maintain(ctx, c.ID, true, c.Reason)
	})
}

type maintOffCmd struct {
	connection
	ID string `arg:"" optional:"" help:"ID of a service of this agent (default: the node itself)."`
}

func (c *maintOffCmd) Run(t *terminal) error {
	return c.tell(t, "out of maintenance: "+cmp.Or(c.ID, "this node"), func(ctx context.Context, cl *client.Client) error {
		return cl.Maintain(ctx, c.ID, false, "")
	})
}

type drainCmd struct {
	connection
	After string `default:"30s" help:"How long it stays registered."`
	ID    string `arg:"" help:"ID of a service of this agent."`
}

func (c *drainCmd) Run(t *terminal) error {
	return c.tell(t, "draining: "+c.ID, func(ctx context.Context, cl *client.Client) error { return cl.Drain(ctx, c.ID, c.After) })
}
