package api

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/sim"
	"github.com/hearsay-gossip/hearsay/transport/mem"
)

// converse uses each method that sends, each from the handler of the one before. pass lets time pass.
func converse(t *testing.T, a, b hearsay.AnyNode, pass func(time.Duration)) {
	t.Helper()
	var mu sync.Mutex
	var said []string
	say := func(words ...any) {
		mu.Lock()
		defer mu.Unlock()
		said = append(said, fmt.Sprint(words...))
	}
	ctx, begun := t.Context(), a.Now()
	b.Handle(ctx, "news", func(ctx context.Context, m hearsay.Message) {
		say("news ", string(m.Payload))
		b.Tell(ctx, a.Self().ID, "reply", []byte("thanks"), func(err error) { say("told ", err) })
	})
	b.HandleQueries(ctx, "load", func(context.Context, hearsay.Question) ([]byte, error) { return []byte("low"), nil })
	a.Handle(ctx, "reply", func(ctx context.Context, m hearsay.Message) {
		say("reply ", string(m.Payload))
		err := a.Ask(ctx, hearsay.Query{Topic: "load", Timeout: time.Second},
			func(answer hearsay.Answer) { say("answer ", string(answer.Payload)) },
			func() {
				say("left ", a.Shutdown(ctx))
				a.Tell(context.WithoutCancel(ctx), b.Self().ID, "late", nil, func(err error) { say("too late ", err != nil) })
			})
		say("asked ", err)
	})
	a.After(time.Second, func() {
		say("published after ", a.Now().Sub(begun), " ", a.Publish(ctx, hearsay.Message{Topic: "news", Payload: []byte("hello")}))
	})
	a.After(20*time.Second, func() { say("a timer after the end") })
	pass(30 * time.Second)

	mu.Lock()
	defer mu.Unlock()
	want := []string{"answer low", "asked <nil>", "left <nil>", "news hello", "published after 1s <nil>", "reply thanks", "told <nil>", "too late true"}
	if slices.Sort(said); !slices.Equal(said, want) {
		t.Errorf("got %q, want %q", said, want)
	}
	if m, _ := b.LookupID(a.Self().ID); m.State != member.Left {
		t.Errorf("the node that has shut down is %v", m.State)
	}
}

func TestOneApplicationRunsOnRealAndSimulatedNodes(t *testing.T) {
	lab := sim.New(t, sim.Options{Nodes: 2, Seed: 1})
	converse(t, lab.Node(0), lab.Node(1), lab.Advance)

	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork(mem.Options{})
		a, b := startQuiet(t, network, 1, 1), startQuiet(t, network, 2, 1)
		defer a.Close()
		defer b.Close()
		if _, err := a.Join(t.Context(), b.Self().Addr.String()); err != nil {
			t.Fatal(err)
		}
		converse(t, a, b, time.Sleep)
	})
}
