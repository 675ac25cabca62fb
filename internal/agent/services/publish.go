package services

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// publisher shows what this node offers in the catalogue here, and publishes it for the other
// members.
type publisher struct {
	*step
	indexes  *indexes
	hosts    *hosts
	registry *registry
	outbox   *outbox

	discard bool // see [Config.DiscardOutput]
}

// recordOf returns the record of a service with checks.
func recordOf(s *Service, checks map[string]*ownCheck, edition uint64) *record {
	r := &record{Edition: edition, Service: *s}
	for _, k := range sortedChecks(checks) {
		d := &k.definition
		r.Checks = append(r.Checks, checkRecord{
			ID: d.ID, Name: d.Name, Type: k.kind, Notes: d.Notes, Created: k.created, Lease: int64(d.DeregisterAfter / time.Second),
		})
	}
	return r
}

// publish publishes a service, or the checks of the node, after a change of its registration. A service
// that is no longer in the registry is withdrawn.
func (p *publisher) publish(e *entry) {
	id, self := e.service.ID, p.hosts.self
	c, hadNodeChecks := self.bucket(bucketOf(id)).shown, self.offerOf("") != nil
	at, _ := slices.BinarySearchFunc(c.records, id, func(r *record, id string) int { return strings.Compare(r.Service.ID, id) })
	was := e.record
	if was != nil {
		c.records = slices.Delete(c.records, at, at+1)
		for n := range was.Checks {
			c.marks.remove(was.Checks[n].ID)
			c.output.remove(was.Checks[n].ID)
		}
	}
	e.record, e.text = nil, nil
	if p.registry.entries[id] == e && (id != "" || len(e.checks) > 0) {
		e.record = recordOf(e.service, e.checks, p.indexes.present())
		e.text = e.record.encode()
		c.records = slices.Insert(c.records, at, e.record)
		p.show(e.record)
	} else if was != nil {
		p.hosts.update(self, c, []*record{was}, nil)
		p.outbox.put(bucketOf(id))
	}
	p.save(e)
	if hadNodeChecks != (self.offerOf("") != nil) { // all stamps say so
		p.outbox.putAll()
	}
}

// publishResult publishes the status and the output of a check.
func (p *publisher) publishResult(k *ownCheck) {
	p.show(p.registry.entries[k.definition.ServiceID].record)
}

// show shows a record with the present results of its checks.
func (p *publisher) show(r *record) {
	i := bucketOf(r.Service.ID)
	c := p.hosts.self.bucket(i).shown
	for n := range r.Checks {
		id := r.Checks[n].ID
		k := p.registry.checks[id]
		c.marks.set(id, mark{k.status, k.changed, !k.lapsed.IsZero()})
		if !p.discard {
			c.output.set(id, k.told)
		}
	}
	p.hosts.update(p.hosts.self, c, nil, []*record{r})
	p.outbox.put(i)
}

// save notes a change of an entry that must be on disk before it is acknowledged.
func (p *publisher) save(e *entry) {
	p.registry.touch(e)
	p.out.Save = true
	p.registry.revision++
}

// fits returns [ErrFull] if a service with checks could not be published, in a bucket of at most the
// given bytes.
func (p *publisher) fits(s *Service, checks map[string]*ownCheck, most int) error {
	self := p.hosts.self
	records := self.bucket(bucketOf(s.ID)).shown.records
	own := len(recordOf(s, checks, p.indexes.present()).encode())
	size, shrinks := own+len("[]"), false
	for _, r := range records {
		if text := p.registry.entries[r.Service.ID].text; r.Service.ID == s.ID {
			shrinks = own <= len(text) && len(checks) <= len(r.Checks) // maintenance modes may have filled the bucket further
		} else {
			size += len(text) + len(",")
		}
	}
	if size > most && !shrinks {
		return fmt.Errorf("%w: %s and the services that share its bucket would take %d bytes, at most %d are possible", ErrFull, belonging(s.ID), size, most)
	}
	if len(records) > 0 {
		return nil
	}
	keys := len(p.outbox.others) + 3
	for _, b := range self.buckets {
		if b != nil && len(b.shown.records) > 0 {
			keys += 3
		}
	}
	if keys > keysMax {
		return fmt.Errorf("%w: its metadata has no room for three more keys beside %d of applications", ErrFull, len(p.outbox.others))
	}
	return nil
}
