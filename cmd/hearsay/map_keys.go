package main

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"maps"
	"net"
	"slices"
	"strconv"
	"time"

	"github.com/hearsay-gossip/hearsay/client"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/shard"
)

// mapKeyCmds are the commands of "hearsay map" that read and write keys.
type mapKeyCmds struct {
	Get     mapGetCmd     `cmd:"" help:"Print the value of a key. The exit code is 1 if the key does not exist, and 3 for other failures."`
	Put     mapPutCmd     `cmd:"" help:"Set the value of a key."`
	Add     mapAddCmd     `cmd:"" help:"Add a number to a counter, and print the sum."`
	Delete  mapDeleteCmd  `cmd:"" help:"Delete a key, or all keys with a given prefix."`
	List    mapListCmd    `cmd:"" help:"List keys and values."`
	Import  mapImportCmd  `cmd:"" help:"Write many keys from JSON, such as the output of \"map list --json\"."`
	Watch   mapWatchCmd   `cmd:"" help:"Print the value of a key, or of all keys with a prefix, and then each change, until interrupted."`
	Backup  mapBackupCmd  `cmd:"" help:"Save a backup of a map."`
	Restore mapRestoreCmd `cmd:"" help:"Write the keys of a backup to a map."`
}

// namedMap is the first argument of those commands.
type namedMap struct {
	Name string `arg:"" help:"The name of the map."`
}

// AfterApply refuses an empty name, which would make the path that of another endpoint.
func (m *namedMap) AfterApply() error {
	if m.Name == "" {
		return errors.New("the name of the map is empty")
	}
	return nil
}

type mapGetCmd struct {
	reading
	All bool `help:"Print all values that were written concurrently, one per line and the latest first."`
	namedMap
	Key string `arg:""`
}

func (c *mapGetCmd) Run(t *terminal) error { return unlessMissing(t, c.print(t)) }

// print prints the bytes as they are to a file or pipe. For a terminal it escapes control characters, and adds a newline.
func (c *mapGetCmd) print(t *terminal) error {
	if c.All {
		values := func(ctx context.Context, cl *client.Client) ([]api.MapEntry, error) {
			return cl.Map(c.Name).Values(ctx, c.Key)
		}
		return show(t, c.reading, values, func(t *terminal, all []api.MapEntry) error {
			return printEach(t, all, func(e *api.MapEntry) api.Bytes { return e.Value })
		})
	}
	get := func(ctx context.Context, cl *client.Client) (api.MapEntry, error) {
		return cl.Map(c.Name).Get(ctx, c.Key)
	}
	return show(t, c.reading, get, func(t *terminal, e api.MapEntry) error {
		if e.Concurrent > 0 {
			t.warnf("this is the latest of %d values that were written concurrently; --all prints them, and a put replaces them", e.Concurrent)
		}
		if isTerminal(t.stdout) {
			return t.println(string(e.Value))
		}
		return t.printf("%s", []byte(e.Value))
	})
}

// printEach prints one part of each entry as a line.
func printEach(t *terminal, entries []api.MapEntry, part func(*api.MapEntry) api.Bytes) error {
	for i := range entries {
		if err := t.println(string(part(&entries[i]))); err != nil {
			return err
		}
	}
	return nil
}

// ifMatch holds the flag of a conditional write.
type ifMatch struct {
	IfMatch *string `placeholder:"ETAG" xor:"condition" help:"Fail unless the key still has this ETag, which \"map get --json\" prints. This is no lock, because both sides of a partition can accept the write."`
}

func (c *ifMatch) terms() (client.MapTerms, error) {
	switch {
	case c.IfMatch == nil:
		return client.MapTerms{}, nil
	case *c.IfMatch == "": // an unset variable must not drop the condition
		return client.MapTerms{}, usagef("--if-match is empty")
	}
	return client.MapTerms{IfMatch: *c.IfMatch}, nil
}

// unanswered adds to the error of a write that it may have taken effect, if the agent has not said.
func unanswered(err error) error {
	failed, isNetwork := errors.AsType[*net.OpError](err)
	wasNotSent := isNetwork && failed.Op == "dial"
	isLost := errors.Is(err, errLate) || errors.Is(err, context.Canceled) || (client.Retryable(err) && client.ReasonOf(err) == "")
	if isLost && !wasNotSent {
		return fmt.Errorf("%w; %w", err, shard.ErrUncertain)
	}
	return err
}

type mapPutCmd struct {
	connection
	TTL *time.Duration `name:"ttl" type:"ttl" placeholder:"TIME" help:"Time after which the value expires, or never (default: the TTL of the map; if it has none, --if-match keeps the key's expiry)."`
	ifMatch
	IfAbsent bool   `xor:"condition" help:"Fail if the key exists."`
	File     string `placeholder:"FILE" help:"Read the value from a file."`
	namedMap
	Key   string `arg:""`
	Value source `arg:"" optional:"" help:"The value, or - to read it from standard input. To store a literal dash, write -- -."`
}

func (c *mapPutCmd) Run(t *terminal) error {
	if !c.Value.given && c.File == "" {
		return usagef("want a value, - for standard input, or --file")
	}
	terms, err := c.terms()
	if err != nil {
		return err
	}
	terms.IfAbsent = c.IfAbsent
	if terms.TTL, err = mapTTL(c.TTL); err != nil {
		return err
	}
	value, err := c.Value.read(t, c.File, shard.ValueMax+1)
	if err != nil {
		return err
	}
	return unanswered(c.do(t, func(ctx context.Context, cl *client.Client) error {
		_, err := cl.Map(c.Name).Put(ctx, c.Key, value, terms)
		return err
	}))
}

// mapTTL returns the value of a flag --ttl, or 0 without one.
func mapTTL(flag *time.Duration) (time.Duration, error) {
	if flag == nil {
		return 0, nil
	}
	return *flag, atLeast("ttl", *flag, time.Millisecond)
}

type mapAddCmd struct {
	connection
	TTL *time.Duration `name:"ttl" type:"ttl" placeholder:"TIME" help:"If this creates the key, the time after which it expires, or never (default: the TTL of the map)."`
	namedMap
	Key    string `arg:""`
	Number string `arg:"" optional:"" default:"1" help:"The decimal integer to add, which may be negative (default: 1)."`
}

// Help is shown below the line of the command.
func (mapAddCmd) Help() string {
	return "A missing key counts as 0, and an existing key keeps its expiry. The command fails if the value or the sum is no decimal integer of 64 bits. " +
		"Of the additions on two sides of a partition, only one side's remain."
}

func (c *mapAddCmd) Run(t *terminal) error {
	n, err := strconv.ParseInt(c.Number, 10, 64) // the parser of flags would take 010 for 8
	if err != nil {
		return usagef("%q is no decimal integer of 64 bits", c.Number)
	}
	ttl, err := mapTTL(c.TTL)
	if err != nil {
		return err
	}
	var sum int64
	err = c.do(t, func(ctx context.Context, cl *client.Client) (err error) {
		sum, err = cl.Map(c.Name).Add(ctx, c.Key, n, ttl)
		return err
	})
	if err != nil {
		return unanswered(err)
	}
	return t.println(strconv.FormatInt(sum, 10))
}

// listMap returns a whole listing, in the order of its keys.
func listMap(t *terminal, c *connection, name, prefix string, list mapListing) ([]api.MapEntry, error) {
	entries := []api.MapEntry{}
	listed := newKeyMeter(t, "listed", 0)
	defer listed.end()
	err := c.transfer(t, func(ctx context.Context, cl *client.Client, p *progress) error {
		for e, err := range inOrder(list(cl.Map(name), ctx, prefix), p) {
			if err != nil {
				return err
			}
			entries = append(entries, e)
			listed.add(1)
		}
		return nil
	})
	return entries, err
}

func byKey(a, b api.MapEntry) int { return bytes.Compare(a.Key, b.Key) }

type mapListing func(client.Map, context.Context, string) iter.Seq2[api.MapEntry, error]

type mapListCmd struct {
	reading
	Keys bool     `help:"Print only the keys, one per line."`
	Key  []string `placeholder:"KEY" sep:"none" help:"Include only this key, if it exists. May be repeated."`
	namedMap
	Start string `arg:"" optional:"" help:"Include only keys with this prefix (default: all keys)."`
}

func (c *mapListCmd) Run(t *terminal) error {
	list := client.Map.All
	switch {
	case len(c.Key) > 0 && c.Start != "":
		return usagef("want --key or a prefix, not both")
	case len(c.Key) > 0:
		list = c.listNamed
	case c.Keys:
		list = client.Map.Keys
	}
	if c.JSON {
		return c.printArray(t, list)
	}
	entries, err := listMap(t, &c.connection, c.Name, c.Start, list)
	switch {
	case err != nil:
		return err
	case c.Keys:
		return printEach(t, entries, func(e *api.MapEntry) api.Bytes { return e.Key })
	}
	rows := [][]string{{"KEY", "VALUE"}}
	for i := range entries {
		rows = append(rows, []string{string(entries[i].Key), shown(&entries[i].Value)})
	}
	return table(t.stdout, rows)
}

// printArray prints a JSON array while it lists. After an error the array stays open, so that no reader takes it for complete.
func (c *mapListCmd) printArray(t *terminal, list mapListing) error {
	return c.transfer(t, func(ctx context.Context, cl *client.Client, p *progress) error {
		out := bufio.NewWriter(&pacedOutput{t.stdout, p})
		var item bytes.Buffer
		encoder := json.NewEncoder(&item)
		encoder.SetIndent("  ", "  ")
		encoder.SetEscapeHTML(false)
		before, end := "[", "[]\n"
		for e, err := range inOrder(list(cl.Map(c.Name), ctx, c.Start), p) {
			if err != nil {
				return errors.Join(err, out.Flush())
			}
			var value any = &e
			if c.Keys {
				value = e.Key
			}
			item.Reset()
			if err := encoder.Encode(value); err != nil {
				return err
			}
			if _, err := fmt.Fprintf(out, "%s\n  %s", before, bytes.TrimSpace(item.Bytes())); err != nil {
				return err
			}
			before, end = ",", "\n]\n"
		}
		_, _ = out.WriteString(end) // Flush returns its error
		return out.Flush()
	})
}

// inOrder yields a listing in the order of its keys, and notes its progress. An agent of release 0.12, whose ETags are unknown, neither
// sorts its entries nor waits for a slow reader, so they are gathered first.
func inOrder(listing iter.Seq2[api.MapEntry, error], p *progress) iter.Seq2[api.MapEntry, error] {
	return func(yield func(api.MapEntry, error) bool) {
		var unsorted []api.MapEntry
		for e, err := range listing {
			p.renew()
			if err == nil && e.ETag == `"unknown"` {
				unsorted = append(unsorted, e)
			} else if !yield(e, err) || err != nil {
				return
			}
		}
		slices.SortFunc(unsorted, byKey)
		for _, e := range unsorted {
			if !yield(e, nil) {
				return
			}
		}
	}
}

// listNamed is the [mapListing] of the keys of --key.
func (c *mapListCmd) listNamed(m client.Map, ctx context.Context, _ string) iter.Seq2[api.MapEntry, error] { //nolint:revive // the order of a method expression
	return func(yield func(api.MapEntry, error) bool) {
		entries, err := m.GetAll(ctx, c.Key)
		if err != nil {
			yield(api.MapEntry{}, err)
		}
		for _, e := range slices.SortedFunc(maps.Values(entries), byKey) {
			if !yield(e, nil) {
				return
			}
		}
	}
}

type mapWatchCmd struct {
	connection
	Recurse     bool          `help:"Watch all keys that begin with KEY, or without KEY the whole map."`
	Exec        string        `placeholder:"COMMAND" xor:"output" help:"Run a program immediately and after each change, until interrupted. The program receives the entry on standard input, as --json prints it, or with --recurse all entries, as an array like that of \"map list --json\". To use a shell, write sh -c '…'."`
	ExecTimeout time.Duration `placeholder:"TIME" help:"Stop the --exec program if it runs for longer than this (default: no limit)."`
	Count       int           `placeholder:"N" help:"Stop after N changes. The initial state of each key counts as a change."`
	JSON        bool          `name:"json" xor:"output" help:"Print one JSON object per line."`
	namedMap
	Key string `arg:"" optional:""`
}

// Help is shown below the line of the command.
func (mapWatchCmd) Help() string {
	return "If a key changes faster than the command can follow, it skips to the latest value. It waits while keys or the agent are unavailable, " +
		"and then prints what has changed. With --recurse and --json, the line {\"current\":true} follows the initial entries."
}

func (c *mapWatchCmd) Run(t *terminal) error {
	if err := atLeast("count", c.Count, 0); err != nil {
		return err
	}
	if c.Key == "" && !c.Recurse {
		return usagef("want a key; to watch all keys of the map, use --recurse")
	}
	if err := c.keep(t); err != nil {
		return err
	}
	m := c.kept.Map(c.Name)
	if c.Recurse {
		return c.watchAll(t, m)
	}
	watch := func(ctx context.Context) iter.Seq2[api.MapEntry, error] { return m.Watch(ctx, c.Key) }
	if c.Exec != "" {
		return c.execute(t, m, watch)
	}
	count, printed := 0, ""
	for e, err := range follow(t, new(patience), watch) {
		if err != nil {
			return err
		}
		if count > 0 && e.ETag == printed { // a watch that has begun again
			continue
		}
		if err := c.print(t, &e); err != nil {
			return err
		}
		count, printed = count+1, e.ETag
		if count == c.Count {
			break
		}
	}
	return nil
}

func (c *mapWatchCmd) print(t *terminal, e *api.MapEntry) error {
	switch {
	case c.JSON:
		return printLine(t.stdout, e)
	case e.Missing:
		return t.println(c.Key + "  -- missing")
	}
	return t.println(c.Key + "  " + shown(&e.Value))
}

func (c *mapWatchCmd) execute(t *terminal, m client.Map, watch func(context.Context) iter.Seq2[api.MapEntry, error]) error {
	program := onChange{Exec: c.Exec, ExecTimeout: c.ExecTimeout}
	return program.run(t, &c.connection, watched{
		hints: hintsOf(watch, func(*api.MapEntry) (uint64, bool) { return 0, true }),
		read: func(ctx context.Context) (state, essence any, err error) {
			e, err := m.Get(ctx, c.Key)
			if client.ReasonOf(err) == api.ReasonUnknownKey {
				e, err = api.MapEntry{Key: api.Bytes(c.Key), Missing: true}, nil
			}
			return e, e.ETag, err
		},
	}, c.Count)
}
