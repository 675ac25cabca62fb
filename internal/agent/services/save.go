package services

import (
	"encoding/json"
	"fmt"
	"iter"
	"slices"
	"time"
)

// savedRecord is one service with its checks, or the node's own checks, as they are saved. The
// first record has only the reserved index. A record replaces an earlier one with the same service ID.
type savedRecord struct {
	// Removed is the ID of a service that is gone. Only changes have it, and records with Standing.
	Removed  *string      `json:"removed,omitempty"`
	Standing *standing    `json:"standing,omitempty"`
	Reserved uint64       `json:"reserved,omitempty"`
	Service  *Service     `json:"service,omitempty"`
	Source   string       `json:"source,omitempty"`
	Checks   []savedCheck `json:"checks,omitempty"`

	ExactTags  []string `json:"exactTags,omitempty"` // see takeExactTags
	Overridden []string `json:"overridden,omitzero"` // see entry
}

type savedCheck struct {
	Definition Definition `json:"definition"`
	Status     Status     `json:"status"`
	Output     string     `json:"output,omitempty"`
	Created    uint64     `json:"created"`
	Changed    uint64     `json:"changed"`
	Critical   time.Time  `json:"critical,omitzero"`
	Heard      time.Time  `json:"heard,omitzero"`
	// Maintenance is set for the check of a maintenance mode.
	Maintenance bool `json:"maintenance,omitempty"`
}

// Revision counts the changes that must be on disk before they are acknowledged: registrations,
// maintenance modes and changes of status.
func (o *own) Revision() uint64 { return o.registry.revision }

// Export returns the records to save for [Config.Saved] of the next run. Only those that have changed
// are encoded again.
func (o *own) Export() [][]byte {
	texts := append(make([][]byte, 0, 1+len(o.registry.entries)), o.exportReserved())
	for _, e := range o.registry.entries { //purity:ok readSaved sorts them
		if e.record != nil {
			texts = append(texts, e.exported())
		}
	}
	for _, id := range sortedKeys(o.registry.standing) {
		if o.registry.entries[id] == nil {
			texts = append(texts, o.exportRemoved(id))
		}
	}
	return texts
}

func (o *own) exportRemoved(id string) []byte {
	r := savedRecord{Removed: &id}
	if s, found := o.registry.standing[id]; found {
		r.Standing = &s
	}
	text, _ := json.Marshal(&r) // cannot fail before the year 10,000
	return text
}

// ExportChanges returns records for what has changed since its last call. [Config.Saved] takes them
// behind the records that Export returned at that time. The changes of the first call follow [Config.Saved]. If that
// had no services, the first call returns nil, and changes are tracked only from then on.
func (o *own) ExportChanges() [][]byte {
	unsaved := o.registry.unsaved
	if o.registry.unsaved = make(map[string]bool); unsaved == nil {
		return nil
	}
	texts := append(make([][]byte, 0, 1+len(unsaved)), o.exportReserved())
	for _, id := range sortedKeys(unsaved) {
		if e := o.registry.entries[id]; e != nil && e.record != nil {
			texts = append(texts, e.exported())
		} else {
			texts = append(texts, o.exportRemoved(id))
		}
	}
	return texts
}

// continueSaved lets the first changes follow the saved records, so that a start need not write all of them again. A status
// that has changed only by its age is no change, since the next start would find the same.
func (o *own) continueSaved(saved map[string]*savedRecord) {
	if len(saved) == 0 {
		return
	}
	o.registry.unsaved = make(map[string]bool)
	for id, r := range saved { //purity:ok it fills a set
		if r.Standing == nil && o.registry.entries[id] == nil { // it could not be restored
			o.registry.unsaved[id] = true
		}
	}
}

// touch notes that an entry differs from what was exported.
func (r *registry) touch(e *entry) {
	if e.saved = nil; r.unsaved != nil {
		r.unsaved[e.service.ID] = true
	}
}

func (o *own) exportReserved() []byte {
	text, _ := json.Marshal(savedRecord{ // cannot fail: only a number
		Reserved: max(o.indexes.last, stampOf(o.now)) + reservedIndexes,
	})
	return text
}

func (e *entry) exported() []byte {
	if e.saved == nil {
		e.saved = e.export()
	}
	return e.saved
}

func (e *entry) export() []byte {
	r := savedRecord{Source: e.source}
	if e.service.ID != "" {
		r.Service, r.Overridden = e.service, e.overridden
	}
	for _, k := range sortedChecks(e.checks) {
		k.kept = k.heard
		r.Checks = append(r.Checks, savedCheck{
			Definition: k.definition, Status: k.status, Output: k.output, Created: k.created, Changed: k.changed,
			Critical: k.critical, Heard: k.heard, Maintenance: k.kind == KindMaintenance,
		})
	}
	text, _ := json.Marshal(&r) // cannot fail before the year 10,000
	return text
}

// readSaved returns the reserved index, and the records by service ID. Error: [ErrSaved].
func readSaved(from iter.Seq[[]byte]) (reserved uint64, records map[string]*savedRecord, err error) {
	records = make(map[string]*savedRecord)
	if from == nil {
		return 0, records, nil
	}
	owners := make(map[string]*savedRecord) // the last record with each check
	for text := range from {
		r := &savedRecord{Service: new(Service)}
		if err := json.Unmarshal(text, r); err != nil {
			return 0, nil, fmt.Errorf("%w: %w", ErrSaved, err)
		}
		switch reserved = max(reserved, r.Reserved); {
		case r.Removed != nil && r.Standing != nil:
			records[*r.Removed] = r
		case r.Removed != nil:
			delete(records, *r.Removed)
		case r.Service != nil && (r.Service.ID != "" || len(r.Checks) > 0):
			records[r.Service.ID] = r
			for i := range r.Checks {
				owners[r.Checks[i].Definition.ID] = r
			}
		}
	}
	// If a change was lost to damage, two services may have the same check.
	for _, r := range records { //purity:ok each is changed by itself
		r.Checks = slices.DeleteFunc(r.Checks, func(k savedCheck) bool { return owners[k.Definition.ID] != r })
	}
	return reserved, records, nil
}

// restore registers a saved service again.
func (o *own) restore(r *savedRecord) {
	e := newEntry(r.Service)
	e.source, e.overridden = r.Source, r.Overridden
	e.service.takeExactTags(r.ExactTags)
	var checks []*ownCheck
	for i := range r.Checks {
		checks = append(checks, o.restoreCheck(&r.Checks[i], r.Service.ID))
	}
	for _, k := range checks {
		if k.kind == KindMaintenance && o.publisher.fits(e.service, e.with(checks...), valueMax) != nil {
			k.definition.Notes = "" // older agents accepted reasons that did not fit
		}
	}
	if err := o.publisher.fits(e.service, e.with(checks...), valueMax); err != nil {
		o.note(Note{Kind: NotRestored, Service: e.service.ID, Text: err.Error()})
		return
	}
	o.registry.entries[e.service.ID] = e
	for _, k := range checks {
		o.add(k)
	}
	o.publisher.publish(e)
	id := e.service.ID
	o.setStanding(id, standing{Checks: e.declaration().standingChecks()})
}

// restoreCheck returns a saved check. Its result counts only while it is younger than its TTL or
// interval. The time for which the agent was down does not count towards DeregisterAfter, since the
// application may have been down with it. A drain ends when it was meant to.
func (o *own) restoreCheck(s *savedCheck, serviceID string) *ownCheck {
	k := &ownCheck{
		definition: s.Definition, kind: s.Definition.Kind(), created: s.Created, soon: true,
		status: s.Status, changed: s.Changed, critical: s.Critical, output: s.Output, heard: Earliest(s.Heard, o.now),
	}
	d, stale := &k.definition, ""
	d.ServiceID = serviceID
	switch age := o.now.Sub(s.Heard).Abs(); { // the clock may have been set back
	case s.Maintenance:
		k.kind, k.failing = KindMaintenance, Earliest(s.Critical, o.now)
	case k.kind == KindTTL && age < d.TTL:
		k.expires = k.heard.Add(d.TTL)
	case k.kind == KindTTL:
		k.expires, stale = o.now.Add(d.TTL), expiredOutput(d.TTL, s.Output)
	case age >= d.Interval:
		stale = RestartOutput
	}
	if !k.status.Valid() || stale != "" && k.status != Critical {
		k.status, k.changed, k.critical, k.output = Critical, o.indexes.present(), o.now, cutOutput(stale, OutputMax)
		o.note(statusNote("", serviceID, d.ID, Critical, stale))
	}
	k.told = k.output
	return k
}
