package maps_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/agent/maps"
)

func TestTheSettingIsReadOrExplained(t *testing.T) {
	for text, want := range map[string]string{
		"carts": "[{carts 0 0s 0 false 0s}] <nil>",
		"p:cache:copies=1:ttl=5m:max-bytes=256MiB": "[{p 1 5m0s 268435456 true 0s}] <nil>",
		"a:max-bytes=1.5Gi b:max-bytes=2MB":        "[{a 0 0s 1610612736 false 0s} {b 0 0s 2000000 false 0s}] <nil>",
		"a:max-bytes=4096:cache=false":             "[{a 0 0s 4096 false 0s}] <nil>",

		"a:ttl=7d b:max-bytes=4096 c:ttl=1h d": "[{a 0 168h0m0s 0 false 0s} {b 0 0s 4096 false 0s} {c 0 1h0m0s 0 false 0s} {d 0 0s 0 false 0s}] <nil>",
		"GiB a:max-bytes=2MB 2027":             "] <nil>",

		"a:max-bytes=2 GiB":       `"GiB" follows as another map`,
		"a:max-bytes=2 gb:cache":  "follows as another map",
		"a:max-bytes=2 gigabytes": "follows as another map",
		"a:max-bytes=1 5GiB":      "follows as another map",
		"a:max-bytes=1 000 000":   "follows as another map",
		"a:ttl=1h 30m":            "follows as another map",
		"a:ttl=7 days":            "follows as another map",

		"p:cache:near-ttl=1.5s":   "[{p 0 0s 0 true 1.5s}] <nil>",
		"a:near-ttl=1s":           "NearTTL needs Cache",
		"a:cache:near-ttl=1":      "want a duration",
		"a:cache:near-ttl=-1s":    "is negative",
		"a:cache:near-ttl=1m 30s": "follows as another map",

		"a a:cache":         "named twice",
		"a/b":               "want a name",
		"a=b":               "want a name",
		"a:":                "want copies, ttl",
		"a:ttl=1s:ttl=2s":   "ttl is given twice",
		"a:ttl=5":           "want a duration",
		"a:ttl=-1s":         "is negative",
		"a:copies=0":        "want a number",
		"a:copies=1":        "or 1 for a cache",
		"a:cache=perhaps":   "want true or false",
		"a:max-bytes=0":     "want a size",
		"a:max-bytes=1e400": "want a size",
	} {
		if got := fmt.Sprintln(maps.ParseAll(strings.Fields(text))); !strings.Contains(got, want) {
			t.Errorf("%s: %s, want %s", text, got, want)
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add("p:cache:copies=1:ttl=5m:max-bytes=256MiB")
	f.Fuzz(func(t *testing.T, text string) {
		if c, err := maps.Parse(text); err == nil && (c.Name == "" || c.Copies < 0 || c.TTL < 0 || c.MaxBytes < 0) {
			t.Errorf("%q gives %+v", text, c)
		}
	})
}

func TestLimitsThatExceedThatOfTheProcessAreRefused(t *testing.T) {
	all := []maps.Config{{MaxBytes: 200 << 20}, {}, {MaxBytes: 56 << 20, Cache: true}}
	if err := maps.CheckFit(all, 256<<20); err != nil {
		t.Error(err)
	}
	if err := maps.CheckFit(all, 255<<20); err == nil || !strings.Contains(err.Error(), "255 MiB") {
		t.Errorf("got %v", err)
	}
}
