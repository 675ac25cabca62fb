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
	onChange
	JSON    bool     `name:"json" help:"Print JSON: the tags of each service, or the instances of one."`
	Counts  bool     `help:"Print the counts of instances by status as JSON."`
	Passing bool     `help:"With --exec and NAME: only instances whose checks all pass."`
	Tag     []string `placeholder:"TAG" sep:"none" help:"With --exec and NAME: only instances with this tag."`
	Name    string   `arg:"" optional:"" help:"Show the instances of this service."`
}

func (c *servicesCmd) Run(t *terminal) error {
	switch {
	case (c.Passing || len(c.Tag) > 0) && (c.Exec == "" || c.Name == ""):
		return usagef("--passing and --tag need --exec and the name of a service")
	case c.Exec != "":
		return c.execute(t)
	case c.JSON && !c.Counts:
		answer, err := ask(t, &c.connection, func(ctx context.Context, cl *client.Client) (any, error) {
			if c.Name != "" {
				return cl.Instances(ctx, c.Name)
			}
			return cl.Services(ctx)
		})
		if err != nil {
			return err
		}
		return printJSON(t.stdout, answer)
	case c.Name != "" && !c.Counts:
		return c.instances(t)
	}
	services, err := ask(t, &c.connection, func(ctx context.Context, cl *client.Client) ([]api.ServiceSummary, error) {
		return cl.ServiceSummaries(ctx)
	})
	if err != nil {
		return err
	}
	if c.Counts {
		return printJSON(t.stdout, slices.DeleteFunc(services, func(s api.ServiceSummary) bool {
			return c.Name != "" && !strings.EqualFold(s.Name, c.Name)
		}))
	}
	return table(t.stdout, summaryRows(services))
}

// summaryRows returns the table of all services. The columns of lost and last-resort instances are
// there only if there are any.
func summaryRows(services []api.ServiceSummary) [][]string {
	rows := [][]string{{"SERVICE", "TAGS"}}
	for _, s := range services {
		rows = append(rows, []string{s.Name, brief(strings.Join(s.Tags, ","), tagsMax)})
	}
	for _, column := range []struct {
		head   string
		always bool
		count  func(api.ServiceSummary) int
	}{
		{"PASSING", true, func(s api.ServiceSummary) int { return s.Passing }},
		{"WARNING", true, func(s api.ServiceSummary) int { return s.Warning }},
		{"CRITICAL", true, func(s api.ServiceSummary) int { return s.Critical }},
		{"MAINTENANCE", true, func(s api.ServiceSummary) int { return s.Maintenance }},
		{"LOST", false, func(s api.ServiceSummary) int { return s.Lost }},
		{"LAST RESORT", false, func(s api.ServiceSummary) int { return s.LastResort }},
	} {
		if !column.always && !slices.ContainsFunc(services, func(s api.ServiceSummary) bool { return column.count(s) > 0 }) {
			continue
		}
		rows[0] = append(rows[0], column.head)
		for i, s := range services {
			rows[i+1] = append(rows[i+1], strconv.Itoa(column.count(s)))
		}
	}
	return rows
}

func (c *servicesCmd) instances(t *terminal) error {
	found, err := ask(t, &c.connection, func(ctx context.Context, cl *client.Client) ([]api.ServiceInstance, error) {
		return cl.InstancesNow(ctx, c.Name)
	})
	if err != nil {
		return err
	}
	if len(found) == 0 {
		return fmt.Errorf("service %q has no instances", c.Name)
	}
	return table(t.stdout, instanceRows(found))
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
	rows := [][]string{{"NODE", "SERVICE", "CHECK", "STATUS", "OUTPUT"}}
	for i := range checks {
		k := &checks[i]
		rows = append(rows, []string{k.Node, cmp.Or(k.ServiceID, "-"), k.CheckID, k.Status, brief(cmp.Or(k.Output, k.Notes), outputMax)})
	}
	return t.show(c.JSON, checks, rows)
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
	if err := c.do(t, call); err != nil {
		return err
	}
	return t.println(done)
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
