package agent

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/seal"
)

// dated sets the modification time of a ring file.
func dated(t *testing.T, dir string, at time.Time) {
	t.Helper()
	if err := os.Chtimes(filepath.Join(dir, seal.RingFile), at, at); err != nil {
		t.Fatal(err)
	}
}

// systemd and Kubernetes rewrite the key file at each start.
func TestKeyAgeOutlivesACopyOfTheFile(t *testing.T) {
	cfg := config("a", secret(t))
	cfg.DataDir = filepath.Join(t.TempDir(), "data")
	dated(t, cfg.SecretDir, time.Now().Add(-time.Hour))
	for range 3 {
		a := start(t, cfg)
		if accepted, age := a.keyAge(); accepted != 1 || age < time.Hour {
			t.Errorf("%d keys, the first for %v, want 1 for an hour", accepted, age)
		}
		stop(t, a)
		dated(t, cfg.SecretDir, time.Now())
	}
}

func TestKeySince(t *testing.T) {
	begun := time.Date(2026, 7, 1, 0, 0, 0, 0, time.UTC)
	ring := seal.DevRing("a")
	id := ring.Primary().String()
	day := func(n int) time.Time { return begun.AddDate(0, 0, n) }
	for name, tt := range map[string]struct {
		begun, file time.Time
		noted       string
		want        time.Time
	}{
		"first start":               {begun, day(-1), "", day(-1)},
		"a file from the future":    {begun, day(1), "", begun},
		"a file without a time":     {begun, time.Unix(0, 0), "", begun},
		"noted before":              {begun, day(-1), id + " 2026-06-01T00:00:00Z\n", day(-30)},
		"an older file turns up":    {begun, day(-40), id + " 2026-06-01T00:00:00Z\n", day(-40)},
		"another key was noted":     {begun, day(-1), "00000000 2026-06-01T00:00:00Z\n", day(-1)},
		"damaged":                   {begun, day(-1), id + " 2026-06", day(-1)},
		"noted with a wrong clock":  {begun, day(-1), id + " 1970-01-01T00:00:09Z\n", day(-1)},
		"started before the clock":  {time.Unix(9, 0), time.Unix(0, 0), id + " 2026-06-01T00:00:00Z\n", day(-30)},
		"never seen a proper clock": {time.Unix(9, 0), time.Unix(0, 0), "", time.Unix(9, 0)},
	} {
		t.Run(name, func(t *testing.T) {
			from, data := t.TempDir(), t.TempDir()
			note := filepath.Join(data, keySinceFile)
			if err := errors.Join(seal.WriteRing(from, ring), os.WriteFile(note, []byte(tt.noted), 0o600)); err != nil {
				t.Fatal(err)
			}
			dated(t, from, tt.file)
			a := &Agent{ring: ring, begun: tt.begun, cfg: Config{DataDir: data}}
			if k := a.keySince(from); !k.time.Equal(tt.want) || k.id != ring.Primary() {
				t.Errorf("since %v, want %v", k.time, tt.want)
			}
			want := id + " " + tt.want.UTC().Format(time.RFC3339) + "\n"
			if got, err := os.ReadFile(note); string(got) != want || err != nil {
				t.Errorf("noted %q, want %q; %v", got, want, err)
			}
		})
	}
}
