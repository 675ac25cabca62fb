package etcd

import (
	"cmp"
	"encoding/json"
	"flag"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/agent/locks"
	"github.com/hearsay-gossip/hearsay/internal/lab/releases"
)

var record = flag.String("record", "", "write what this code stores in etcd as the rows of the release with this name")

// stored is what an agent of a release left in etcd, and how that agent read it.
type stored struct {
	Holder   string // the session that holds l/live/lock
	Pairs    []locks.Pair
	Sessions []locks.Session
	Leases   []storedLease
	Rows     []storedRow
}

type storedLease struct {
	ID  string
	TTL string `json:"grantedTTL"`
}

type storedRow struct {
	Key, Value string
	Lease      string `json:",omitempty"`
	Revision   int
}

func recordOf(release string) string { return filepath.Join("testdata", "release", release+".json") }

func TestRowsOfEveryReleaseAreWhole(t *testing.T) {
	if *record != "" {
		recordRows(t, recordOf(*record))
		return
	}
	for _, release := range releases.Since(t, "5bda5fb") {
		text, err := os.ReadFile(recordOf(release))
		if err != nil {
			t.Fatal(err)
		}
		t.Run(release, func(t *testing.T) { checkRows(t, decode[stored](t, response{body: string(text)})) })
	}
}

func checkRows(t *testing.T, want stored) {
	c := cluster(t, Options{})
	want.restore(c)
	a := start(t, config("a", c.URLs()))
	if got := decode[[]locks.Pair](t, a.want("GET kv/l/live/?recurse", "", "^200")); textOf(got) != textOf(want.Pairs) {
		t.Errorf("the keys are\n%s\nwant\n%s", textOf(got), textOf(want.Pairs))
	}
	if got := decode[[]locks.Session](t, a.want("GET session/list", "", "^200")); textOf(got) != textOf(want.Sessions) {
		t.Errorf("the sessions are\n%s\nwant\n%s", textOf(got), textOf(want.Sessions))
	}

	rival := a.session(`{"TTL":"1h"}`)
	a.want("PUT kv/l/live/lock?acquire="+rival, "", no)
	a.want("PUT session/renew/"+want.Holder, "", "^200")
	a.want("PUT session/destroy/"+want.Holder, "", yes)
	a.want("GET kv/l/live/lock", "", "^404") // the session's behavior is delete
	a.want("PUT kv/l/live/released?acquire="+rival, "", yes)

	a.want("PUT kv/l/ended/delayed?acquire="+rival, "", no)
	a.want("GET kv/l/ended/delayed?raw", "", "^200 delayed$")
	a.await("PUT kv/l/ended/expired?acquire="+rival, "", yes)
	a.want("GET kv/l/ended/expired", "", `"LockIndex":2`)
}

// restore writes each row at its revision, because the indexes of keys and sessions are revisions.
func (s *stored) restore(c *Cluster) {
	for _, l := range s.Leases {
		c.Call("lease/grant", Object{"ID": l.ID, "TTL": l.TTL})
	}
	last := slices.MaxFunc(s.Rows, func(a, b storedRow) int { return cmp.Compare(a.Revision, b.Revision) })
	for revision := 2; revision <= last.Revision; revision++ { // an empty etcd is at revision 1
		puts := []Object{{"requestPut": Object{"key": []byte("filler")}}}
		for _, r := range s.Rows {
			if r.Revision == revision {
				puts = append(puts, Object{"requestPut": Object{"key": []byte(r.Key), "value": []byte(r.Value), "lease": cmp.Or(r.Lease, "0")}})
			}
		}
		c.Call("kv/txn", Object{"success": puts})
	}
}

// recordRows stores each kind of row.
func recordRows(t *testing.T, file string) {
	c := cluster(t, Options{})
	a := start(t, config("a", c.URLs()))
	var s stored
	a.want("PUT kv/l/live/empty", "", yes)
	a.want("PUT kv/l/live/changed", "first", yes)
	a.want("PUT kv/l/live/changed?flags=18446744073709551615", "two\nlines\x00ü", yes)
	a.want("PUT kv/l/live/deleted", "x", yes)
	a.want("DELETE kv/l/live/deleted", "", yes)
	s.Holder = a.session(`{"Name":"holder","TTL":"1h","LockDelay":"1m","Behavior":"delete"}`)
	a.want("PUT kv/l/live/lock?acquire="+s.Holder, "held", yes)
	a.want("PUT kv/l/live/released?acquire="+s.Holder, "", yes)
	a.want("PUT kv/l/live/released?release="+s.Holder, "released", yes)
	a.want("PUT kv/l/live/without-ttl?acquire="+a.session(""), "", yes)

	destroyed := a.session(`{"TTL":"1h","LockDelay":"1m"}`)
	a.want("PUT kv/l/ended/delayed?acquire="+destroyed, "delayed", yes)
	a.want("PUT session/destroy/"+destroyed, "", yes)
	s.Pairs = decode[[]locks.Pair](t, a.want("GET kv/l/live/?recurse", "", "^200"))
	s.Sessions = decode[[]locks.Session](t, a.want("GET session/list", "", "^200"))

	// This session expires while no agent runs.
	expired := a.session(`{"TTL":"1h","LockDelay":"1ms"}`)
	a.want("PUT kv/l/ended/expired?acquire="+expired, "", yes)
	a.Close()
	c.Call("lease/revoke", Object{"ID": rowsOf(c, "hearsay/s/"+expired)[0].Lease})

	s.Rows = rowsOf(c, "hearsay/")
	leases := make(map[string]bool)
	for _, r := range s.Rows {
		leases[r.Lease] = true
	}
	delete(leases, "")
	for _, id := range slices.Sorted(maps.Keys(leases)) {
		s.Leases = append(s.Leases, decode[storedLease](t, response{body: textOf(c.Call("lease/timetolive", Object{"ID": id}))}))
	}
	if err := os.WriteFile(file, []byte(textOf(s)+"\n"), 0o644); err != nil {
		t.Fatal(err)
	}
}

func rowsOf(c *Cluster, prefix string) (rows []storedRow) {
	var found struct {
		Kvs []struct {
			Key, Value []byte
			Lease      string
			Revision   int `json:"mod_revision,string"`
		}
	}
	if err := c.post(c.Members[0], "kv/range", Object{"key": []byte(prefix), "range_end": []byte(prefix + "\xff")}, &found); err != nil {
		c.t.Fatal(err)
	}
	for _, kv := range found.Kvs {
		rows = append(rows, storedRow{string(kv.Key), string(kv.Value), kv.Lease, kv.Revision})
	}
	return rows
}

func textOf(v any) string {
	text, _ := json.MarshalIndent(v, "", "\t") // all values here can be encoded
	return string(text)
}
