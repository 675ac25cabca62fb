package catalog

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/door"
)

// slowNode is a node that is as far with loading as a test says.
type slowNode struct {
	*hearsay.Node
	states chan error
}

func (n slowNode) Loading(ctx context.Context) iter.Seq[error] {
	return func(yield func(error) bool) {
		for {
			select {
			case err := <-n.states:
				yield(err)
			case <-ctx.Done():
				return
			}
		}
	}
}

// SelectedEvents never wakes the catalogue, as if that were still busy when the node is loaded.
func (n slowNode) SelectedEvents(ctx context.Context, wants func(*hearsay.Event) bool) iter.Seq[hearsay.Event] {
	n.HandleEvents(ctx, func(_ context.Context, e hearsay.Event) { wants(&e) })
	return func(func(hearsay.Event) bool) { <-ctx.Done() }
}

func TestACatalogueIsCompleteOnceItsNodeIsLoaded(t *testing.T) {
	inCluster(t, 2, func(t *testing.T, c *cluster) {
		node, slow := slowNode{c.nodes[1], make(chan error)}, errors.New("slow")
		late, err := Start(Config{Node: node, Logger: slog.New(slog.DiscardHandler)})
		c.must(err)
		defer late.Close()
		for _, name := range []string{"web", "db"} { // the second time, a first node has met a cluster
			node.states <- slow
			c.must(c.Register(Registration{Service: Service{Name: name}}, true))
			c.pass(time.Minute)
			if err := late.Loading(); late.Synced() || !errors.Is(err, slow) {
				t.Fatalf("while the node is loading: %v", err)
			}
			go func() { node.states <- nil }()
			if !late.WaitSynced(t.Context()) || len(late.Service(name).Instances) != 1 {
				t.Errorf("the complete catalogue lacks %s", name)
			}
		}
	})
}

// plainSource has only the methods of a [Source].
type plainSource struct{ Source }

func TestASourceThatCannotLoadIsCompleteWhenItIsReady(t *testing.T) {
	inCluster(t, 1, func(t *testing.T, c *cluster) {
		plain, err := Start(Config{Node: plainSource{c.nodes[0]}, Logger: slog.New(slog.DiscardHandler)})
		c.must(err)
		defer plain.Close()
		if !plain.WaitSynced(t.Context()) {
			t.Error("not complete")
		}
	})
}

// The catalogue takes a join as events, in several steps.
func TestANewCatalogueHasAllInstancesWhenItIsComplete(t *testing.T) {
	const hosts, each = 4, 20
	inCluster(t, hosts, func(t *testing.T, c *cluster) {
		for _, one := range c.all {
			for i := range each {
				id := fmt.Sprint("web-", i)
				c.must(one.Register(webService(id), true))
				c.must(one.Report("service:"+id, Passing, "fine"))
			}
		}
		c.pass(time.Second)
		for range 3 {
			late := c.start()
			late.WaitSynced(t.Context())
			if got := late.Tallies()["web"][Passing]; got != hosts*each {
				t.Errorf("%d instances pass, want %d", got, hosts*each)
			}
		}
	})
}

// relapsingNode is a node that is loaded, except between the closing of two channels.
type relapsingNode struct {
	*hearsay.Node
	from, until chan struct{}
}

var errRelapse = errors.New("it has met an older cluster")

func isClosed(c chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

func (n relapsingNode) Loading(ctx context.Context) iter.Seq[error] {
	return func(yield func(error) bool) {
		if isClosed(n.from) && !isClosed(n.until) && !yield(errRelapse) {
			return
		}
		if isClosed(n.from) {
			select {
			case <-n.until:
			case <-ctx.Done():
				return
			}
		}
		yield(nil)
	}
}

func (n relapsingNode) WaitUnloaded(ctx context.Context) bool {
	select {
	case <-n.from:
	case <-ctx.Done():
	}
	if isClosed(n.until) {
		<-ctx.Done()
	}
	return ctx.Err() == nil
}

func TestACatalogueFollowsItsNodeWhileItWaitsForAHost(t *testing.T) {
	inCluster(t, 2, func(t *testing.T, c *cluster) {
		c.must(c.Register(webService("web"), true))
		c.pass(time.Second)
		for key := range c.nodes[0].Meta().All() {
			if strings.HasPrefix(key, Prefix+"services/") {
				c.must(c.nodes[0].Meta().Delete(t.Context(), key)) // the results stay, so the host is here in part
			}
		}
		c.pass(time.Second)
		node := relapsingNode{c.nodes[1], make(chan struct{}), make(chan struct{})}
		late, err := Start(Config{Node: node, Logger: slog.New(slog.DiscardHandler)})
		c.must(err)
		defer late.Close()
		want := func(when string, after time.Duration, cause error) {
			c.pass(after)
			if err := late.Loading(); !errors.Is(err, cause) {
				t.Errorf("%s: %v, want %v", when, err, cause)
			}
		}
		want("at first", time.Second, door.ErrInPart)
		close(node.from)
		want("while the node is not loaded", time.Millisecond, errRelapse)
		close(node.until)
		want("when it is loaded again", time.Second, door.ErrInPart)
		want("in the end", door.SyncPatience, nil)
	})
}
