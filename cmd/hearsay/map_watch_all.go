package main

import (
	"context"
	"errors"
	"iter"
	"maps"
	"slices"

	"github.com/hearsay-gossip/hearsay/client"
	"github.com/hearsay-gossip/hearsay/client/api"
)

// watchAll is the command with --recurse.
func (c *mapWatchCmd) watchAll(t *terminal, m client.Map) error {
	watch := func(ctx context.Context) iter.Seq2[api.MapChange, error] {
		return warnOfOutages(t, m.WatchAll(ctx, c.Key))
	}
	if c.Exec != "" {
		return c.executeForAll(t, m, watch)
	}
	count, printed := 0, printedKeys{etags: map[string]string{}}
	reopen := func(ctx context.Context) iter.Seq2[api.MapChange, error] {
		printed.beginAgain()
		return watch(ctx)
	}
	for change, err := range follow(t, new(patience), reopen) {
		if err != nil {
			return err
		}
		for _, news := range printed.news(change) {
			if err := c.printChange(t, &news); err != nil {
				return err
			}
			if news.Current {
				continue
			}
			count++
			if count == c.Count {
				return nil
			}
		}
	}
	return nil
}

// warnOfOutages turns the errors after which a watch goes on into warnings.
func warnOfOutages(t *terminal, changes iter.Seq2[api.MapChange, error]) iter.Seq2[api.MapChange, error] {
	return func(yield func(api.MapChange, error) bool) {
		for change, err := range changes {
			if errors.Is(err, client.ErrOutage) {
				t.warn(err.Error())
			} else if !yield(change, err) {
				return
			}
		}
	}
}

func (c *mapWatchCmd) printChange(t *terminal, change *api.MapChange) error {
	switch {
	case c.JSON:
		return printLine(t.stdout, change)
	case change.Current:
		return nil
	case change.Removed:
		return t.println(string(change.Key) + "  -- removed")
	}
	return t.println(string(change.Key) + "  " + shown(&change.Value))
}

// executeForAll runs the program with the whole listing. Changes only say when to read that again.
func (c *mapWatchCmd) executeForAll(t *terminal, m client.Map, watch func(context.Context) iter.Seq2[api.MapChange, error]) error {
	program := onChange{Exec: c.Exec, ExecTimeout: c.ExecTimeout}
	return program.run(t, &c.connection, watched{
		hints: hintsOf(watch, func(*api.MapChange) (uint64, bool) { return 0, true }),
		read: func(ctx context.Context) (state, essence any, err error) {
			entries := []api.MapEntry{}
			for e, err := range m.All(ctx, c.Key) {
				if err != nil {
					return nil, nil, err
				}
				entries = append(entries, e)
			}
			return entries, entries, nil
		},
	}, c.Count)
}

// printedKeys makes the streams of a watch read as one, although each of them begins with all present entries.
type printedKeys struct {
	etags      map[string]string // of the keys that exist according to the output
	unseen     map[string]string // those of them that the present stream has not had; nil once it is current
	wasCurrent bool
}

func (p *printedKeys) beginAgain() { p.unseen = maps.Clone(p.etags) }

// news returns what to print for a change. That includes the keys that were removed between two streams.
func (p *printedKeys) news(change api.MapChange) (news []api.MapChange) {
	if change.Current {
		for _, key := range slices.Sorted(maps.Keys(p.unseen)) {
			delete(p.etags, key)
			news = append(news, api.MapChange{Key: api.Bytes(key), Removed: true})
		}
		if !p.wasCurrent {
			news = append(news, change)
		}
		p.unseen, p.wasCurrent = nil, true
		return news
	}
	key := string(change.Key)
	delete(p.unseen, key)
	if p.etags[key] == change.ETag { // both are empty for a removed key that was never printed
		return nil
	}
	p.etags[key] = change.ETag
	if change.Removed {
		delete(p.etags, key)
	}
	return []api.MapChange{change}
}
