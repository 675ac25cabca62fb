package membership

import (
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// Protocol returns the newest version of the protocol that a member speaks, or 0 if the member is unknown.
func (s *Snapshot) Protocol(id member.NodeID) wire.Protocol {
	if i, known := s.places.find(s.rows, id); known {
		return s.rows[i].record.Protocol()
	}
	return 0
}
