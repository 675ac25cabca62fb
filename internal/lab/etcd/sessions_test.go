package etcd

import (
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/agent/locks"
	"github.com/hearsay-gossip/hearsay/internal/lab/launch"
)

// grantedTTL returns the length of a lease in seconds.
func grantedTTL(c *Cluster, lease any) int {
	seconds, _ := strconv.Atoi(fmt.Sprint(c.Call("lease/timetolive", Object{"ID": lease})["grantedTTL"])) // 0 if it has ended
	return seconds
}

// revokeUpTo revokes the leases that a leader may revoke after a pause of some seconds.
func revokeUpTo(c *Cluster, seconds int) {
	leases, _ := c.Call("lease/leases", Object{})["leases"].([]any)
	for _, lease := range leases {
		if id := lease.(Object)["ID"]; grantedTTL(c, id) <= seconds {
			c.Call("lease/revoke", Object{"ID": id})
		}
	}
}

func TestLockDelaySurvivesTheRevocationOfRenewedLeases(t *testing.T) {
	c := cluster(t, Options{Members: 3})
	a := start(t, config("a", c.URLs()))
	rival := a.session(`{"TTL":"24h"}`)
	for _, behavior := range []string{"release", "delete"} {
		a.want("PUT kv/l/"+behavior+"?acquire="+a.session(`{"TTL":"5m","LockDelay":"1m","Behavior":"`+behavior+`"}`), "", yes)
	}
	a.want("PUT kv/l/short?acquire="+a.session(`{"TTL":"5m","LockDelay":"2s"}`), "", yes)

	// The leader revokes one lease after the other, and a read may come in between.
	a.want("PUT kv/l/between?acquire="+a.session(`{"TTL":"2m","LockDelay":"1m"}`), "", yes)
	revokeUpTo(c, 240)
	a.want("GET kv/l/between", "", `null,"CreateIndex"`)
	between := rowsOf(c, "hearsay/k/l/between\x00d")
	if len(between) != 1 || grantedTTL(c, between[0].Lease) != 60 {
		t.Errorf("the delay is still on the session's lease: %+v", between)
	}

	revokeUpTo(c, 3600)
	urls := c.URLs()
	slices.Reverse(urls)
	fresh := start(t, config("fresh", urls)) // it has never seen the holders
	fresh.want("PUT kv/l/release?acquire="+rival, "", no)
	fresh.want("GET kv/l/delete", "", "^404")
	a.want("PUT kv/l/delete?acquire="+rival, "", no)
	a.await("PUT kv/l/short?acquire="+rival, "", yes)
}

// The rest of a lock delay counts from the last renewal of the session, and not from its creation.
func TestLockDelaySurvivesTheRevocationOfASessionOlderThanItsLeases(t *testing.T) {
	c := cluster(t, Options{})
	a := start(t, config("a", c.URLs()))
	rival := a.session(`{"TTL":"24h"}`)
	byClient, byAgent := a.session(`{"TTL":"15s","LockDelay":"5s"}`), a.session(`{"LockDelay":"5s"}`)
	a.want("PUT kv/l/client?acquire="+byClient, "", yes)
	a.want("PUT kv/l/agent?acquire="+byAgent, "", yes)

	// This lease is as long as the delay leases of both sessions, and nobody renews it.
	timer := c.Call("lease/grant", Object{"TTL": 35})["ID"]
	if err := launch.Await(t.Context(), 2*time.Minute, time.Second, func() error {
		a.want("PUT session/renew/"+byClient, "", "^200")
		if grantedTTL(c, timer) > 0 {
			return errors.New("the sessions are still too young")
		}
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	a.want("GET kv/l/agent", "", byAgent)

	revokeUpTo(c, 3600)
	for _, key := range []string{"client", "agent"} {
		if _, err := a.try("PUT kv/l/"+key+"?acquire="+rival, "", no); err != nil {
			t.Errorf("the session that its %s renewed has no lock delay: %v", key, err)
		}
	}
}

func TestSingleAcquireSucceedsAfterTheDelayOfADeadHolder(t *testing.T) {
	c := cluster(t, Options{})
	a := start(t, config("a", c.URLs()))
	a.want("PUT kv/l/k?acquire="+a.session(`{"TTL":"10s","LockDelay":"1s"}`), "", yes)
	stopwatch := rowsOf(c, "hearsay/t/")[0].Lease
	a.Close()
	if err := launch.Await(t.Context(), time.Minute, 200*time.Millisecond, func() error {
		left, err := strconv.Atoi(fmt.Sprint(c.Call("lease/timetolive", Object{"ID": stopwatch})["TTL"]))
		if err != nil || left >= 3600 || len(rowsOf(c, "hearsay/k/l/k\x00d")) > 0 {
			return errors.New("the lock delay is not over")
		}
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	b := start(t, config("b", c.URLs()))
	b.want("PUT kv/l/k?acquire="+b.session(""), "", yes)
}

func TestDestroyedSessionLeavesNoLongLease(t *testing.T) {
	c := cluster(t, Options{})
	a := start(t, config("a", c.URLs()))
	for _, body := range []string{"", `{"TTL":"1h"}`, `{"Checks":[]}`} {
		a.want("PUT session/destroy/"+a.session(body), "", yes)
	}
	leases, _ := c.Call("lease/leases", Object{})["leases"].([]any)
	for _, lease := range leases {
		if seconds := grantedTTL(c, lease.(Object)["ID"]); seconds > 60 {
			t.Errorf("a lease of %d s is left", seconds)
		}
	}
}

func TestSessionWithoutTTLAndChecksEndsOnlyOnRequest(t *testing.T) {
	c := cluster(t, Options{})
	a := start(t, config("a", c.URLs()))
	b := start(t, config("b", c.URLs(), a))
	a.await("GET catalog/nodes", "", `"b"`)
	endless, rival := b.session(`{"Checks":[],"LockDelay":"1m"}`), a.session(`{"Checks":[]}`)
	b.want("PUT kv/l/k?acquire="+endless, "", yes)
	a.want("PUT catalog/deregister", `{"Node":"b"}`, "^200 true")
	b.Close()
	a.await("GET agent/members", "", `"Name":"b"[^]]*"Status":[34]`) // it has left or failed
	revokeUpTo(c, 365*24*3600)
	a.want("PUT catalog/deregister", `{"Node":"b","ServiceID":"web"}`, "^200 true")
	a.want("GET kv/l/k", "", endless)

	// Until its suspicion ends, b counts among the members that a write has not reached.
	a.want("PUT catalog/deregister", `{"Node":"b"}`, `^200 true\s*(some members may not have this change yet: b)?$`)
	a.want("GET session/node/b", "", `^200 \[\]$`)
	a.want("PUT kv/l/k?acquire="+rival, "", no) // the lock delay
	c.Members[0].Kill()
	a.want("PUT catalog/deregister", `{"Node":"b"}`, "^200 true.*may still have sessions")
}

func TestForceLeaveEndsTheSessionsThatWouldNeverExpire(t *testing.T) {
	c := cluster(t, Options{})
	a := start(t, config("a", c.URLs()))
	b := start(t, config("b", c.URLs(), a))
	a.await("GET catalog/nodes", "", `"b"`)
	own, given, expiring := b.session(`{"Checks":[]}`), a.session(`{"Node":"b","Checks":[]}`), b.session(`{"TTL":"1h"}`)
	other := a.session(`{"Checks":[]}`)
	b.Close()
	a.await("GET agent/members", "", `"Name":"b"[^]]*"Status":[34]`) // it has left or failed
	a.want("GET session/info/"+own, "", own)

	a.want("PUT agent/force-leave/b?prune", "", "^200$")
	for id, want := range map[string]string{own: `^200 \[\]$`, given: `^200 \[\]$`, expiring: expiring, other: other} {
		a.want("GET session/info/"+id, "", want)
	}
	later := a.session(`{"Node":"b","Checks":[]}`)
	a.want("POST hearsay/retire", `{"member":"b"}`, "^200") // as the command does, for a member that has left
	a.want("GET session/info/"+later, "", `^200 \[\]$`)
	a.want("POST hearsay/retire", `{"member":"b"}`, "^200") // with or without sessions, since maps stop waiting for its disk
	for request, body := range map[string]string{"POST hearsay/retire": `{"member":"forgotten"}`, "PUT agent/force-leave/forgotten": ""} {
		id := a.session(`{"Node":"forgotten","Checks":[]}`)
		a.want(request, body, "^200")
		a.want("GET session/info/"+id, "", `^200 \[\]$`)
		a.want(request, body, "^(404|500)")
	}
	c.Members[0].Kill()
	a.want("PUT agent/force-leave/b", "", "^200.*may still have sessions")
}

func TestFailedCreateLeavesNoLongLease(t *testing.T) {
	c := cluster(t, Options{})
	a := start(t, config("a", c.URLs()))
	a.want("PUT kv/l/k", "", yes)
	c.Call("kv/put", Object{"key": []byte("hearsay/m/format"), "value": []byte("unknown")}) // etcd grants leases, but no commit succeeds
	for _, body := range []string{"", `{"TTL":"1h"}`, `{"Checks":[]}`} {
		a.want("PUT session/create", body, "^500")
	}
	if err := launch.Await(t.Context(), time.Minute, 200*time.Millisecond, func() error {
		leases, _ := c.Call("lease/leases", Object{})["leases"].([]any)
		for _, lease := range leases {
			if seconds := grantedTTL(c, lease.(Object)["ID"]); seconds > 60 {
				return fmt.Errorf("a lease of %d s is left", seconds)
			}
		}
		return nil
	}); err != nil {
		t.Error(err)
	}
}

func TestReplacedHostLetsTheSessionsOfItsPredecessorExpire(t *testing.T) {
	urls := cluster(t, Options{}).URLs()
	restarted, replaced := config("restarted", urls), config("replaced", urls)
	restarted.DataDir, replaced.DataDir = t.TempDir(), t.TempDir()
	a, b := start(t, restarted), start(t, replaced)
	kept := a.session("")
	a.Close()
	b.want("PUT kv/l/k?acquire="+b.session(`{"LockDelay":"1s"}`), "", yes)
	b.Close()
	replaced.DataDir = t.TempDir()
	start(t, restarted)
	start(t, replaced).await("PUT kv/l/k?acquire="+kept, "", yes)
}

func TestRunningAgentRefusesAnotherStore(t *testing.T) {
	own, other := cluster(t, Options{}), Start(t, Options{})
	start(t, config("other", other.URLs())).want("PUT kv/l/k", "other", yes)
	a := start(t, config("a", append(own.URLs(), other.URLs()...)))
	session := a.session(`{"TTL":"1h"}`)
	a.want("PUT kv/l/k?acquire="+session, "mine", yes)

	m := own.Members[0]
	data := m.args[slices.Index(m.args, "--data-dir")+1]
	move := func(from, to string) {
		m.Kill()
		if err := os.Rename(from, to); err != nil {
			t.Fatal(err)
		}
	}
	move(data, data+".saved")
	own.Restart(m)
	for _, request := range []string{"GET kv/l/k", "PUT kv/l/new", "PUT session/create", "PUT session/renew/" + session, "GET session/list"} {
		a.want(request, "", "^500")
	}
	a.await("GET hearsay/problems", "", "etcd-url-unusable[^}]*"+m.URL+", "+other.URLs()[0]+"[^}]*restart all agents")
	if rows := slices.Concat(rowsOf(own, "hearsay/"), rowsOf(other, "hearsay/k/l/new"), rowsOf(other, "hearsay/s/")); rows != nil {
		t.Errorf("the agent has written %+v", rows)
	}

	move(data, data+".empty")
	move(data+".saved", data)
	own.Restart(m)
	a.await("GET kv/l/k?raw", "", "^200 mine$")
	a.await("GET hearsay/problems", "", `"cause":"`+other.URLs()[0]+":")
}

func TestWatchersShareTheirReads(t *testing.T) {
	const watchers = 200
	a := start(t, config("a", cluster(t, Options{}).URLs()))
	a.want("PUT txn", txn(locks.OpsMax, locks.Op{Verb: locks.Set, Key: "l/"}), "^200")
	requests := func() int {
		count := regexp.MustCompile(`etcd_requests_total{result="ok"} (\d+)`).FindStringSubmatch(a.want("GET /metrics", "", "^200").body)
		n, _ := strconv.Atoi(count[1]) // it has only digits
		return n
	}
	index := a.want("GET kv/l/?recurse", "", "^200").index
	before := requests()
	var all sync.WaitGroup
	for range watchers {
		all.Go(func() {
			if _, err := a.try("GET kv/l/?recurse&index="+index, "", `"l/new"`); err != nil {
				t.Error(err)
			}
		})
	}
	a.want("GET kv/l/?recurse&wait=1s&index="+index, "", "^200")
	a.want("PUT kv/l/new", "", yes)
	all.Wait()
	// Each read takes two pages. In the worst case, the watchers arrive one by one, and share no first read.
	if got := requests() - before; got >= 3*watchers {
		t.Errorf("%d watchers needed %d requests", watchers, got)
	}
}

func TestFullEtcdServesReadsOfExpiredLocks(t *testing.T) {
	c := cluster(t, Options{Flags: []string{"--quota-backend-bytes=1048576"}})
	a := start(t, config("a", c.URLs()))
	rival := a.session(`{"TTL":"24h"}`)
	a.want("PUT kv/l/k/deleted?acquire="+a.session(`{"TTL":"5m","Behavior":"delete"}`), "", yes)
	a.want("PUT kv/l/k/released?acquire="+a.session(`{"TTL":"5m","LockDelay":"1m"}`), "", yes)
	for full := false; !full; { // small values take the database beyond its quota
		full = strings.Contains(a.want("PUT kv/l/filler", fmt.Sprintf("%4000v", time.Now()), "").body, "space exceeded")
	}
	a.wakes("GET kv/l/k/released?consistent", func() { revokeUpTo(c, 3600) }, `^200.*null,"CreateIndex"`)
	a.want("GET kv/l/k/?keys", "", `^200 \["l/k/released"\]$`)
	a.want("GET kv/l/k/deleted", "", "^404")
	a.want("PUT txn", `[{"KV":{"Verb":"get","Key":"l/k/released"}}]`, "^200")
	a.want("PUT session/renew/"+rival, "", "^200")
	a.want("PUT kv/l/k/released?acquire="+rival, "", "^500.*space exceeded")
}

func TestDoctorOnlyNotesAnOldEtcd(t *testing.T) {
	c := cluster(t, Options{})
	version := fmt.Sprint(c.Call("maintenance/status", Object{})["version"])
	isOld := regexp.MustCompile(`^3\.(4\.([12]?\d|30)|5\.(\d|1[0-2]))$`).MatchString(version)
	got := start(t, config("a", c.URLs())).want("POST hearsay/doctor", "{}", `"findings":\[\]`).body
	if strings.Contains(got, version) != isOld {
		t.Errorf("with etcd %s: %s", version, got)
	}
}
