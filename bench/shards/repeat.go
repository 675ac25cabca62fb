package shards

import (
	"fmt"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/command/benchcluster"
)

// repeat lets several callers make one call after another for some time, and returns how long each call took. Each
// caller has keys, or batches of keys, of its own, so that no update meets a conflict.
func repeat[K any](callers int, keys []K, hold time.Duration, call func(key K) error) (times []time.Duration, took time.Duration, err error) {
	each := len(keys) / callers
	if each == 0 {
		return nil, 0, fmt.Errorf("%d keys or batches are too few for %d callers", len(keys), callers)
	}
	all, began := make([][]time.Duration, callers), time.Now()
	err = benchcluster.Together(callers, func(caller int) error {
		for i, now := 0, time.Now(); now.Sub(began) < hold; i++ {
			if err := call(keys[caller*each+i%each]); err != nil {
				return err
			}
			before := now
			now = time.Now()
			all[caller] = append(all[caller], now.Sub(before))
		}
		return nil
	})
	took = time.Since(began)
	return slices.Concat(all...), took, err
}
