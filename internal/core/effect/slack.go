package effect

import (
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

// Slack finds out that a buffer has become too large. Buffers are used again and again, and grow
// in a burst, as when a node joins. Afterwards they would keep that size for life.
type Slack struct {
	most  int         // how much of the buffer was in use at once since the last look at it
	until member.Time // when to look at it next
}

const (
	// slackTime is for how long a buffer must have been too large. A node that relays thousands
	// of messages a second fills its buffers many times in between, and keeps them.
	slackTime = 4 * time.Second
	// slackShare is how many times as large as needed a buffer may be. Append makes buffers up to
	// twice as large.
	slackShare = 3
)

// Trim drops a buffer that is too large. It must be called each time before the buffer is emptied.
func Trim[T any](s *Slack, now member.Time, buffer *[]T) {
	s.most = max(s.most, len(*buffer))
	if now < s.until {
		return
	}
	if cap(*buffer) > slackShare*s.most {
		*buffer = nil
	}
	s.most, s.until = 0, now.Add(slackTime)
}

// Idle finds out that a cache or a buffer is no longer used, so that its owner can drop it.
type Idle struct {
	used  bool        // since the last look
	until member.Time // when to look next
}

// idleTime is for how long it must have been unused. So it is made again at most once in twice this time.
const idleTime = 10 * time.Second

// Use notes a use.
func (i *Idle) Use() { i.used = true }

// Expired reports whether it is time to drop it. It must be called regularly.
func (i *Idle) Expired(now member.Time) bool {
	if now < i.until {
		return false
	}
	unused := !i.used
	*i = Idle{until: now.Add(idleTime)}
	return unused
}
