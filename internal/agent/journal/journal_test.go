package journal

import (
	"fmt"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/hearsay-gossip/hearsay/client/api"
)

func TestAFloodOfWritesDoesNotPushOutADeath(t *testing.T) {
	var j Journal
	j.add(members, "", api.Happening{Kind: "died", Time: time.Unix(1, 0)})
	for _, pass := range []string{"first listing", "second listing"} {
		for i := range 3 * entriesMax {
			second := int64(2 + i*7%(3*entriesMax)) // in the order of keys, not of time
			j.add(keys, fmt.Sprint(i), api.Happening{Kind: "key-set", Time: time.Unix(second, 0)})
		}
		got := j.Read()
		if len(got.Entries) != entriesMax+1 || got.Entries[entriesMax].Kind != "died" || !got.Discarded {
			t.Fatalf("%s: %d entries, discarded: %v", pass, len(got.Entries), got.Discarded)
		}
		for i, e := range got.Entries[:entriesMax] {
			if want := int64(1 + 3*entriesMax - i); e.Time.Unix() != want {
				t.Fatalf("%s: entry %d is of second %d, want %d", pass, i, e.Time.Unix(), want)
			}
		}
	}
}

func TestALongValueEndsWithAnEllipsis(t *testing.T) {
	got := string(*beginning("x" + strings.Repeat("€", valueMax)))
	if !utf8.ValidString(got) || !strings.HasSuffix(got, "€…") || len(got) > valueMax+len("…") {
		t.Errorf("%q", got)
	}
}

func TestChangesOfInstancesAreToldSinglyUnlessTheyAreMany(t *testing.T) {
	before := statuses{{"a", "1"}: "passing", {"b", "2"}: "passing", {"c", "3"}: "passing"}
	now := statuses{{"a", "1"}: "passing", {"b", "2"}: "critical", {"d", "4"}: "warning"}
	var got []string
	for _, h := range differences("web", before, now, time.Time{}) {
		got = append(got, h.Kind+" "+h.Member+" "+h.Status)
	}
	if want := "instance-changed b critical,instance-removed c ,instance-added d warning"; strings.Join(got, ",") != want {
		t.Errorf("%q, want %q", got, want)
	}
	for i := range singlyMax {
		now[instance{"e", fmt.Sprint(i)}] = "passing"
	}
	if many := differences("web", before, now, time.Time{}); len(many) != 1 || many[0].Count != singlyMax+3 {
		t.Errorf("%+v", many)
	}
}
