package shard_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay/hearsaytest"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/shard"
)

func TestOnlyTheLastRemovedMapsKeepTheirMetadata(t *testing.T) {
	testsize.Medium(t)
	synctest.Test(t, func(t *testing.T) {
		c := hearsaytest.New(t, hearsaytest.Options{Nodes: 2})
		node, opts := c.Node(0), fewShards(0)
		succeed := func(err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}
		open := func(name string) *shard.Map[string] {
			m, err := shard.Open(t.Context(), node, name, opts)
			succeed(err)
			succeed(m.WaitSettled(t.Context()))
			return m
		}
		front, err := shard.Connect(t.Context(), c.Node(1), "first", opts)
		succeed(err)
		succeed(open("closed").Close(t.Context()))
		succeed(open("first").Close(t.Context()))
		succeed(shard.Remove(node, "first"))
		time.Sleep(time.Second)
		for i := range 70 {
			succeed(shard.Remove(node, fmt.Sprint("job-", i)))
		}
		for name, want := range map[string]bool{"closed": true, "first": false, "job-5": false, "job-6": true, "job-69": true} {
			if _, has := node.Meta().Get("shard/" + name); has != want {
				t.Errorf("the key of %s exists: %t", name, has)
			}
		}
		open("first")
		if err := front.Put(t.Context(), "k", "v"); err != nil {
			t.Errorf("a member that has heard of the removal does not find the new map: %v", err)
		}
	})
}
