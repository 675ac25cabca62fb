package shards

import (
	"context"
	"fmt"
	"runtime"
	"slices"

	"github.com/hearsay-gossip/hearsay/internal/lab/harness"
)

const (
	// keyOverhead is about the least memory that any system takes for a key beside its value.
	keyOverhead = 60
	// nearRun is how many near reads are timed together, since one takes little longer than reading the clock.
	nearRun = 64
)

// fullCache writes twice as much as a cache holds, and measures by how much its processes have grown at their peak.
func (t *trial) fullCache(ctx context.Context, m store) error {
	if err := t.cluster.awaitIdle(ctx); err != nil {
		return err
	}
	limit, empty := t.cluster.cacheBytes, t.cluster.memory("VmRSS:")
	if err := t.load(ctx, m, "", 0, int(2*limit)/(t.size+keyOverhead)); err != nil {
		return fmt.Errorf("PutAll: %w", err)
	}
	t.figures.Add("growth of a process, over its limit", "", harness.Per(t.cluster.memory("VmHWM:")-empty, limit))
	if _, isMember := m.(sharded); !isMember {
		return nil
	}
	r, err := t.timeCalls(ctx, 1, []func(){runtime.GC}, func(collect func()) error {
		collect()
		return nil
	})
	t.figures.Add("one garbage collection in a member: CPU", "ms", r.cpuMicros()/1000)
	return err
}

// nearCache fills a cache whose members repeat what they have read, and measures such reads.
func (t *trial) nearCache(ctx context.Context, m store) error {
	if _, err := t.fill(ctx, m); err != nil {
		return err
	}
	return t.nearReads(ctx, m.get)
}

// nearReads measures reads of keys that this process has read before.
func (t *trial) nearReads(ctx context.Context, get func(ctx context.Context, key string) (string, error)) error {
	if t.keys%nearRun != 0 {
		return fmt.Errorf("-keys must be a multiple of %d", nearRun)
	}
	read := func(keys []string) error {
		for _, key := range keys {
			if err := t.checkValue(get(ctx, key)); err != nil {
				return err
			}
		}
		return nil
	}
	keys := generate(t.keys, keyAt)
	if err := read(keys); err != nil {
		return err
	}
	for _, callers := range t.callers {
		r, err := t.timeCalls(ctx, callers, slices.Collect(slices.Chunk(keys, nearRun)), read)
		if err != nil {
			return err
		}
		name := fmt.Sprintf("Get, %d at a time: ", callers)
		t.figures.Add(name+"rate", "/s", r.rate()*nearRun)
		t.figures.Add(name+"CPU", "µs", r.cpuMicros()/nearRun)
	}
	return nil
}
