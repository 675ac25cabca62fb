package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"os"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay/client"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/maps"
)

type mapImportCmd struct {
	connection
	TTL  *time.Duration `name:"ttl" type:"ttl" placeholder:"TIME" help:"Time after which the entries without an expiry expire, or never (default: the TTL of the map, but permanent keys of a listing stay permanent)."`
	JSON bool           `name:"json" help:"Print JSON."`
	namedMap
	File source `arg:"" optional:"" help:"The file to read (default: standard input)."`
}

// Help is shown below the line of the command.
func (mapImportCmd) Help() string {
	return `Reads the output of "map list --json", or lines such as {"key": "a", "value": "b"}, which may be compressed with gzip. ` +
		"Entries keep their expiry times, and those that have expired are left out. Other keys stay as they are.\n\n" +
		"The command writes while it reads. It stops at the first bad line, and says how many keys it has written before. " +
		"It also fails if a listing lacks its end. If an import is interrupted, run it again."
}

func (c *mapImportCmd) Run(t *terminal) error {
	ttl, err := mapTTL(c.TTL)
	if err != nil {
		return err
	}
	input, err := c.open(t)
	if err != nil {
		return err
	}
	defer input.Close()
	defer context.AfterFunc(t.ctx, func() { _ = input.Close() })() // an interrupt ends the wait for input

	meter, read, written := newKeyMeter(t, "imported", 0), 0, 0
	err = c.transfer(t, func(ctx context.Context, cl *client.Client, p *progress) (err error) {
		written, err = cl.Map(c.Name).OnProgress(meter.add).PutAll(ctx, entriesIn(&pacedInput{input, p}, &read), ttl)
		return err
	})
	meter.end()
	_, isBadLine := errors.AsType[*maps.LineError](err)
	switch {
	case err != nil && t.ctx.Err() != nil:
		return fmt.Errorf("the import was interrupted after at least %s; run it again", counted(written, "key"))
	case errors.Is(err, maps.ErrNoJSON):
		return fmt.Errorf("%w, so the command that makes it may have failed; to import no keys, write []", err)
	case isBadLine:
		return fmt.Errorf("%w; imported %s before it", err, counted(written, "key"))
	case err != nil && written > 0:
		return incompleteAfter("import", written, err)
	case err != nil:
		return unanswered(err)
	}
	return mapWriteResult{Keys: written, Expired: read - written}.print(t, "imported", c.JSON)
}

// incompleteAfter returns the error of a job that has failed after some keys. What err says of its effect holds only for the last request.
func incompleteAfter(job string, keys int, err error) error {
	return fmt.Errorf("the %s is incomplete after at least %s, and can be repeated; its last request has failed: %w", job, counted(keys, "key"), err)
}

func (c *mapImportCmd) open(t *terminal) (io.ReadCloser, error) {
	if c.File.given && !c.File.stdin {
		return os.Open(strings.TrimPrefix(c.File.text, "@"))
	}
	if file, isFile := t.stdin.(*os.File); isFile && isTerminal(file) && !c.File.given {
		return nil, usagef("nothing to import: name a file, or redirect the input")
	}
	return piped(func(w io.Writer) error { // unlike standard input, a pipe can be closed during a read
		_, err := io.Copy(w, t.stdin)
		return err
	}), nil
}

// entriesIn yields the entries of a batch that may be compressed, and counts them.
func entriesIn(input io.Reader, count *int) iter.Seq2[api.MapEntry, error] {
	return func(yield func(api.MapEntry, error) bool) {
		text, err := maps.Unpack(input)
		if err != nil {
			yield(api.MapEntry{}, err)
			return
		}
		for e, err := range maps.ReadLines(text) {
			if errors.Is(err, io.ErrUnexpectedEOF) { // of gzip, and no sign of an agent that is gone
				err = errors.New("the compressed input is truncated")
			}
			if !yield(maps.EntryOf(e), err) {
				return
			}
			*count++
		}
	}
}
