package observer

import (
	"cmp"
	"encoding/binary"
	"hash/fnv"
	"math/bits"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// A member list says who is dead, and roughly since when. From that, a new node can usually work out whom the others
// hold, but not always. Two members that fail together are both held, but a member that fails some seconds before the
// next is dropped. The list does not tell these cases apart. Near the boundary, even nodes that saw both failures disagree.
//
// A dropped member must not come back, so the nodes can agree only if all of them drop it. While so many members are
// dead that another node might hold them, a node therefore publishes in its metadata whom it has dropped, and it drops
// whomever the others list. A partition, or the loss of a zone, usually drops nobody, and so publishes nothing.

const (
	// listTurn is the time between two turns to publish a list. Most nodes have dropped the same members, so one list
	// is enough. The number of nodes doubles with each turn, and a list reaches all of them within a turn.
	listTurn = time.Second
	// listReview is how often a node checks whether its list is still needed.
	listReview = time.Minute

	// listMarker begins a list. It is not valid UTF-8, so no release shows the list as metadata in its catalog.
	listMarker = 0xff
	markSize   = 8
	marksMax   = (wire.ValueMax - 1) / markSize
)

// mark identifies the death of a member in a list.
type mark uint64

// lists tracks the published lists of dropped members.
type lists struct {
	authors map[member.NodeID]bool // the members that may have a list, including this node
	marks   map[mark]bool          // what the lists named at the last look
	turn    time.Time              // when this node publishes its list; zero if the published lists are enough
	write   core.Input             // see [Observer.Write]
}

func (l *lists) noteAuthor(id member.NodeID) {
	if l.authors == nil {
		l.authors = make(map[member.NodeID]bool)
	}
	l.authors[id] = true
}

// Write returns the input that changes this node's list of dropped members or says that it has no disk, or else nil. It
// returns each input once. If the machine refuses a list, another member publishes it.
func (o *Observer) Write() core.Input {
	if in := o.diskAnswer(); in != nil {
		return in
	}
	in := o.guard.lists.write
	o.guard.lists.write = nil
	return in
}

// markOf returns the mark of a dead member. The mark includes the settings of the guard, so that a node which is
// configured to hold fewer members does not decide for the others.
func (o *Observer) markOf(v *core.View) mark {
	share, limit := cmp.Or(o.lens.Guard.Share, GuardShare), cmp.Or(o.lens.Guard.Limit, GuardLimit)
	text := slices.Clone(v.ID[:])
	for _, n := range [...]uint64{uint64(v.Claim.Epoch), uint64(v.Claim.Incarnation), uint64(share), uint64(limit.Milliseconds())} {
		text = binary.BigEndian.AppendUint64(text, n)
	}
	h := fnv.New64a()
	h.Write(text)
	return mark(h.Sum64())
}

// adoptDrops drops the dead members that a list names, and returns the marks of all lists.
func (o *Observer) adoptDrops() map[mark]bool {
	machine, published := o.lens.Machine, make(map[mark]bool)
	for id := range o.guard.lists.authors {
		list, _ := machine.Meta(id, wire.DroppedKey)
		if len(list) == 0 || list[0] != listMarker {
			delete(o.guard.lists.authors, id)
			continue
		}
		for list = list[1:]; len(list) >= markSize; list = list[markSize:] {
			published[mark(binary.BigEndian.Uint64(list))] = true
		}
	}
	for i := 1; i < machine.Len() && len(published) > 0; i++ {
		if v := machine.Member(i); v.Claim.State == member.Dead && published[o.markOf(&v)] {
			o.lens.Guard.drop(v.ID)
		}
	}
	return published
}

// publishDrops writes or deletes this node's list as needed. It returns when to call it again; zero means never.
func (o *Observer) publishDrops(now time.Time, published map[mark]bool) (next time.Time) {
	l := &o.guard.lists
	list := []byte{listMarker}
	var isMissing, hasVanished bool
	disputed := o.lens.Guard.disputed
	for _, id := range disputed[:min(len(disputed), marksMax)] {
		v, _ := o.lens.Machine.Lookup(id)
		m := o.markOf(&v)
		list = binary.BigEndian.AppendUint64(list, uint64(m))
		if !published[m] {
			isMissing = true
			hasVanished = hasVanished || l.marks[m]
		}
	}
	l.marks = published
	// A list vanishes when its author stops. In a rolling restart, the other nodes may all stop before their turn, so the
	// oldest of them does not wait. New drops do wait, so that the deaths of one failure share a list.
	isDue := hasVanished && o.isOldest()
	if !l.turn.IsZero() && !now.Before(l.turn) {
		isDue = true
	}
	switch {
	case !isMissing:
		l.turn = time.Time{}
	case isDue:
		l.turn, l.write = time.Time{}, &core.Put{Key: wire.DroppedKey, Value: list}
	case l.turn.IsZero():
		l.turn = now.Add(listTurn * time.Duration(1+bits.Len(o.rank())))
	}
	if !l.authors[o.lens.ID] {
		return l.turn
	}
	if len(disputed) == 0 {
		l.write = &core.Delete{Key: wire.DroppedKey}
	}
	return earliest(l.turn, now.Add(listReview))
}

// rank returns how many members that are alive have a lower ID than this node.
func (o *Observer) rank() (lower uint) {
	for i := range o.lens.Machine.Len() {
		if v := o.lens.Machine.Member(i); v.Claim.State == member.Alive && v.ID.Compare(o.lens.ID) < 0 {
			lower++
		}
	}
	return lower
}

// isOldest reports whether this node has started before all other members that are alive. The member with the lowest ID
// may have just restarted, and would then have nothing to publish.
func (o *Observer) isOldest() bool {
	self := o.lens.Machine.Member(0)
	for i := range o.lens.Machine.Len() {
		v := o.lens.Machine.Member(i)
		order := cmp.Or(cmp.Compare(v.Claim.Epoch, self.Claim.Epoch), v.ID.Compare(self.ID))
		if v.Claim.State == member.Alive && order < 0 {
			return false
		}
	}
	return true
}
