package services

import (
	"hash/fnv"
	"slices"
)

// The three keys of a bucket reach a reader one after another, in any order. A check without a mark
// passes, so a service that came before its results would be offered although it has never passed.
// Therefore the results carry a stamp: a hash of the other two values. A reader shows a bucket when
// the stamp fits, and so a service, its status and its output arrive as one change.

// stampID is the ID under which the stamp stands among the marks. No check has it.
const stampID = ""

// hashOf returns the hash of a value of metadata; 0 if there is none.
func hashOf(value []byte) uint64 {
	if len(value) == 0 {
		return 0
	}
	h := fnv.New64a()
	h.Write(value)
	return h.Sum64()
}

// stampFor returns the stamp for the hashes of two values. Its status is Warning if the node has
// checks of its own: these count for all its services, so a reader needs them first.
func stampFor(records, output uint64, nodeChecks bool) mark {
	m := mark{status: Passing, since: records*31 + output}
	if nodeChecks {
		m.status = Warning
	}
	return m
}

// content is the services of a node whose IDs have the same hash. Only this node's own is changed in place.
type content struct {
	records []*record
	marks   byCheck[mark]
	output  byCheck[string]
}

// bucket is what a reader has of one bucket of a node.
type bucket struct {
	shown                   *content // mostly the same as received
	received                *content // the last value of each key
	recordsHash, outputHash uint64
	marksDeleted            bool // they still hold for the records that came with them
	unshown                 bool // a value was received in this step

	badRecords, badMarks, badOutput bool // the last value of that key could not be read
}

// receive takes one of the three values; an empty one was deleted. One that cannot be read counts as
// empty, so that all agents show the same.
func (b *bucket) receive(prefix string, i int, value []byte, shared *sharer) (err error) {
	if b.received == b.shown {
		b.received = new(*b.received)
	}
	c := b.received
	switch prefix {
	case servicesPrefix:
		if hash := hashOf(value); hash != b.recordsHash {
			b.recordsHash = hash
			c.records, err = decodeRecords(value, i, shared)
			b.badRecords = err != nil
			if b.marksDeleted {
				c.marks = nil
			}
		}
	case healthPrefix:
		b.marksDeleted = len(value) == 0
		if !b.marksDeleted || len(c.records) == 0 {
			c.marks, err = decodeByCheck(value, shared, parseMark)
		}
		b.badMarks = err != nil
	case outputPrefix:
		b.outputHash = hashOf(value)
		c.output, err = decodeByCheck(value, shared, parseOutput)
		b.badOutput = err != nil
	}
	return err
}

// isUnreadable reports whether a received value could not be read. b may be nil.
func (b *bucket) isUnreadable() bool { return b != nil && (b.badRecords || b.badMarks || b.badOutput) }

// whole reports whether the received values belong together.
func (b *bucket) whole() bool {
	if stamp, stamped := b.received.marks.get(stampID); stamped {
		return stamp.since == stampFor(b.recordsHash, b.outputHash, false).since
	}
	return b.recordsHash == 0
}

// needsNodeChecks reports whether the services of a bucket were published while their node had checks.
// b may be nil.
func (b *bucket) needsNodeChecks() bool {
	if b == nil || len(b.received.records) == 0 {
		return false
	}
	stamp, _ := b.received.marks.get(stampID)
	return stamp.status == Warning
}

// next returns what a host should show in a bucket. The checks of a node come before its services, and
// go after them.
func (h *host) next(i int) *content {
	b, node := h.buckets[i], h.bucket(bucketOf(""))
	early := b != node && b.needsNodeChecks() && !node.shown.hasNodeChecks()
	if b == node && h.nodeChecksLinger() {
		early = slices.ContainsFunc(h.buckets[:], (*bucket).needsNodeChecks)
	}
	if b.whole() && !early {
		return b.received
	}
	return b.badNews()
}

// nodeChecksLinger reports whether the checks of the node are shown although it has withdrawn them.
func (h *host) nodeChecksLinger() bool {
	node := h.bucket(bucketOf(""))
	return node.shown.hasNodeChecks() && !node.received.hasNodeChecks()
}

// badNews returns what is shown, with the deregistrations and failures that were received. These do
// not wait for the rest, which may stay away for as long as a partition lasts.
func (b *bucket) badNews() *content {
	listed := make(map[string]bool, len(b.received.records))
	for _, r := range b.received.records {
		listed[r.Service.ID] = true
	}
	c := &content{output: b.shown.output}
	for _, r := range b.shown.records {
		if !listed[r.Service.ID] && r.Service.ID != "" {
			continue
		}
		c.records = append(c.records, r)
		for i := range r.Checks {
			id := r.Checks[i].ID
			was, marked := b.shown.marks.get(id)
			if now, told := b.received.marks.get(id); told && now.status != Passing && (!marked || !was.status.Worse(now.status)) {
				now.lapsed = now == was && was.lapsed // it may be about a newer registration, which has passed
				c.marks.set(id, now)
			} else if marked {
				c.marks.set(id, was)
			}
		}
	}
	return c
}

// hasNodeChecks reports whether the checks of the node itself are among the records.
func (c *content) hasNodeChecks() bool {
	return slices.ContainsFunc(c.records, func(r *record) bool { return r.Service.ID == "" })
}
