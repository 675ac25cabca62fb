package catalog

import (
	"encoding/json"
	"iter"
	"slices"
	"time"
)

// savedRecord is one service with its checks, or the node's own checks, as they are saved. The
// first record has only the reserved index.
type savedRecord struct {
	Reserved uint64       `json:"reserved,omitempty"`
	Service  *Service     `json:"service,omitempty"`
	Source   string       `json:"source,omitempty"`
	Checks   []savedCheck `json:"checks,omitempty"`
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

// reserve is how far ahead indexes are reserved on disk, so that an agent that starts after its
// clock was set back begins above the indexes that it has served. Each save renews the reservation,
// and [indexes.tick] asks for one when half of it is used.
const reserve = time.Hour

// reservedIndexes is the number of indexes in that time.
var reservedIndexes = stampOf(time.Unix(0, 0).Add(reserve))

// exports are the records of what this node offers, for an agent to save.
type exports struct {
	*common
	indexes  *indexes
	registry *registry

	// texts are the encoded records by service ID; "" has the node's own checks. A record is nil after
	// a change: it is encoded again when it is next asked for, since an agent with thousands of
	// services saves all of them each time that one registers.
	texts map[string][]byte
}

// renew marks the record of a service as outdated, or drops it if the service is gone.
func (e *exports) renew(id string) {
	if id == "" || e.registry.services[id] != nil {
		e.texts[id] = nil
	} else {
		delete(e.texts, id)
	}
}

// Export returns the records to save for [Config.Saved] of the next run: the services of this node,
// with the definitions and results of their checks. Definitions may hold secrets. Services from
// files are among them, so that their checks keep their status; the caller removes those that are
// in no file any more.
func (e *exports) Export() iter.Seq[[]byte] {
	e.mu.Lock()
	defer e.mu.Unlock()
	first, _ := json.Marshal(savedRecord{ // cannot fail: only a number
		Reserved: max(e.indexes.last, stampOf(time.Now())) + reservedIndexes,
	})
	texts := make([][]byte, 1, 1+len(e.texts))
	texts[0] = first
	for id := range e.texts {
		if text := e.text(id); text != nil {
			texts = append(texts, text)
		}
	}
	return slices.Values(texts)
}

// text returns the record of a service, or of the node's own checks for "".
func (e *exports) text(id string) []byte {
	if text := e.texts[id]; text != nil {
		return text
	}
	r := savedRecord{Service: e.registry.services[id], Source: e.registry.sources[id]}
	for _, k := range e.registry.checksOf(id) {
		r.Checks = append(r.Checks, savedCheck{
			Definition: k.definition, Status: k.status, Output: k.output, Created: k.created, Changed: k.changed,
			Critical: k.critical, Heard: k.heard, Maintenance: k.kind == KindMaintenance,
		})
	}
	text, err := json.Marshal(&r)
	if err != nil {
		return nil
	}
	e.texts[id] = text
	return text
}
