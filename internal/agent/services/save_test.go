package services

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

func withTTL(id, check string) Registration {
	return Registration{Service: Service{ID: id, Name: "web"}, Checks: []Definition{{ID: check, Name: check, TTL: time.Minute}}}
}

func mustRead(t *testing.T, texts [][]byte) map[string]*savedRecord {
	t.Helper()
	_, records, err := readSaved(slices.Values(texts))
	if err != nil {
		t.Fatal(err)
	}
	return records
}

func TestSavedServicesWithTheirChangesAreTheLastOnes(t *testing.T) {
	testsize.Medium(t)
	r, random := newRig(t, "a"), rand.New(rand.NewPCG(1, 2))
	a := r.agents[0]
	if a.ExportChanges() != nil {
		t.Error("the first call knows the changes")
	}
	disk := a.Export()
	for step := range 500 {
		id, check := fmt.Sprint("s", random.IntN(6)), fmt.Sprint("c", random.IntN(8))
		r.now = r.now.Add(time.Duration(random.IntN(10)) * time.Second)
		_ = a.try([]func(*Machine) error{ // some are refused
			func(m *Machine) error { return m.Register(withTTL(id, check), step%2 == 0) },
			func(m *Machine) error { return m.RegisterCheck(withTTL(id, check).Checks[0]) },
			func(m *Machine) error { return m.Report(check, Passing, fmt.Sprint(step)) },
			func(m *Machine) error { return m.Maintain(id, step%2 == 0, "") },
			func(m *Machine) error { return m.DeregisterCheck(check) },
			func(m *Machine) error { return m.Deregister(id) },
		}[random.IntN(6)])
		if step%3 != 0 {
			continue
		}
		disk = append(disk, a.ExportChanges()...)
		for _, e := range a.registry().entries {
			e.saved = nil // so that Export cannot repeat a stale record
		}
		same := func(a, b *savedRecord) bool {
			return fmt.Sprint(*a.Service, a.Checks) == fmt.Sprint(*b.Service, b.Checks)
		}
		if !maps.EqualFunc(mustRead(t, disk), mustRead(t, a.Export()), same) {
			t.Fatalf("step %d: the changes do not add up to\n%s", step, bytes.Join(a.Export(), []byte("\n")))
		}
	}
}

func (a *agent) registry() *registry { return a.own.registry }

func TestAChangeExportsOneService(t *testing.T) {
	a := newRig(t, "a").agents[0]
	a.ExportChanges()
	for i := range 50 {
		a.do(func(m *Machine) error { return m.Register(withTTL(fmt.Sprint(i), fmt.Sprint(i)), false) })
		if changes := a.ExportChanges(); len(changes) != 2 { // with the reserved index
			t.Fatalf("registration %d exports %d records", i, len(changes))
		}
	}
}

func TestACheckHasOneServiceAfterALostDeregistration(t *testing.T) {
	a := newRig(t, "a").agents[0]
	a.do(func(m *Machine) error { return m.Register(withTTL("old", "alive"), false) })
	before := a.Export()
	a.do(func(m *Machine) error { return m.Deregister("old") })
	a.do(func(m *Machine) error { return m.Register(withTTL("new", "alive"), false) })
	a.disk = append(before, a.Export()...)
	a.crash(time.Second)
	if checks := a.OwnChecks(); len(checks) != 1 || checks[0].ServiceID != "new" {
		t.Errorf("checks %+v", checks)
	}
	a.do(func(m *Machine) error { return m.Deregister("new") })
	a.do(func(m *Machine) error { return m.Maintain("old", true, "") })
}

func TestARestartExportsOnlyWhatChangesAfterIt(t *testing.T) {
	r := newRig(t, "a")
	a := r.agents[0]
	for i := range 50 {
		a.do(func(m *Machine) error { return m.Register(withTTL(fmt.Sprint(i), fmt.Sprint(i)), false) })
	}
	disk := a.Export()
	m, err := New(r.now.Add(time.Hour), Config{Saved: slices.Values(disk)})
	if err == nil {
		err = errors.Join(m.Register(withTTL("new", "new"), false), m.Deregister("7"))
	}
	changes := m.ExportChanges()
	if saved := mustRead(t, append(disk, changes...)); err != nil || len(changes) != 3 || len(saved) != 50 || saved["7"] != nil {
		t.Errorf("%d records lead to %d services: %v", len(changes), len(saved), err)
	}
}
