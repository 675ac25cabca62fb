package writes

import "github.com/hearsay-gossip/hearsay/member"

// lastMax bounds the writes that Stop sends. A link takes no more without an ack.
const lastMax = 64 << 10

// Stop sends the oldest writes that would be lost with this node, which stops without waiting for anything. A stream may
// not be open yet, so they go in datagrams. They end before the first that does not fit into one, and so leave no gap.
func (w *Broadcaster) Stop(now member.Time) {
	last := w.shared.atRisk()
	for sent := 0; len(last.entries) > 0 && sent < lastMax; {
		entries, bytes := last.next(w.broadcasts.DatagramRoom() - len(w.shared.batch.head))
		content := w.shared.encode(entries, bytes)
		if len(content) > w.broadcasts.DatagramRoom() {
			break
		}
		if _, _, err := w.broadcasts.PublishContent(now, content, bytes); err != nil {
			break
		}
		last.remove(len(entries), bytes)
		sent += bytes
	}
	w.Flush(now)
}

// atRisk returns the writes that wait in a stream or in the backlog, in their order.
func (s *shared) atRisk() (writes backlog) {
	for i := range s.window.flights {
		for _, e := range s.window.flights[i].streamed {
			writes.add(e)
		}
	}
	writes.entries = append(writes.entries, s.backlog.entries...)
	writes.bytes += s.backlog.bytes
	return writes
}
