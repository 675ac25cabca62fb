package migrate

import (
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/base/limit"
)

func TestTheSievePassesWhatCanBeStored(t *testing.T) {
	entry := func(key string, size int) string {
		text, _ := json.Marshal(api.KVEntry{Key: key, Value: make([]byte, size)})
		return string(text)
	}
	fits, long := strings.Repeat("k", limit.FactKey-len("p/")), strings.Repeat("k", limit.FactKey-len("p/")+1)
	for export, want := range map[string]string{
		"[]": "passed [], left out [], <nil>",
		"[" + entry(long, 1) + "," + entry(fits, 1) + "]":                                "passed [510], left out [513], <nil>",
		"[" + entry("a", api.KVValueMax) + "," + entry("bb", api.KVValueMax+1) + "]":     "passed [1], left out [4], <nil>",
		"[" + entry("a", 1) + "," + entry("bb", 4<<20) + ",\r\n" + entry("ccc", 1) + "]": "passed [1 3], left out [4], <nil>",
		"[" + entry("a", 1):            "passed [1], left out [], after entry 1: the list ended early",
		"[" + entry("a", 1) + `,{"key`: "passed [1], left out [], after entry 1: the list ended early",
		"[] []":                        "passed [], left out [], after entry 0: more text follows the list",
	} {
		var passed, left []int // the lengths of keys
		s, err := NewSieve(strings.NewReader(export), "p", func(l LeftOut) { left = append(left, len(l.Key)) })
		if err != nil {
			t.Fatal(err)
		}
		var entries []api.KVEntry
		if text, err := io.ReadAll(s); err != nil || json.Unmarshal(text, &entries) != nil {
			t.Fatalf("%.40s: %.40s, %v", export, text, err)
		}
		for _, e := range entries {
			passed = append(passed, len(e.Key))
		}
		if got := fmt.Sprintf("passed %v, left out %v, %v", passed, left, s.Err()); got != want {
			t.Errorf("%.40s: %s, want %s", export, got, want)
		}
	}
}
