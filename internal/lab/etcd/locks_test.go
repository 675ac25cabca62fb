package etcd

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/agent"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/locks"
	"github.com/hearsay-gossip/hearsay/internal/base/sleep"
)

func TestLockIsHandedOver(t *testing.T) {
	urls := cluster(t, Options{}).URLs()
	a, b := start(t, config("a", urls)), start(t, config("b", urls))
	first, second := a.session(""), b.session(`{"TTL":"1h","LockDelay":"1m","Behavior":"delete"}`)
	a.want("PUT kv/l/k?acquire="+first, "a", yes)
	b.want("PUT kv/l/k?acquire="+second, "b", no)
	b.wakes("GET kv/l/k?", func() { a.want("PUT kv/l/k?release="+first, "", yes) }, `"Value":null,"CreateIndex"`)
	b.want("PUT kv/l/k?acquire="+second, "b", yes)
	a.want("PUT kv/l/k?acquire="+first, "a", no)
	a.want("GET kv/l/k", "", `"LockIndex":2.*`+second)
	a.want("PUT session/renew/"+second, "", `^200.*"Node":"b"`)
	a.wakes("GET session/node/b?", func() {
		b.want("PUT kv/l/unrelated", "", yes)
		a.want("PUT session/destroy/"+second, "", yes)
	}, `^200 \[\]$`)
	a.want("GET kv/l/k", "", "^404$")
	a.want("PUT kv/l/k?acquire="+first, "", no) // the lock delay
	b.want("PUT kv/l/other?acquire="+second, "", "^500 invalid session")
	b.want("PUT session/renew/"+second, "", "^404")
}

func TestOnlyOneConcurrentWriterWins(t *testing.T) {
	urls := cluster(t, Options{}).URLs()
	hosts := []host{start(t, config("a", urls)), start(t, config("b", urls))}
	index := "0"
	for round := range 20 {
		var writers sync.WaitGroup
		var winners atomic.Int32
		for i := range 6 {
			writers.Go(func() {
				if r, err := hosts[i%2].try("PUT kv/l/k?cas="+index, fmt.Sprint(round, i), "^200"); err != nil {
					t.Error(err)
				} else if r.body == "true" {
					winners.Add(1)
				}
			})
		}
		writers.Wait()
		if winners.Load() != 1 {
			t.Fatalf("round %d has %d winners", round, winners.Load())
		}
		index = hosts[round%2].want("GET kv/l/k", "", "^200").index
	}
}

func TestSessionEndsWithItsTTLOrCheckButNotWithARestart(t *testing.T) {
	cfg := config("a", cluster(t, Options{}).URLs())
	a := start(t, cfg)
	kept := a.session("")
	a.want("PUT kv/l/ttl?acquire="+a.session(`{"TTL":"15s","LockDelay":"1s"}`), "", yes) // as long a lease as that of kept
	a.Close()
	a = start(t, cfg)
	a.want("PUT session/create", `{"Checks":["app"]}`, "^500.*missing")
	a.want("PUT agent/check/register", `{"Name":"app","TTL":"1h","Status":"passing"}`, "^200")
	a.want("PUT kv/l/check?acquire="+a.session(`{"TTL":"1h","Checks":["app"],"Behavior":"delete"}`), "", yes)
	a.wakes("GET kv/l/check?", func() { a.want("PUT agent/check/fail/app", "", "^200") }, "^404")
	a.await("PUT kv/l/ttl?acquire="+kept, "", yes)
}

func TestSessionAwaitsTheFirstResultOfItsCheckAfterARestart(t *testing.T) {
	cfg := config("a", cluster(t, Options{}).URLs())
	cfg.DataDir = t.TempDir()
	fail := make(chan struct{})
	app := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		select {
		case <-fail:
			w.WriteHeader(http.StatusInternalServerError)
		case <-r.Context().Done():
		}
	}))
	t.Cleanup(app.Close)
	a := start(t, cfg)
	a.want("PUT agent/check/register", fmt.Sprintf(`{"Name":"app","HTTP":%q,"Interval":"1s","Timeout":"5m","Status":"passing"}`, app.URL), "^200")
	session := a.session(`{"TTL":"1h","Checks":["app"],"Behavior":"delete"}`)
	a.want("PUT kv/l/k?acquire="+session, "", yes)
	index := a.want("GET kv/l/k", "", session).index
	a.Close()
	sleep.For(t.Context(), time.Second) // the saved status is valid for one interval
	a = start(t, cfg)
	a.want("GET agent/checks", "", `"critical".*since the agent started`)
	a.want("GET kv/l/k?wait=2s&index="+index, "", session)
	a.wakes("GET kv/l/k?", func() { close(fail) }, "^404")
}

func TestPoliciesApply(t *testing.T) {
	const management = "11111111-2222-3333-4444-555555555555"
	cfg := config("a", cluster(t, Options{}).URLs())
	cfg.ACL, cfg.TokenFile = agent.ACLEnforce, secretFile(t, management)
	app := start(t, cfg)
	admin := host{app.Agent, t, management}
	app.want("PUT session/create", "", "^403")
	rules := `key_prefix "l/own" { policy = "write" } key "l/own/fixed" { policy = "read" } session "a" { policy = "write" }`
	admin.want("PUT acl/policy", fmt.Sprintf(`{"Name":"app","Rules":%q}`, rules), "^200")
	app.token = decode[api.ACLToken](t, admin.want("PUT acl/token", `{"Policies":[{"Name":"app"}]}`, "^200")).SecretID
	other := admin.session(`{"Node":"b","TTL":"1h"}`)
	admin.want("PUT kv/l/0", "", yes)
	app.want("PUT kv/l/own?acquire="+app.session(""), "", yes)
	for _, request := range []string{"GET kv/l/0", "PUT kv/l/0", "DELETE kv/l/0", "DELETE kv/l/own?recurse", "PUT session/renew/" + other, "PUT session/destroy/" + other} {
		app.want(request, "", "^403")
	}
	app.want("POST hearsay/kv", `[{"key":"l/0"}]`, "^403")
	app.want("GET session/info/"+other, "", `^200 \[\]$`)
	app.want("GET kv/?keys", "", `^200 \["l/own"\]$`)
	app.want("PUT txn", txn(1, locks.Op{Verb: locks.Get, Key: "l/"}), `^200 {"Results":\[\]`)
	app.want("PUT txn", txn(1, locks.Op{Verb: locks.Delete, Key: "l/"}), "^409.*Permission denied")
}

func TestRequestsAtTheLimitsWork(t *testing.T) {
	a := start(t, config("a", cluster(t, Options{}).URLs()))
	session := a.session("")
	for _, key := range []string{"l/a/", "l/b/0", "l/b/1", "l/b/2"} {
		a.want("PUT txn", txn(locks.OpsMax, locks.Op{Verb: locks.Lock, Key: key, Session: session}), "^200")
	}
	for i := range 10 { // more than one commit, or one gRPC message of the default size, can hold
		a.want(fmt.Sprintf("PUT kv/l/%d?acquire=%s", i, session), strings.Repeat("x", api.KVValueMax), yes)
	}
	a.want("DELETE kv/l/b/?recurse", "", yes)
	a.want("PUT session/destroy/"+session, "", yes)
	if all := a.want("GET kv/l/?recurse", "", "^200").body; strings.Contains(all, session) || strings.Count(all, `"Key"`) != locks.OpsMax+10 {
		t.Error("the session's keys were not all released")
	}
	a.want("DELETE kv/l/?recurse", "", yes)
	a.want("GET kv/l/?keys", "", "^404")
}

func TestRefusalOfEtcdChangesNothingAndIsNoOutage(t *testing.T) {
	a := start(t, config("a", cluster(t, Options{Flags: []string{"--max-txn-ops=16", "--max-request-bytes=65536"}}).URLs()))
	a.want("PUT txn", txn(8, locks.Op{Verb: locks.Lock, Key: "l/", Session: a.session("")}), "^413.*too many operations")
	a.want("PUT kv/l/k", strings.Repeat("x", 100_000), "^413.*too large")
	a.want("GET kv/l/?keys", "", "^404")
	a.want("GET /metrics", "", `result="refused"} 2\n.*`+healthy)
}

func TestFiftyThousandKeysAreImportedListedAndDeleted(t *testing.T) {
	const count = 50_000
	a := start(t, config("a", cluster(t, Options{}).URLs()))
	for first := 0; first < count; first += 5000 {
		entries := make([]string, 5000)
		for i := range entries {
			entries[i] = fmt.Sprintf(`{"key":"l/%05d","value":"eA=="}`, first+i)
		}
		a.want("POST hearsay/kv", "["+strings.Join(entries, ",")+"]", `"written":5000,`)
	}
	pairs := decode[[]locks.Pair](t, a.want("GET kv/l/?recurse", "", "^200"))
	if len(pairs) != count || pairs[count-1].Key != "l/49999" || string(pairs[count-1].Value) != "x" {
		t.Fatalf("listed %d keys, up to %+v", len(pairs), pairs[len(pairs)-1])
	}
	a.wakes("GET kv/l/000?keys", func() { a.want("DELETE kv/l/00000", "", yes) }, `^200 \["l/00001"`)
	a.want("DELETE kv/l/?recurse", "", yes)
	a.want("GET kv/l/?keys", "", "^404")
}

func TestNoEndpointSilentlyMissesStoredKeys(t *testing.T) {
	urls := cluster(t, Options{}).URLs()
	plain := start(t, config("plain", nil))
	plain.want("PUT kv/l/hidden", "", "^200")
	backup := plain.want("GET hearsay/kv/backup", "", "l/hidden").body
	a := start(t, config("a", urls, plain))
	a.await("GET hearsay/problems", "", "etcd-hides-keys")
	a.want("POST hearsay/kv", `[{"key":"a"},{"key":"l/k","value":"eA=="},{"key":"z"}]`, `"written":3`)
	a.want("GET kv/l//k?raw", "", "^200 x$")
	a.want("DELETE kv/l//k", "", "^400")
	a.want("GET kv/?keys", "", `^200 \["a","l/k","z"\]$`)
	a.want("GET kv/?keys&separator=/", "", `^200 \["a","l/","z"\]$`)
	a.wakes("GET kv/?keys", func() { a.want("PUT kv/b", "", "^200") }, `"b"`)
	a.wakes("GET kv/?keys", func() { a.want("PUT kv/l/b", "", yes) }, `"l/b"`)
	const warned = `^200.*leaves out the keys below "l/"`
	for _, request := range []string{"GET hearsay/kv?without-etcd", "GET hearsay/kv/keys", "GET hearsay/kv/backup?without-etcd", "HEAD hearsay/watch"} {
		if body := a.want(request, "", warned).body; strings.Contains(body, `"l/`) {
			t.Errorf("%s: %s", request, body)
		}
	}
	plain.want("DELETE kv/l/hidden?copies=2", "", "^200")
	plain.want("PUT kv/l/newer?copies=2", "", "^200")
	if response := a.want("POST hearsay/kv/restore?keep-others", `{"hearsay_backup": 1, "entries": []}`, "^200"); strings.Contains(fmt.Sprint(response), "leaves out") {
		t.Errorf("a restore without keys warns of etcd: %v", response)
	}
	a.await("POST hearsay/kv/restore", backup, warned)
	plain.await("GET kv/?keys", "", `^200 \["l/newer"\]$`)
	a.want("GET kv/?keys", "", `^200 \["l/b","l/k"\]$`)
}

func TestRestoreWithAPrefixLeavesOutTheKeysOfEtcd(t *testing.T) {
	urls := cluster(t, Options{}).URLs()
	plain := start(t, config("plain", nil))
	plain.want("PUT kv/l/k", "", "^200")
	plain.want("PUT kv/list", "", "^200")
	backup := plain.want("GET hearsay/kv/backup", "", "l/k").body
	a := start(t, config("a", urls))
	a.want("POST hearsay/kv/restore?prefix=l", backup, `^200.*"created":1,.*leaves out the keys below "l/"`)
	a.want("POST hearsay/kv/restore?prefix=l/", backup, "^400.*stored in etcd")
}
