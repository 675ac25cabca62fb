package main

import (
	"context"
	"sync"

	"github.com/hearsay-gossip/hearsay/client"
	"github.com/hearsay-gossip/hearsay/internal/base/sleep"
)

type mapDeleteCmd struct {
	connection
	Recurse bool `xor:"condition" help:"Delete all keys that begin with KEY, and print how many there were."`
	All     bool `xor:"condition" help:"Delete all keys of the map, and print how many there were."`
	ifMatch
	namedMap
	Key string `arg:"" optional:""`
}

func (c *mapDeleteCmd) Run(t *terminal) error {
	terms, err := c.terms()
	switch {
	case err != nil:
		return err
	case c.All && c.Key != "":
		return usagef("--all takes no key; to delete the keys with a prefix, use --recurse")
	case !c.All && c.Key == "": // an unset variable must not clear the map
		return usagef("the key is empty; to delete all keys of the map, use --all")
	case c.All || c.Recurse:
		return c.deleteMany(t)
	}
	return unanswered(c.do(t, func(ctx context.Context, cl *client.Client) error { return cl.Map(c.Name).Delete(ctx, c.Key, terms) }))
}

func (c *mapDeleteCmd) deleteMany(t *terminal) error {
	deleted := 0
	err := c.transfer(t, func(ctx context.Context, cl *client.Client, p *progress) (err error) {
		defer renewWhileAlive(ctx, cl, p)()
		if c.All {
			deleted, err = cl.Map(c.Name).Clear(ctx)
		} else {
			deleted, err = cl.Map(c.Name).DeleteAll(ctx, c.Key)
		}
		return err
	})
	switch {
	case err != nil && deleted > 0:
		return incompleteAfter("deletion", deleted, err)
	case err != nil:
		return unanswered(err)
	}
	return t.println("deleted " + counted(deleted, "key"))
}

// renewWhileAlive lets a request take any time while the agent answers others, until stop is called. It is for a request
// that transfers no data while it works, and which the agent itself ends if it stalls.
func renewWhileAlive(ctx context.Context, cl *client.Client, p *progress) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var prober sync.WaitGroup
	prober.Go(func() {
		for sleep.For(ctx, p.limit/3) {
			if cl.Alive(ctx) == nil {
				p.renew()
			}
		}
	})
	return func() {
		cancel()
		prober.Wait()
	}
}
