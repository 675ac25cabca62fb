package metadata

// Renew begins a new generation of this node's metadata, which replaces whatever other members have of it.
func (w *writer) Renew() { w.compact() }
