package agent

import (
	"context"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay"
)

const (
	// joinWait is how long after the start reads wait for the node to join its cluster. Then they
	// show what the node has, since its cluster may be out of reach.
	joinWait = 5 * time.Second
	// catchUpMax is how long after the join reads wait for the facts. The wait needs a bound, since
	// two members of a cluster that writes without pause seldom have the same facts.
	catchUpMax = 5 * time.Second
	// noFactsAfter is how long after the join a node assumes that the cluster has no facts, if no
	// member has said otherwise. It is not 0, since the seed may have just started, too.
	noFactsAfter = time.Second
	catchUpEvery = 20 * time.Millisecond
)

// catchUp makes the first reads of shared facts wait until the node has the same facts as another
// member. An agent that was killed may lack the writes of its last moment, and one without a data
// directory lacks all. If it answered at once, clients would take these keys for deleted.
type catchUp struct {
	node  lagger
	begun time.Time
	done  chan struct{} // closed when run returns
}

// lagger is what catchUp needs of a [hearsay.Node].
type lagger interface {
	Ready() error
	Lag() hearsay.Lag
}

func newCatchUp(node lagger) *catchUp {
	return &catchUp{node: node, begun: time.Now(), done: make(chan struct{})}
}

// run returns when the node has caught up, or ctx ends.
func (c *catchUp) run(ctx context.Context) {
	defer close(c.done)
	ticker := time.NewTicker(catchUpEvery)
	defer ticker.Stop()
	var joined time.Time
	for {
		if c.node.Ready() == nil {
			if joined.IsZero() {
				joined = time.Now()
			}
			if caughtUp(c.node.Lag(), time.Since(joined)) {
				return
			}
		}
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
	}
}

// caughtUp reports whether a node that joined its cluster the given time ago need not wait any longer.
func caughtUp(lag hearsay.Lag, since time.Duration) bool {
	inStep := slices.ContainsFunc(lag.Members, func(m hearsay.MemberLag) bool { return m.InStep >= 0 })
	noFacts := lag.Facts == 0 && !lag.Loading && since >= noFactsAfter
	return inStep || noFacts || len(lag.Members) == 0 || since >= catchUpMax
}

// wait returns when the shared facts can be read, or ctx ends.
func (c *catchUp) wait(ctx context.Context) {
	select {
	case <-c.done:
	case <-ctx.Done():
	case <-time.After(joinWait - time.Since(c.begun)):
		if c.node.Ready() != nil {
			return
		}
		select {
		case <-c.done:
		case <-ctx.Done():
		}
	}
}
