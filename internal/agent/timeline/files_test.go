package timeline

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/agent/services"
	"github.com/hearsay-gossip/hearsay/internal/base/hang"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// died records the death of a member, a second after the last change.
func died(tl *Timeline, name string) {
	time.Sleep(time.Second)
	tl.add(&Entry{Time: time.Now(), Kind: "died", Member: name}, scope{objects, "died", name}, scope{level: allMembers})
}

func read(t *testing.T, tl *Timeline, q Query) Result {
	t.Helper()
	q.Keep = func(*Entry) bool { return true }
	if q.Limit == 0 {
		q.Limit = 1 << 20
	}
	return tl.Read(t.Context(), q)
}

// deaths returns the names in the entries of [died].
func deaths(r Result) string {
	var names []string
	for _, e := range r.Entries {
		if e.Kind == "died" {
			names = append(names, e.Member)
		}
	}
	return strings.Join(names, " ")
}

func texts(r Result) (all []string) {
	for _, e := range r.Entries {
		all = append(all, Describe(&e.TimelineEntry))
	}
	return all
}

func lastFile(tl *Timeline) string { return tl.saver.entries.path(tl.saver.entries.last().number) }

// The sample was written by the first release with a timeline. It must never change.
func TestFilesOfFormat1StayReadable(t *testing.T) {
	dir := t.TempDir()
	check(t, os.CopyFS(dir, os.DirFS("testdata/format1")))
	tl := load(Config{Dir: dir, Prefixes: []string{"app/"}})
	found := read(t, tl, Query{})
	got := strings.Join(texts(found), "\n")
	for _, want := range []string{
		"On h1, the check disk of the service db is critical: no space left",
		"h1 set the key app/mode\n",
		"h1 set the key busy (the last of 20 changes within 1s)",
		"h1 deleted the key app/mode",
		"This agent has stopped",
	} {
		if !strings.Contains(got, want) || found.Problems != nil {
			t.Errorf("no %q, or the problems %q, in\n%s", want, found.Problems, got)
		}
	}
	origin, write, err := tl.Previous(t.Context(), "app/mode", nil, time.Now())
	if want := (hearsay.FactWrite{Key: "app/mode", Value: "\xff\x00", Terms: hearsay.Terms{Flags: 7}}); err != nil || write != want || origin.Writer != "h1" {
		t.Errorf("the previous value is %+v of %+v: %v", write, origin, err)
	}
	if since := tl.Since(&services.Check{Node: "nas", ID: "ping", Status: services.Warning}); since.Year() != 2027 {
		t.Errorf("the external check has had its status since %v", since)
	}
}

func TestAKilledAgentLosesOnlyAnUnfinishedLine(t *testing.T) {
	for _, rest := range []string{"", `0badf00d {"id":1`, "\x00\x00\x00\x00", strings.Repeat("x", 1000)} {
		synctest.Test(t, func(t *testing.T) {
			cfg := Config{Dir: t.TempDir()}
			tl := load(cfg)
			died(tl, "a")
			check(t, tl.save())
			text, err := os.ReadFile(lastFile(tl))
			check(t, err)
			check(t, os.WriteFile(lastFile(tl), append(text, rest...), 0o600))

			time.Sleep(time.Minute)
			tl = load(cfg)
			died(tl, "b")
			check(t, tl.save())
			found := read(t, load(cfg), Query{})
			hasGap := slices.Contains(texts(found), "This agent has started, 1m0s after its last record")
			if deaths(found) != "a b" || found.Problems != nil || !hasGap || len(tl.saver.files) != 1 {
				t.Errorf("after %.20q: %q, %q in %d files", rest, texts(found), found.Problems, len(tl.saver.files))
			}
		})
	}
}

func TestDamageCostsOnlyItsLinesAndIsReported(t *testing.T) {
	later := appendLine(nil, header{format + 1})
	for name, c := range map[string]struct {
		damage        func([]byte) []byte
		left, problem string
	}{
		"a flipped bit":  {func(b []byte) []byte { return bytes.Replace(b, []byte(`"b"`), []byte(`"c"`), 1) }, "a z new", "is damaged"},
		"a lost header":  {func(b []byte) []byte { return append([]byte("\x00\x00"), b[2:]...) }, "a b z new", "is damaged"},
		"a later format": {func(b []byte) []byte { return append(later, b[len(later):]...) }, "new", "later release"},
	} {
		synctest.Test(t, func(t *testing.T) {
			cfg := Config{Dir: t.TempDir()}
			tl := load(cfg)
			for _, member := range []string{"a", "b", "z"} {
				died(tl, member)
			}
			check(t, tl.save())
			path := lastFile(tl)
			text, err := os.ReadFile(path)
			check(t, err)
			text = c.damage(text)
			check(t, os.WriteFile(path, text, 0o600))

			tl = load(cfg)
			died(tl, "new")
			check(t, tl.save())
			found := read(t, load(cfg), Query{})
			if deaths(found) != c.left || !strings.Contains(fmt.Sprint(found.Problems), c.problem) {
				t.Errorf("%s: %q, %q", name, deaths(found), found.Problems)
			}
			if now, _ := os.ReadFile(path); !bytes.Equal(now, text) {
				t.Errorf("%s: the file was changed", name)
			}
		})
	}
}

func TestEntriesWaitForAFullDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg := Config{Dir: t.TempDir()}
		tl := load(cfg)
		died(tl, "a")
		check(t, tl.save())
		tl.saver.entries.writeAt = func(f *os.File, text []byte, offset int64) (int, error) {
			n, _ := f.WriteAt(text[:len(text)-5], offset)
			return n, syscall.ENOSPC
		}
		died(tl, "b")
		died(tl, "c")
		err := tl.save()
		if found := read(t, tl, Query{}); err == nil || deaths(found) != "a b c" || !strings.Contains(fmt.Sprint(found.Problems), "not saved") {
			t.Errorf("on the full disk: %v, %q, %q", err, deaths(found), found.Problems)
		}
		tl.saver.entries.writeAt = (*os.File).WriteAt
		check(t, tl.save())
		for _, one := range []*Timeline{tl, load(cfg)} {
			if found := read(t, one, Query{}); deaths(found) != "a b c" || found.Problems != nil {
				t.Errorf("afterwards: %q, %q", deaths(found), found.Problems)
			}
		}
	})
}

func TestAHungDiskDelaysNobodyAndLeavesAMarkedGap(t *testing.T) {
	testsize.Medium(t)
	synctest.Test(t, func(t *testing.T) {
		cfg := Config{Dir: t.TempDir()}
		tl, thaw := load(cfg), make(chan struct{})
		tl.saver.entries.writeAt = func(f *os.File, text []byte, offset int64) (int, error) {
			<-thaw
			return f.WriteAt(text, offset)
		}
		go tl.keepSaving()
		time.Sleep(hang.Limit)
		const count = unsavedMax + 100
		for i := range count {
			time.Sleep(allMembers.every)
			died(tl, fmt.Sprint("m", i))
		}
		began := time.Now()
		found := read(t, tl, Query{})
		tl.Close()
		if time.Since(began) != 0 || len(tl.tail) > unsavedMax || !strings.Contains(fmt.Sprint(found.Problems), "hangs") {
			t.Errorf("a read and a stop took %v, with %d entries in memory and the problems %q", time.Since(began), len(tl.tail), found.Problems)
		}
		if first := found.Entries[0]; first.Kind != "gap" || !first.Time.Equal(found.CompleteSince) {
			t.Errorf("it is complete since %v, and begins with %+v", found.CompleteSince, first)
		}
		close(thaw)
		<-tl.saver.done
		saved := read(t, load(cfg), Query{})
		if deaths(saved) != deaths(found) || !slices.ContainsFunc(saved.Entries, func(e Entry) bool { return e.Kind == "gap" }) {
			t.Errorf("%d entries were saved of %d, or no gap", len(saved.Entries), len(found.Entries))
		}
	})
}

func TestEntriesStayForAWeekInPrivateFiles(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg := Config{Dir: t.TempDir()}
		tl := Open(cfg)
		for day := range 12 {
			died(tl, fmt.Sprint(day))
			time.Sleep(24 * time.Hour)
		}
		tl.Close()
		tl = load(cfg)
		found := read(t, tl, Query{})
		if got := deaths(found); !strings.HasSuffix(got, "6 7 8 9 10 11") || strings.Contains(got, "2") || time.Since(found.Since) < retention {
			t.Errorf("the days are %q, since %v", got, time.Since(found.Since))
		}
		if some := read(t, tl, Query{Since: time.Now().Add(-100 * time.Hour), Until: time.Now().Add(-50 * time.Hour)}); deaths(some) != "8 9" {
			t.Errorf("between 100 and 50 hours ago: %q", deaths(some))
		}
		if latest := read(t, tl, Query{Limit: 5}); deaths(latest) != "9 10 11" || !latest.More {
			t.Errorf("the latest five: %q, %t", texts(latest), latest.More)
		}
		for _, path := range []string{tl.saver.entries.dir, lastFile(tl)} {
			info, err := os.Stat(path)
			check(t, err)
			if info.Mode().Perm()&0o077 != 0 && runtime.GOOS != "windows" {
				t.Errorf("%s has the mode %v", path, info.Mode())
			}
		}
	})
}

func TestADeletedDirectoryIsWrittenAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg := Config{Dir: t.TempDir()}
		tl := load(cfg)
		check(t, tl.save())
		check(t, os.RemoveAll(filepath.Join(cfg.Dir, dirName)))
		died(tl, "a")
		check(t, tl.save())
		if got := deaths(read(t, load(cfg), Query{})); got != "a" {
			t.Errorf("%q", got)
		}
	})
}

func TestAFollowerGetsEachEntryOnceAcrossARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg := Config{Dir: t.TempDir()}
		tl := Open(cfg)
		died(tl, "a")
		first := read(t, tl, Query{})
		died(tl, "b")
		tl.Close()
		tl = load(cfg)
		died(tl, "c")
		second := read(t, tl, Query{After: first.Revision})
		if third := read(t, tl, Query{After: second.Revision}); deaths(first) != "a" || deaths(second) != "b c" || len(third.Entries) > 0 {
			t.Errorf("%q, %q, %q", texts(first), texts(second), texts(third))
		}
	})
}

func FuzzFile(f *testing.F) {
	samples, _ := filepath.Glob("testdata/format1/timeline/*")
	for _, path := range samples {
		text, _ := os.ReadFile(path)
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		c := parse(text)
		if c.end > len(text) || c.damaged > len(c.records) {
			t.Fatalf("%+v", c)
		}
		s := search{Revision: 1 << 62, seen: make(map[uint64]bool)}
		s.query.Keep = func(e *Entry) bool { return Describe(&e.TimelineEntry) != "" }
		s.visitFile("f", file{}, text, 1<<62)
	})
}
