package shards

import (
	"context"
	"fmt"
	"iter"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/lab/harness"
)

const (
	// keyPrefix begins all keys.
	keyPrefix = "user."
	// keysOfUser is how many keys share the prefix of one user.
	keysOfUser = 10
)

// trial is one measurement of one system.
type trial struct {
	*settings
	cluster *cluster
	figures *harness.Figures
	value   string // of all keys
}

// userPrefix returns the beginning of a user's keys. The separator is a dot, since NATS matches keys by such parts.
func userPrefix(user int) string { return fmt.Sprintf("%s%09d.", keyPrefix, user) }

// keyAt returns the key with a number. It has 16 bytes.
func keyAt(i int) string { return fmt.Sprintf("%s%09d.%d", keyPrefix, i/keysOfUser, i%keysOfUser) }

// generate returns the results of f for the numbers below count.
func generate[T any](count int, f func(i int) T) []T {
	all := make([]T, count)
	for i := range all {
		all[i] = f(i)
	}
	return all
}

// entries yields the keys whose numbers are at least from and less than to, with their values.
func (t *trial) entries(from, to int) iter.Seq2[string, string] {
	return func(yield func(key, value string) bool) {
		for i := from; i < to; i++ {
			if !yield(keyAt(i), t.value) {
				return
			}
		}
	}
}

// fill writes the keys that the callers of single keys use, and returns them.
func (t *trial) fill(ctx context.Context, m batchStore) ([]string, error) {
	if err := m.putAll(ctx, t.entries(0, t.keys)); err != nil {
		return nil, fmt.Errorf("fill the map: %w", err)
	}
	return generate(t.keys, keyAt), t.cluster.awaitIdle(ctx)
}

// checkValue checks the result of a read of one key.
func (t *trial) checkValue(value string, err error) error {
	if err == nil && len(value) != len(t.value) {
		return fmt.Errorf("the value has %d bytes, want %d", len(value), len(t.value))
	}
	return err
}

// checkValues checks the result of a read of several keys.
func (t *trial) checkValues(values map[string]string, count int) error {
	if len(values) != count {
		return fmt.Errorf("the result has %d keys, want %d", len(values), count)
	}
	for _, value := range values {
		if err := t.checkValue(value, nil); err != nil {
			return err
		}
	}
	return nil
}

// timing is the cost of repeated calls.
type timing struct {
	times []time.Duration // of each call
	took  time.Duration
	cpu   time.Duration // of all processes
}

// timeCalls repeats a call, as [repeat] does, and also measures its CPU time. It first warms up for a fifth of the time,
// so that connections are open and buffers have grown.
func (t *trial) timeCalls[A any](ctx context.Context, callers int, arguments []A, call func(A) error) (r timing, err error) {
	if _, _, err := repeat(callers, arguments, t.hold/5, call); err != nil {
		return r, err
	}
	if err := t.cluster.awaitIdle(ctx); err != nil {
		return r, err
	}
	r.cpu, err = t.cluster.cpuOf(ctx, func() (err error) {
		r.times, r.took, err = repeat(callers, arguments, t.hold, call)
		return err
	})
	return r, err
}

// rate returns the number of calls in a second.
func (r timing) rate() float64 { return harness.Per(len(r.times), r.took.Seconds()) }

// latency returns a quantile of the calls' times.
func (r timing) latency(p float64) time.Duration {
	return harness.Quantile(r.times, len(r.times), p, 0)
}

// cpuMicros returns the CPU time of one call.
func (r timing) cpuMicros() float64 { return harness.Per(micros(r.cpu), len(r.times)) }

func micros(d time.Duration) float64 { return float64(d) / float64(time.Microsecond) }
