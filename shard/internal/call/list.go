package call

import (
	"cmp"
	"container/heap"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/shard/internal/field"
	"github.com/hearsay-gossip/hearsay/shard/internal/message"
	"github.com/hearsay-gossip/hearsay/shard/internal/replica"
)

// A listing merges pages. Each page has the keys of some shards within a range, and the next page of those shards starts where that range
// ends, whichever owners answer. A key that exists throughout is therefore in exactly one page.

// The sizes are those of the pages of all shards together, so the memory of a listing does not depend on the number of owners.
const (
	// firstPagesBytes has room for what a program shows on one screen.
	firstPagesBytes = 16 << 10
	// pagesGrowth is by how much each page exceeds the one before, until pagesBytesMax.
	pagesGrowth   = 4
	pagesBytesMax = 2 << 20
	// sortedBytesMax is how much a listing keeps of a page from an owner of release 0.12, of which it needs one for each shard.
	sortedBytesMax = 128 << 10
)

// page has the next items of some shards.
type page struct {
	shards []int
	size   int                  // that was asked for, as if for all shards
	key    string               // of the first item that has not been yielded
	record replica.Record       // likewise
	rest   field.Reader[string] // the items behind that
	half   int                  // the length of the rest at which the next page is fetched
	next   string               // the key at which that starts; empty if there is none
	ahead  chan fetched         // gets the next pages, once their fetch has begun
}

// fetched is the pages that continue another. There are several if its shards now have several owners.
type fetched struct {
	pages []*page
	err   error
}

// pages is a heap, with the lowest key first.
type pages []*page

func (h pages) Len() int           { return len(h) }
func (h pages) Less(a, b int) bool { return h[a].key < h[b].key }
func (h pages) Swap(a, b int)      { h[a], h[b] = h[b], h[a] }
func (h *pages) Push(p any)        { *h = append(*h, p.(*page)) }

func (h *pages) Pop() any {
	last := len(*h) - 1
	(*h)[last], *h = nil, (*h)[:last]
	return nil
}

// listing is one pass through the keys with a prefix.
type listing struct {
	*Caller
	prefix string
	flags  message.Flags
	// askOwner sends a request for some shards to a fixed owner. If it is nil, the listing follows the shards as they move.
	askOwner func(ctx context.Context, q *message.Request, shards []int) (message.Response, error)

	open    pages
	singles chan struct{} // limits the calls for single shards, whose pages are large
}

// List calls yield with the entries whose keys have a prefix and are not before a key, in their order, until that returns false.
func (c *Caller) List(ctx context.Context, prefix, from string, yield func(message.Entry) bool) error {
	return c.listWith(ctx, prefix, from, 0, yield)
}

// ListBare is [Caller.List] for a caller that needs no values. Only an owner of release 0.12 still sends them.
func (c *Caller) ListBare(ctx context.Context, prefix, from string, yield func(message.Entry) bool) error {
	return c.listWith(ctx, prefix, from, message.Bare, yield)
}

// ListUndoubted is [Caller.List] for all entries. It fails with [ErrUnavailable] if silent members may have writes that an owner lacks.
func (c *Caller) ListUndoubted(ctx context.Context, yield func(message.Entry) bool) error {
	return c.listWith(ctx, "", "", message.Undoubted, yield)
}

func (c *Caller) listWith(ctx context.Context, prefix, from string, flags message.Flags, yield func(message.Entry) bool) error {
	var errMerge error
	err := c.scan(ctx, prefix, from, flags, func(key string, record replica.Record) bool {
		var e message.Entry
		e, errMerge = c.resolve(strings.Clone(key), replica.Record(strings.Clone(string(record)))) // the program may keep them
		return errMerge == nil && yield(e)
	})
	return cmp.Or(err, errMerge)
}

// scan is List for the items as the owners have sent them, which share the memory of their pages. flags are those of its requests.
func (c *Caller) scan(ctx context.Context, prefix, from string, flags message.Flags, yield func(string, replica.Record) bool) error {
	if len(prefix) > message.KeyMax {
		return nil
	}
	shards := make([]int, len(c.shards))
	for i := range shards {
		shards[i] = i
	}
	l := &listing{Caller: c, prefix: prefix, flags: flags}
	return l.run(ctx, shards, from, yield)
}

// run calls yield with the items of some shards from a key on, until that returns false.
func (l *listing) run(ctx context.Context, shards []int, from string, yield func(string, replica.Record) bool) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	l.singles = make(chan struct{}, 2*singlesAtOnce)
	if err := l.add(ctx, l.fetch(ctx, shards, from, firstPagesBytes)); err != nil {
		return err
	}
	for len(l.open) > 0 {
		p := l.open[0]
		if !yield(p.key, p.record) {
			return nil
		}
		isDue := len(p.rest.Rest) <= p.half
		if isDue && len(p.shards) > 1 { // an owner of 0.12 has a page for each shard, and a second for each would double the memory
			l.readAhead(ctx, p)
		}
		if p.advance() {
			heap.Fix(&l.open, 0)
			continue
		}
		heap.Pop(&l.open)
		if err := l.finish(ctx, p); err != nil {
			return err
		}
	}
	return nil
}

// advance moves to the next item, and reports whether there is one.
func (p *page) advance() bool {
	if !p.rest.More() {
		return false
	}
	p.key, p.record = p.rest.Text(), replica.Record(p.rest.Text())
	return p.rest.Err == nil
}

// add has the listing merge further pages.
func (l *listing) add(ctx context.Context, f fetched) error {
	if f.err != nil {
		return f.err
	}
	for _, p := range f.pages {
		if p.advance() {
			heap.Push(&l.open, p)
		} else if err := l.finish(ctx, p); err != nil {
			return err
		}
	}
	return nil
}

// finish replaces a page that has no more items by those that continue it.
func (l *listing) finish(ctx context.Context, p *page) error {
	if p.rest.Err != nil || p.next == "" {
		return p.rest.Err
	}
	l.readAhead(ctx, p)
	return l.add(ctx, <-p.ahead)
}

// readAhead begins to fetch what continues a page, unless it has. A listing would otherwise wait for one owner after the other.
func (l *listing) readAhead(ctx context.Context, p *page) {
	if p.ahead != nil || p.next == "" {
		return
	}
	p.ahead = make(chan fetched, 1)
	go func() { p.ahead <- l.fetch(ctx, p.shards, p.next, min(p.size*pagesGrowth, pagesBytesMax)) }()
}

// fetch returns pages that cover some shards from a key on.
func (l *listing) fetch(ctx context.Context, shards []int, from string, size int) (f fetched) {
	var mu sync.Mutex
	keep := func(shards []int, items, next string) {
		mu.Lock()
		defer mu.Unlock()
		f.pages = append(f.pages, &page{shards: shards, size: size, rest: field.Reader[string]{Rest: items}, half: len(items) / 2, next: next})
	}
	ask := l.askOwner
	if ask == nil {
		ask = l.doSpan
	}
	many := func(ctx context.Context, shards []int) error {
		share := size / len(l.shards) * len(shards)
		r, err := ask(ctx, &message.Request{Op: message.Scan, Flags: l.flags, Name: l.prefix, Version: from, Token: uint64(share)}, shards)
		if err == nil {
			keep(shards, r.Value, r.Version)
		}
		return err
	}
	if l.askOwner != nil {
		f.err = many(ctx, shards)
		return f
	}
	f.err = l.span(ctx, shards, spanner{
		many: many,
		one: func(ctx context.Context, shard int) error {
			view := l.Roster.View()
			if l.flags&message.Deletes != 0 && view.Statuses[view.Owner(shard)].Cache {
				return fmt.Errorf("%w, and cannot discard the loads of a cache", hearsay.ErrTooOld)
			}
			l.singles <- struct{}{}
			defer func() { <-l.singles }()
			r, err := l.do(ctx, &message.Request{Op: message.List, Shard: shard, Name: l.prefix, Version: from})
			if err != nil {
				return err
			}
			items, next, err := sortPage(r.Value, r.Version)
			keep([]int{shard}, items, next)
			return err
		},
	})
	return f
}

// sortPage orders the items of a page from an owner of release 0.12. It keeps the first of them, and returns the key at which the
// next page then starts.
func sortPage(unsorted, next string) (_, _ string, _ error) {
	type keyed struct{ key, item string }
	var all []keyed
	in := field.Reader[string]{Rest: unsorted}
	for in.More() {
		start := in.Rest
		key, _ := in.Text(), in.Text()
		all = append(all, keyed{key, start[:len(start)-len(in.Rest)]})
	}
	slices.SortFunc(all, func(a, b keyed) int { return strings.Compare(a.key, b.key) })
	var sorted strings.Builder
	for i, one := range all {
		if i > 0 && sorted.Len()+len(one.item) > sortedBytesMax {
			next = strings.Clone(one.key)
			break
		}
		sorted.WriteString(one.item)
	}
	return sorted.String(), next, in.Err
}
