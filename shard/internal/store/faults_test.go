package store

import (
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/base/diskspace"
	"github.com/hearsay-gossip/hearsay/internal/disk/snapshot"
	"github.com/hearsay-gossip/hearsay/internal/disk/snapshot/snapshottest"
	"github.com/hearsay-gossip/hearsay/shard/internal/holders"
	"github.com/hearsay-gossip/hearsay/shard/internal/place"
	"github.com/hearsay-gossip/hearsay/shard/internal/replica"
)

// watchful is an owner on a simulated disk. Whenever its store announces a ticket, it checks what a power cut would leave.
type watchful struct {
	*owner
	t        *testing.T
	disk     *snapshottest.Disk
	promised map[uint64][2]uint64 // the changes that each shard had at a ticket
	warnings int
}

// newWatchful returns an owner whose store has saved a key in each shard, and has not been started.
func newWatchful(t *testing.T, seed uint64) *watchful {
	w := &watchful{t: t, disk: snapshottest.NewDisk(seed), promised: map[uint64][2]uint64{}}
	s, _ := w.open(w.disk)
	w.owner = &owner{Store: s, copies: [2]*replica.Replica{replica.New(), replica.New()}}
	s.member = w
	s.SetHeader(Header{Disk: 7})
	for shard := range w.copies {
		w.Note(shard, complete)
		w.put(shard, "first", "v")
	}
	w.write()
	return w
}

func (w *watchful) open(disk *snapshottest.Disk) (*Store, *Loaded) {
	w.t.Helper()
	s, loaded, err := Open(Config{FS: disk, Dir: "m", Lineage: 1, Shards: 2})
	if err != nil || loaded.Damage != nil {
		w.t.Fatal(err, loaded)
	}
	return s, loaded
}

// write takes one turn in the place of the store's goroutine.
func (w *watchful) write() {
	w.t.Helper()
	if _, err := w.writeQueue(nil); err != nil {
		w.t.Fatal(err)
	}
}

func (w *watchful) put(shard int, key, value string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.promise(w.Change(shard, change(w.copies[shard], key, value)))
}

// replace gives a shard a copy with one more key.
func (w *watchful) replace(shard int, key string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	earlier := w.copies[shard].Clone()
	change(w.copies[shard], key, "v")
	w.promise(w.Replace(shard, earlier, w.copies[shard].Clone(), complete))
}

func (w *watchful) promise(ticket uint64) {
	w.promised[ticket] = [2]uint64{w.copies[0].Seen[1], w.copies[1].Seen[1]}
}

func (w *watchful) Warn(error) { w.warnings++ }

func (w *watchful) Saved(ticket uint64) {
	_, loaded := w.open(w.disk.Copy(1))
	w.mu.Lock()
	defer w.mu.Unlock()
	for earlier, counts := range w.promised {
		for shard, want := range counts {
			if got := loaded.Shards[shard].Copy.Seen[1]; earlier <= ticket && got < want {
				w.t.Errorf("at ticket %d, the disk has %d of the %d changes of shard %d", ticket, got, want, shard)
			}
		}
	}
}

// wantAllAfterAPowerCut checks that the disk has the present copies and the present header.
func (w *watchful) wantAllAfterAPowerCut(when string) {
	w.t.Helper()
	w.disk.Reboot()
	_, loaded := w.open(w.disk)
	for i, s := range loaded.Shards {
		wantCopy(w.t, when, s, w.copies[i])
	}
	if loaded.Header.Disk != w.header.Disk {
		w.t.Errorf("%s, the header is %+v, want %+v", when, loaded.Header, w.header)
	}
}

func TestAStoreThatGivesItsQueueUpSavesAllWhenItsDiskWorksAgain(t *testing.T) {
	for name, c := range map[string]struct {
		burden  func(*watchful)
		dropped int // shards
	}{
		"nothing": {func(*watchful) {}, 0},
		"a copy":  {func(w *watchful) { w.replace(0, "copied") }, 1},
		"two copies": {func(w *watchful) {
			w.replace(0, "copied")
			w.replace(1, "copied")
		}, 2},
		"too many changes": {func(w *watchful) {
			w.queueBytes += queueMax
			w.put(0, "one more", "v")
		}, 2},
	} {
		synctest.Test(t, func(t *testing.T) {
			w := newWatchful(t, 1)
			w.disk.SetFull(true)
			w.SetHeader(Header{Disk: 8})
			w.put(0, "early", "v")
			w.put(1, "early", "v")
			w.Start(w)
			synctest.Wait()
			c.burden(w)
			w.put(0, "late", "v")
			w.put(1, "late", "v")
			synctest.Sleep(3 * retryPause)
			if health, _ := w.Health(); health != place.Failed || w.anyOutdated != c.dropped || w.SavedHeader().Disk != 7 {
				t.Errorf("with %s, the health is %d, the header %+v, and %d shards are outdated", name, health, w.SavedHeader(), w.anyOutdated)
			}
			w.Store.mu.Lock() // it orders the change before the store's next attempt
			w.disk.SetFull(false)
			w.Store.mu.Unlock()
			synctest.Sleep(retryPause)
			if health, err := w.Health(); health != place.Working || w.Store.Saved() != w.Ticket() {
				t.Errorf("with %s, %d of %d tickets are saved; error %v", name, w.Store.Saved(), w.Ticket(), err)
			}
			w.put(0, "last", "v")
			w.stop(t)
			w.wantAllAfterAPowerCut("with " + name)
		})
	}
}

func TestCloseWritesTheShardsWhoseEntriesWereDropped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWatchful(t, 1)
		w.put(0, "k", "v")
		w.put(1, "k", "v")
		w.drop(func(entry) bool { return true })
		close(w.closing)
		w.Start(w)
		w.stop(t)
		w.wantAllAfterAPowerCut("after Close")
	})
}

func TestTheNextRunContinuesTheFiles(t *testing.T) {
	w := newWatchful(t, 1)
	w.disk.Reboot()
	w.Store, _ = w.open(w.disk)
	w.member, w.promised = w, map[uint64][2]uint64{}
	if h := w.SavedHeader(); h.Disk != 7 {
		t.Errorf("the saved header is %+v", h)
	}
	w.SetHeader(Header{Disk: 7})
	w.put(0, "second", "v")
	w.write()
	w.wantAllAfterAPowerCut("after the second run")
}

func TestCloseFailsIfTheDiskLacksAChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWatchful(t, 1)
		w.disk.SetFull(true)
		w.put(0, "k", "v")
		w.Start(w)
		if err := w.Close(t.Context()); !errors.Is(err, syscall.ENOSPC) || !errors.Is(err, snapshot.ErrDegraded) {
			t.Errorf("got %v", err)
		}
	})
}

// compact runs a compaction to its end, if the store lets one begin.
func (w *watchful) compact() {
	w.isDue.Store(true)
	w.compactIfDue()
	w.compacting.Wait()
}

func TestAPowerCutAtAnyStepOfACompactionLosesNothing(t *testing.T) {
	for call, isOver := 1, false; !isOver; call++ {
		w := newWatchful(t, uint64(call))
		w.put(0, "first", "")
		w.replace(1, "copied")
		w.write()
		w.disk.CrashAt(call)
		w.compact()
		isOver = w.warnings == 0
		w.wantAllAfterAPowerCut(fmt.Sprint("after a cut at call ", call))
	}
}

func TestAFailedCompactionKeepsTheFilesAndIsRepeatedLater(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWatchful(t, 1)
		before := w.disk.Names()[0]
		w.disk.SetFull(true)
		w.compact()
		w.disk.SetFull(false)
		w.compactIfDue()
		w.compacting.Wait()
		if names := w.disk.Names(); w.warnings != 1 || len(names) != 1 || names[0] != before {
			t.Errorf("after %d warnings, the files are %q", w.warnings, names)
		}
		time.Sleep(compactPause)
		w.compactIfDue()
		w.compacting.Wait()
		if names := w.disk.Names(); w.isDue.Load() || len(names) != 1 || names[0] == before {
			t.Errorf("after the pause, the files are %q", names)
		}
		w.wantAllAfterAPowerCut("after the compaction")
	})
}

// held is an owner whose copies can be visited only when a channel is closed.
type held struct {
	*watchful
	free   chan struct{}
	visits *atomic.Int32
}

func (h held) Visit(shard int, f func(*replica.Replica, holders.Note)) {
	h.visits.Add(1)
	<-h.free
	h.watchful.Visit(shard, f)
}

func TestACompactionThatCloseInterruptsKeepsTheChangesBesideIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWatchful(t, 1)
		member := held{w, make(chan struct{}), new(atomic.Int32)}
		w.member = member
		w.isDue.Store(true)
		w.compactIfDue()
		synctest.Wait()
		w.put(0, "beside", "v")
		w.write()
		w.compactIfDue()
		synctest.Wait()
		if member.visits.Load() > 1 {
			t.Error("a second compaction has begun beside the first")
		}
		close(w.closing)
		close(member.free)
		w.compacting.Wait()
		if w.warnings > 0 {
			t.Error("the interruption is reported as a failure")
		}
		w.wantAllAfterAPowerCut("after the compaction")
	})
}

// large is an owner that says that it has a terabyte of data.
type large struct{ *watchful }

func (large) Bytes() int64 { return 1 << 40 }

func TestNoCompactionBeginsThatWouldFillTheDisk(t *testing.T) {
	w := newWatchful(t, 1)
	w.member, w.cfg.Space = large{w}, func(string) diskspace.Space { return diskspace.Space{Total: 1 << 42, Free: 1 << 39} }
	before := strings.Join(w.disk.Names(), " ")
	w.compact()
	if after := strings.Join(w.disk.Names(), " "); after != before {
		t.Errorf("the files %s have become %s", before, after)
	}
}

func TestADiskThatHangsIsSlowAndThenFailed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWatchful(t, 1)
		for waited, want := range map[time.Duration]place.Health{0: place.Working, slowAfter: place.Slow, hungAfter: place.Failed} {
			w.writing = time.Now().Add(-waited)
			if got, err := w.Health(); got != want || (err == nil) != (want == place.Working) {
				t.Errorf("after %v, the health is %d with the error %v", waited, got, err)
			}
		}
	})
}
