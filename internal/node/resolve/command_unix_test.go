//go:build unix

package resolve

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func TestACommandListsSeeds(t *testing.T) {
	for command, want := range map[string]string{
		`printf '127.0.0.2\t127.0.0.3:1,[::1]\r\n'`: "[127.0.0.2:7946 127.0.0.3:1 [::1]:7946]",
		`true`:                                   "name has no address",
		`KEY=secret sh -c 'echo no >&2; exit 3'`: `seed "exec:sh": exit status 3: "no"`,
		`echo 127.0.0.2; exit 1`:                 "exit status 1",
		`echo '["127.0.0.2"]'`:                   "which is no address",
		`echo exec:true`:                         "which is no address",
		`yes 127.0.0.2`:                          "more than 1048576 bytes",
	} {
		s, err := ParseSeed("exec:"+command, 7946)
		if err != nil {
			t.Fatal(err)
		}
		addrs, err := s.Local().resolve(t.Context(), nil)
		got := fmt.Sprint(addrs, err)
		if !strings.Contains(got, want) || strings.Contains(got, "secret") || errors.Is(err, ErrNoAddress) != (command == "true") {
			t.Errorf("%s: %s, want %s", command, got, want)
		}
	}
}

func TestTheOutputOfACommandCanBeLeftOutOfItsError(t *testing.T) {
	for _, command := range []string{"echo password >&2; exit 3", "echo pass=word"} {
		s, err := ParseSeed("exec:"+command, 7946)
		if err != nil {
			t.Fatal(err)
		}
		errs := Seeds(t.Context(), nil, []Seed{s.Local()}).Errs
		public := WithoutOutput(errs)[0].Error()
		if !strings.Contains(errs[0].Error(), "word") || strings.Contains(public, "word") || !strings.Contains(public, "exec:echo") {
			t.Errorf("%q has become %q", errs[0], public)
		}
	}
}

func TestACommandRunsOnlyFromTheSettings(t *testing.T) {
	file := filepath.Join(t.TempDir(), "ran")
	s, err := ParseSeed("exec:touch '"+file+"'", 7946)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := s.resolve(t.Context(), nil); !errors.Is(err, ErrNotLocal) {
		t.Errorf("from a request: %v", err)
	}
	last := []netip.AddrPort{netip.MustParseAddrPort("127.0.0.2:1")}
	if addrs, err := s.Local().Paused(last).resolve(t.Context(), nil); err != nil || len(addrs) != 1 {
		t.Errorf("paused: %v, %v", addrs, err)
	}
	if _, err := os.Stat(file); err == nil {
		t.Error("the command has run")
	}
}

func TestACommandEndsWithItsContext(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
	defer cancel()
	if _, err := output(ctx, "sleep 600 | cat"); !errors.Is(err, context.DeadlineExceeded) {
		t.Error(err)
	}
}

func TestSeedsThatLookLikeCommands(t *testing.T) {
	if s, err := ParseSeed("exec:7000", 7946); err != nil || s.host != "exec" || s.port != 7000 {
		t.Errorf("a host named exec: %+v, %v", s, err)
	}
	for text, want := range map[string]string{"exec: ": "want a command", "provider=aws secret_access_key=secret": `"exec:aws`, "region=x provider=gce": `"exec:aws`} {
		if _, err := ParseSeed(text, 7946); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "secret") {
			t.Errorf("%q: %v, want %s", text, err, want)
		}
	}
}

func TestASimpleCommandNeedsNoShell(t *testing.T) {
	for command, want := range map[string]string{
		"printf %s, 'a[] b' \\\n tag=c": "a[] b,tag=c,",
		"REGION='eu 1' printenv REGION": "eu 1\n",
		"list --key secret | head":      "there is no /bin/sh: '|' needs a shell, or quotes",
		"KEY=secret":                    "no program is given",
	} {
		var got []byte
		cmd, err := withoutShell(t.Context(), command)
		if err == nil {
			got, err = cmd.Output()
		}
		if err != nil {
			got = []byte(err.Error())
		}
		if string(got) != want {
			t.Errorf("%s: %q, want %q", command, got, want)
		}
	}
}
