package locks

import (
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"
)

// table is a model of etcd with the sessions "r" and "d". Session r releases its keys and has a lock delay, and d deletes them.
type table struct {
	rows     map[string]row
	revision uint64
}

func newTable() *table {
	session := func(id, behavior string, lease, delay int64) row {
		return row{encode(leasedSession{Session{ID: id, Behavior: behavior}, lease, delay}), lease, 1}
	}
	return &table{map[string]row{
		formatRow: {[]byte(format), 0, 1}, "s/r": session("r", behaviorRelease, 1, 2), "s/d": session("d", behaviorDelete, 3, 0),
	}, 1}
}

func (e *table) snapshot() *snapshot {
	n, err := decodeRows(maps.Clone(e.rows), e.revision)
	if err != nil {
		panic(err)
	}
	return n
}

func (e *table) accepts(p *plan) bool {
	holds := true
	for name, revision := range p.revisions {
		holds = holds && e.rows[name].modified == revision
	}
	for name, value := range p.values {
		holds = holds && string(e.rows[name].value) == string(value)
	}
	for s, revision := range p.unwritten {
		for name, r := range e.rows {
			holds = holds && (!s.contains(name) || r.modified <= revision)
		}
	}
	return holds
}

func (e *table) commit(p *plan) {
	if p != nil {
		e.revision++
		p.applyTo(e.rows, e.revision)
	}
}

func (e *table) transact(ops ...Op) Outcome {
	out, p := e.snapshot().plan(ops)
	e.commit(p)
	return out
}

// expire ends a lease, and frees the keys as the next reader would.
func (e *table) expire(lease int64) {
	maps.DeleteFunc(e.rows, func(_ string, r row) bool { return r.lease == lease })
	n, p := e.snapshot(), newPlan()
	for _, key := range n.expired() {
		n.free(p, key)
	}
	e.commit(p)
}

func TestOperationsFollowConsulsRules(t *testing.T) {
	e := newTable()
	for i, step := range []struct {
		op   Op
		want string // the failure, or the key afterwards: holder, LockIndex, CreateIndex and ModifyIndex
	}{
		{Op{Verb: Get}, "the key doesn't exist"},
		{Op{Verb: DeleteCAS, Index: 9}, " 0 0 0"},
		{Op{Verb: CAS, Index: 9}, "index is stale"},
		{Op{Verb: CAS}, " 0 2 2"},
		{Op{Verb: CAS}, "index is stale"},
		{Op{Verb: Set}, " 0 2 2"},
		{Op{Verb: CheckNotExists}, "the key exists"},
		{Op{Verb: Lock, Session: "x"}, "invalid session"},
		{Op{Verb: Unlock}, "the session does not hold"},
		{Op{Verb: Lock, Session: "r"}, "r 1 2 3"},
		{Op{Verb: Lock, Session: "r", Flags: 1}, "r 1 2 4"},
		{Op{Verb: Lock, Session: "d"}, "lock is already held"},
		{Op{Verb: Unlock, Session: "d"}, "the session does not hold"},
		{Op{Verb: CheckSession, Session: "d"}, "failed session check"},
		{Op{Verb: CheckIndex, Index: 3}, "failed index check"},
		{Op{Verb: Unlock, Session: "r"}, " 1 2 5"},
		{Op{Verb: Lock, Session: "d"}, "d 2 2 6"},
		{Op{Verb: CAS, Index: 6}, "d 0 2 7"},
		{Op{Verb: DeleteCAS, Index: 6}, "index is stale"},
		{Op{Verb: DeleteCAS, Index: 7}, " 0 0 0"},
	} {
		step.op.Key = "k"
		out := e.transact(step.op)
		p := e.snapshot().pairs["k"]
		got := fmt.Sprintf("%s %d %d %d", p.Session, p.LockIndex, p.CreateIndex, p.ModifyIndex)
		if out.Failures != nil {
			got = out.Failures[0].What
		}
		if !strings.HasPrefix(got, step.want) {
			t.Fatalf("step %d, %+v: got %q, want %q", i, step.op, got, step.want)
		}
	}
}

func TestLockDelayOutlastsTheDeletionOfItsKey(t *testing.T) {
	e, lock := newTable(), Op{Verb: Lock, Key: "a/k", Session: "d"}
	e.transact(Op{Verb: Lock, Key: "a/k", Session: "r"})
	e.expire(1)
	if e.transact(Op{Verb: DeleteTree, Key: "a/"}).Deleted != 1 || e.transact(lock).Failures == nil {
		t.Fatal("the key was not released into its lock delay")
	}
	e.expire(2)
	if out := e.transact(lock); out.Failures != nil {
		t.Fatal(out.Failures)
	}
	e.expire(3)
	if pairs := e.snapshot().pairs; len(pairs) > 0 {
		t.Errorf("Behavior delete has left %v", pairs)
	}
}

// Released agents read these rows. If this test needs a change, the format needs a new version.
func TestRowsHaveFormat1(t *testing.T) {
	e := newTable()
	e.transact(Op{Verb: Set, Key: "a"}, Op{Verb: Set, Key: "b"})
	e.transact(Op{Verb: Lock, Key: "a", Session: "r", Flags: 7, Value: []byte("x\ny")}, Op{Verb: Delete, Key: "b"})
	delete(e.rows, "s/d")
	got := make(map[string]string)
	for name, r := range e.rows {
		got[name] = fmt.Sprintf("%d %s", r.lease, r.value)
	}
	want := map[string]string{
		"m/format": "0 1", "m/deleted": "0 ", "l/r/a": "1 ", "k/a\x00a": "1 ", "k/a\x00d": "2 ", "k/a\x00h": "0 release",
		"k/a\x00v": `0 {"Flags":7,"LockIndex":1,"Session":"r","CreateIndex":2}` + "\nx\ny",
		"s/r": `1 {"ID":"r","Name":"","Node":"","LockDelay":0,"Behavior":"release","TTL":"","NodeChecks":null,"ServiceChecks":null,` +
			`"CreateIndex":0,"ModifyIndex":0,"Lease":"1","DelayLease":"2"}`,
	}
	if !maps.Equal(got, want) {
		t.Errorf("got  %q\nwant %q", got, want)
	}
}

// A plan may come from an old snapshot or a wrong guess. If its conditions hold, it must do what the rules say now.
func TestAcceptedPlanHasTheEffectOfTheRules(t *testing.T) {
	anyOp := rapid.Custom(func(t *rapid.T) Op {
		return Op{
			Verb: rapid.SampledFrom(slices.Concat([]Verb{Lock, Unlock, DeleteTree}, verbs)).Draw(t, "verb"), Flags: rapid.Uint64Max(1).Draw(t, "flags"),
			Key: rapid.SampledFrom([]string{"a", "a/b", "c"}).Draw(t, "key"), Session: rapid.SampledFrom([]string{"r", "d"}).Draw(t, "session"),
		}
	})
	rapid.Check(t, func(t *rapid.T) {
		e := newTable()
		var past []*snapshot
		for range 40 {
			if lease := rapid.Int64Range(-20, 4).Draw(t, "lease"); lease == 3 || lease == -9 {
				e.expire(max(lease, 1))
			}
			past = slices.Insert(past, 0, e.snapshot())
			n, ops := past[rapid.IntRange(0, len(past)-1).Draw(t, "age")], rapid.SliceOfN(anyOp, 1, 3).Draw(t, "ops")
			if isSingle(ops) && rapid.Bool().Draw(t, "guess") {
				var g guesses
				g.note(ops[0].Key, ops[0].Session, n.rows)
				n = g.snapshot(ops[0].Key, ops[0].Session)
			}
			if got, p := n.plan(ops); p != nil && e.accepts(p) {
				checkCommit(t, e, ops, got, p)
			}
		}
	})
}

func checkCommit(t *rapid.T, e *table, ops []Op, got Outcome, p *plan) {
	for s := range p.deletes {
		if slices.ContainsFunc(slices.Collect(maps.Keys(p.puts)), s.contains) {
			t.Fatalf("%+v is both deleted and written", s)
		}
	}
	want, after := e.snapshot().run(ops)
	e.commit(p)
	n, all := e.snapshot(), Outcome{Results: (&state{pairs: after}).tree("")}
	all.committedAt(e.revision)
	if want.Failures != nil || !reflect.DeepEqual(got.Results, want.Results) || !reflect.DeepEqual(n.tree(""), all.Results) {
		t.Fatalf("got %+v and %+v, want %+v and %+v", got, n.tree(""), want, all.Results)
	}
	for _, o := range ops {
		holder := n.pairs[o.Key].Session
		_, isListed := n.rows[lockRow(o.Session, o.Key)]
		if n.has(o.Key, heldSuffix) != (holder != "") || n.expired() != nil || isListed != (holder == o.Session) {
			t.Fatalf("the rows of %q disagree: %v", o.Key, n.rows)
		}
	}
}

func TestSessionsGetConsulsDefaultsAndBounds(t *testing.T) {
	for body, want := range map[string]string{
		`{}`:                              "30s 15s true",
		`{"ttl":"10s","LockDelay":"1ms"}`: "20s 0s false",
		`{"TTL":"1m","LockDelay":5}`:      "2m0s 5s false",
		`{"LockDelay":1e30}`:              "30s 1m0s true",
		`{"TTL":"10s","Checks":["app"]}`:  "20s 15s true",
		`{"TTL":"10s","Node":"b"}`:        "20s 15s false",
		`{"Node":"b","Checks":[]}`:        "30s 15s false",
		`{"Node":"b"}`:                    "not supported",
		`{"TTL":"5s"}`:                    "Invalid Session TTL '5000000000', must be between [10s=24h0m0s]",
		`{"TTL":"soon"}`:                  "Invalid Session TTL",
		`{"Behavior":"keep"}`:             "Invalid Behavior",
		`{"LockDelay":true}`:              "invalid request",
	} {
		var r SessionRequest
		if err := json.Unmarshal([]byte(body), &r); err != nil {
			t.Fatal(err)
		}
		s, err := r.session("a")
		got := fmt.Sprint(s.life(), s.delay(), s.needsAgent())
		if err != nil {
			got = err.Error()
		}
		if !strings.HasPrefix(got, want) {
			t.Errorf("%s: got %q, want %q", body, got, want)
		}
	}
}

func FuzzDecoders(f *testing.F) {
	f.Add("k/a\x00v", []byte("{\"Flags\":1}\nx"))
	f.Add("s/a", []byte(`{"TTL":"10s","LockDelay":5}`))
	f.Add("", []byte(`{"error":{"message":"etcdserver: no leader"}}`))
	f.Fuzz(func(t *testing.T, name string, data []byte) {
		if n, err := decodeRows(map[string]row{name: {value: data, modified: 1}}, 1); err == nil {
			n.plan([]Op{{Verb: DeleteTree}})
		}
		if r, err := decodeResponse("200 OK", data); (r == nil) == (err == nil) {
			t.Errorf("response %v with error %v", r, err)
		}
		var r SessionRequest
		_ = json.Unmarshal(data, &r) // a partly decoded request is a valid input, too
		if s, err := r.session("a"); err == nil && (s.life() < 20*time.Second || s.delay() > time.Minute) {
			t.Errorf("accepted %+v", s)
		}
	})
}
