package datadir

import (
	"errors"
	"fmt"
	"iter"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/disk/snapshot"
	"github.com/hearsay-gossip/hearsay/internal/disk/snapshot/snapshottest"
	"github.com/hearsay-gossip/hearsay/member"
)

func configOf(disk snapshot.FS, dir string) Config {
	return Config{FS: disk, Dir: dir, Owner: owner, Logger: slog.New(slog.DiscardHandler)}
}

// list is a state to which each change adds a record.
type list struct {
	mu       sync.Mutex
	all      [][]byte
	exported int
	hold     chan struct{} // if it is not nil, reading all records waits for it
}

func openList(t *testing.T, cfg Config) (*Records, *list) {
	t.Helper()
	r, saved, err := OpenServices(cfg)
	if err != nil {
		t.Fatal(err)
	}
	l := &list{all: saved, exported: len(saved)}
	r.Run(l.export)
	return r, l
}

func (l *list) add(size int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.all = append(l.all, make([]byte, size))
}

func (l *list) export(whole bool) (changes, all iter.Seq[[]byte]) {
	l.mu.Lock()
	defer l.mu.Unlock()
	now, hold := l.all, l.hold
	changes, l.exported = slices.Values(now[l.exported:]), len(now)
	if whole {
		all = func(yield func([]byte) bool) {
			if hold != nil {
				<-hold
			}
			slices.Values(now)(yield)
		}
	}
	return changes, all
}

// wantSaved closes the records, and checks that one snapshot has all of them.
func wantSaved(t *testing.T, r *Records, cfg Config, want int) {
	t.Helper()
	if err := r.Close(); err != nil {
		t.Fatal(err)
	}
	s, found, _, err := snapshot.OpenLog(cfg.FS, cfg.Dir+"/"+servicesDir, owner)
	if err != nil || len(found) != want || !s.Compacted() {
		t.Fatalf("%d records, want a snapshot of %d; error %v", len(found), want, err)
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
}

func flush(t *testing.T, r *Records) {
	t.Helper()
	if err := r.Flush(t.Context()); err != nil {
		t.Error(err)
	}
}

// moody is a disk whose syncs take a second, and fail while it is full.
type moody struct {
	*snapshottest.Disk
	full atomic.Bool
}

type moodyFile struct {
	snapshot.File
	disk *moody
}

func (d *moody) Create(name string) (snapshot.File, error) {
	f, err := d.Disk.Create(name)
	return moodyFile{f, d}, err
}

func (d *moody) Append(name string) (snapshot.File, error) {
	f, err := d.Disk.Append(name)
	return moodyFile{f, d}, err
}

func (f moodyFile) Sync() error {
	if time.Sleep(time.Second); f.disk.full.Load() {
		return syscall.ENOSPC
	}
	return f.File.Sync()
}

func TestWaitingWritersShareOneSync(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg := configOf(&moody{Disk: snapshottest.NewDisk(1)}, "data")
		r, l := openList(t, cfg)
		flush(t, r)
		var writers sync.WaitGroup
		for range 100 {
			writers.Go(func() {
				l.add(1)
				flush(t, r)
			})
		}
		writers.Wait()
		if done, _ := r.Saves(); done > 3 { // the first, one for the fastest writer, and one for the rest
			t.Errorf("%d saves", done)
		}
		wantSaved(t, r, cfg, 100)
	})
}

func TestChangesThatAFullDiskRefusedAreSavedLater(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := &moody{Disk: snapshottest.NewDisk(1)}
		r, l := openList(t, configOf(disk, "data"))
		for range 2 {
			l.add(1)
			flush(t, r)
		}
		disk.full.Store(true)
		l.add(1)
		if err := r.Flush(t.Context()); !errors.Is(err, snapshot.ErrDegraded) || r.Problem() == "" {
			t.Errorf("flush to a full disk: %v, problem %q", err, r.Problem())
		}
		disk.full.Store(false)
		time.Sleep(retryMax)
		if synctest.Wait(); r.Problem() != "" {
			t.Errorf("problem %q after the disk has recovered", r.Problem())
		}
		crashed := configOf(disk.Copy(1), "data")
		again, _ := openList(t, crashed)
		wantSaved(t, again, crashed, 3)
		disk.full.Store(true)
		l.add(1)
		if err := r.Close(); !errors.Is(err, syscall.ENOSPC) {
			t.Errorf("close on a full disk: %v", err)
		}
	})
}

func TestWritersDoNotWaitForACompaction(t *testing.T) {
	cfg := configOf(snapshot.OS(), t.TempDir())
	r, l := openList(t, cfg)
	flush(t, r)
	l.hold = make(chan struct{})
	for _, size := range []int{9 << 20, 9 << 20, 1, 1, 1} {
		l.add(size)
		flush(t, r)
	}
	if !r.compacting() {
		t.Error("no compaction is under way")
	}
	close(l.hold)
	wantSaved(t, r, cfg, 5)
}

func TestAStopWithoutChangesWritesNothing(t *testing.T) {
	disk := snapshottest.NewDisk(1)
	cfg := configOf(disk, "data")
	r, l := openList(t, cfg)
	l.add(1)
	wantSaved(t, r, cfg, 1)
	before := disk.Names()
	r, _ = openList(t, cfg)
	flush(t, r)
	if wantSaved(t, r, cfg, 1); !slices.Equal(disk.Names(), before) {
		t.Errorf("files %q, were %q", disk.Names(), before)
	}
}

func TestSlowSavesOfAWholeStateAreRare(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k, _ := open(t, &moody{Disk: snapshottest.NewDisk(1)})
		k.Run(full)
		for range 1000 {
			k.Touch()
			time.Sleep(100 * time.Millisecond)
		}
		if done, _ := k.Saves(); done < 10 || done > 12 {
			t.Errorf("%d saves of a second each in 100 seconds, want 11", done)
		}
		if err := k.Close(); err != nil {
			t.Error(err)
		}
	})
}

func TestOneDamagedByteCostsNoMetadataThatIsOnDiskTwice(t *testing.T) {
	disk := snapshottest.NewDisk(1)
	k, _ := open(t, disk)
	k.Run(full)
	if err := errors.Join(k.Flush(t.Context()), k.Close()); err != nil {
		t.Fatal(err)
	}
	names := disk.Names()
	newest := names[len(names)-1]
	whole, _ := disk.Content(newest)
	for at := range whole {
		damaged, broken := disk.Copy(1), slices.Clone(whole)
		broken[at] ^= 0xff
		damaged.Replace(newest, broken)
		_, s := open(t, damaged)
		if want := full(); fmt.Sprint(s.Facts, s.Peers) != fmt.Sprint(want.Facts, want.Peers) || s.Epoch <= member.Epoch(7) {
			t.Fatalf("byte %d: %+v", at, s)
		}
		if !slices.ContainsFunc(damaged.Names(), func(n string) bool { return strings.HasPrefix(n, newest+".corrupt") }) {
			t.Fatalf("byte %d: files %q", at, damaged.Names())
		}
	}
}
