package httpapi

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// busyRound is how long a goroutine that yields waits for a processor, if other clients keep the agent busy.
const busyRound = 50 * time.Millisecond

func TestOtherClientsCannotStarveThoseThatTakeTurns(t *testing.T) {
	for name, c := range map[string]struct{ readers, parts int }{
		"a crowd":       {readers: 500, parts: 2},
		"a single list": {readers: 1, parts: 1000},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				turn, begun := newTurnstile(), time.Now()
				turn.yield = func() { time.Sleep(busyRound) }
				var readers sync.WaitGroup
				for range c.readers {
					readers.Go(func() {
						for range c.parts {
							turn.pass()
						}
					})
				}
				readers.Wait()
				if took := time.Since(begun); took > 4*time.Second+busyRound {
					t.Errorf("1,000 turns took %v, want four seconds and one round at most", took)
				}
			})
		})
	}
}

func TestAShortAnswerWaitsForNoTurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cache, text := newAnswers(), `["web"]`
		cache.turn.yield = func() { t.Error("a short answer has taken a turn") }
		e, err := cache.get(&cacheRead{
			version: func() uint64 { return 1 },
			read:    func(*caller) (result, error) { return result{parts: whole(rawText(text))}, nil },
		})
		if err != nil {
			t.Fatal(err)
		}
		defer cache.release(e)
		w := httptest.NewRecorder()
		cache.send(w, httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/", nil), e, true)
		streams := waiters{turn: cache.turn}
		if err := streams.writeEvent(w, serviceEvent{text: []byte(text)}); err != nil {
			t.Fatal(err)
		}
		if strings.Count(w.Body.String(), text) != 2 {
			t.Errorf("got %q, want the answer and the event", w.Body)
		}
	})
}
