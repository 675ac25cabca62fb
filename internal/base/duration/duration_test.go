package duration_test

import (
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/base/duration"
)

func TestADurationMayBeginWithDays(t *testing.T) {
	const day = 24 * time.Hour
	for text, want := range map[string]time.Duration{
		"7d": 7 * day, "1.5d": 36 * time.Hour, "1d12h30m": 36*time.Hour + 30*time.Minute, "-1d1h": -25 * time.Hour, "0d": 0,
		"106751d": 106751 * day, "90s": 90 * time.Second, "0": 0,
	} {
		if got, err := duration.Parse(text); got != want || err != nil {
			t.Errorf("%q is %v with the error %v, want %v", text, got, err, want)
		}
	}
	for _, text := range []string{"", "d", ".d", "7", "7 d", "7days", "1d1", "1d0", "1d-1h", "1d1d", "1h1d", "1.2.3d", "106752d"} {
		if got, err := duration.Parse(text); err == nil {
			t.Errorf("%q is %v", text, got)
		}
	}
}

func FuzzParseAgreesWithTheStandardLibrary(f *testing.F) {
	f.Add("1d12h")
	f.Add("1h30m")
	f.Fuzz(func(t *testing.T, text string) {
		got, err := duration.Parse(text)
		if want, errStandard := time.ParseDuration(text); errStandard == nil && (got != want || err != nil) {
			t.Errorf("%q is %v with the error %v, want %v", text, got, err, want)
		}
	})
}
