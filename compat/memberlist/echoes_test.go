package memberlist

import (
	"testing"
	"time"
)

func TestAProgramMaySendTheSameBytesAgain(t *testing.T) {
	var e echoes
	now := time.Now()
	want := func(message string, to route) {
		t.Helper()
		if got := e.sort([]byte(message), now); got != to {
			t.Errorf("%s takes route %d, want %d", message, got, to)
		}
	}
	for range 2 {
		want("invalidate", routeAll)
		want("invalidate", routeNone) // the queue repeats it
		e.onEmpty()
	}
	e.came([]byte("of another node"), true, now)
	e.onEmpty()
	want("of another node", routeNone)
}
