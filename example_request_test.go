package hearsay_test

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/sim"
)

// A simulated node asks a member from which it is cut off, and gives up after 200 ms of virtual time.
func ExampleWithRequestTimeout() {
	lab := sim.New(nil, sim.Options{Nodes: 2})
	lab.Cut([]int{0}, []int{1})

	var node hearsay.AnyNode = lab.Node(0)
	ctx, begun := hearsay.WithRequestTimeout(context.Background(), 200*time.Millisecond), node.Now()
	node.RequestFunc(ctx, lab.Node(1).ID(), "status", nil, func(_ []byte, err error) {
		fmt.Println(errors.Is(err, context.DeadlineExceeded), node.Now().Sub(begun))
	})
	lab.Advance(time.Second)
	// Output: true 200ms
}
