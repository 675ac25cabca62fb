package main

import (
	"context"
	"errors"
	"iter"
	"maps"
	"slices"
	"sync"

	"github.com/hearsay-gossip/hearsay/client"
	"github.com/hearsay-gossip/hearsay/client/api"
)

// watchAll is the command with --recurse.
func (c *mapWatchCmd) watchAll(t *terminal, m client.Map) error {
	watch := func(ctx context.Context) iter.Seq2[api.MapChange, error] {
		return warnOfOutages(t, m.WatchAll(ctx, c.Key))
	}
	if c.Exec != "" {
		return c.executeForAll(t, watch)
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

// executeForAll runs the program with all entries, which it keeps from the changes.
func (c *mapWatchCmd) executeForAll(t *terminal, watch func(context.Context) iter.Seq2[api.MapChange, error]) error {
	var kept keptEntries
	reopen := func(ctx context.Context) iter.Seq2[api.MapChange, error] {
		kept.beginAgain()
		return watch(ctx)
	}
	program := onChange{Exec: c.Exec, ExecTimeout: c.ExecTimeout}
	return program.run(t, &c.connection, watched{
		hints: hintsOf(reopen, func(change *api.MapChange) (uint64, bool) { return 0, kept.apply(change) }),
		read: func(context.Context) (state, essence any, err error) {
			entries := kept.sorted()
			return entries, entries, nil
		},
	}, c.Count)
}

// keptEntries is a copy of the entries of a watch. It is safe for concurrent use.
type keptEntries struct {
	mu       sync.Mutex
	current  map[string]api.MapEntry
	arriving map[string]api.MapEntry // those of a stream that is not yet current; otherwise nil
}

func (k *keptEntries) beginAgain() {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.arriving = map[string]api.MapEntry{}
}

// apply notes a change, and reports whether its stream is current.
func (k *keptEntries) apply(change *api.MapChange) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	entries := k.current
	if k.arriving != nil {
		entries = k.arriving
	}
	switch {
	case change.Key == nil && !change.Current: // it has come with an error
	case change.Current:
		k.current, k.arriving = entries, nil
	case change.Removed:
		delete(entries, string(change.Key))
	default:
		entries[string(change.Key)] = api.MapEntry{Key: change.Key, Value: change.Value, Expires: change.Expires, ETag: change.ETag}
	}
	return k.arriving == nil
}

// sorted returns the entries of the last stream that was current, in the order of their keys.
func (k *keptEntries) sorted() []api.MapEntry {
	k.mu.Lock()
	entries := slices.AppendSeq([]api.MapEntry{}, maps.Values(k.current))
	k.mu.Unlock()
	slices.SortFunc(entries, byKey)
	return entries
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
