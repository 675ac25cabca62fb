package core

// onProgress gives more time to all that may be waiting for a slow frame, or behind it.
func (m *Machine) onProgress(now Time, in *Progress) {
	m.routes.OnFrame(now, in.Peer, true)
	m.joiner.OnProgress(now, in.Addr)
	m.incoming.OnProgress(now, in.Peer)
	m.sync.Reply().OnProgress(now, in.Peer)
	m.facts.OnProgress(now, in.Peer)
	m.fetch.OnProgress(now, in.Peer)
}
