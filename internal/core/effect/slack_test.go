package effect

import (
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

func TestABufferIsDroppedWhenABurstIsOver(t *testing.T) {
	var s Slack
	buffer, now := make([]byte, 0, 4096), member.Time(0)
	use := func(bytes int, span time.Duration) {
		for end := now.Add(span); now < end; now = now.Add(100 * time.Millisecond) {
			buffer = append(buffer[:0], make([]byte, bytes)...)
			Trim(&s, now, &buffer)
		}
	}
	use(4000, time.Minute)
	if cap(buffer) != 4096 {
		t.Errorf("%d bytes are kept while all are needed", cap(buffer))
	}
	use(100, 2*slackTime)
	if cap(buffer) > slackShare*100 {
		t.Errorf("%d bytes are kept for 100", cap(buffer))
	}
	buffer = make([]byte, 0, 200)
	use(100, time.Minute)
	if cap(buffer) != 200 {
		t.Errorf("a buffer of 200 bytes for 100 was dropped for one of %d", cap(buffer))
	}
}

func TestACacheIsDroppedOnlyWhenItIsUnused(t *testing.T) {
	var idle Idle
	const lastUse = 63 * time.Second
	for at := time.Duration(0); at <= lastUse+2*idleTime; at += time.Second {
		if at <= lastUse && at%(9*time.Second) == 0 {
			idle.Use()
		}
		if idle.Expired(member.Time(at)) {
			if at < lastUse+idleTime {
				t.Errorf("it is dropped after %v", at)
			}
			return
		}
	}
	t.Error("it is kept")
}
