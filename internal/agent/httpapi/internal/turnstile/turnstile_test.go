package turnstile

import (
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
				turn, begun := New(func() { time.Sleep(busyRound) }), time.Now()
				var readers sync.WaitGroup
				for range c.readers {
					readers.Go(func() {
						for range c.parts {
							turn.Pass()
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
