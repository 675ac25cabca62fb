package node

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// The library takes 15 ms for each message, delivers it twice, and refuses the fourth. Messages are due every 10 ms.
func TestLatencyCountsFromWhenAMessageWasDue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := func(_ context.Context, _ Config, deliver func([]byte)) (Node, error) {
			published := 0
			return Node{Publish: func(_ context.Context, payload []byte) error {
				published++
				if published == 4 {
					return errors.New("queue full")
				}
				time.Sleep(14 * time.Millisecond)
				deliver(payload)
				time.Sleep(time.Millisecond)
				deliver(payload)
				return nil
			}}, nil
		}
		const step = `{"First":2,"Messages":5,"Rate":100}}`
		in := `{"Start":{"Size":64}} {"Send":` + step + `{"Count":` + step + `{"Report":` + step
		var out strings.Builder
		err := Serve(t.Context(), start, strings.NewReader(in), &out)
		const want = `{"Messages":0,"Latencies":null}
{"Messages":3,"Latencies":null}
{"Messages":3,"Latencies":null}
{"Messages":0,"Latencies":[14000000,19000000,24000000,0,0]}
`
		if err != nil || out.String() != want {
			t.Errorf("replies:\n%swant:\n%serror: %v", &out, want, err)
		}
	})
}
