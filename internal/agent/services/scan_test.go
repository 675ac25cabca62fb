package services

import (
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

// published returns the metadata of an agent whose services have all that is usual.
func published(t *testing.T) map[string][]byte {
	r := newRig(t, "owner")
	owner := r.agents[0]
	for _, id := range neighbours(2, "web-%d") {
		s := Service{
			ID: id, Name: "web", Tags: []string{"a]", `"b"`, "ü"}, Address: "10.0.0.9", Port: 80, Meta: map[string]string{"k": "}<"},
			Tagged: map[string]Endpoint{"lan": {"10.0.0.9", 80}, "wan": {Address: "example.com"}},
		}
		checks := []Definition{{ID: id, TTL: time.Hour, Notes: "n", DeregisterAfter: time.Hour}, {ID: id + "b", Name: "b", TTL: time.Hour}}
		owner.do(func(m *Machine) error { return m.Register(Registration{Service: s, Checks: checks}, false) })
		owner.do(func(m *Machine) error { return m.Report(id, Passing, "{\"up\":1}\n<ü\\") })
	}
	owner.register("db")
	r.pass(time.Second)
	return owner.meta
}

// scans reports whether a scanner reads a value, and fails the test if package json reads it otherwise.
func scans(t *testing.T, prefix string, value []byte) bool {
	s := scanner{rest: value, shared: new(sharer)}
	var got, want any
	var err error
	switch prefix {
	case servicesPrefix:
		got = s.records()
		want, err = unmarshalRecords(value)
	case healthPrefix:
		var m map[string]mark
		got, err = scanByCheck(&s, parseMark), decode(value, &m)
		want = byCheckOf(m)
	default:
		var m map[string]string
		got, err = scanByCheck(&s, parseOutput), decode(value, &m)
		want = byCheckOf(m)
	}
	if s.done() && (err != nil || !reflect.DeepEqual(got, want)) {
		t.Errorf("%q is scanned as %+v, and decoded as %+v (%v)", value, got, want, err)
	}
	return s.done()
}

func TestTheScannerReadsWhatAgentsWrite(t *testing.T) {
	testsize.Medium(t)
	for key, value := range published(t) {
		prefix, _, _ := parseKey(key)
		if !scans(t, prefix, value) {
			t.Errorf("%s is left to package json: %s", key, value)
		}
		for i := range value {
			scans(t, prefix, value[:i])
			for _, other := range []string{"", `"`, `\`, ",", "0", "}", "]", " ", "\xff", "\n", `\ud800`, `\b`} {
				scans(t, prefix, []byte(string(value[:i])+other+string(value[i+1:])))
			}
		}
	}
}

func TestInstancesShareWhatIsEqual(t *testing.T) {
	all, err := decodeRecords(published(t)[keyOf(servicesPrefix, 7)], 7, new(sharer))
	if err != nil || len(all) != 2 {
		t.Fatal(all, err)
	}
	a, b := &all[0].Service, &all[1].Service
	if &a.Tags[0] != &b.Tags[0] || reflect.ValueOf(a.Meta).Pointer() != reflect.ValueOf(b.Meta).Pointer() {
		t.Error("two instances have copies of their tags or metadata")
	}
}

func FuzzScanner(f *testing.F) {
	f.Add([]byte(strings.Join([]string{
		`[{"edition":1,"service":{"id":"a","name":"a","tags":["x"],"port":1,"tagged":{"lan":{"address":"b"}},"meta":{"k":"v"},`,
		`"weights":{"passing":1,"warning":1},"created":2},"checks":[{"id":"c","type":"ttl","lease":60}]}]`,
	}, "")))
	f.Add([]byte(`{"":"p1","c":"c05"}`))
	f.Fuzz(func(t *testing.T, value []byte) {
		for _, prefix := range []string{servicesPrefix, healthPrefix, outputPrefix} {
			scans(t, prefix, value)
		}
	})
}

func byCheckOf[V any](m map[string]V) byCheck[V] {
	all := byCheck[V]{}
	for id, v := range m {
		all.set(id, v)
	}
	return all
}
