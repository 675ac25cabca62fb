package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"iter"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/hearsay-gossip/hearsay/client"
	"github.com/hearsay-gossip/hearsay/client/api"
)

// onChange holds the flags of the commands that can run a program for each change.
type onChange struct {
	Exec        string        `placeholder:"COMMAND" help:"Run a program immediately and after each change, until interrupted. The program receives the current state on standard input, in the JSON format of Consul's watches. To use a shell, write sh -c '…'. Quotes work as in sh, also on Windows, where a path with a double backslash needs single quotes."`
	ExecTimeout time.Duration `placeholder:"TIME" help:"Stop the --exec program if it runs for longer than this (default: no limit)."`
}

// watched is a part of an agent's state.
type watched struct {
	// hints has an element whenever the state may have changed, and after each new connection.
	hints func(context.Context) iter.Seq2[uint64, error]
	// read returns the state, and what of it counts as a change. That leaves out indexes, since they
	// also grow when the agent restarts.
	read func(context.Context) (state, essence any, err error)
}

// hintsOf turns the events of a stream into hints, each with its index.
func hintsOf[T any](open func(context.Context) iter.Seq2[T, error], hint func(*T) (uint64, bool)) func(context.Context) iter.Seq2[uint64, error] {
	return func(ctx context.Context) iter.Seq2[uint64, error] {
		return func(yield func(uint64, error) bool) {
			for e, err := range open(ctx) {
				if index, is := hint(&e); (is || err != nil) && !yield(index, err) {
					return
				}
			}
		}
	}
}

// run runs the program for the present state, and again whenever that differs. Changes during a run
// lead to one more run, with the last state. It stops after most runs, unless that is 0.
func (c *onChange) run(t *terminal, conn *connection, w watched, most int) error {
	t, release := untilHangup(t)
	defer release()
	h, err := newHandler(t, c.Exec, c.ExecTimeout)
	if err = errors.Join(atLeast("exec-timeout", c.ExecTimeout, 0), err); err != nil {
		return err
	}
	h.behind = func() string { return "later changes" }
	ctx, cancel := context.WithCancel(t.ctx)
	hints, failed := make(chan uint64, 1), make(chan error, 1)
	var p patience
	var reader sync.WaitGroup
	reader.Go(func() { failed <- w.latestHints(t.with(ctx), &p, hints) })
	defer reader.Wait()
	defer cancel()
	var index uint64
	var before []byte
	for runs := 0; most == 0 || runs < most; {
		select {
		case hint := <-hints:
			index = max(index, hint)
		case err := <-failed: // nil after an interrupt
			return err
		}
		var input, essence []byte
		err := persist(t, &p, conn.Timeout, func(ctx context.Context) (err error) {
			input, essence, err = w.encode(ctx)
			return err
		})
		switch {
		case err != nil, t.ctx.Err() != nil:
			return err
		case !bytes.Equal(essence, before):
			before, runs = essence, runs+1
			if err := h.run(t.ctx, []string{"CONSUL_INDEX=" + strconv.FormatUint(index, 10)}, input); err != nil && t.ctx.Err() == nil {
				t.warnf("%s: %s", h.command[0], err)
			}
		}
	}
	return nil
}

// latestHints follows the hints, also while the program runs, and keeps the last one in latest.
func (w watched) latestHints(t *terminal, p *patience, latest chan uint64) error {
	for index, err := range follow(t, p, w.hints) {
		if err != nil {
			return err
		}
		select {
		case <-latest:
		default:
		}
		latest <- index
	}
	return nil
}

func (w watched) encode(ctx context.Context) (input, essence []byte, err error) {
	state, counts, err := w.read(ctx)
	input, _ = json.Marshal(state) // cannot fail: both were decoded from JSON
	essence, _ = json.Marshal(counts)
	return append(input, '\n'), essence, err
}

// execute gives the program a key or null, or with a prefix a list of keys.
func (c *kvWatchCmd) execute(t *terminal, cl *client.Client, watch func(context.Context, string) iter.Seq2[api.Change, error]) error {
	if c.JSON {
		return usagef("want --exec or --json, not both")
	}
	return c.run(t, &c.connection, watched{
		hints: hintsOf(func(ctx context.Context) iter.Seq2[api.Change, error] { return watch(ctx, c.Start) },
			func(change *api.Change) (uint64, bool) { return change.Revision, change.Kind != api.ChangeResync }),
		read: func(ctx context.Context) (state, essence any, err error) {
			if c.Exact {
				pair, err := cl.Pair(ctx, c.Start)
				if client.ReasonOf(err) == api.ReasonUnknownKey {
					return nil, nil, nil
				}
				return pair, entryOf(&pair), err
			}
			pairs, err := cl.Pairs(ctx, c.Start)
			entries := make([]kvEntry, len(pairs))
			for i := range pairs {
				entries[i] = entryOf(&pairs[i])
			}
			return append([]api.KVPair{}, pairs...), entries, err
		},
	}, c.Count)
}

// execute gives the program the instances of a service, or the tags of all services.
func (c *servicesCmd) execute(t *terminal) error {
	if c.JSON || c.Counts {
		return usagef("want --exec, or --json or --counts, not both")
	}
	cl, err := c.client(t)
	if err != nil {
		return err
	}
	return c.run(t, &c.connection, watched{
		hints: hintsOf(cl.ServiceNews, func(n *api.ServiceNews) (uint64, bool) {
			return n.Index, n.Kind == api.ChangeCurrent || n.Kind == api.NewsService && (c.Name == "" || strings.EqualFold(n.Service, c.Name))
		}),
		read: func(ctx context.Context) (state, essence any, err error) {
			if c.Name == "" {
				tags, err := cl.Services(ctx)
				return tags, tags, err
			}
			all, err := cl.Instances(ctx, c.Name)
			found := append([]api.ServiceEntry{}, slices.DeleteFunc(all, c.unwanted)...)
			return found, essenceOf(found), err
		},
	}, 0)
}

func (c *servicesCmd) unwanted(e api.ServiceEntry) bool {
	lacks := func(tag string) bool {
		return !slices.ContainsFunc(e.Service.Tags, func(has string) bool { return strings.EqualFold(has, tag) })
	}
	return slices.ContainsFunc(c.Tag, lacks) || c.Passing && slices.ContainsFunc(e.Checks, func(k api.HealthCheck) bool { return k.Status != "passing" })
}

// essenceOf returns instances without indexes, and of their checks only the status.
func essenceOf(found []api.ServiceEntry) (essence []any) {
	for _, e := range found {
		e.Node.CreateIndex, e.Node.ModifyIndex, e.Service.CreateIndex, e.Service.ModifyIndex = 0, 0, 0, 0
		essence = append(essence, e.Node, e.Service)
		for i := range e.Checks {
			essence = append(essence, e.Checks[i].CheckID, e.Checks[i].Status)
		}
	}
	return essence
}
