package federation

import (
	"context"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/base/sleep"
	"github.com/hearsay-gossip/hearsay/member"
)

// narrow carries small letters to a relay at once, and large ones after a minute.
type narrow struct{ to *relay }

func (n narrow) Send(ctx context.Context, _ member.NodeID, _ string, part []byte) error {
	if len(part) > 1000 && !sleep.For(ctx, time.Minute) {
		return ctx.Err()
	}
	kind, key, letter, _ := assembly{}.add(member.NodeID{}, part, time.Now())
	n.to.deliver(kind, key, letter)
	return nil
}

func TestAHeartbeatDoesNotVouchForALetterThatItOvertakes(t *testing.T) {
	large := strings.Repeat("v", 2000)
	for _, c := range []struct{ query, body string }{{query: large}, {body: large}} {
		synctest.Test(t, func(t *testing.T) {
			var running sync.WaitGroup
			defer running.Wait()
			begin := func() *relay {
				return &relay{
					ctx: t.Context(), messageMax: partMax, running: &running,
					asked: make(map[callKey]chan []byte), serving: make(map[callKey]context.CancelFunc),
				}
			}
			agent, gateway := begin(), begin()
			agent.node, gateway.node = narrow{gateway}, narrow{agent}
			gateway.serve = func(_ context.Context, req Request) (*Response, error) {
				if req.Heartbeat {
					return &Response{Status: http.StatusOK}, nil
				}
				return &Response{Status: http.StatusOK, Body: []byte(c.body)}, nil
			}
			running.Go(func() {
				if resp, err := agent.call(t.Context(), member.NodeID{}, Request{Query: c.query, Index: 1, Lane: Urgent}); err != nil || string(resp.Body) != c.body {
					t.Errorf("the blocking query: %+v, %v", resp, err)
				}
			})
			for _, want := range []time.Duration{40 * time.Second, 0} {
				time.Sleep(40 * time.Second)
				if resp, err := agent.call(t.Context(), member.NodeID{}, Request{Heartbeat: true}); err != nil || resp.Lags[Urgent] != want {
					t.Errorf("the heartbeat: %+v, %v; want a lag of %v", resp, err, want)
				}
			}
		})
	}
}
