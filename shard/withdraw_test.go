package shard_test

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/shard"
)

// The owner is cut off just after it has executed an Update. At its successor, the retry meets another write.
func TestAnAbandonedAttemptOfAnUpdateDoesNotUndoADeletion(t *testing.T) {
	for round := range 10 {
		t.Run(fmt.Sprint(round), func(t *testing.T) {
			withFleet(t, 4, shard.Options[string]{}, func(t *testing.T, f *fleet) {
				f.put(0, "k", "old")
				owner := f.homes("k")[0]
				rival := f.homes("k")[1]
				caller := f.others(owner, rival)[0]
				f.SetLatency(20*time.Millisecond, caller)
				f.SetLatency(20*time.Millisecond, owner)
				var writers sync.WaitGroup
				runs := 0
				_, err := f.at(caller).Update(t.Context(), "k", func(v string, _ bool) (string, error) {
					if runs++; runs == 1 {
						writers.Go(func() {
							time.Sleep(time.Duration(5+5*round) * time.Millisecond)
							f.Partition([]int{owner})
							f.put(rival, "k", "rival")
						})
					}
					return v + " updated", nil
				})
				if writers.Wait(); err != nil {
					t.Fatal(err)
				}
				f.remove(caller, "k")
				f.expect(caller, "k", "")
				f.Heal()
				f.settle()
				f.expect(caller, "k", "")
			})
		})
	}
}
