package api

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	. "github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/seal"
)

// onDisk makes a node take all that it can from a data directory.
func onDisk(dir string) func(*Config) {
	return func(c *Config) { c.DataDir, c.Identity, c.Epoch = dir, nil, 0 }
}

func withoutSeeds(c *Config) { c.Seeds = nil }

func mustSucceed(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func putFacts(t *testing.T, n *Node, from, to, size int) {
	t.Helper()
	for i := from; i < to; i++ {
		_, err := n.Facts("app").On(Terms{NoSync: true}).Put(t.Context(), strconv.Itoa(i), strings.Repeat("v", size))
		mustSucceed(t, err)
	}
}

func countFacts(n *Node) int { return len(slices.Collect(n.Facts("app").All())) }

// crashed returns a copy of a data directory as it is now.
func crashed(t *testing.T, dir string) string {
	t.Helper()
	to := filepath.Join(t.TempDir(), "copy")
	mustSucceed(t, os.CopyFS(to, os.DirFS(dir)), os.Chmod(filepath.Join(to, "node.key"), 0o600))
	return to
}

func TestDataDirKeepsIdentityEpochPeersAndFacts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v, dir := newVirtual(t), filepath.Join(t.TempDir(), "new", "data")
		seed, n := v.start(1), v.start(2, onDisk(dir))
		mustSucceed(t, n.WaitJoined(t.Context()), n.Meta().Set(t.Context(), "role", []byte("old")))
		putFacts(t, seed, 0, 10, 1)
		time.Sleep(time.Second)
		_, err := n.Leave(t.Context())
		before := n.Self()
		mustSucceed(t, err, n.Close())
		if err := n.Sync(t.Context()); !errors.Is(err, ErrClosed) {
			t.Errorf("Sync after Close: %v", err)
		}
		if err := seed.Sync(t.Context()); !errors.Is(err, ErrNoDataDir) {
			t.Errorf("Sync without a directory: %v", err)
		}

		n = v.start(2, onDisk(dir), withoutSeeds)
		_, meta := n.Meta().Get("role")
		if self := n.Self(); self.ID != before.ID || self.Epoch <= before.Epoch || countFacts(n) != 10 || meta {
			t.Errorf("%+v with %d facts and metadata %t, was %+v", self, countFacts(n), meta, before)
		}
		time.Sleep(time.Second)
		if m, _ := seed.Lookup("node-2"); !m.Live() || m.Epoch != n.Self().Epoch {
			t.Errorf("the node has not returned to its peer: %+v", m)
		}
	})
}

func TestFactsReachTheDiskWithoutSync(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v, dir := newVirtual(t), t.TempDir()
		n := v.start(1, onDisk(dir))
		for i := range 3 {
			putFacts(t, n, i, i+1, 1)
			synctest.Sleep(1100 * time.Millisecond)
			if got := countFacts(newVirtual(t).start(1, onDisk(crashed(t, dir)))); got != i+1 {
				t.Errorf("%d facts after a crash, want %d", got, i+1)
			}
		}
	})
}

// It takes a key that it has missed only from a member that it remembers.
func TestTheFirstPeerReachesTheDiskAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v, dir := newVirtual(t), t.TempDir()
		v.start(1)
		n := v.start(2, onDisk(dir))
		mustSucceed(t, n.WaitJoined(t.Context()))
		synctest.Wait()
		copied := crashed(t, dir)
		mustSucceed(t, n.Close())
		n = v.start(2, onDisk(copied), withoutSeeds)
		time.Sleep(time.Second)
		if m, _ := n.Lookup("node-1"); !m.Live() {
			t.Errorf("the node has not returned to its peer: %+v", m)
		}
	})
}

func TestAWriteAddsLittleToTheDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		size := func() (sum int64) {
			files, _ := filepath.Glob(filepath.Join(dir, "facts", "*"))
			for _, name := range files {
				info, err := os.Stat(name)
				mustSucceed(t, err)
				sum += info.Size()
			}
			return sum
		}
		n := newVirtual(t).start(1, onDisk(dir))
		putFacts(t, n, 0, 2000, 100)
		mustSucceed(t, n.Close())
		before := size()
		n = newVirtual(t).start(1, onDisk(dir))
		putFacts(t, n, 0, 1, 100)
		if mustSucceed(t, n.Sync(t.Context())); size() <= before || size() > before+4096 { // one block, with its filler
			t.Errorf("the directory has grown from %d to %d bytes", before, size())
		}
	})
}

// What a node has lost to damage must come back, and must not count as deleted on other members.
func TestDamageOnOneDiskDeletesNoFacts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v, dir := newVirtual(t), t.TempDir()
		other, n := v.start(1), v.start(2, onDisk(dir))
		mustSucceed(t, n.WaitJoined(t.Context()))
		for i := range 20 {
			putFacts(t, n, i, i+1, 500)
			mustSucceed(t, n.Sync(t.Context()))
		}
		synctest.Sleep(3 * time.Second)
		dir = crashed(t, dir)
		mustSucceed(t, n.Close())
		files, _ := filepath.Glob(filepath.Join(dir, "facts", "snapshot-*"))
		newest := files[len(files)-1]
		b, err := os.ReadFile(newest)
		mustSucceed(t, err)
		b[strings.Index(string(b), "vvv")]++
		mustSucceed(t, os.WriteFile(newest, b, 0o600))

		if n = v.start(2, onDisk(dir)); countFacts(n) != 19 {
			t.Errorf("%d facts are left, want 19", countFacts(n))
		}
		time.Sleep(2 * time.Minute)
		if countFacts(n) != 20 || countFacts(other) != 20 {
			t.Errorf("the members have %d and %d facts, want 20", countFacts(n), countFacts(other))
		}
		if kept, err := os.ReadFile(newest + ".corrupt-1"); err != nil || !slices.Equal(kept, b) {
			t.Errorf("the damaged file was not kept: %v", err)
		}
	})
}

func alone(change func(*Config)) Config {
	cfg := Local()
	cfg.Name, cfg.Ring, cfg.Logger = "a", seal.DevRing("test"), slog.New(slog.DiscardHandler)
	change(&cfg)
	return cfg
}

func TestDataDirHasOneNodeAtATime(t *testing.T) {
	cfg := alone(onDisk(t.TempDir()))
	for what, change := range map[string]func(*Config){
		"an epoch":       func(c *Config) { c.Epoch = 1 },
		"facts":          func(c *Config) { c.Facts = slices.Values([][]byte{}) },
		"a bad metadata": func(c *Config) { c.Meta = map[string][]byte{"": nil} }, // fails after the directory is locked
	} {
		wrong := cfg
		change(&wrong)
		if _, err := Start(t.Context(), wrong); err == nil {
			t.Fatalf("started with %s", what)
		}
	}
	n, err := Start(t.Context(), cfg)
	mustSucceed(t, err)
	if _, err := Start(t.Context(), cfg); !errors.Is(err, ErrDataLocked) {
		t.Errorf("a second node: %v", err)
	}
	mustSucceed(t, n.Close(), n.Close())
	cfg.Ring = seal.DevRing("other")
	if _, err := Start(t.Context(), cfg); !errors.Is(err, ErrDataIdentity) {
		t.Errorf("another cluster: %v", err)
	}
}

func TestExportedFactsAreImportedWholeOrNotAtAll(t *testing.T) {
	n, err := Start(t.Context(), alone(withoutSeeds))
	mustSucceed(t, err)
	putFacts(t, n, 0, 2000, 100)
	var records [][]byte
	for b := range n.ExportFacts() {
		records = append(records, slices.Clone(b))
	}
	mustSucceed(t, n.Close())
	start := func(records ...[]byte) (*Node, error) {
		return Start(t.Context(), alone(func(c *Config) { c.Facts = slices.Values(records) }))
	}
	file := slices.Concat(records...)
	n, err = start(file)
	if mustSucceed(t, err); countFacts(n) != 2000 {
		t.Errorf("%d facts from one file", countFacts(n))
	}
	mustSucceed(t, n.Close())
	for what, records := range map[string][][]byte{
		"the first record is missing": records[1:],
		"the last record is missing":  records[:len(records)-1],
		"cut into blocks":             slices.Collect(slices.Chunk(file, 4096)),
		"a value is changed":          {[]byte(strings.Replace(string(file), "vvv", "vwv", 1))},
	} {
		if _, err := start(records...); !errors.Is(err, ErrFactsDamaged) {
			t.Errorf("%s: %v", what, err)
		}
	}
}

// killedVariable makes the test binary a node that writes until it is killed; its value is the directory.
const killedVariable = "HEARSAY_TEST_KILLED"

// writeForEver counts up, and prints each number when it is on disk. Number i goes with a large value
// under the key i modulo 8, so that a compaction comes every few dozen writes.
func writeForEver(t *testing.T, dir string) {
	n, err := Start(t.Context(), alone(onDisk(dir)))
	mustSucceed(t, err)
	last, _ := n.Facts("app").Get("last")
	for i, _ := strconv.Atoi(last.Value); ; {
		i++
		writes := []FactWrite{{Key: strconv.Itoa(i % 8), Value: fmt.Sprintf("%0400000d", i)}, {Key: "last", Value: strconv.Itoa(i)}}
		for len(writes) > 0 {
			taken, _, err := n.Facts("app").PutAll(t.Context(), writes)
			if writes = writes[taken:]; errors.Is(err, ErrFactsBusy) {
				time.Sleep(10 * time.Millisecond)
			} else {
				mustSucceed(t, err)
			}
		}
		fmt.Println(i)
	}
}

func TestAKilledNodeLosesNothingThatWasSynced(t *testing.T) {
	testsize.Slow(t)
	testsize.Medium(t)
	if dir := os.Getenv(killedVariable); dir != "" {
		writeForEver(t, dir)
	}
	if testing.Short() {
		t.Skip("starts processes")
	}
	dir := t.TempDir()
	for _, writes := range []int{1, 2, 44, 3, 1} { // the 44th write of a run begins a compaction
		cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
		cmd.Env = append(os.Environ(), killedVariable+"="+dir)
		out, err := cmd.StdoutPipe()
		mustSucceed(t, err, cmd.Start())
		lines, synced := bufio.NewScanner(out), 0
		for seen := 1; lines.Scan(); seen++ {
			if synced, err = strconv.Atoi(lines.Text()); err != nil {
				rest, _ := io.ReadAll(out)
				t.Fatalf("%s\n%s", lines.Text(), rest)
			}
			if seen == writes {
				mustSucceed(t, cmd.Process.Kill())
			}
		}
		_ = cmd.Wait() // it was killed

		var warnings strings.Builder
		cfg := alone(onDisk(crashed(t, dir)))
		cfg.Logger = slog.New(slog.NewTextHandler(&warnings, &slog.HandlerOptions{Level: slog.LevelWarn}))
		n, err := Start(t.Context(), cfg)
		mustSucceed(t, err, n.Close())
		for i := max(synced-7, 1); i <= synced; i++ {
			f, _ := n.Facts("app").Get(strconv.Itoa(i % 8))
			if got, _ := strconv.Atoi(f.Value); got < i {
				t.Fatalf("write %d of %d is lost", i, synced)
			}
		}
		if synced < writes || strings.Contains(warnings.String(), "damaged") {
			t.Fatalf("%d writes; log: %s", synced, &warnings)
		}
	}
}
