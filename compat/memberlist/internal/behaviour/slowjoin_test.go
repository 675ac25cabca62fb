package behaviour

import (
	"testing"
	"time"
)

// Many programs make their queue only when Join has returned, and panic if they are asked before.
func TestASlowJoinAsksForNoBroadcasts(t *testing.T) {
	each(t, func(w *world) {
		contact := w.cluster(3)[0]
		joiner := w.start("x", slowEvents)
		joiner.say("early")
		contact.host.stall(3 * time.Second)
		joiner.join(contact)
		w.equal("polls during the join", joiner.with("poll"), "[]")
		w.until("a poll", time.Second, func() bool { return joiner.has("poll") })
	})
}
