package store

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/disk/snapshot"
	"github.com/hearsay-gossip/hearsay/shard/internal/field"
	"github.com/hearsay-gossip/hearsay/shard/internal/holders"
	"github.com/hearsay-gossip/hearsay/shard/internal/replica"
)

func encoded(entries ...entry) (all []snapshot.Record) {
	for r := range records(entries) {
		all = append(all, snapshot.Record{Type: r.Type, Payload: slices.Clone(r.Payload)})
	}
	return all
}

// replayed returns the first shard of files that have some records.
func replayed(t *testing.T, files ...[]snapshot.Record) Shard {
	t.Helper()
	l := newLoaded(1)
	for _, r := range slices.Concat(files...) {
		if err := l.replay(r, Config{Lineage: 1}); err != nil {
			t.Fatal(err)
		}
	}
	l.finish(nil)
	if s := l.Shards[0]; s.Note.Damaged != (l.Damage != nil) {
		t.Errorf("the note is %+v, and the damage %v", s.Note, l.Damage)
	}
	return l.Shards[0]
}

// lastSeq is that of the last entry of [story].
const lastSeq = 6

// story returns the records of a shard with each kind of entry, and its last copy. The items and the head of a state take two records each.
func story() ([]snapshot.Record, *replica.Replica) {
	large, r := strings.Repeat("x", itemsBytes), replica.New()
	first := change(r, "old", "1")
	earlier := r.Clone()
	change(r, "old", "")
	change(r, "a", large)
	change(r, "b", large)
	r.Apply(replica.Change{Dedup: replica.Dedup{Dot: replica.Dot{Writer: 2, N: 1}, Result: large}, Session: 4, Item: replica.ItemOf("none", "")})
	amended := r.Clone()
	return encoded(
		entry{seq: 1, change: first},
		entry{seq: 2, copy: &state{note: holders.Note{Next: []uint64{8}}}},
		entry{seq: 3, copy: &state{earlier, amended, holders.Note{}}},
		entry{seq: 4, change: change(r, "a", "2")},
		entry{seq: 5, copy: &state{r, r, holders.Note{}}},
		entry{seq: lastSeq, copy: &state{note: complete}},
	), r
}

func wantCopy(t *testing.T, when string, got Shard, want *replica.Replica) {
	t.Helper()
	if got, want := describe(got), describe(Shard{Copy: want, Note: complete}); got != want {
		t.Errorf("%s, the shard is %s, want %s", when, got, want)
	}
	if got.Copy.Dedup(4) != want.Dedup(4) {
		t.Errorf("%s, the shard lacks a deduplication record", when)
	}
}

func TestAMissingRecordDamagesACopyUntilAWholeOneFollows(t *testing.T) {
	all, last := story()
	wantCopy(t, "with all records", replayed(t, all), last)
	for _, r := range all {
		if len(r.Payload) > 2*itemsBytes {
			t.Errorf("one damaged record would cost %d bytes", len(r.Payload))
		}
	}
	rewritten := encoded(entry{seq: lastSeq, copy: &state{to: last, note: complete}})
	for i := range len(all) - 1 {
		rest := slices.Delete(slices.Clone(all), i, i+1)
		if s := replayed(t, rest); !s.Note.Damaged {
			t.Errorf("without record %d, the copy is taken for sound: %s", i, describe(s))
		}
		wantCopy(t, fmt.Sprint("without record ", i), replayed(t, rest, rewritten), last)
	}
}

func TestFilesThatEndInsideAStateAreDamaged(t *testing.T) {
	_, last := story()
	whole := encoded(entry{seq: 1, copy: &state{to: last, note: complete}})
	for n := 1; n < len(whole); n++ {
		if s := replayed(t, whole[:n]); !s.Note.Damaged {
			t.Errorf("with %d of %d records, the copy is taken for sound", n, len(whole))
		}
		wantCopy(t, fmt.Sprint("with a second attempt after record ", n), replayed(t, whole[:n], whole), last)
	}
}

// A retry or a compaction writes entries again.
func TestRepeatedRecordsChangeNothing(t *testing.T) {
	all, last := story()
	wantCopy(t, "with all records twice", replayed(t, all, all), last)
	wantCopy(t, "behind a compaction", replayed(t, encoded(entry{seq: lastSeq, copy: &state{to: last, note: complete}}), all), last)
	wantCopy(t, "before an earlier state", replayed(t, all, encoded(entry{seq: 1, copy: &state{to: replica.New()}})), last)
}

// An owner's copy is ahead of the changes that it has handed to its disk.
func TestAChangeThatACompactionHasSavedAlreadyUndoesNothing(t *testing.T) {
	r := replica.New()
	earlier := change(r, "k", "earlier")
	change(r, "k", "later")
	wantCopy(t, "after the change", replayed(t, encoded(entry{seq: 1, copy: &state{to: r, note: complete}}, entry{seq: 2, change: earlier})), r)
}

func TestADamagedCopyStaysSoThroughACompaction(t *testing.T) {
	if s := replayed(t, encoded(entry{seq: 1, copy: &state{to: replica.New(), note: holders.Note{Damaged: true}}})); !s.Note.Damaged {
		t.Error("the copy is taken for sound")
	}
}

// No later entry shows that the last ones of a shard are missing.
func TestADamagedFileIsReportedEvenIfNoCopyHasAGap(t *testing.T) {
	l := newLoaded(1)
	l.finish([]snapshot.Damage{{}})
	if l.Damage == nil {
		t.Error("no damage is reported")
	}
}

// writeFiles writes a journal with some records, and returns its configuration.
func writeFiles(t *testing.T, all []snapshot.Record) Config {
	t.Helper()
	cfg := configOf(filepath.Join(t.TempDir(), "m"))
	j, _, err := snapshot.OpenJournal(cfg.FS, cfg.Dir, cfg.Owner, nil)
	if err == nil {
		err = errors.Join(j.Append(slices.Values(all)), j.Close())
	}
	if err != nil {
		t.Fatal(err)
	}
	return cfg
}

func TestOpenReportsDamageAndHasASecondHeader(t *testing.T) {
	all := encoded(entry{header: &Header{Format: Format, Lineage: 1, Disk: 7}}, entry{seq: 2, change: change(replica.New(), "k", "v")})
	s, loaded, err := Open(writeFiles(t, all[1:]))
	if err != nil {
		t.Fatal(err)
	}
	s.Abandon()
	if loaded.Header.Disk != 7 || !errors.Is(loaded.Damage, errGap) || !s.isDue.Load() {
		t.Errorf("Open has found %+v", loaded)
	}
}

// notingSyncs is a file system that notes which directories it has synced.
type notingSyncs struct {
	snapshot.AppendFS
	synced []string
}

func (n *notingSyncs) SyncDir(dir string) error {
	n.synced = append(n.synced, dir)
	return n.AppendFS.SyncDir(dir)
}

func TestFilesThatMayBeOfAnotherMapAreSetAsideForGood(t *testing.T) {
	header, put := entry{header: &Header{Format: Format, Lineage: 1}}, entry{seq: 1, change: change(replica.New(), "k", "v")}
	for why, c := range map[error]struct {
		entries []entry
		cluster [16]byte
	}{
		errNoHeader:          {entries: []entry{put}},
		field.ErrMalformed:   {entries: []entry{header, put, {shard: 2, seq: 1, copy: &state{}}}},
		snapshot.ErrIdentity: {[]entry{header, put}, [16]byte{1}},
	} {
		cfg := writeFiles(t, encoded(c.entries...))
		system := &notingSyncs{AppendFS: cfg.FS}
		cfg.FS, cfg.Owner.Cluster = system, c.cluster
		s, loaded, err := Open(cfg)
		if err != nil {
			t.Fatal(err)
		}
		s.Abandon()
		if !errors.Is(loaded.Why, why) || loaded.Shards[0].Copy.Len() > 0 {
			t.Errorf("Open has found %+v, want the reason %v", loaded, why)
		}
		if !slices.Contains(system.synced, filepath.Dir(cfg.Dir)) {
			t.Errorf("%v: a power cut may bring the files back", why)
		}
	}
}

func TestFilesOfALaterReleaseAreNeitherReadNorMoved(t *testing.T) {
	for _, later := range []snapshot.Record{
		{Type: recordHeader, Payload: []byte(`{"Format": 2, "Lineage": "of another type"}`)},
		{Type: recordHead + 1, Payload: []byte{0, 1}},
	} {
		cfg := writeFiles(t, append(encoded(entry{header: &Header{Format: Format, Lineage: 1}}), later))
		_, _, err := Open(cfg)
		if _, errStat := os.Stat(cfg.Dir); !errors.Is(err, snapshot.ErrFormat) || errStat != nil {
			t.Errorf("with a record of type %d, Open returns %v, and Stat %v", later.Type, err, errStat)
		}
	}
}

func TestRemoveDeletesOnlyTheFilesOfOneMap(t *testing.T) {
	dataDir := t.TempDir()
	dir, other := Dir(dataDir, "carts"), Dir(dataDir, "Carts")
	if err := Remove(dir); err != nil {
		t.Errorf("without any map, Remove returns %v", err)
	}
	for _, path := range []string{dir, dir + asideMark + "1", other, other + asideMark + "1"} {
		if err := os.MkdirAll(path, 0o700); err != nil {
			t.Fatal(err)
		}
	}
	err := Remove(dir)
	left, _ := fs.Glob(os.DirFS(filepath.Dir(dir)), "*")
	if want := []string{filepath.Base(other), filepath.Base(other) + asideMark + "1"}; err != nil || !slices.Equal(left, want) {
		t.Errorf("Remove returns %v, and leaves %q", err, left)
	}
}

// The input is a sequence of records, each as a type and a text. A compaction must keep whatever they give.
func FuzzReplaySeveral(f *testing.F) {
	r := replica.New()
	var sample []byte
	for _, one := range encoded(
		entry{seq: 1, change: change(r, "k", "v")}, entry{seq: 2, copy: &state{replica.New(), r, complete}},
		entry{seq: 3, copy: &state{to: r}}, entry{seq: 4, copy: &state{note: complete}}, entry{header: &Header{Format: Format, Lineage: 1}},
	) {
		sample = field.AppendText(append(sample, one.Type), one.Payload)
	}
	f.Add(sample)
	f.Fuzz(func(t *testing.T, b []byte) {
		l := newLoaded(1)
		for in := (field.Bytes{Rest: b}); in.More(); {
			if l.replay(snapshot.Record{Type: uint8(in.Number()), Payload: in.Text()}, Config{Lineage: 1}) != nil {
				return
			}
		}
		l.finish(nil)
		s := l.Shards[0]
		if again := replayed(t, encoded(entry{seq: 1, copy: &state{to: s.Copy, note: s.Note}})); describe(again) != describe(s) {
			t.Errorf("the shard %s has become %s", describe(s), describe(again))
		}
	})
}
