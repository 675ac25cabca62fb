package shards

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
)

// counter is a store that adds to an integer in one round trip.
type counter interface {
	// increment adds 1 to a counter. Counters are separate from the values of the same keys.
	increment(ctx context.Context, key string) error
}

// watchable is a store that sends the changes of many keys, with their values.
type watchable interface {
	// watch calls current when the watch has begun, and then changed for each key with the prefix that is written.
	// It returns when ctx ends or the watch fails.
	watch(ctx context.Context, prefix string, current func(), changed func(key string)) error
}

// operations returns the names of all operations that the case calls can measure.
func operations() []string { return []string{"Put", "Get", "Update", "Op", "Watch"} }

func (s *settings) setOperations(list string) error {
	s.operations = strings.Split(list, ",")
	for _, name := range s.operations {
		if !slices.Contains(operations(), name) {
			return fmt.Errorf("want some of %s", strings.Join(operations(), ","))
		}
	}
	return nil
}

// calls writes all keys, and then measures each operation that the store has.
func (t *trial) calls(ctx context.Context, m store) error {
	keys, err := t.fill(ctx, m)
	if err != nil {
		return err
	}
	for _, op := range t.operations {
		if err := t.operation(ctx, m, op, keys); err != nil {
			return fmt.Errorf("%s: %w", op, err)
		}
	}
	return nil
}

// operation measures one operation with each number of callers.
func (t *trial) operation(ctx context.Context, m store, op string, keys []string) error {
	call := func(key string) error { return m.put(ctx, key, t.value) }
	switch op {
	case "Get":
		call = func(key string) error { return t.checkValue(m.get(ctx, key)) }
	case "Update":
		call = func(key string) error {
			return m.update(ctx, key, func(old string) string { return old[1:] + old[:1] })
		}
	case "Op":
		c, ok := m.(counter)
		if !ok {
			return nil
		}
		call = func(key string) error { return c.increment(ctx, key) }
	case "Watch":
		w, ok := m.(watchable)
		if !ok {
			return nil
		}
		watched, stop, err := watchWrites(ctx, w, keys, call)
		if err != nil {
			return err
		}
		defer stop()
		call = watched
	}
	for _, callers := range t.callers {
		r, err := t.timeCalls(ctx, callers, keys, call)
		if err != nil {
			return err
		}
		name := fmt.Sprintf("%s, %d at a time: ", op, callers)
		t.figures.Add(name+"rate", "/s", r.rate())
		t.figures.Add(name+"median", "µs", micros(r.latency(0.5)))
		t.figures.Add(name+"p99", "µs", micros(r.latency(0.99)))
		t.figures.Add(name+"CPU", "µs", r.cpuMicros())
	}
	return nil
}

// watchWrites starts one watcher of all keys. It returns a call that writes a key and waits until the watcher has the
// change, so that no system saves work by skipping changes.
func watchWrites(ctx context.Context, w watchable, keys []string, put func(key string) error) (call func(key string) error, stop func(), err error) {
	arrivals := make(map[string]chan struct{}, len(keys))
	for _, key := range keys {
		arrivals[key] = make(chan struct{}, 1)
	}
	ctx, cancel := context.WithCancelCause(ctx)
	arrive := func(key string) {
		select {
		case arrivals[key] <- struct{}{}:
		default:
			cancel(fmt.Errorf("the watcher got a change of %s that nobody has made", key))
		}
	}
	await := func(event <-chan struct{}) error {
		select {
		case <-event:
			return nil
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	current := make(chan struct{})
	var watching sync.WaitGroup
	watching.Go(func() {
		err := w.watch(ctx, keyPrefix, func() { close(current) }, arrive)
		cancel(errors.Join(errors.New("the watch has ended"), err))
	})
	stop = func() {
		cancel(nil)
		watching.Wait()
	}
	if err := await(current); err != nil {
		stop()
		return nil, nil, err
	}
	call = func(key string) error {
		if err := put(key); err != nil {
			return err
		}
		return await(arrivals[key])
	}
	return call, stop, nil
}
