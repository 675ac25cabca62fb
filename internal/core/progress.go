package core

// onProgress gives more time to all that may be waiting for a slow frame, or behind it.
func (m *Machine) onProgress(now Time, in *Progress) {
	if m.routes.Lane(in.Peer) == Stream { // answers wait behind the frame, too
		m.swim.OnProgress(now, in.Peer)
	}
	m.routes.OnProgress(now, in.Peer)
	m.joiner.OnProgress(now, in.Addr)
	m.incoming.OnProgress(now, in.Peer)
	m.sync.Reply().OnProgress(now, in.Peer)
	m.control.Streams.OnProgress(now)
	m.facts.OnProgress(now, in.Peer)
	m.writes.Broadcasts().OnProgress(now, in.Peer)
	m.messages.OnProgress(now, in.Peer)
	m.fetch.OnProgress(now, in.Peer)
}
