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
