package main

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"syscall"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/agent/setting"
)

func TestOnlyTheJournalGetsPriorities(t *testing.T) {
	for _, c := range []struct {
		format    string
		inherited bool // the variable names another file
		want      string
	}{
		{"text", false, `^<7>time=.*\n<6>time=.*\n<4>time=.* g.err="a\\n<0>b"\n<3>time=.*\n$`},
		{"json", false, `^<7>{.*\n<6>{.*\n<4>{.*\n<3>{.*\n$`},
		{"text", true, `^(time=.*\n){4}$`},
	} {
		file, err := os.Create(filepath.Join(t.TempDir(), "log"))
		if err != nil {
			t.Fatal(err)
		}
		defer file.Close()
		var stat syscall.Stat_t
		if err := syscall.Stat(file.Name(), &stat); err != nil {
			t.Fatal(err)
		}
		if c.inherited {
			stat.Ino++
		}
		t.Setenv("JOURNAL_STREAM", fmt.Sprintf("%d:%d", stat.Dev, stat.Ino))
		log := (&agentCmd{Values: setting.Values{LogLevel: "debug", LogFormat: c.format}}).logger(&terminal{stderr: file}, new(slog.LevelVar))
		log.Debug("one")
		log.With("node", "a").Info("two")
		log.WithGroup("g").Warn("three", "err", "a\n<0>b")
		log.Error("four")
		if text, err := os.ReadFile(file.Name()); err != nil || !regexp.MustCompile(c.want).Match(text) {
			t.Errorf("%+v: %v\n%s", c, err, text)
		}
	}
}
