package shard_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/hearsaytest"
	"github.com/hearsay-gossip/hearsay/internal/lab/testseed"
)

func TestAProgramThatTakesAllTopicsGetsNoRequestsOfMaps(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		takeAll := func(ctx context.Context, _ int, node *hearsay.Node) {
			node.HandleQueries(ctx, "", func(_ context.Context, q hearsay.Question) ([]byte, error) {
				t.Errorf("the handler has got a request on %s", q.Topic)
				return nil, nil
			})
			questions := node.Questions(ctx)
			go func() {
				for q := range questions {
					t.Errorf("the reader has got a request on %s", q.Topic)
				}
			}()
		}
		f := newFleet(t, hearsaytest.Options{Nodes: 2, Seed: testseed.Shift(uint64(0)), Program: takeAll}, fewShards)
		f.settle()
		f.fill(3, "value")
		f.expectFilled(3, "value")
	})
}

func TestAProgramMayNameATopicThatLooksLikeThatOfAMap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node := hearsaytest.New(t, hearsaytest.Options{Nodes: 1}).Node(0)
		node.HandleQueries(t.Context(), "shard/7/get", func(context.Context, hearsay.Question) ([]byte, error) { return nil, nil })
		questions := node.Questions(t.Context(), "shard/7/put")
		go func() {
			for q := range questions {
				_ = node.Answer(t.Context(), q, nil) // the caller reports a missing answer
			}
		}()
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		for _, topic := range []string{"shard/7/get", "shard/7/put"} {
			if _, err := node.Request(ctx, node.Self().ID, topic, nil); err != nil {
				t.Errorf("%s: %v", topic, err)
			}
		}
	})
}
