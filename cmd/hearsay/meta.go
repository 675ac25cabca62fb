package main

import (
	"context"
	"fmt"

	"github.com/hearsay-gossip/hearsay/client"
	"github.com/hearsay-gossip/hearsay/client/api"
)

type metaCmd struct {
	List   metaListCmd   `cmd:"" help:"List keys and values."`
	Get    metaGetCmd    `cmd:"" help:"Print the value of a key."`
	Set    metaSetCmd    `cmd:"" help:"Set a key in this agent's metadata."`
	Delete metaDeleteCmd `cmd:"" help:"Delete a key from this agent's metadata."`
}

// owner says whose metadata is read.
type owner struct {
	Of   string `placeholder:"MEMBER" help:"Name or ID of the member (default: the agent itself)."`
	Last bool   `help:"With --of, show the last known metadata even if the member is dead."`
}

func (o *owner) entries(ctx context.Context, cl *client.Client) ([]api.MetaEntry, error) {
	switch {
	case o.Of == "":
		return cl.Meta(ctx)
	case o.Last:
		return cl.LastMetaOf(ctx, o.Of)
	}
	return cl.MetaOf(ctx, o.Of)
}

type metaListCmd struct {
	connection
	owner
	JSON bool `name:"json" help:"Print JSON."`
}

func (c *metaListCmd) Run(t *terminal) error {
	return showTable(t, reading{c.connection, c.JSON}, c.entries, func(entries []api.MetaEntry) [][]string {
		rows := [][]string{{"KEY", "VALUE"}}
		for _, e := range entries {
			rows = append(rows, []string{e.Key, string(e.Value)})
		}
		return rows
	})
}

type metaGetCmd struct {
	connection
	owner
	JSON bool   `name:"json" xor:"form" help:"Print JSON."`
	Raw  bool   `xor:"form" help:"Print the bytes as they are, without escapes or a final newline."`
	Key  string `arg:""`
}

func (c *metaGetCmd) Run(t *terminal) error {
	return show(t, reading{c.connection, c.JSON}, c.find, func(t *terminal, entry api.MetaEntry) error {
		if c.Raw {
			return t.printf("%s", []byte(entry.Value))
		}
		return t.println(string(entry.Value))
	})
}

func (c *metaGetCmd) find(ctx context.Context, cl *client.Client) (api.MetaEntry, error) {
	if c.Of == "" {
		value, err := cl.MetaValue(ctx, c.Key)
		return api.MetaEntry{Key: c.Key, Value: value}, err
	}
	entries, err := c.entries(ctx, cl)
	if err != nil {
		return api.MetaEntry{}, err
	}
	for _, e := range entries {
		if e.Key == c.Key {
			return e, nil
		}
	}
	return api.MetaEntry{}, fmt.Errorf("member %q has no key %q", c.Of, c.Key)
}

type metaSetCmd struct {
	connection
	File  string `placeholder:"FILE" help:"Read the value from a file."`
	Key   string `arg:""`
	Value source `arg:"" optional:"" help:"The value, or - to read it from standard input. To store a literal dash, write -- -."`
}

// valueMax is more than an agent takes, so that the agent refuses values that are too large.
const valueMax = 1 << 17

func (c *metaSetCmd) Run(t *terminal) error {
	if !c.Value.given && c.File == "" {
		return usagef("want a value, - for standard input, or --file")
	}
	value, err := c.Value.read(t, c.File, valueMax)
	if err != nil {
		return err
	}
	return c.connection.write(t, func(ctx context.Context, cl *client.Client) (api.WriteReport, error) {
		return cl.SetMeta(ctx, c.Key, value)
	})
}

type metaDeleteCmd struct {
	connection
	Key string `arg:""`
}

func (c *metaDeleteCmd) Run(t *terminal) error {
	return c.connection.write(t, func(ctx context.Context, cl *client.Client) (api.WriteReport, error) {
		return cl.DeleteMeta(ctx, c.Key)
	})
}

// write changes metadata, and warns if a restart of the agent will undo the change.
func (c *connection) write(t *terminal, call func(context.Context, *client.Client) (api.WriteReport, error)) error {
	report, err := ask(t, c, call)
	if err == nil && report.Problem != "" {
		t.warn(report.Problem)
	}
	return err
}
