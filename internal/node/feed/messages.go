package feed

import (
	"github.com/hearsay-gossip/hearsay/view"
	"github.com/hearsay-gossip/hearsay/wire"
)

// messagesMax bounds the messages that wait for one subscriber. A subscriber that is a second
// late loses nothing at 8,000 messages a second. A larger queue would only take memory if a
// subscriber hangs.
const messagesMax = 8192

// MessageBytes returns how many bytes of messages may wait for one subscriber, where messageMax is
// the largest payload. It is as much as a node keeps for repair, so most of it is shared with that.
// One publisher may have two messages of the largest size on their way. With half of the limit, two
// publishers would be enough for a subscriber that reads all the time to lose some.
func MessageBytes(messageMax int) int { return max(16<<20, 4*(messageMax+wire.TopicMax)) }

// Messages returns the limit of a subscriber to messages.
func Messages(messageMax int) *Limit[view.Message] {
	return &Limit[view.Message]{
		Values: messagesMax,
		Bytes:  MessageBytes(messageMax),
		Size:   func(m *view.Message) int { return len(m.Topic) + len(m.Payload) },
		Marker: func(lost int, _ *view.Message) view.Message { return view.Message{Lagged: lost} },
	}
}
