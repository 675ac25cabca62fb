package store

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/hearsay-gossip/hearsay/internal/disk/snapshot"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/shard/internal/holders"
	"github.com/hearsay-gossip/hearsay/shard/internal/place"
	"github.com/hearsay-gossip/hearsay/shard/internal/replica"
)

var record = flag.Bool("record", false, "write the sample of the present format, which must never change afterwards")

// owner is a member with two shards.
type owner struct {
	*Store
	mu     sync.Mutex
	copies [2]*replica.Replica
}

var complete = holders.Note{Complete: true, Next: []uint64{9}}

func (o *owner) Visit(shard int, f func(*replica.Replica, holders.Note)) {
	o.mu.Lock()
	defer o.mu.Unlock()
	f(o.copies[shard], complete)
}

func (o *owner) Bytes() int64   { return 0 }
func (o *owner) Saved(uint64)   {}
func (o *owner) Warn(err error) { panic(err) }

func configOf(dir string) Config {
	return Config{FS: snapshot.OS().(snapshot.AppendFS), Dir: dir, Lineage: 1, Shards: 2}
}

func start(t *testing.T, dir string) (*owner, *Loaded) {
	s, loaded, err := Open(configOf(dir))
	if err != nil || loaded.Damage != nil {
		t.Fatal(err, loaded)
	}
	o := &owner{Store: s, copies: [2]*replica.Replica{loaded.Shards[0].Copy.Clone(), loaded.Shards[1].Copy.Clone()}}
	s.SetHeader(Header{Disk: 7, Holders: holders.List{{Disk: 9, Name: "b", Alone: true}}})
	s.Start(o)
	return o, loaded
}

func change(r *replica.Replica, key, value string) replica.Change {
	c := replica.Change{Dedup: replica.Dedup{Dot: replica.Dot{Writer: 1, N: r.Seen[1] + 1}, Seq: 1, Written: 5, Result: "="}, Session: 3, Item: replica.ItemOf(key, "")}
	if value != "" {
		c.Item = replica.NewItem(key, replica.Version{Dot: c.Dot, Written: 5, Expires: 6}, []byte(value))
	}
	r.Apply(c)
	return c
}

func (o *owner) put(shard int, key, value string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.Change(shard, change(o.copies[shard], key, value))
}

func (o *owner) stop(t *testing.T) {
	if err := o.Close(t.Context()); err != nil {
		t.Fatal(err)
	}
}

func describe(s Shard) string {
	var values []string
	for item := range s.Copy.Items {
		v, _ := item.Record().Cut()
		values = append(values, fmt.Sprintf("%s=%.8s/%d", item.Key(), v.Value, v.Expires))
	}
	slices.Sort(values)
	return fmt.Sprint(values, s.Copy.Seen, s.Copy.Dedup(3).Result, s.Note)
}

// The sample has each type of record.
func TestFilesOfFormat1Open(t *testing.T) {
	const sample = "testdata/format1"
	if *record {
		o, _ := start(t, sample)
		o.put(0, "kept", "a")
		o.put(0, "deleted", "b")
		o.put(0, "deleted", "")
		o.Note(0, complete)
		whole := replica.New()
		change(whole, "old", "c")
		amended := whole.Clone()
		change(amended, "old", "")
		change(amended, "new", "d")
		o.Replace(1, nil, whole.Clone(), holders.Note{})
		o.Replace(1, whole, amended, complete)
		o.stop(t)
	}
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS(sample)); err != nil {
		t.Fatal(err)
	}
	o, loaded := start(t, dir)
	o.stop(t)
	got := []string{describe(loaded.Shards[0]), describe(loaded.Shards[1]), fmt.Sprint(loaded.Header.Disk, loaded.Header.Holders[0].Alone)}
	if want := []string{"[kept=a/6] map[1:3]={true [9] false}", "[new=d/6] map[1:3]={true [9] false}", "7 true"}; !slices.Equal(got, want) {
		t.Errorf("the files have %q, want %q", got, want)
	}
}

func TestFilesOfAnotherLineageAreSetAside(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "m")
	o, _ := start(t, dir)
	o.put(0, "k", "v")
	o.stop(t)
	cfg := configOf(dir)
	cfg.Lineage++
	s, loaded, err := Open(cfg)
	if err != nil {
		t.Fatal(err)
	}
	s.Abandon()
	if _, err := os.Stat(loaded.Aside); err != nil || !errors.Is(loaded.Why, errLineage) || loaded.Shards[0].Copy.Len() > 0 {
		t.Errorf("Open has found %+v, %v", loaded, err)
	}
}

func TestCompactionFreesSpaceAndLosesNothing(t *testing.T) {
	testsize.Medium(t)
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		o, _ := start(t, dir)
		for n := range 600 {
			if o.put(n%2, fmt.Sprint(n%6), fmt.Sprint(n, strings.Repeat(" ", 100_000))); n%20 == 0 {
				o.Flush(t.Context(), place.Slow)
			}
		}
		synctest.Wait()
		if o.stop(t); o.Size() > 2*compactSlack {
			t.Errorf("the files have %d bytes", o.Size())
		}
		next, loaded := start(t, dir)
		next.stop(t)
		for i, s := range loaded.Shards {
			if got, want := describe(s), describe(Shard{Copy: o.copies[i], Note: complete}); got != want {
				t.Errorf("shard %d is %s, want %s", i, got, want)
			}
		}
	})
}

func FuzzReplay(f *testing.F) {
	for r := range records([]entry{{seq: 1, change: change(replica.New(), "k", "v")}, {seq: 2, copy: &state{to: replica.New()}}}) {
		f.Add(r.Type, slices.Clone(r.Payload))
	}
	f.Fuzz(func(_ *testing.T, kind uint8, payload []byte) { // must neither panic nor hang
		_ = newLoaded(2).replay(snapshot.Record{Type: kind, Payload: payload}, Config{Lineage: 1})
	})
}
