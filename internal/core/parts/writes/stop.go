package writes

import (
	"cmp"

	"github.com/hearsay-gossip/hearsay/internal/core/facts"
	"github.com/hearsay-gossip/hearsay/member"
)

// lastMax bounds the writes that Stop sends. A link takes no more without an ack.
const lastMax = 64 << 10

// Stop sends the oldest writes that would be lost with this node, which stops without waiting for an answer. A stream may
// not be open yet, so they go in datagrams. They end before the first that does not fit into one, which would leave a gap.
func (w *Broadcaster) Stop(now member.Time) {
	last := w.sender.AtRisk()
	for sent := 0; len(last) > 0 && sent < lastMax; {
		count := fitting(last, w.broadcasts.DatagramRoom()-len(w.link.head))
		if count == 0 {
			break
		}
		content := w.link.encode(last[:count], 0)
		if _, _, err := w.broadcasts.PublishContent(now, content, len(content)); err != nil {
			break
		}
		last, sent = last[count:], sent+len(content)
	}
	w.Flush(now)
}

// fitting returns how many writes fit into some bytes. If it can, it keeps a value with the deletions that follow it, as the sender does.
func fitting(entries []*facts.Entry, room int) int {
	var encoded []byte
	lastValue := 0
	for i, e := range entries {
		if !e.Deleted() {
			lastValue = i
		}
		if encoded = e.AppendWrite(encoded); len(encoded) > room {
			return cmp.Or(lastValue, i)
		}
	}
	return len(entries)
}
