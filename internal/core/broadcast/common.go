package broadcast

import (
	"slices"

	"github.com/hearsay-gossip/hearsay/internal/core/broadcast/internal/dedup"
	"github.com/hearsay-gossip/hearsay/internal/core/broadcast/internal/drop"
	"github.com/hearsay-gossip/hearsay/internal/core/broadcast/internal/rollback"
	"github.com/hearsay-gossip/hearsay/internal/core/broadcast/internal/topology"
	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/member"
)

// common is what every part of a [Machine] knows: the configuration, the time of the last call,
// and the counters.
type common struct {
	cfg      Config
	now      member.Time // as of the last call
	stats    Stats
	drops    drop.Counts
	topics   topics
	shape    topology.Layout[*link] // see layout
	seq      uint64                 // of the last own broadcast
	rollback rollback.Detector

	stranger member.NodeID // origin of a message that was refused because the origin's record is missing; see [Machine.Stranger]

	// Scratch.
	topic  []byte
	picked []effect.Contact
}

// layout returns the tree and the zones as they are now.
func (s *common) layout() *topology.Layout[*link] {
	s.shape.Refresh(s.now, s.cfg.Members)
	return &s.shape
}

// epochOf returns the present epoch of a member or of this node, and whether it is known.
func (s *common) epochOf(id member.NodeID) (member.Epoch, bool) {
	if id == s.cfg.ID {
		return s.cfg.Epoch, true
	}
	return s.cfg.Members.EpochOf(id)
}

// isOwn reports whether this node has made a broadcast in its present epoch.
func (s *common) isOwn(b *broadcast) bool {
	return b.origin.life() == dedup.Life{Epoch: s.cfg.Epoch, ID: s.cfg.ID}
}

// livePeer returns the live member with an ID; nil if there is none.
func (s *common) livePeer(id member.NodeID) *effect.Contact {
	live := s.cfg.Members.Live()
	i, ok := slices.BinarySearchFunc(live, id, func(p effect.Contact, id member.NodeID) int { return p.ID.Compare(id) })
	if !ok {
		return nil
	}
	return &live[i]
}

// randomPeers puts up to k random live members into s.picked, and returns how many. They are
// distinct if k is at most 2.
func (s *common) randomPeers(k int) int {
	live := s.cfg.Members.Live()
	s.picked = s.picked[:0]
	for tries := 0; tries < 8*k && len(s.picked) < k && len(live) > 0; tries++ {
		p := live[s.layout().RandomPeer(s.cfg.Rand, heardFanout)]
		if p.ID == s.cfg.ID || len(s.picked) > 0 && s.picked[0].ID == p.ID {
			continue
		}
		s.picked = append(s.picked, p)
	}
	return len(s.picked)
}

// topics holds one string for each topic, so that a message on a known topic allocates none.
type topics map[string]string

// topicsMax bounds the topics that are remembered. Few applications use more at a time.
const topicsMax = 256

func (t *topics) name(b []byte) string {
	if s, ok := (*t)[string(b)]; ok {
		return s
	}
	if *t == nil || len(*t) >= topicsMax {
		*t = make(topics)
	}
	s := string(b)
	(*t)[s] = s
	return s
}

// others returns the number of live members without this node, whether or not Members lists it.
func (s *common) others() int {
	if s.livePeer(s.cfg.ID) != nil {
		return s.cfg.Members.Count() - 1
	}
	return s.cfg.Members.Count()
}
