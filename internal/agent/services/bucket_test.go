package services

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

// eachOrder calls f with each order of writes.
func eachOrder(writes []Write, f func([]Write)) {
	var from func(i int)
	from = func(i int) {
		if i == len(writes) {
			f(writes)
		}
		for j := i; j < len(writes); j++ {
			writes[i], writes[j] = writes[j], writes[i]
			from(i + 1)
			writes[i], writes[j] = writes[j], writes[i]
		}
	}
	from(0)
}

// neighbours returns IDs of services that share a bucket.
func neighbours(count int, form string) (ids []string) {
	for i := 0; len(ids) < count; i++ {
		if id := fmt.Sprintf(form, i); bucketOf(id) == 7 {
			ids = append(ids, id)
		}
	}
	return ids
}

// Anti-entropy brings only the last value of each key, and a restart deletes them in any order.
func TestKeysThatArriveInAnyOrderOfferNothingWrongly(t *testing.T) {
	ids := neighbours(2, "web-%d")
	nothing := func(*agent) {}
	forget := func(a *agent) { a.meta = nil }
	maintained := func(a *agent) {
		a.do(func(m *Machine) error { return m.Maintain("", true, "") })
		a.register("web")
	}
	for _, c := range []struct {
		name          string
		before, after func(*agent)
		want          string
	}{
		{"a new service", nothing, func(a *agent) { a.register("web", ttl) }, "web=critical"},
		{"a neighbour", func(a *agent) { a.register("db") }, func(a *agent) { a.register("web", ttl); a.register("db", ttl) }, "web=critical"},
		{"a replacement", func(a *agent) { a.register(ids[0], ttl) }, func(a *agent) {
			a.register(ids[1], ttl)
			a.do(func(m *Machine) error { return m.Deregister(ids[0]) })
		}, ids[1] + "=critical"},
		{"a node in maintenance", nothing, maintained, "web=maintenance"},
		{"a restart", func(a *agent) { a.register("web", ttl) }, forget, ""},
		{"a restart in maintenance", maintained, forget, ""},
	} {
		r := newRig(t, "reader", "owner")
		reader, owner := r.agents[0], r.agents[1]
		c.before(owner)
		r.pass(time.Second)
		before := reader.LastMetaOf(owner.self.ID)
		c.after(owner)
		r.pass(time.Second)
		var writes []Write
		for _, key := range sortedKeys(owner.meta) {
			if string(before[key]) != string(owner.meta[key]) {
				writes = append(writes, Write{Key: key, Value: owner.meta[key]})
			}
		}
		for _, key := range sortedKeys(before) {
			if owner.meta[key] == nil {
				writes = append(writes, Write{Key: key})
			}
		}
		eachOrder(writes, func(writes []Write) {
			owner.meta = before
			reader.start(Config{})
			reader.do(func(m *Machine) error { m.ReadMember(reader, owner.self.ID); return nil })
			for i, w := range writes {
				if reader.receive(owner, w); strings.Contains(reader.shows("web"), "passing") {
					t.Fatalf("%s: %s after %s", c.name, reader.shows("web"), writes[:i+1])
				}
			}
			reader.want(c.name, "web", c.want)
		})
	}
}

func TestAFailureDoesNotWaitForTheRestOfItsBucket(t *testing.T) {
	r := newRig(t, "reader", "owner")
	reader, owner := r.agents[0], r.agents[1]
	ids := neighbours(2, "web-%d")
	owner.register(ids[0], Definition{TTL: time.Hour, Status: Passing})
	r.pass(time.Second)
	owner.register(ids[1])
	r.now = r.now.Add(time.Second)
	owner.report(ids[0], Critical)
	key := keyOf(healthPrefix, 7)
	reader.receive(owner, Write{Key: key, Value: owner.meta[key]})
	reader.want("only the marks have come", "web", ids[0]+"=critical")
}

func TestALapsedMarkBeginsWithAZero(t *testing.T) {
	if text, err := json.Marshal(mark{Critical, 35, true}); string(text) != `"c0z"` {
		t.Errorf("%s, %v", text, err)
	}
}

func TestAnEmptyBucketLeavesNoKeys(t *testing.T) {
	r := newRig(t, "owner")
	owner := r.agents[0]
	owner.register("web", ttl)
	r.now = r.now.Add(time.Second)
	owner.do(func(m *Machine) error { return m.Deregister("web") })
	if len(owner.meta) != 0 {
		t.Errorf("keys left: %v", sortedKeys(owner.meta))
	}
}

func FuzzBucket(f *testing.F) {
	f.Add([]byte(`[{"service":{"id":"web","name":"web"},"checks":[{"id":"c","lease":60},{"id":"c"}]}]`), []byte(`{"c":"c05"}`), []byte(`{"c":"x"}`))
	f.Add([]byte(`[null,{"checks":[{"id":""}]}]`), []byte(`{"":"w1"}`), []byte(`null`))
	f.Fuzz(func(t *testing.T, records, health, output []byte) {
		r := newRig(t, "reader", "owner")
		reader, owner := r.agents[0], r.agents[1]
		for _, i := range []int{bucketOf(""), bucketOf("web")} {
			for prefix, value := range map[string][]byte{servicesPrefix: records, healthPrefix: health, outputPrefix: output} {
				owner.meta[keyOf(prefix, i)] = value
			}
		}
		r.change(owner, held)
		r.pass(time.Hour)
		clear(owner.meta)
		if r.change(owner, alive); len(reader.Names()) != 0 || len(slices.Collect(reader.Checks())) != 2 {
			t.Errorf("left are the services %v and %d checks", reader.Names(), len(slices.Collect(reader.Checks())))
		}
	})
}
