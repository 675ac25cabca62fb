package broadcast

import "github.com/hearsay-gossip/hearsay/internal/wire"

// AppendHeard appends a digest of all origins that have broadcasts in the window, so that a test
// need not wait for a ping to carry one. With ask, the peer also sends its own digest.
func (dg *digests) AppendHeard(b []byte, ask bool) []byte {
	d := dg.links.msg.digest.Begin()
	for _, o := range dg.heard.origins {
		if o.recent(dg.now) {
			o.addTo(d)
		}
	}
	return wire.Append(b, d.Message(wire.Heard{Ask: ask}))
}
