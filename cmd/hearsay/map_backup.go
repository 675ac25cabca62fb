package main

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay/client"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/maps"
	"github.com/hearsay-gossip/hearsay/internal/command/spool"
	"github.com/hearsay-gossip/hearsay/shard"
)

type mapBackupCmd struct {
	localConnection
	namedMap
	File string `arg:"" optional:"" help:"The file to write, compressed if its name ends in .gz (default: standard output)."`
}

// Help is shown below the line of the command.
func (mapBackupCmd) Help() string {
	return "Saves all keys with their values and expiry times, while the map goes on serving. The backup is no snapshot of one moment, and is not encrypted. " +
		"Of concurrent values it has the one that \"map get\" prints. The command fails if any keys are unavailable, or if the map may lack writes of silent members. " +
		"An existing FILE is replaced only after the new backup has been written completely and verified."
}

func (c *mapBackupCmd) Run(t *terminal) error {
	var keys int
	fetch := func(to io.Writer) (err error) {
		keys, err = c.fetch(t, to)
		return err
	}
	if c.File == "" || c.File == "-" {
		if isTerminal(t.stdout) {
			return usagef("a backup is binary: name a file, or redirect the output")
		}
		return spool.Output(t.ctx, t.stdout, fetch)
	}
	if err := replaceBackup(c.File, func(draft *os.File) error { return packedFor(c.File, draft, fetch) }); err != nil {
		return err
	}
	return t.printf("saved %s in %s\n", counted(keys, "key"), escape(c.File))
}

// fetch writes a backup, which it verifies on the way, and returns the number of its keys.
func (c *mapBackupCmd) fetch(t *terminal, to io.Writer) (int, error) {
	saved := newKeyMeter(t, "saved", 0)
	err := c.transfer(t, func(ctx context.Context, cl *client.Client, p *progress) error {
		body := piped(func(w io.Writer) error { return cl.Map(c.Name).Backup(ctx, &pacedOutput{w, p}) })
		defer body.Close()
		return maps.ReadBackup(io.TeeReader(body, to), func(shard.Entry[[]byte]) error {
			saved.add(1)
			return nil
		})
	})
	return saved.end(), err
}

// piped returns what a function writes, and then its error. Closing the result makes further writes fail.
func piped(write func(io.Writer) error) io.ReadCloser {
	r, w := io.Pipe()
	go func() { w.CloseWithError(write(w)) }()
	return r
}

// durableMaps returns the names of the maps that a backup of the agents must include.
func durableMaps(all []api.MapStatus) (names []string) {
	for i := range all {
		if all[i].OfAgents && !all[i].Cache {
			names = append(names, all[i].Name)
		}
	}
	return names
}

type mapRestoreCmd struct {
	connection
	DryRun bool    `help:"Only verify the backup, and count the keys that would be written."`
	Prefix *string `placeholder:"TEXT" help:"Restore only the keys that begin with this text."`
	JSON   bool    `name:"json" help:"Print JSON."`
	namedMap
	File source `arg:"" help:"The backup file, or - for standard input."`
}

// Help is shown below the line of the command.
func (mapRestoreCmd) Help() string {
	return "Writes the keys that \"map backup\" or a program's Backup has saved. They expire when they would have, and other keys stay as they are. " +
		"The file may be compressed with gzip. If it is damaged or truncated, nothing is changed. If a restore is interrupted, run it again.\n\n" +
		"Unlike \"kv restore\", the command does not save the values that it overwrites, so take a backup first."
}

// mapWriteResult is the output of map restore and map import.
type mapWriteResult struct {
	Keys    int `json:"keys"`
	Expired int `json:"expired"`
}

func (r mapWriteResult) print(t *terminal, verb string, asJSON bool) error {
	if asJSON {
		return printJSON(t.stdout, r)
	}
	text := verb + " " + counted(r.Keys, "key")
	if r.Expired > 0 {
		text += fmt.Sprintf("; left out: %d expired", r.Expired)
	}
	return t.println(text)
}

func (c *mapRestoreCmd) Run(t *terminal) error {
	if c.Prefix != nil && *c.Prefix == "" { // an unset variable must not restore everything
		return usagef("--prefix is empty; leave it out to restore all keys")
	}
	if err := c.keep(t); err != nil {
		return err
	}
	data := t.stdin
	if !c.File.stdin {
		file, err := os.Open(strings.TrimPrefix(c.File.text, "@"))
		if err != nil {
			return err
		}
		defer file.Close()
		data = file
	}
	input, total, err := c.verify(t, data)
	if err != nil {
		return fmt.Errorf("%w; nothing was changed", err)
	}
	defer input.Close()
	result, err := c.send(t, input, total)
	switch {
	case err != nil && result.Keys > 0:
		return incompleteAfter("restore", result.Keys, err)
	case err != nil:
		return err
	case c.Prefix != nil && result == mapWriteResult{}:
		return fmt.Errorf("no key in the backup begins with %q", *c.Prefix)
	case c.DryRun:
		return result.print(t, "dry run: would restore", c.JSON)
	}
	return result.print(t, "restored", c.JSON)
}

// each calls a function with the entries of a backup that have the prefix.
func (c *mapRestoreCmd) each(from io.Reader, do func(shard.Entry[[]byte]) error) error {
	from, err := maps.Unpack(from)
	if err != nil {
		return err
	}
	prefix := *cmp.Or(c.Prefix, new(""))
	return maps.ReadBackup(from, func(e shard.Entry[[]byte]) error {
		if !strings.HasPrefix(e.Key, prefix) {
			return nil
		}
		return do(e)
	})
}

// verify reads a backup once, and returns it for another reading, with the number of its keys. A pipe for which the spool has no room
// is verified only in part, and its number is too low.
func (c *mapRestoreCmd) verify(t *terminal, data io.Reader) (again io.ReadCloser, keys int, err error) {
	checked := newKeyMeter(t, "verified", 0)
	check := func(from io.Reader) error {
		return c.each(from, func(shard.Entry[[]byte]) error {
			checked.add(1)
			return t.ctx.Err()
		})
	}
	if file, isFile := data.(*os.File); isFile {
		if start, err := file.Seek(0, io.SeekCurrent); err == nil {
			if err = check(file); err == nil {
				_, err = file.Seek(start, io.SeekStart)
			}
			return io.NopCloser(file), checked.end(), err
		}
	}
	again, err = spool.Input(t.ctx, piped(func(w io.Writer) error { return check(io.TeeReader(data, w)) }))
	return again, checked.end(), err
}

// A restore sends a backup in parts of this size, so that it knows its progress, and --timeout applies to each.
const restorePartKeys, restorePartBytes = 4096, 4 << 20

func (c *mapRestoreCmd) send(t *terminal, from io.Reader, total int) (result mapWriteResult, _ error) {
	restored := newKeyMeter(t, "restored", total)
	var part []shard.Entry[[]byte]
	size := 0
	flush := func() error {
		if err := c.sendPart(t, part); err != nil {
			return err
		}
		restored.add(len(part))
		part, size = part[:0], 0
		return nil
	}
	err := c.each(from, func(e shard.Entry[[]byte]) error {
		if !e.Expires.IsZero() && !e.Expires.After(time.Now()) {
			result.Expired++
			return nil
		}
		part, size = append(part, e), size+len(e.Key)+len(e.Value)
		if len(part) < restorePartKeys && size < restorePartBytes {
			return nil
		}
		return flush()
	})
	if err == nil {
		err = flush()
	}
	result.Keys = restored.end()
	return result, err
}

func (c *mapRestoreCmd) sendPart(t *terminal, part []shard.Entry[[]byte]) error {
	if c.DryRun {
		part = nil // the agent still checks the map and the token
	}
	var file bytes.Buffer
	if err := maps.WriteBackup(&file, part); err != nil {
		return err
	}
	return unanswered(c.do(t, func(ctx context.Context, cl *client.Client) error { return cl.Map(c.Name).Restore(ctx, &file) }))
}
