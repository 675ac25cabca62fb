package snapshot_test

import (
	"bytes"
	"errors"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/disk/snapshot"
	"github.com/hearsay-gossip/hearsay/internal/disk/snapshot/snapshottest"
)

// readJournal opens a journal, and returns the payloads of its records as one text.
func readJournal(disk snapshot.AppendFS) (j *snapshot.Journal, text string, damaged []snapshot.Damage, err error) {
	j, damaged, err = snapshot.OpenJournal(disk, dir, identity, func(r snapshot.Record) error {
		text += string(r.Payload)
		return nil
	})
	return j, text, damaged, err
}

// soundJournal is readJournal for files that must have no damage.
func soundJournal(t testing.TB, disk *snapshottest.Disk) (*snapshot.Journal, string) {
	t.Helper()
	j, text, damaged, err := readJournal(disk)
	if err != nil || len(damaged) > 0 {
		t.Fatalf("the journal has the damage %v and the error %v", damaged, err)
	}
	return j, text
}

// letters returns a batch with one record for each letter.
func letters(text string) func(func(snapshot.Record) bool) {
	var batch []snapshot.Record
	for _, letter := range []byte(text) {
		batch = append(batch, snapshot.Record{Type: 1, Payload: []byte{letter}})
	}
	return slices.Values(batch)
}

// journalWith returns a disk with an open journal that has one batch.
func journalWith(t testing.TB, seed uint64, text string) (*snapshottest.Disk, *snapshot.Journal) {
	t.Helper()
	disk := snapshottest.NewDisk(seed)
	j, _ := soundJournal(t, disk)
	if err := j.Append(letters(text)); err != nil {
		t.Fatal(err)
	}
	return disk, j
}

// The rewrite replaces "ab" by "AB", while "cd" is appended.
func TestAPowerCutAtAnyStepOfARewriteLosesNoBatch(t *testing.T) {
	for seed := range uint64(4) {
		for call, isOver := 1, false; !isOver; call++ {
			disk, j := journalWith(t, seed, "ab")
			disk.CrashAt(call)
			rewrite := j.Rewrite()
			errAppend := j.Append(letters("cd"))
			isOver = rewrite.Append(letters("AB")) == nil && rewrite.Finish() == nil
			disk.Reboot()
			_, text := soundJournal(t, disk)
			earlier, hasLater := strings.CutSuffix(text, "cd")
			if !slices.Contains([]string{"ab", "abAB", "AB"}, earlier) || (errAppend == nil && !hasLater) {
				t.Errorf("seed %d, call %d: the journal has %q after the error %v", seed, call, text, errAppend)
			}
		}
	}
}

func TestARewriteRemovesEitherTheEarlierFilesOrItsOwn(t *testing.T) {
	for want, end := range map[string]func(*snapshot.Rewrite) error{"ABcdef": (*snapshot.Rewrite).Finish, "abcdef": (*snapshot.Rewrite).Abort} {
		disk, j := journalWith(t, 1, "ab")
		rewrite := j.Rewrite()
		if err := errors.Join(j.Append(letters("cd")), rewrite.Append(letters("AB")), end(rewrite), j.Append(letters("ef")), j.Close()); err != nil {
			t.Fatal(err)
		}
		if _, text := soundJournal(t, disk); text != want {
			t.Errorf("the journal has %q, want %q", text, want)
		}
	}
}

// backwards is a disk that lists its files in descending order.
type backwards struct{ *snapshottest.Disk }

func (b backwards) List(dir string) ([]string, error) {
	names, err := b.Disk.List(dir)
	slices.Reverse(names)
	return names, err
}

func TestTheFilesOfEarlierRunsAreReadInOrderAndReplaced(t *testing.T) {
	disk, _ := journalWith(t, 1, "ab")
	disk.Kill()
	j, _ := soundJournal(t, disk)
	err := j.Append(letters("cd"))
	disk.Kill()
	j, text, _, errOpen := readJournal(backwards{disk})
	if err := errors.Join(err, errOpen); err != nil || text != "abcd" {
		t.Fatalf("the journal has %q; error %v", text, err)
	}
	err = j.Append(letters("e"))
	rewrite := j.Rewrite()
	if err := errors.Join(err, rewrite.Append(letters("ABCDE")), rewrite.Finish()); err != nil || len(disk.Names()) != 1 {
		t.Errorf("the files are %q; error %v", disk.Names(), err)
	}
}

func TestAFailedAppendCostsNeitherEarlierNorLaterBatches(t *testing.T) {
	for _, op := range []snapshottest.Op{snapshottest.Write, snapshottest.Sync} {
		disk, j := journalWith(t, 1, "ab")
		disk.Fail(op, syscall.EIO)
		if err := j.Append(letters("cd")); !errors.Is(err, snapshot.ErrDegraded) {
			t.Fatalf("%s: got %v", op, err)
		}
		if err := j.Append(letters("cd")); err != nil {
			t.Fatalf("%s: the second attempt returns %v", op, err)
		}
		disk.Reboot()
		if _, text := soundJournal(t, disk); text != "abcd" {
			t.Errorf("%s: the journal has %q", op, text)
		}
	}
}

func TestRetriesOfAJournalLeaveNoFiles(t *testing.T) {
	disk, j := journalWith(t, 1, "ab")
	for range 5 {
		if err := j.Append(slices.Values([]snapshot.Record{{Type: 0}})); err == nil {
			t.Fatal("a record without a type was accepted")
		}
	}
	disk.Fail(snapshottest.Append, syscall.EIO)
	if err := j.Append(letters("cd")); err == nil {
		t.Fatal("an append has succeeded without its file")
	}
	if _, files := j.Size(); files != 1 || len(disk.Names()) != 1 {
		t.Errorf("the journal counts %d files, and the disk has %q", files, disk.Names())
	}
}

// Later batches build on what a start has read.
func TestWhatAJournalReadsAfterAKillSurvivesAPowerCut(t *testing.T) {
	for seed := range uint64(8) {
		disk, j := journalWith(t, seed, "ab")
		disk.CrashAt(2) // after the write, and before its sync
		_ = j.Append(letters("cd"))
		disk.Kill()
		_, read := soundJournal(t, disk)
		disk.Reboot()
		if _, again := soundJournal(t, disk); read != "abcd" || again != read {
			t.Errorf("seed %d: the journal has %q, and then %q", seed, read, again)
		}
	}
}

func TestAJournalThatCannotBeReadIsNotTakenForEmpty(t *testing.T) {
	for name, fail := range map[string]func(*snapshottest.Disk){
		"the first listing":  func(d *snapshottest.Disk) { d.Fail(snapshottest.List, syscall.EIO) },
		"the second listing": func(d *snapshottest.Disk) { d.Fail(snapshottest.List, nil, syscall.EIO) },
		"the lock":           func(d *snapshottest.Disk) { d.Fail(snapshottest.Lock, snapshot.ErrLocked) },
		"a file":             func(d *snapshottest.Disk) { d.Fail(snapshottest.Open, syscall.EACCES) },
	} {
		disk, _ := journalWith(t, 1, "ab")
		disk.Kill()
		fail(disk)
		if _, text, damaged, err := readJournal(disk); err == nil {
			t.Errorf("without %s, the journal has %q and the damage %v", name, text, damaged)
		}
		if _, text := soundJournal(t, disk); text != "ab" {
			t.Errorf("once %s works again, the journal has %q", name, text)
		}
	}
}

func TestAJournalReportsADamagedFileAndKeepsItsOtherRecords(t *testing.T) {
	disk, _ := journalWith(t, 1, "abc")
	disk.Kill()
	content, _ := disk.Content(file(1))
	lastRecord := bytes.LastIndex(content, []byte{0, 0, 0, 1, 1}) // its length and its type
	content[lastRecord] ^= 1
	disk.Replace(file(1), content)
	if _, text, damaged, err := readJournal(disk); text != "ab" || len(damaged) != 1 || err != nil {
		t.Errorf("the journal has %q, the damage %v and the error %v", text, damaged, err)
	}
}

// Whatever a file has, a journal that opens takes further batches, and reads the same records again.
func FuzzOpenJournal(f *testing.F) {
	disk, j := journalWith(f, 1, "ab")
	if err := j.Append(letters("cd")); err != nil {
		f.Fatal(err)
	}
	sample, _ := disk.Content(file(1))
	f.Add(sample)
	f.Fuzz(func(t *testing.T, content []byte) {
		disk := snapshottest.NewDisk(1)
		_ = disk.MkdirAll(dir) // it has no faults
		disk.Replace(file(1), content)
		j, text, _, err := readJournal(disk)
		if err != nil {
			return
		}
		if err := j.Append(letters("ef")); err != nil {
			t.Fatal(err)
		}
		disk.Reboot()
		if _, again, _, err := readJournal(disk); again != text+"ef" || err != nil {
			t.Errorf("the journal has %q, and then %q with the error %v", text, again, err)
		}
	})
}
