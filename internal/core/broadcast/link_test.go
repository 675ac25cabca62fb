package broadcast

import (
	"testing"
	"time"
)

func TestLinksKeepNoBuffersOnceTheWindowIsEmpty(t *testing.T) {
	w := newWorld(t, 5, 1)
	origin := w.nodes[0]
	w.publish(0, "first", true)
	w.runFor(origin.cfg.Timing.Window + time.Second)
	for _, l := range origin.links.all {
		for which := range l.lanes {
			if places := l.lanes[which].Cap(); places > 0 {
				t.Errorf("lane %d keeps %d places", which, places)
			}
		}
	}
	last := w.publish(0, "second", true)
	w.runFor(time.Second)
	w.checkEverybody(0, last)
}
