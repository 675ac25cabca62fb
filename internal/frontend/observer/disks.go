package observer

import (
	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/core/metadata"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// A node with a data directory saves which of its peers have none, since it need not wait for those after a restart once
// they are replaced. Only such a node has a use for that fact, and publishing it costs every member a signature for each
// other member. So a node with a data directory says so from its start, and a node without one answers when it first sees that.

// Announces reports whether an event says that a member has published a value under [wire.DiskKey].
func Announces(e *core.Event, value string) bool {
	return e.Kind == effect.MetaSet && e.Key == wire.DiskKey && string(e.Value) == value
}

// noteDisk takes an event about metadata.
func (o *Observer) noteDisk(e *core.Event) {
	if Announces(e, wire.HasDisk) {
		_, hasAnnounced := o.lens.Machine.Meta(o.lens.ID, wire.DiskKey)
		o.owesDiskAnswer = !hasAnnounced
	}
}

// diskAnswer returns the input with which this node says that it has no disk, or nil if none is due.
func (o *Observer) diskAnswer() core.Input {
	if !o.owesDiskAnswer {
		return nil
	}
	o.owesDiskAnswer = false
	return &core.Put{Key: wire.DiskKey, Value: []byte(wire.NoDisk)}
}

// IsDiskless reports whether a member has said that it has no data directory in an epoch. The metadata of an earlier
// epoch does not count, since the member may have got a data directory when it restarted.
func (l Lens) IsDiskless(id member.NodeID, epoch member.Epoch) bool {
	value, _ := l.Machine.Meta(id, wire.DiskKey)
	generation, _ := l.Machine.MetaVersion(id)
	isOfEpoch := metadata.FirstGeneration(epoch) <= generation && generation < metadata.FirstGeneration(epoch+1)
	return isOfEpoch && string(value) == wire.NoDisk
}
