package backup

import (
	"bytes"
	"encoding/json"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/client/api"
)

func FuzzAnEntryIsEncodedAsByPackageJSON(f *testing.F) {
	if fields := reflect.TypeFor[api.BackupEntry]().NumField(); fields != 7 {
		f.Fatalf("an entry has %d fields, and appendEntry knows 7", fields)
	}
	for i, text := range []string{"", "plain", "<a&b>\"\\\n\b\x00\x7f", "é\u2028\ufffd🜚", "\xff\x00"} {
		f.Add(text, "value", "", "", uint64(0), int64(0), int8(0), false)
		f.Add("key", text, text, text, uint64(1<<64-1), int64(i)*1_800_000_000_120_000_000/4, int8(i-2), true)
	}
	f.Fuzz(func(t *testing.T, key, kind, share, value string, flags uint64, expires int64, zone int8, leased bool) {
		e := api.BackupEntry{Key: api.Bytes(key), Type: kind, Share: share, Value: api.Bytes(value), Flags: flags, Leased: leased}
		if expires != 0 {
			e.Expires = time.Unix(0, expires).In(time.FixedZone("", int(zone)*600))
		}
		want, err := json.Marshal(&e)
		if got := appendEntry(nil, &e); err != nil || !bytes.Equal(got, want) {
			t.Fatalf("%s, want %s; %v", got, want, err)
		}
		var back api.BackupEntry
		if err := json.Unmarshal(want, &back); err != nil || string(back.Key) != key || string(back.Value) != value {
			t.Fatalf("%s is read as %+v, %v", want, back, err)
		}
	})
}

func TestTheOrderOfABackupDoesNotChangeThePlan(t *testing.T) {
	c := newCluster(t, 1)
	c.must(c.facts(0).Put(t.Context(), "hits\x01", "follows the parts of a counter"))
	c.must(c.facts(0).Put(t.Context(), "z", "last"))
	b, err := Read(strings.NewReader(c.fill()))
	if err != nil {
		t.Fatal(err)
	}
	c.must(c.facts(0).Delete(t.Context(), "empty"))
	c.must(c.facts(0).Delete(t.Context(), "z"))
	c.must(c.facts(0).Set("hosts").Add(t.Context(), "y"))
	c.must(c.facts(0).Put(t.Context(), "later", "x"))
	for range 2 {
		r := NewPlan(c.facts(0).Snapshot(), b.Entries, c.now(), func(string) bool { return false }, func() {}).Report
		var got []string
		for _, change := range r.Changes {
			got = append(got, change.Action+" "+string(change.Key))
		}
		if want := []string{"create empty", "change hosts", "delete later", "create z"}; !slices.Equal(got, want) || r.Unchanged != 4 || r.Leased != 1 {
			t.Errorf("%q with %d unchanged and %d leased, want %q with 4 and 1", got, r.Unchanged, r.Leased, want)
		}
		slices.Reverse(b.Entries)
	}
}
