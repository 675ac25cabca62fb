package main

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay/client"
	"github.com/hearsay-gossip/hearsay/client/api"
)

type storedQueryCmd struct {
	Create  storedQueryCreateCmd  `cmd:"" help:"Create a prepared query, and print its ID."`
	List    storedQueryListCmd    `cmd:"" help:"List the prepared queries."`
	Explain storedQueryExplainCmd `cmd:"" help:"Show which prepared query matches a name, and which instances it returns."`
	Delete  storedQueryDeleteCmd  `cmd:"" help:"Delete a prepared query."`
}

type storedQueryCreateCmd struct {
	connection
	Service     string            `placeholder:"NAME" help:"Service to look up (default: the name of the query; for a template, the rest of the name after the prefix)."`
	Tag         []string          `placeholder:"TAG" sep:"none" help:"Tag that instances must have. Use !TAG to exclude instances with that tag."`
	NodeMeta    map[string]string `placeholder:"KEY=VALUE" mapsep:"none" help:"Metadata that an instance's node must have, such as zone=a."`
	ServiceMeta map[string]string `placeholder:"KEY=VALUE" mapsep:"none" help:"Metadata that instances must have."`
	OnlyPassing bool              `help:"Exclude instances whose status is warning."`
	Near        string            `placeholder:"NODE" help:"Sort instances by their distance from this node. Use _agent for the agent that handles the request, or _ip for the client."`
	TTL         time.Duration     `name:"ttl" placeholder:"DURATION" help:"How long DNS clients may cache the response."`
	Nearest     int               `placeholder:"N" help:"If no instance is healthy, try the N nearest datacenters."`
	Failover    []string          `placeholder:"DATACENTER" help:"Datacenters to fail over to, in order, after any that --nearest selects."`
	Template    bool              `help:"Create a template, which matches every name that has the query's name as a prefix. The prefix may be empty."`
	Regexp      string            `placeholder:"RE" help:"Regular expression that a template matches against the name that a client looks up."`
	Name        string            `arg:"" help:"Name of the query, as in NAME.query.consul."`
}

func (c *storedQueryCreateCmd) Run(t *terminal) error {
	q := api.StoredQuery{Name: c.Name, Service: api.ServiceQuery{
		Service: cmp.Or(c.Service, c.Name), Tags: c.Tag, NodeMeta: c.NodeMeta, ServiceMeta: c.ServiceMeta, OnlyPassing: c.OnlyPassing, Near: c.Near,
		Failover: api.QueryFailover{NearestN: c.Nearest, Datacenters: list(c.Failover)},
	}}
	if c.TTL != 0 {
		q.DNS.TTL = c.TTL.String()
	}
	if c.Template {
		q.Template = api.QueryTemplate{Type: api.NamePrefixMatch, Regexp: c.Regexp, RemoveEmptyTags: true}
		q.Service.Service = cmp.Or(c.Service, "${name.suffix}")
	} else if c.Regexp != "" {
		return usagef("--regexp needs --template")
	}
	id, err := ask(t, &c.connection, func(ctx context.Context, cl *client.Client) (string, error) { return cl.CreateStoredQuery(ctx, q) })
	if err != nil {
		return err
	}
	return t.println(id)
}

type storedQueryListCmd struct{ reading }

func (c *storedQueryListCmd) Run(t *terminal) error {
	return showTable(t, c.reading, method((*client.Client).StoredQueries), queryRows)
}

func queryRows(all []api.StoredQuery) [][]string {
	slices.SortStableFunc(all, func(a, b api.StoredQuery) int { return strings.Compare(a.Name, b.Name) })
	rows := [][]string{{"NAME", "ID", "SERVICE", "FILTER", "FAILOVER"}}
	for i := range all {
		q := &all[i]
		rows = append(rows, []string{queryName(q), q.ID, q.Service.Service, queryFilter(&q.Service), queryFailover(q.Service.Failover)})
	}
	return rows
}

func queryName(q *api.StoredQuery) string {
	if q.Template.Type != "" {
		return q.Name + "*"
	}
	return cmp.Or(q.Name, "-")
}

func queryFilter(s *api.ServiceQuery) string {
	words := slices.Clone(s.Tags)
	for _, meta := range []map[string]string{s.NodeMeta, s.ServiceMeta} {
		for _, key := range slices.Sorted(maps.Keys(meta)) {
			words = append(words, key+"="+meta[key])
		}
	}
	if s.OnlyPassing {
		words = append(words, "only passing")
	}
	return cmp.Or(strings.Join(words, ", "), "-")
}

func queryFailover(f api.QueryFailover) string {
	words := f.Datacenters
	if f.NearestN > 0 {
		words = slices.Concat([]string{"nearest " + strconv.Itoa(f.NearestN)}, words)
	}
	return cmp.Or(strings.Join(words, ", "), "-")
}

type storedQueryExplainCmd struct {
	connection
	JSON bool   `name:"json" help:"Print the query as JSON, and do not run it."`
	Name string `arg:"" help:"The name that a client would look up, or the ID of a query."`
}

func (c *storedQueryExplainCmd) Run(t *terminal) error {
	return show(t, reading{c.connection, c.JSON}, func(ctx context.Context, cl *client.Client) (api.StoredQuery, error) {
		return cl.ExplainStoredQuery(ctx, c.Name)
	}, c.execute)
}

// execute prints a query, and what it finds.
func (c *storedQueryExplainCmd) execute(t *terminal, q api.StoredQuery) error {
	rows := [][]string{
		{"query", queryName(&q)},
		{"id", q.ID},
		{"service", q.Service.Service},
		{"filter", queryFilter(&q.Service)},
		{"near", cmp.Or(q.Service.Near, "-")},
		{"failover", queryFailover(q.Service.Failover)},
		{"ttl", cmp.Or(q.DNS.TTL, "-")},
	}
	found, failure := ask(t, &c.connection, func(ctx context.Context, cl *client.Client) (api.QueryResult, error) {
		return cl.ExecuteStoredQuery(ctx, c.Name)
	})
	if failure == nil {
		rows = append(rows, []string{"found", fmt.Sprintf("%s in %s, after %s", counted(len(found.Nodes), "instance"), found.Datacenter, counted(found.Failovers, "failover"))})
	}
	for i := range found.Nodes {
		e := &found.Nodes[i]
		rows = append(rows, []string{"instance", net.JoinHostPort(cmp.Or(e.Service.Address, e.Node.Address), strconv.Itoa(e.Service.Port)) + " on " + e.Node.Node})
	}
	return cmp.Or(table(t.stdout, rows), failure)
}

type storedQueryDeleteCmd struct {
	connection
	Name string `arg:"" help:"Name or ID of the query."`
}

func (c *storedQueryDeleteCmd) Run(t *terminal) error {
	return c.do(t, func(ctx context.Context, cl *client.Client) error {
		all, err := cl.StoredQueries(ctx)
		if err != nil {
			return err
		}
		at := slices.IndexFunc(all, func(q api.StoredQuery) bool {
			return strings.EqualFold(q.ID, c.Name) || strings.EqualFold(q.Name, c.Name) && (q.Name != "" || q.Template.Type != "")
		})
		if at < 0 {
			return fmt.Errorf("no prepared query has the name or ID %q", c.Name)
		}
		return cl.DeleteStoredQuery(ctx, all[at].ID)
	})
}
