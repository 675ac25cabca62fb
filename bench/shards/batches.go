package shards

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/command/tabular"
	"github.com/hearsay-gossip/hearsay/internal/lab/harness"
)

const (
	// batchKeys is how many keys one call of getAll reads.
	batchKeys = 100
	// samples is how many different batches and prefixes are read in turn.
	samples = 1000
)

// batches lets a map grow in steps. It measures each load, and then the memory and the reads of many keys at that size.
func (t *trial) batches(ctx context.Context, m batchStore) error {
	if err := t.cluster.awaitIdle(ctx); err != nil {
		return err
	}
	empty, loaded := t.cluster.memory("VmRSS:"), 0
	for _, count := range t.loads {
		if count <= loaded {
			return errors.New("-loads must ascend")
		}
		name := tabular.Grouped(count) + " keys, "
		if err := t.load(ctx, m, name, loaded, count); err != nil {
			return fmt.Errorf("PutAll: %w", err)
		}
		loaded = count
		// Each of the three members has a copy of every key.
		t.figures.Add(name+"resident memory for a copy of a key", "B", harness.Per(t.cluster.memory("VmRSS:")-empty, count))
		if err := t.readBatches(ctx, m, name, count); err != nil {
			return fmt.Errorf("GetAll: %w", err)
		}
		if err := t.listUsers(ctx, m, name, count); err != nil {
			return fmt.Errorf("list: %w", err)
		}
	}
	return nil
}

// load writes a range of new keys with one call.
func (t *trial) load(ctx context.Context, m batchStore, name string, from, to int) error {
	var took time.Duration
	cpu, err := t.cluster.cpuOf(ctx, func() error {
		began := time.Now()
		err := m.putAll(ctx, t.entries(from, to))
		took = time.Since(began)
		return err
	})
	if err != nil {
		return err
	}
	t.figures.Add(name+"PutAll: rate", "keys/s", harness.Per(to-from, took.Seconds()))
	t.figures.Add(name+"PutAll: CPU for a key", "µs", harness.Per(micros(cpu), to-from))
	return nil
}

// readBatches reads batches of random keys, which are the same for all systems.
func (t *trial) readBatches(ctx context.Context, m batchStore, name string, count int) error {
	order := rand.New(rand.NewPCG(0, 0)).Perm(count)
	batches := generate(max(samples, slices.Max(t.callers)), func(batch int) []string {
		return generate(batchKeys, func(i int) string { return keyAt(order[(batch*batchKeys+i)%count]) })
	})
	for _, callers := range t.callers {
		r, err := t.timeCalls(ctx, callers, batches, func(keys []string) error {
			values, err := m.getAll(ctx, keys)
			if err != nil {
				return err
			}
			return t.checkValues(values, batchKeys)
		})
		if err != nil {
			return err
		}
		row := fmt.Sprintf("%sGetAll of %d, %d at a time: ", name, batchKeys, callers)
		t.figures.Add(row+"rate", "keys/s", r.rate()*batchKeys)
		t.figures.Add(row+"CPU for a key", "µs", r.cpuMicros()/batchKeys)
	}
	return nil
}

// listUsers lists the keys of one random user after another.
func (t *trial) listUsers(ctx context.Context, m batchStore, name string, count int) error {
	random := rand.New(rand.NewPCG(0, 0))
	prefixes := generate(samples, func(int) string { return userPrefix(random.IntN(count / keysOfUser)) })
	r, err := t.timeCalls(ctx, 1, prefixes, func(prefix string) error {
		values, err := m.list(ctx, prefix)
		if err != nil {
			return err
		}
		return t.checkValues(values, keysOfUser)
	})
	if err != nil {
		return err
	}
	row := fmt.Sprintf("%slisting of %d: ", name, keysOfUser)
	t.figures.Millis(row+"median", r.latency(0.5))
	t.figures.Add(row+"CPU", "ms", r.cpuMicros()/1000)
	return nil
}
