package catalog

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"time"

	"github.com/hearsay-gossip/hearsay"
)

const (
	// publishPause is the least time between two rounds of writing. If services are registered one
	// after another, those of one bucket share a write.
	publishPause = 20 * time.Millisecond
	// publishRate is how many bytes a second are written at most, in the long run.
	publishRate = 4 << 20
	// publishRetry is the pause after a write that failed.
	publishRetry = 5 * time.Second
)

// outbox writes the services of this node into its metadata, from where the other members read them.
type outbox struct {
	*common
	hosts *hosts

	dirty map[int]bool  // the buckets whose metadata is outdated
	ready chan struct{} // signals that dirty is not empty
}

// put marks a bucket as outdated, so that run writes it.
func (o *outbox) put(bucket int) {
	o.dirty[bucket] = true
	select {
	case o.ready <- struct{}{}:
	default:
	}
}

// run writes the buckets that are outdated, until the catalogue ends.
func (o *outbox) run() {
	p := published{ctx: o.ctx, meta: o.cfg.Node.Meta(), values: make(map[string]string)}
	for key, value := range p.meta.All() {
		if _, bucket, ok := parseKey(key); ok { // left from an earlier run
			p.values[key] = string(value)
			o.mu.Lock()
			o.put(bucket)
			o.mu.Unlock()
		}
	}
	for {
		select {
		case <-o.ready:
		case <-o.ctx.Done():
			return
		}
		pause := publishPause
		if err := o.writeDirty(&p); err != nil && o.ctx.Err() == nil {
			o.cfg.Logger.Warn("services are not published", "err", err)
			pause = publishRetry
		}
		pause += time.Duration(p.written) * time.Second / publishRate
		p.written = 0
		select {
		case <-time.After(pause):
		case <-o.ctx.Done():
			return
		}
	}
}

// writeDirty writes all buckets that are outdated. It takes the lock, but not while it writes.
func (o *outbox) writeDirty(p *published) error {
	o.mu.Lock()
	dirty := o.dirty
	o.dirty = make(map[int]bool)
	content := make(map[int]bucket, len(dirty))
	for i := range dirty {
		content[i] = *o.hosts.self.bucket(i)
	}
	o.mu.Unlock()
	for i, b := range content {
		if err := p.writeBucket(i, &b); err != nil {
			o.mu.Lock()
			defer o.mu.Unlock()
			for i := range dirty {
				o.put(i)
			}
			return fmt.Errorf("bucket %d: %w", i, err)
		}
	}
	return nil
}

// published is the part of this node's metadata that the catalogue writes. Only the goroutine of
// outbox.run uses it, so it needs no lock.
type published struct {
	ctx     context.Context
	meta    *hearsay.Meta
	values  map[string]string
	written int // bytes written in the present round
}

// writeBucket writes a bucket. Readers see one key after another, and treat a check without a mark
// as passing. So marks are written before their services, and deleted after them. The output of
// checks comes first, since readers hold it back until the matching status arrives.
func (p *published) writeBucket(i int, b *bucket) error {
	records, err := encodeRecords(b.records)
	if err != nil {
		return err
	}
	health := keyOf(healthPrefix, i)
	marks := make(map[string]mark)
	if old := p.values[health]; old != "" {
		_ = json.Unmarshal([]byte(old), &marks) // may fail if an earlier run wrote another format
	}
	maps.Copy(marks, b.health)
	return errors.Join(
		p.write(keyOf(outputPrefix, i), encodeOutput(b.output)),
		p.write(health, encodeHealth(marks)),
		p.write(keyOf(servicesPrefix, i), records),
		p.write(health, encodeHealth(b.health)),
	)
}

// write sets a key of metadata, or deletes it if the value is empty.
func (p *published) write(key string, value []byte) (err error) {
	old, there := p.values[key]
	switch {
	case len(value) == 0 && there:
		err = p.meta.Delete(p.ctx, key)
		if errors.Is(err, hearsay.ErrUnknownKey) {
			err = nil
		}
		if err == nil {
			delete(p.values, key)
		}
	case len(value) > 0 && old != string(value):
		if err = p.meta.Set(p.ctx, key, value); err == nil {
			p.values[key] = string(value)
			p.written += len(value)
		}
	}
	return err
}
