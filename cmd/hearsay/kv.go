package main

import (
	"context"
	"fmt"
	"iter"
	"slices"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/records"
	"github.com/hearsay-gossip/hearsay/internal/command/cmdline"
)

type kvCmd struct {
	Get     kvGetCmd     `cmd:"" help:"Print the value of a key. The exit code is 1 if the key does not exist, and 3 for other failures."`
	Put     kvPutCmd     `cmd:"" help:"Set the value of a key."`
	Delete  kvDeleteCmd  `cmd:"" help:"Delete a key, or all keys with a given prefix."`
	List    kvListCmd    `cmd:"" help:"List keys and values."`
	Watch   kvWatchCmd   `cmd:"" help:"Print the values of keys, and then each change, until interrupted."`
	History kvHistoryCmd `cmd:"" help:"List the changes of a key or a folder, with their writers."`
	Undo    kvUndoCmd    `cmd:"" help:"Bring back the previous value of a key, or the keys of a deleted folder."`
	Export  kvExportCmd  `cmd:"" help:"Print keys and values in Consul's format."`
	Import  kvImportCmd  `cmd:"" help:"Import keys and values that were exported from hearsay or Consul."`
	Backup  kvBackupCmd  `cmd:"" help:"Save a backup of the KV store, external nodes and tokens."`
	Restore kvRestoreCmd `cmd:"" help:"Restore the KV store and external nodes from a backup."`
}

// Help is shown below the line of the command.
func (kvCmd) Help() string {
	return "If two nodes write the same key concurrently, the write with the later timestamp wins.\n\n" +
		"There is no compare-and-swap, because gossip does not provide consensus. " +
		"For compare-and-swap, locks or leader election, use a Raft or Paxos system such as etcd, Consul or ZooKeeper. " +
		"An agent with --etcd offers these features through Consul's HTTP API, for the keys below its --etcd-prefixes. " +
		"The watch, export, backup and restore commands leave those keys out, and say so.\n\n" +
		"Counters, sets and registers can be written only through the Go API. " +
		"The get, list and watch commands show them, and backups include them."
}

type kvGetCmd struct {
	reading
	Key string `arg:""`
}

// Run prints the bytes as they are to a file or pipe. For a terminal it escapes control characters,
// and adds a newline.
func (c *kvGetCmd) Run(t *terminal) error {
	err := show(t, c.reading, c.read, func(t *terminal, entry kvEntry) error {
		if isTerminal(t.stdout) {
			return t.println(string(entry.Value))
		}
		return t.printf("%s", []byte(entry.Value))
	})
	return unlessMissing(t, err)
}

// read returns the value of the key or, if it has none, its counter, set or register.
func (c *kvGetCmd) read(ctx context.Context, cl *client.Client) (kvEntry, error) {
	pair, err := cl.Pair(ctx, c.Key)
	if c.Key != "" && client.ReasonOf(err) == api.ReasonUnknownKey {
		found, errMerged := mergedIn(cl.WatchKey(ctx, c.Key))
		cannotBeMerged := client.ReasonOf(errMerged) == api.ReasonBadKey // as in etcd, which has only plain values
		switch {
		case len(found) > 0:
			return found[0], nil
		case errMerged != nil && !cannotBeMerged:
			return kvEntry{}, fmt.Errorf("look for a counter, set or register: %w", errMerged)
		}
	}
	if c.JSON && err == nil {
		return withOrigin(ctx, cl, entryOf(&pair)), nil
	}
	return entryOf(&pair), err
}

// copies holds the flag that says how many members must have a write before the command returns.
type copies struct {
	Copies string `placeholder:"N" help:"Wait until the write is durable on the disks of N members, or of every member if N is 'all'. Exit with code 1 if this takes longer than --timeout or 20s. By default, the command waits for the live members and for two disks, and warns if any of them is late."`
}

// terms returns the copies to wait for, with a limit that ends before --timeout.
func (c *copies) terms(timeout time.Duration) (client.Terms, error) {
	terms, err := records.ParseCopies(c.Copies)
	if err != nil || terms.NoSync {
		return client.Terms{}, usagef("--copies %s: want a number above 0, or all", c.Copies)
	}
	return client.Terms{Copies: terms.Copies, Wait: timeout * 9 / 10}, nil
}

type kvPutCmd struct {
	connection
	TTL   *time.Duration `name:"ttl" placeholder:"TIME" help:"Time after which the value expires (default: never)."`
	Lease bool           `help:"Delete the value when this agent's node leaves the cluster or dies."`
	Flags uint64         `placeholder:"N" help:"Number to store with the value."`
	copies
	CAS   *string `name:"cas" hidden:""`
	File  string  `placeholder:"FILE" help:"Read the value from a file."`
	Key   string  `arg:""`
	Value source  `arg:"" optional:"" help:"The value, or - to read it from standard input. To store a literal dash, write -- -."`
}

func (c *kvPutCmd) Run(t *terminal) error {
	if c.CAS != nil {
		return usagef("--cas: %w", hearsay.ErrConsensus)
	}
	if !c.Value.given && c.File == "" {
		return usagef("want a value, - for standard input, or --file")
	}
	value, err := c.Value.read(t, c.File, api.KVValueMax+1)
	if err != nil {
		return err
	}
	terms, err := c.terms(c.Timeout)
	if err != nil {
		return err
	}
	terms.Lease, terms.Flags = c.Lease, c.Flags
	if c.TTL != nil {
		if terms.TTL = *c.TTL; terms.TTL < time.Millisecond {
			return atLeast("ttl", terms.TTL, time.Millisecond)
		}
	}
	return c.do(t, func(ctx context.Context, cl *client.Client) error {
		return cl.Put(ctx, c.Key, value, terms)
	})
}

type kvDeleteCmd struct {
	connection
	Recurse bool `help:"Delete all keys that begin with KEY, and print how many there were."`
	copies
	Key string `arg:""`
}

func (c *kvDeleteCmd) Run(t *terminal) error {
	terms, err := c.terms(c.Timeout)
	if err != nil {
		return err
	}
	if err := c.keep(t); err != nil {
		return err
	}
	if err := straySlash(t, &c.connection, c.Key, !c.Recurse); err != nil {
		return err
	}
	folder := c.mistakenFolder(t)
	deleted, err := ask(t, &c.connection, func(ctx context.Context, cl *client.Client) (int, error) {
		if c.Recurse {
			return cl.DeleteBelowOn(ctx, c.Key, terms)
		}
		return 0, cl.Delete(ctx, c.Key, terms)
	})
	if err != nil {
		return err
	}
	if c.Recurse && deleted >= 0 {
		fmt.Fprintln(t.stdout, "deleted", counted(deleted, "key"))
	}
	if left := mergedNames(t, &c.connection, c.Key, !c.Recurse); left != "" {
		return fmt.Errorf("cannot delete %s: that takes a Go program or a restore", left)
	}
	if folder != "" {
		t.warnf("deleted nothing, because there is no key %q; to delete the keys below it, run %s", c.Key, c.recursively(folder))
	}
	return nil
}

// folderWait bounds the reads of mistakenFolder, so that an agent which is still loading does not hold up a deletion.
const folderWait = 2 * time.Second

// mistakenFolder returns KEY with a final slash if the command deletes a single key that does not exist, although there
// are keys below it. Otherwise, and if the agent does not tell, it returns "".
func (c *kvDeleteCmd) mistakenFolder(t *terminal) string {
	if c.Recurse || c.Key == "" {
		return ""
	}
	folder := strings.TrimSuffix(c.Key, "/") + "/"
	brief := c.connection
	brief.Timeout = min(c.Timeout, folderWait)
	isMistaken, _ := ask(quietly(t), &brief, func(ctx context.Context, cl *client.Client) (bool, error) {
		if _, err := cl.Pair(ctx, c.Key); client.ReasonOf(err) != api.ReasonUnknownKey { // first, because the list may be long
			return false, nil
		}
		below, err := cl.Keys(ctx, folder)
		return len(below) > 0, err
	})
	if !isMistaken {
		return ""
	}
	return folder
}

// recursively returns the command that deletes the keys in a folder.
func (c *kvDeleteCmd) recursively(folder string) string {
	words := []string{"kv", "delete", "--recurse", cmdline.Here}
	if strings.HasPrefix(folder, "-") {
		words = append(words, "--")
	}
	return c.fixedTarget().Command(append(words, folder)...)
}

// straySlash returns an error if keys match only without a leading slash, which Consul's command would drop.
func straySlash(t *terminal, c *connection, start string, exact bool) error {
	matches := func(start string) bool {
		// The request that follows reports an agent that does not answer.
		keys, _ := ask(t, c, func(ctx context.Context, cl *client.Client) ([]string, error) { return cl.Keys(ctx, start) })
		return len(keys) > 0 && (!exact || keys[0] == start)
	}
	if rest, cut := strings.CutPrefix(start, "/"); cut && !matches(start) && matches(rest) {
		return fmt.Errorf("no key matches %q; without the leading slash some do", start)
	}
	return nil
}

// kvEntry is a shared fact as --json shows it.
type kvEntry struct {
	Key   string    `json:"key"`
	Value api.Bytes `json:"value"`
	Flags uint64    `json:"flags,omitempty"`
	// Merged is set for a counter, a set or a register. Value has the same as text.
	Merged *api.Merged `json:"merged,omitempty"`
	origin
}

func entryOf(p *api.KVPair) kvEntry {
	return kvEntry{Key: p.Key, Value: api.Bytes(p.Value), Flags: p.Flags}
}

type kvListCmd struct {
	reading
	Keys  bool   `help:"Print only the keys, one per line."`
	Start string `arg:"" optional:"" help:"Include only keys with this prefix (default: all keys)."`
}

func (c *kvListCmd) Run(t *terminal) error {
	if c.Keys {
		return show(t, c.reading, c.readKeys, printKeys)
	}
	return showTable(t, c.reading, c.read, entryRows)
}

func entryRows(entries []kvEntry) [][]string {
	rows := [][]string{{"KEY", "VALUE"}}
	for i := range entries {
		e := &entries[i]
		value := shown(&e.Value)
		if e.Merged != nil {
			value = string(e.Value) // its parts are escaped already
		}
		rows = append(rows, []string{e.Key, value})
	}
	return rows
}

// read returns the values, and the counters, sets and registers, in the order of their keys.
func (c *kvListCmd) read(ctx context.Context, cl *client.Client) ([]kvEntry, error) {
	pairs, err := cl.Pairs(ctx, c.Start)
	if err != nil {
		return nil, err
	}
	entries := make([]kvEntry, 0, len(pairs))
	for i := range pairs {
		entries = append(entries, entryOf(&pairs[i]))
	}
	if keys, err := cl.MergedKeys(ctx, c.Start); err != nil || len(keys) == 0 { // a watch would bring all values again
		return entries, err
	}
	merged, err := mergedIn(cl.Watch(ctx, c.Start))
	entries = append(entries, merged...)
	slices.SortStableFunc(entries, func(a, b kvEntry) int { return strings.Compare(a.Key, b.Key) })
	return entries, err
}

func (c *kvListCmd) readKeys(ctx context.Context, cl *client.Client) ([]string, error) {
	keys, err := cl.Keys(ctx, c.Start)
	if err != nil {
		return nil, err
	}
	merged, err := cl.MergedKeys(ctx, c.Start)
	for _, k := range merged {
		keys = append(keys, k.Key)
	}
	slices.Sort(keys)
	return append([]string{}, slices.Compact(keys)...), err
}

func printKeys(t *terminal, keys []string) error {
	for _, key := range keys {
		if err := t.println(key); err != nil {
			return err
		}
	}
	return nil
}

type kvWatchCmd struct {
	connection
	onChange
	Count int    `placeholder:"N" help:"Stop after N changes. The initial values count as changes."`
	JSON  bool   `name:"json" help:"Print one JSON object per line."`
	Exact bool   `help:"Treat START as an exact key instead of a prefix."`
	Start string `arg:"" optional:"" help:"Include only keys with this prefix (default: all keys)."`
}

func (c *kvWatchCmd) Run(t *terminal) error {
	if err := atLeast("count", c.Count, 0); err != nil {
		return err
	}
	if c.Exact && c.Start == "" {
		return usagef("--exact needs a key")
	}
	if err := c.keep(t); err != nil {
		return err
	}
	if err := straySlash(t, &c.connection, c.Start, c.Exact); err != nil { // such a key may yet be written
		t.warn(err.Error())
	}
	cl := c.kept
	watch := cl.Watch
	if c.Exact {
		watch = cl.WatchKey
	}
	if c.Exec != "" {
		return c.execute(t, cl, watch)
	}
	count, known := 0, held{}
	for change, err := range follow(t, new(patience), func(ctx context.Context) iter.Seq2[api.Change, error] { return watch(ctx, c.Start) }) {
		if err != nil {
			return err
		}
		for _, change := range known.news(change) {
			if err := c.print(t, &change); err != nil {
				return err
			}
			if change.Key == "" {
				continue
			}
			if count++; count == c.Count {
				return nil
			}
		}
	}
	return nil
}

func (c *kvWatchCmd) print(t *terminal, change *api.Change) error {
	switch {
	case c.JSON:
		return printLine(t.stdout, change)
	case change.Key == "":
		return nil
	case change.Value != nil:
		return t.println(change.Key + "  " + shown(change.Value))
	case change.Merged != nil:
		return t.println(change.Key + "  " + whole(change.Merged))
	}
	return t.println(change.Key + "  -- " + change.Kind)
}
