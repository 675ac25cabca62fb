package demo

import (
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/base/sleep"
	"github.com/hearsay-gossip/hearsay/internal/command/tabular"
)

const (
	// narrateEvery is how often there may be new lines.
	narrateEvery = 250 * time.Millisecond
	// settled is for how long a row gets no more nodes before it is written.
	settled = time.Second
)

// narrate starts the other nodes and writes where the page is, then a line for each thing that
// happens, until the context ends.
func (c *cluster) narrate(ctx context.Context, w io.Writer) error {
	t := tabular.Printer{W: w}
	t.Printf("hearsay demo: %d real nodes on this host. See them, and break something: %s\n", len(c.places), c.page.url())
	began := time.Now()
	whole, err := c.startAll(ctx)
	if ctx.Err() != nil {
		return t.Err // the viewer has ended it
	}
	if err != nil {
		return err
	}
	if _, missing, _ := whole.wait(ctx); len(missing) > 0 {
		return t.Err // the viewer has ended it
	}
	t.Printf("%s  all %d nodes know each other\n", moment(began, time.Now()), len(c.places))
	_, read := c.journal.since(0)
	told := make(map[int]int) // by trail: how many nodes it had when it was written
	rows := newRows()
	toldMove := 0 // the ID of the last one
	for t.Err == nil && sleep.For(ctx, narrateEvery) {
		var fresh []notice
		fresh, read = c.journal.since(read)
		f := c.look(entry{})
		rows.take(fresh, &f, c.find)
		rows.settle(time.Now().Add(-settled), func(r *row) {
			by := c.places[r.first].name
			if others := r.others(); others != "" {
				by += ", and by " + others
			}
			t.Printf("%s  %s %s: noticed by %s\n", moment(began, r.from), c.places[r.about].name, words[r.kind].text, by)
		})
		kept := make(map[int]int)
		for _, a := range c.accounts(func(news *trail) bool {
			kept[news.id] = told[news.id]
			if time.Since(news.changed) > settled {
				kept[news.id] = len(news.steps)
			}
			return kept[news.id] != told[news.id]
		}) {
			t.Printf("%s  %s. %s\n", moment(began, a.began), a.title, strings.Join(a.sentences, " "))
		}
		told = kept
		for _, m := range f.sharded.Moves {
			if m.ID > toldMove {
				toldMove = m.ID
				t.Printf("%s  map %s: %s So far: %s.\n", moment(began, m.Time), mapName, m.Text, f.sharded.Writes)
			}
		}
	}
	return t.Err
}

// moment writes how long after the beginning something was.
func moment(began, at time.Time) string { return fmt.Sprintf("%8.2fs", seconds(began, at)) }
