package snapshot_test

import (
	"bytes"
	"encoding/hex"
	"errors"
	"fmt"
	"iter"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/disk/snapshot"
	"github.com/hearsay-gossip/hearsay/internal/disk/snapshot/snapshottest"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

// writer saves a state that is a list of records, to which each change adds two.
type writer struct {
	log   *snapshot.Log
	size  int // of a payload
	state []snapshot.Record
	acked int // how many records are known to be durable
}

func (w *writer) change() iter.Seq[snapshot.Record] {
	for range 2 {
		w.state = append(w.state, snapshot.Record{Type: 1, Payload: fmt.Appendf(nil, "%0*d", w.size, len(w.state))})
	}
	return slices.Values(w.state[len(w.state)-2:])
}

func (w *writer) ack(err error) error {
	if err == nil {
		w.acked = len(w.state)
	}
	return err
}

// save saves a change in the way that the log asks for.
func (w *writer) save() error {
	if change := w.change(); w.log.Based() {
		return w.ack(w.log.Append(change))
	}
	return w.ack(w.log.Save(slices.Values(w.state)))
}

// compact saves a change with a snapshot. If busy, further changes come while that is written.
func (w *writer) compact(busy bool) error {
	if !w.log.Based() {
		return w.save()
	}
	change := w.change()
	state := w.state
	var meanwhile error
	finish, err := w.log.Compact(change, func(yield func(snapshot.Record) bool) {
		if busy {
			meanwhile = w.ack(w.log.Append(w.change()))
		}
		slices.Values(state)(yield)
	})
	if w.ack(err) != nil {
		return err
	}
	return errors.Join(finish(), meanwhile)
}

// work goes through all that a log does, whatever fails.
func (w *writer) work() error {
	return errors.Join(w.save(), w.save(), w.compact(true), w.save(), w.compact(false), w.save(), w.compact(true), w.compact(false))
}

func (w *writer) open(disk snapshot.FS) error {
	log, records, report, err := snapshot.OpenLog(disk, dir, identity)
	if err != nil {
		return err
	}
	for _, d := range report.Damaged {
		if errors.Is(d, snapshottest.ErrCrashed) {
			return d
		}
	}
	report.Damaged = slices.DeleteFunc(report.Damaged, func(d snapshot.Damage) bool { return errors.Is(d, snapshot.ErrTail) })
	if n := len(records); n < w.acked || n > len(w.state) || n%2 != 0 || !equal(records, w.state[:n]) || len(report.Damaged) > 0 || report.Lost() {
		return fmt.Errorf("%w: %d records of %d, of which %d were acknowledged; report %+v", errLost, n, len(w.state), w.acked, report)
	}
	w.log, w.state = log, w.state[:len(records)]
	return nil
}

var errLost = errors.New("state was lost")

// crashes interrupts the work at each call in turn, by a loss of power or by killing the process. The
// next process is interrupted as well, and then the power fails.
func crashes(wrap func(*snapshottest.Disk) snapshot.FS) (runs int, err error) {
	for at := 1; ; at++ {
		for seed := range uint64(12) {
			disk, w := snapshottest.NewDisk(seed+uint64(at)<<8), &writer{size: 700}
			for life, at := range []int{at, 1 + (at*int(seed+1))%40} {
				disk.CrashAt(at)
				if err = w.open(wrap(disk)); err == nil {
					err = w.work()
				}
				if errors.Is(err, errLost) {
					return runs, err
				}
				if life == 0 && disk.Calls() < at {
					return runs, err
				}
				if life == 0 && seed%2 == 0 {
					disk.Kill()
				} else {
					disk.Reboot()
				}
			}
			runs++
			if err = w.open(disk); err != nil {
				return runs, fmt.Errorf("call %d, random seed %d: %w", at, seed, err)
			}
		}
	}
}

func TestLogLosesNothingAcknowledgedInACrashAtEveryCall(t *testing.T) {
	testsize.Slow(t)
	testsize.Medium(t)
	runs, err := crashes(func(d *snapshottest.Disk) snapshot.FS { return d })
	if t.Logf("%d runs", runs); err != nil || runs < 1000 {
		t.Error(err)
	}
}

type unsyncedAppends struct{ *snapshottest.Disk }

type unsyncedFile struct{ snapshot.File }

func (unsyncedFile) Sync() error { return nil }

func (d unsyncedAppends) Append(name string) (snapshot.File, error) {
	f, err := d.Disk.Append(name)
	return unsyncedFile{f}, err
}

type unsyncedNames struct{ *snapshottest.Disk }

func (unsyncedNames) SyncDir(string) error { return nil }

func TestCrashesFindALogThatSkipsASync(t *testing.T) {
	for _, wrap := range []func(*snapshottest.Disk) snapshot.FS{
		func(d *snapshottest.Disk) snapshot.FS { return unsyncedAppends{d} },
		func(d *snapshottest.Disk) snapshot.FS { return unsyncedNames{d} },
	} {
		if _, err := crashes(wrap); !errors.Is(err, errLost) {
			t.Errorf("%T: %v", wrap(nil), err)
		}
	}
}

func TestLogLosesNothingAcknowledgedIfAnyCallFails(t *testing.T) {
	testsize.Slow(t)
	testsize.Medium(t)
	for _, op := range []snapshottest.Op{
		snapshottest.Create, snapshottest.Append, snapshottest.Write, snapshottest.Sync, snapshottest.Close,
		snapshottest.Rename, snapshottest.Remove, snapshottest.SyncDir, snapshottest.List,
	} {
		for at := range 32 {
			for seed := range uint64(4) {
				disk, w := snapshottest.NewDisk(seed), &writer{size: 700}
				mustOpenLog(t, w, disk)
				disk.Fail(op, append(make([]error, at), syscall.EIO)...)
				if err := w.work(); err != nil && !errors.Is(err, snapshot.ErrDegraded) {
					t.Fatalf("%s %d: %v", op, at, err)
				}
				disk.Reboot()
				if err := w.open(disk); err != nil {
					t.Fatalf("%s %d, random seed %d: %v", op, at, seed, err)
				}
			}
		}
	}
}

func mustOpenLog(t *testing.T, w *writer, disk snapshot.FS) {
	t.Helper()
	if err := w.open(disk); err != nil {
		t.Fatal(err)
	}
}

// worked returns a disk on which a writer has taken these steps: s saves, c compacts.
func worked(t *testing.T, steps string) (*snapshottest.Disk, *writer) {
	t.Helper()
	disk, w := snapshottest.NewDisk(1), &writer{size: 3}
	mustOpenLog(t, w, disk)
	for _, step := range steps {
		do := w.save
		if step == 'c' {
			do = func() error { return w.compact(false) }
		}
		if err := do(); err != nil {
			t.Fatal(err)
		}
	}
	return disk, w
}

func TestLogNoticesThatItsDirectoryWasReplaced(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("open files cannot be deleted")
	}
	for saves := 1; saves <= 2; saves++ { // before and after the first changes
		t.Chdir(t.TempDir())
		w := &writer{size: 3}
		mustOpenLog(t, w, snapshot.OS())
		for range saves {
			if err := w.save(); err != nil {
				t.Fatal(err)
			}
		}
		if err := errors.Join(os.RemoveAll(dir), os.Mkdir(dir, 0o700)); err != nil {
			t.Fatal(err)
		}
		if err := w.save(); !errors.Is(err, snapshot.ErrDegraded) {
			t.Errorf("after %d saves: %v", saves, err)
		}
		if err := errors.Join(w.save(), w.save(), w.log.Close()); err != nil {
			t.Fatal(err)
		}
		mustOpenLog(t, w, snapshot.OS())
		if err := w.log.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

func TestAFenceOutlastsACrashAndCompactions(t *testing.T) {
	const fence = "snapshot-ffffffffffffffff"
	isFenced := func(disk *snapshottest.Disk) bool { return slices.Contains(disk.Names(), filepath.Join(dir, fence)) }
	disk, w := worked(t, "s")
	if err := errors.Join(w.log.Fence(), w.compact(false), w.compact(false)); err != nil {
		t.Fatal(err)
	}
	disk.Reboot()
	if mustOpenLog(t, w, disk); !isFenced(disk) || !w.log.Compacted() {
		t.Errorf("after a crash: files %q", disk.Names())
	}
	if err := errors.Join(w.log.Fence(), w.save(), w.log.Unfence(), w.log.Unfence()); err != nil || w.log.Compacted() {
		t.Fatalf("changes count as compacted, or: %v", err)
	}
	disk.Reboot()
	if mustOpenLog(t, w, disk); isFenced(disk) {
		t.Errorf("after Unfence: files %q", disk.Names())
	}
}

func TestLogKeepsTheFilesSinceTheSnapshotBeforeTheLast(t *testing.T) {
	disk, _ := worked(t, "scccs")
	if want := []string{file(6), file(7), file(8), file(9)}; !slices.Equal(disk.Names(), want) {
		t.Errorf("files %q, want %q", disk.Names(), want)
	}
}

func TestLogIsLargeWhenItOutgrowsItsSnapshot(t *testing.T) {
	testsize.Slow(t)
	testsize.Medium(t)
	_, w := worked(t, "s")
	w.size = 999_000
	for _, want := range []int{9, 10} { // 16 MiB, and then the 20 MB of the snapshot
		saves := 0
		for ; !w.log.Large(); saves++ {
			if err := w.save(); err != nil {
				t.Fatal(err)
			}
		}
		if saves != want {
			t.Errorf("large after %d saves, want %d", saves, want)
		}
		if err := w.compact(false); err != nil {
			t.Fatal(err)
		}
	}
}

// One flipped bit costs two records at most, and none if other files have the same. The damaged file
// is kept, and so is the snapshot before it.
func TestLogRecoversAllThatCanBeRead(t *testing.T) {
	testsize.Medium(t)
	for _, tt := range []struct {
		steps      string
		generation int
		mayLose    int
	}{{"sscs", 4, 0}, {"ssc", 4, 0}, {"ssss", 3, 1}, {"sss", 2, 2}} {
		intact, w := worked(t, tt.steps)
		whole := content(t, intact, file(tt.generation))
		for bit := range 8 * len(whole) {
			disk, broken := snapshottest.NewDisk(1), slices.Clone(whole)
			for _, name := range intact.Names() {
				disk.Replace(name, content(t, intact, name))
			}
			broken[bit/8] ^= 1 << (bit % 8)
			disk.Replace(file(tt.generation), broken)
			log, records, report, err := snapshot.OpenLog(disk, dir, identity)
			if err != nil {
				t.Fatal(err)
			}
			found := slices.DeleteFunc(slices.Clone(w.state), func(r snapshot.Record) bool {
				return !slices.ContainsFunc(records, func(got snapshot.Record) bool { return bytes.Equal(got.Payload, r.Payload) })
			})
			lost := len(w.state) - len(found)
			if !equal(found, records) || lost > tt.mayLose || lost > 0 && !report.Lost() || tt.mayLose == 0 && report.Lost() {
				t.Fatalf("%+v, bit %d: %d records of %d, report %+v", tt, bit, len(records), len(w.state), report)
			}
			if err := log.Save(slices.Values(records)); err != nil || len(report.Damaged) == 0 {
				t.Fatalf("%+v, bit %d: %v, report %+v", tt, bit, err, report)
			}
			if len(disk.Names()) != len(intact.Names())+1 || !bytes.Equal(content(t, disk, file(tt.generation)+".corrupt-1"), broken) {
				t.Fatalf("%+v, bit %d: files %q", tt, bit, disk.Names())
			}
		}
	}
}

func TestLogReportsMissingAndTruncatedFiles(t *testing.T) {
	for what, harm := range map[string]func(*snapshottest.Disk) error{
		"no snapshot": func(d *snapshottest.Disk) error { return errors.Join(d.Remove(file(2)), d.Remove(file(4))) },
		"no changes":  func(d *snapshottest.Disk) error { return errors.Join(d.Remove(file(3)), d.Remove(file(4))) },
		"short changes": func(d *snapshottest.Disk) error {
			d.Replace(file(3), content(t, d, file(3))[:100])
			return d.Remove(file(4))
		},
		"empty files": func(d *snapshottest.Disk) error {
			d.Replace(file(3), nil)
			d.Replace(file(4), nil)
			return nil
		},
	} {
		disk, w := worked(t, "sscs")
		if err := harm(disk); err != nil {
			t.Fatal(err)
		}
		disk.Kill()
		_, records, report, err := snapshot.OpenLog(disk, dir, identity)
		if err != nil || !report.Lost() || len(report.Damaged) == 0 || !equal(records[len(records)-2:], w.state[len(w.state)-2:]) {
			t.Errorf("%s: %d records, report %+v, error %v", what, len(records), report, err)
		}
	}
}

func TestLogReportsAndKeepsAnUnreadableEnd(t *testing.T) {
	disk, w := worked(t, "sssss")
	broken := content(t, disk, file(3))
	clear(broken[len(broken)-120:]) // two batches
	disk.Replace(file(3), broken)
	disk.Kill()
	log, records, report, err := snapshot.OpenLog(disk, dir, identity)
	if err != nil || !equal(records, w.state[:6]) || report.Lost() || len(report.Damaged) != 1 || !errors.Is(report.Damaged[0], snapshot.ErrTail) {
		t.Fatalf("%d records, report %+v, error %v", len(records), report, err)
	}
	if err := log.Save(slices.Values(records)); err != nil || !bytes.Equal(content(t, disk, file(3)+".corrupt-1"), broken) {
		t.Errorf("the file was not kept: %v", err)
	}
}

func TestAnHeirSavesBeforeItAppends(t *testing.T) {
	disk, w := worked(t, "sc")
	disk.Kill()
	heir := identity
	heir.Node[0]++
	log, records, report, err := snapshot.OpenLog(disk, dir, heir)
	if err != nil || !equal(records, w.state) || report.Former != identity.Node || log.Based() {
		t.Fatalf("%d records, report %+v, error %v", len(records), report, err)
	}
	if err := log.Save(slices.Values(small(1))); err != nil {
		t.Fatal(err)
	}
	disk.Kill()
	disk.Replace(file(6), content(t, disk, file(6))[:60])
	if _, records, _, _ := snapshot.OpenLog(disk, dir, heir); len(records) > 0 {
		t.Errorf("after damage the heir has %d records of the former node", len(records))
	}
	disk.Kill()
	heir.Cluster[0]++
	if _, _, _, err := snapshot.OpenLog(disk, dir, heir); !errors.Is(err, snapshot.ErrIdentity) {
		t.Errorf("another cluster: %v", err)
	}
}

// The golden file pins format 2 for ever: spaced hex, one part a line.
func TestGoldenChanges(t *testing.T) {
	golden, err := os.ReadFile("testdata/format2.hex")
	if err != nil {
		t.Fatal(err)
	}
	disk, _ := worked(t, "ssc")
	if got := hex.EncodeToString(content(t, disk, file(3))); got != strings.Join(strings.Fields(string(golden)), "") {
		t.Errorf("wrote\n%s", got)
	}
}

func FuzzOpenLog(f *testing.F) {
	disk, w := snapshottest.NewDisk(1), &writer{size: 3}
	if err := w.open(disk); err != nil || errors.Join(w.save(), w.save()) != nil {
		f.Fatal(err)
	}
	first, _ := disk.Content(file(2))
	second, _ := disk.Content(file(3))
	f.Add(first, second)
	f.Fuzz(func(t *testing.T, first, second []byte) {
		disk := snapshottest.NewDisk(1)
		disk.Replace(file(2), first)
		disk.Replace(file(3), second)
		log, records, _, err := snapshot.OpenLog(disk, dir, identity)
		if err != nil {
			return
		}
		if err := log.Save(slices.Values(records)); err != nil {
			t.Fatal(err)
		}
		disk.Reboot()
		if _, again, report, err := snapshot.OpenLog(disk, dir, identity); err != nil || !equal(again, records) || len(report.Damaged) > 0 {
			t.Errorf("%d records of %d, report %+v, error %v", len(again), len(records), report, err)
		}
	})
}
