package services

import (
	"bytes"
	"slices"
	"time"
)

const (
	// publishPause is the least time between two rounds of writing. If services are registered one
	// after another, those of one bucket share a write.
	publishPause = 20 * time.Millisecond
	// publishRate is how many bytes a second are written at most, in the long run.
	publishRate = 4 << 20
	// roundBytes ends a round, so that a change of health does not wait long for large registrations.
	roundBytes = 256 << 10
	// publishRetry is when a bucket is written again after that has failed.
	publishRetry = 5 * time.Second
)

// Write sets a key of this node's metadata, or deletes it if Value is empty.
type Write struct {
	Key   string
	Value []byte
	// Err is for the driver to set. It is no error to delete a key that does not exist.
	Err error
}

// outbox writes the services of this node into its metadata, from where the other members read them.
type outbox struct {
	*step
	hosts    *hosts
	registry *registry

	version value // see [Config.Version]

	dirty  []int // the buckets whose metadata is outdated, oldest first
	failed []int // those to write again at retry
	untold bool  // the namesakes and the version are to be written again, too
	closed bool  // see [Config.Unpublished]
	busy   bool  // the driver is writing a round
	pause  timer // set while the next round must wait
	retry  timer

	withdrawn bool   // see [Machine.Withdraw]
	failure   string // see [Machine.PublishFailure]

	hashes map[string]uint64 // of the values that were written, by key
	others map[string]bool   // the other keys of this node
}

// Publish ends [Config.Unpublished].
func (o *outbox) Publish() { o.closed = false }

// Withdraw removes this node's services from its metadata for the rest of the run, so that the other members stop
// offering them. The services stay registered and saved, and the next run publishes them again.
func (o *outbox) Withdraw() {
	o.withdrawn = true
	o.putAll()
}

// putAll marks all buckets as outdated.
func (o *outbox) putAll() {
	for i, b := range o.hosts.self.buckets {
		if b != nil {
			o.put(i)
		}
	}
}

// put marks a bucket as outdated.
func (o *outbox) put(i int) {
	if !slices.Contains(o.dirty, i) {
		o.dirty = append(o.dirty, i)
	}
}

// putFirst is put for a bucket that must be written before all others.
func (o *outbox) putFirst(i int) {
	o.dirty = slices.Insert(slices.DeleteFunc(o.dirty, func(other int) bool { return other == i }), 0, i)
}

// adopt takes over the metadata that the node has already, perhaps from an earlier catalogue.
func (o *outbox) adopt(meta map[string][]byte) {
	for _, key := range sortedKeys(meta) {
		_, i, ours := parseKey(key)
		if !ours {
			o.others[key] = true
			continue
		}
		o.hashes[key] = hashOf(meta[key])
		o.put(i)
	}
}

// onOtherKey counts the keys that leave less room for buckets.
func (o *outbox) onOtherKey(key string, deleted bool) {
	if deleted {
		delete(o.others, key)
	} else {
		o.others[key] = true
	}
}

// finish ends a step: it begins a round of writes, if it is time for one.
func (o *outbox) finish() {
	if o.closed || o.busy || !o.pause.at.IsZero() {
		return
	}
	for size := 0; len(o.dirty) > 0 && size < roundBytes; o.dirty = o.dirty[1:] {
		size += o.writeBucket(o.dirty[0])
	}
	o.write(namesakesKey, o.hosts.namesakes)
	if len(o.dirty) == 0 {
		o.write(VersionKey, o.version)
	}
	o.busy = len(o.out.Writes) > 0
}

// writeBucket writes a bucket, and returns how many bytes that takes.
func (o *outbox) writeBucket(i int) (size int) {
	self := o.hosts.self
	c := self.bucket(i).shown
	var records, output, health value
	if len(c.records) > 0 && !o.withdrawn { // then all three keys are written, so that none can be refused later
		records, output = valueOf(o.encodeRecords(c.records)), valueOf(encodeOutput(c.output))
		marks := slices.Clone(c.marks)
		marks.set(stampID, stampFor(records.hash, output.hash, self.offerOf("") != nil))
		health = valueOf(encodeHealth(marks))
	}
	size = o.write(keyOf(outputPrefix, i), output)
	size += o.write(keyOf(healthPrefix, i), health)
	return size + o.write(keyOf(servicesPrefix, i), records)
}

// write writes a value unless the key has it already, and returns how many bytes that takes.
func (o *outbox) write(key string, v value) int {
	if v.hash == o.hashes[key] {
		return 0
	}
	o.hashes[key], o.out.Writes = v.hash, append(o.out.Writes, Write{Key: key, Value: v.text})
	return len(v.text)
}

// value is a value of metadata with its hash.
type value struct {
	text []byte
	hash uint64
}

func valueOf(text []byte) value { return value{text, hashOf(text)} }

// encodeRecords returns the list of a bucket's services. There is at least one.
func (o *outbox) encodeRecords(records []*record) []byte {
	texts := make([][]byte, len(records))
	for i, r := range records {
		texts[i] = o.registry.entries[r.Service.ID].text
	}
	return slices.Concat([]byte("["), bytes.Join(texts, []byte(",")), []byte("]"))
}

// Wrote ends a round. It takes the Writes of an [Output], with their errors.
func (o *outbox) Wrote(writes []Write) {
	size := 0
	for _, w := range writes {
		if size += len(w.Value); w.Err == nil {
			continue
		}
		if _, i, isBucket := parseKey(w.Key); isBucket {
			o.hashes[w.Key]++ // no longer that of any value
			o.failed = append(o.failed, i)
		} else {
			o.untold = true
		}
		o.failure = w.Err.Error()
		if o.retry.at.IsZero() {
			o.note(Note{Kind: NotPublished, Text: w.Err.Error()})
			o.timers.set(&o.retry, o.now.Add(publishRetry))
		}
	}
	o.busy = false
	if o.retry.at.IsZero() && len(o.dirty) == 0 {
		o.failure = ""
	}
	o.timers.set(&o.pause, o.now.Add(publishPause+time.Duration(size)*time.Second/publishRate))
}

func (o *outbox) writeAgain() {
	for _, i := range o.failed {
		o.put(i)
	}
	if o.untold {
		o.hashes[namesakesKey]++
		o.hashes[VersionKey] = 0
	}
	o.failed, o.untold = nil, false
}

// Published reports whether the metadata of this node has all that it offers.
func (o *outbox) Published() bool { return !o.busy && len(o.dirty)+len(o.failed) == 0 }

// PublishFailure returns why a write has failed. The result is empty again once all writes have succeeded.
func (o *outbox) PublishFailure() string { return o.failure }
