package api

import (
	"errors"
	"fmt"
	"net/netip"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	. "github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/ring"
	"github.com/hearsay-gossip/hearsay/transport/mem"
)

func TestARealMemberKeepsItsPlaceDuringItsGracePeriod(t *testing.T) {
	testsize.Medium(t)
	// Metadata that does not fit into a datagram arrives after the member's record.
	for _, padding := range []int{0, 20_000} {
		synctest.Test(t, func(t *testing.T) {
			v, ctx := newVirtual(t), t.Context()
			placed := func(c *Config) {
				c.Meta = map[string][]byte{"padding": make([]byte, padding), "weight": []byte("200"), "zone": []byte(c.Name)}
			}
			var nodes []*Node
			for i := range 5 {
				nodes = append(nodes, v.start(i+1, placed))
			}
			time.Sleep(5 * time.Second)
			var moves atomic.Int32
			keeper, err := ring.Follow(ctx, nodes[0], ring.Options{Grace: time.Minute, Tokens: 4}, func(before, after *ring.Ring) {
				for _, was := range before.Members() {
					if is, _ := after.Member(was.ID); is.Zone != was.Zone || is.Weight != was.Weight {
						moves.Add(1)
					}
				}
			})
			if err != nil {
				t.Fatal(err)
			}
			expect := func(what string, after time.Duration, want int32) {
				t.Helper()
				time.Sleep(after)
				if synctest.Wait(); moves.Load() != want || keeper.Ring().Len() != 5-int(want) {
					t.Fatalf("%s: %d members have moved, and %d remain", what, moves.Load(), keeper.Ring().Len())
				}
			}
			for i := 1; i < 5; i++ {
				if i%2 == 0 {
					_, _ = nodes[i].Leave(ctx)
				}
				closeNode(t, nodes[i])
				time.Sleep(20 * time.Second)
				nodes[i] = v.start(i+1, placed)
				time.Sleep(5 * time.Second)
			}
			expect("a rolling restart", 2*time.Minute, 0)

			_ = nodes[4].Shutdown(ctx)
			expect("within the grace period", 59*time.Second, 0)
			expect("after the grace period", 2*time.Second, 1)

			// After a burst of changes, the weight and the goodbye arrive between two snapshots of the members.
			for i := range 10 {
				_ = nodes[0].SetMeta(ctx, "weight", fmt.Appendf(nil, "%0*d", 4+i, 200))
				synctest.Wait()
			}
			_ = nodes[3].SetMeta(ctx, "weight", []byte("0"))
			time.Sleep(4 * time.Millisecond)
			_ = nodes[3].Shutdown(ctx)
			expect("a drained member", time.Second, 2)

			closeNode(t, nodes[2])
			v.awaitState(nodes[0], nodes[2].Self().ID, member.Dead)
			expect("a dead member", time.Second, 2)
			if err := nodes[1].Retire(ctx, "node-3"); err != nil {
				t.Fatal(err)
			}
			expect("a retired member", 2*time.Second, 3)
		})
	}
}

func TestAGoodbyeDoesNotOvertakeTheLastWeight(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v, ctx := newVirtual(t), t.Context()
		v.network = mem.NewNetwork(mem.Options{Latency: func(from, to netip.AddrPort) time.Duration {
			return time.Duration(1+from.Addr().As4()[3]^to.Addr().As4()[3]) * time.Millisecond
		}})
		var nodes []*Node
		var keepers []*ring.Keeper
		for i := range 9 {
			node := v.start(i + 1)
			keeper, err := ring.Follow(ctx, node, ring.Options{Grace: time.Minute, Tokens: 4})
			if err != nil {
				t.Fatal(err)
			}
			nodes, keepers = append(nodes, node), append(keepers, keeper)
		}
		for last := 8; last >= 4; last-- {
			time.Sleep(5 * time.Second)
			if err := errors.Join(nodes[last].SetMeta(ctx, "weight", []byte("0")), nodes[last].Shutdown(ctx)); err != nil {
				t.Fatal(err)
			}
			time.Sleep(5 * time.Second)
			for i, keeper := range keepers[:last] {
				if got := keeper.Ring().Len(); got != last {
					t.Fatalf("node %d has %d members on its ring, want %d", i+1, got, last)
				}
			}
		}
	})
}
