package shard_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/hearsaytest"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/shard"
)

const relayedKeys = 24

// addEverywhere has two nodes add a word to keys of all shards, at the same time.
func (f *fleet) addEverywhere(word string) {
	together([]int{0, 1}, func(i int) {
		for k := i; k < relayedKeys; k += 2 {
			if _, err := f.adder(i).Call(f.t.Context(), fmt.Sprint(k), word); err != nil {
				f.t.Error(err)
				return
			}
		}
	})
}

func TestCallsWorkAcrossABrokenLink(t *testing.T) {
	testsize.Medium(t)
	for name, cut := range map[string]func(*hearsaytest.Cluster, int, int){
		"both ways": (*hearsaytest.Cluster).CutLink,
		"one way":   (*hearsaytest.Cluster).CutOneWay,
	} {
		t.Run(name, func(t *testing.T) {
			withDisks(t, 3, shard.Options[string]{}, func(t *testing.T, f *fleet) {
				f.addEverywhere("before")
				cut(f.Cluster, 0, 1)
				if took := elapsed(func() { f.addEverywhere("first") }); took > 10*time.Second {
					t.Errorf("the first writes have taken %v", took)
				}
				synctest.Sleep(2 * time.Minute)
				if took := elapsed(func() { f.addEverywhere("later") }); took > time.Second {
					t.Errorf("later writes have taken %v", took)
				}
				f.Heal()
				synctest.Sleep(time.Minute)
				f.Crash(2)
				f.settle()
				f.addEverywhere("after")
				f.expectFilled(relayedKeys, " before first later after")
			})
		})
	}
}

func TestCopiesCrossABrokenLink(t *testing.T) {
	testsize.Medium(t)
	withFleet(t, 3, shard.Options[string]{}, func(t *testing.T, f *fleet) {
		value := strings.Repeat("v", 50_000) // so that a shard takes several pages
		f.fill(relayedKeys, value)
		f.Crash(1)
		f.settle()
		f.CutLink(1, 2)
		f.start(1)
		f.settle()
		if got := f.at(1).Stats().Keys; got != relayedKeys {
			t.Errorf("the member that has returned has %d keys", got)
		}
		f.expectFilled(relayedKeys, value)
	})
}

func TestNewMapStartsAndServesAGuestAcrossBrokenLinks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := hearsaytest.New(t, hearsaytest.Options{Nodes: 4})
		c.CutLink(0, 1)
		c.CutLink(0, 3)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		var maps [4]*shard.Map[string]
		together([]int{0, 1, 2, 3}, func(i int) {
			open := func(ctx context.Context, node *hearsay.Node, name string, opts shard.Options[string]) (*shard.Map[string], error) {
				if i == 3 {
					return shard.Connect(ctx, node, name, opts)
				}
				return shard.Open(ctx, node, name, opts)
			}
			m, err := open(ctx, c.Node(i), "m", shard.WithShards(shard.Options[string]{Merge: union}, 8))
			if err == nil {
				err = m.WaitSettled(ctx)
			}
			if err != nil {
				t.Errorf("n%d: %v", i, err)
			}
			maps[i] = m
		})
		for k := 0; k < relayedKeys && !t.Failed(); k++ {
			if err := maps[3].Put(ctx, fmt.Sprint(k), "v"); err != nil {
				t.Error(err)
			}
		}
		c.Heal()
	})
}
