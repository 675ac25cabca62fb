package services

import (
	"testing"
	"time"
)

func TestANewReaderShowsAllOfAHostsServicesOrNone(t *testing.T) {
	r := newRig(t, "reader", "owner")
	reader, owner := r.agents[0], r.agents[1]
	id := neighbours(1, "web-%d")[0]
	owner.register("db")
	r.pass(time.Second)
	reader.want("before the change", "db", "db=passing")
	owner.register(id, Definition{TTL: time.Hour, Status: Passing})
	receive := func(prefix string) {
		key := keyOf(prefix, bucketOf(id))
		reader.receive(owner, Write{Key: key, Value: owner.meta[key]})
	}
	receive(healthPrefix)
	reader.do(func(m *Machine) error { m.Withhold(); return nil })
	reader.want("with a part of the host", "db", "")
	if !reader.Withholds() {
		t.Error("the catalog counts as complete")
	}
	receive(servicesPrefix)
	receive(outputPrefix)
	reader.want("with all of it", "db", "db=passing")
	reader.want("with all of it", "web", id+"=passing")
	if reader.Withholds() {
		t.Error("the catalog still counts as incomplete")
	}
}

func TestANewReaderSalvagesAHostWhoseChangeIsStuck(t *testing.T) {
	ids := neighbours(4, "web-%d")
	passing := Definition{TTL: time.Hour, Status: Passing}
	r := newRig(t, "reader", "owner")
	reader, owner := r.agents[0], r.agents[1]
	owner.register("db")
	for _, id := range ids[:3] {
		owner.register(id, passing)
	}
	r.pass(time.Second)
	key := keyOf(servicesPrefix, bucketOf(ids[0]))
	old := owner.meta[key]
	owner.report(ids[1], Critical)
	owner.do(func(m *Machine) error { return m.Deregister(ids[2]) })
	owner.register(ids[3], passing)
	r.pass(time.Second)
	stuck, whole := owner.meta[key], reader.shows("web")
	owner.meta[key] = old

	reader.start(Config{})
	r.resync()
	reader.do(func(m *Machine) error { m.Withhold(); m.Salvage(); return nil })
	for range 2 {
		reader.want("without the new list", "web", ids[0]+"=passing?")
		reader.want("without the new list", "db", "db=passing?")
		r.resync()
	}
	reader.register("db-2")
	reader.want("beside a usable instance", "db", "db-2=passing")
	reader.receive(owner, Write{Key: key, Value: stuck})
	reader.want("with all of it", "web", whole)
}
