package rotation

import (
	"cmp"
	"encoding/base64"
	"errors"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/seal"
	"github.com/hearsay-gossip/hearsay/view"
)

// Bounds of the exclusions. With them an account fits into one value of metadata.
const (
	// bansMax is how many bans of each kind are kept: expulsions, and members that were left out.
	bansMax = 128
	// nameMax is how many bytes of a name a ban keeps. The name is only shown.
	nameMax = 64
	// leakedMax bounds the leaked keys. All members have about the same keys, sixteen at most.
	leakedMax = 256
	// cleanMax bounds the clean keys, so that a note fits into a refusal. A node that has missed more
	// rotations than this may wrongly conclude that it has missed the expulsion.
	cleanMax = 40
	// banMemory is how long a ban is kept that has no effect any more. Until then it is a tombstone
	// for members that were away.
	banMemory = 30 * 24 * time.Hour
)

// ban says that an operator has withheld a key from a node. Node and Key identify it, and Lifted
// only changes to true. Nobody can lift a ban ahead of time, since the ID of a new key is random.
type ban struct {
	Node member.NodeID `json:"node"`
	Name string        `json:"name,omitempty"` // of an expelled node, which others forget in time
	Key  seal.KeyID    `json:"key"`
	Time int64         `json:"time"` // seconds since 1970
	// Expelled: the node gets no key at all, until an operator lifts the ban. Otherwise it was left
	// out of one replacement, and the ban ends when it has the key after all.
	Expelled bool `json:"expelled,omitempty"`
	Lifted   bool `json:"lifted,omitempty"`
	// Proven is a later key that the expelled node has proven; see holders.go.
	Proven seal.KeyID `json:"proven,omitzero"`
}

func (b *ban) kind() int {
	if b.Expelled {
		return 1
	}
	return 0
}

func compareBans(a, b ban) int {
	return cmp.Or(a.Node.Compare(b.Node), compare(a.Key, b.Key), cmp.Compare(a.kind(), b.kind()))
}

// exclusions say who must not get keys. Each member keeps them on disk, and publishes them in its
// account.
type exclusions struct {
	Bans []ban `json:"bans,omitempty"` // ordered by compareBans
	// Leaked are the keys that an expelled node may have, until they are removed.
	Leaked []seal.KeyID `json:"leaked,omitempty"`
	// Clean are the key of the last finished expulsion, and then the latest keys that came after it.
	Clean []seal.KeyID `json:"clean,omitempty"`
	// Recipients are the nodes that may get the key of an unfinished expulsion. Only members at
	// which an operator has run it have them.
	Recipients nodeSet `json:"recipients,omitempty"`
	// Absent are the nodes that get a key when they return. Only the member at which an operator has
	// put it to use has them.
	Absent *absentees `json:"absent,omitempty"`
	// Granted are further such lists, each of one node that an operator has readmitted at this member.
	Granted []absentees `json:"granted,omitempty"`
	// Retired are the former members that an operator has retired at this member, the last one last; see retire.go.
	Retired []retirement `json:"retired,omitempty"`
}

// add adds a ban that is not lifted, unless it is there or there is no room.
func (e *exclusions) add(b ban) {
	i, found := slices.BinarySearchFunc(e.Bans, b, compareBans)
	if found || e.room(b.Expelled) == 0 {
		return
	}
	b.Name, b.Lifted = b.Name[:min(len(b.Name), nameMax*b.kind())], false
	b.Proven = seal.KeyID{}
	if b.Name != "" && member.Name(b.Name).Validate() != nil {
		b.Name = ""
	}
	e.Bans = slices.Insert(e.Bans, i, b)
}

// room returns how many more bans of a kind can be added.
func (e *exclusions) room(expelled bool) int {
	ofKind := slices.DeleteFunc(slices.Clone(e.Bans), func(b ban) bool { return b.Expelled != expelled })
	return max(bansMax-len(ofKind), 0)
}

// any reports whether a ban that is not lifted meets a condition.
func (e *exclusions) any(holds func(*ban) bool) bool {
	return slices.ContainsFunc(e.Bans, func(b ban) bool { return !b.Lifted && holds(&b) })
}

// lift lifts the bans that meet a condition.
func (e *exclusions) lift(holds func(*ban) bool) {
	for i := range e.Bans {
		if b := &e.Bans[i]; !b.Lifted && holds(b) {
			b.Lifted = true
		}
	}
}

func (e *exclusions) expelled(id member.NodeID) bool {
	return e.any(func(b *ban) bool { return b.Expelled && b.Node == id })
}

// says reports whether a ban is there, and is lifted or not as the given one.
func (e *exclusions) says(b ban) bool {
	return slices.ContainsFunc(e.Bans, func(o ban) bool { return o.Lifted == b.Lifted && compareBans(o, b) == 0 })
}

// expels reports whether a key is the new key of an expulsion.
func (e *exclusions) expels(key seal.KeyID) bool {
	return e.any(func(b *ban) bool { return b.Expelled && b.Key == key })
}

func (e *exclusions) isLeaked(key seal.KeyID) bool { return slices.Contains(e.Leaked, key) }

func (e *exclusions) leak(keys ...seal.KeyID) {
	for _, key := range keys {
		if !e.isLeaked(key) && len(e.Leaked) < leakedMax {
			e.Leaked = append(e.Leaked, key)
		}
	}
}

// nodeSet is an ordered set of nodes. Its text is all IDs in base64, 21 bytes for each.
type nodeSet []member.NodeID

func (s nodeSet) has(id member.NodeID) bool {
	_, found := slices.BinarySearchFunc(s, id, member.NodeID.Compare)
	return found
}

func (s nodeSet) with(id member.NodeID) nodeSet {
	i, found := slices.BinarySearchFunc(s, id, member.NodeID.Compare)
	if found {
		return s
	}
	return slices.Insert(s, i, id)
}

func (s nodeSet) without(id member.NodeID) nodeSet {
	return slices.DeleteFunc(s, func(other member.NodeID) bool { return other == id })
}

// setOf returns the IDs of members.
func setOf(members []view.Member) (s nodeSet) {
	for i := range members {
		s = s.with(members[i].ID)
	}
	return s
}

// MarshalText implements [encoding.TextMarshaler].
func (s nodeSet) MarshalText() ([]byte, error) {
	var all []byte
	for _, id := range s {
		all = append(all, id[:]...)
	}
	return base64.StdEncoding.AppendEncode(nil, all), nil
}

var errNodeSet = errors.New("not a list of node IDs")

// UnmarshalText implements [encoding.TextUnmarshaler].
func (s *nodeSet) UnmarshalText(text []byte) error {
	all, err := base64.StdEncoding.AppendDecode(nil, text)
	if err != nil || len(all)%member.NodeIDSize != 0 {
		return errNodeSet
	}
	*s = nil
	for id := range slices.Chunk(all, member.NodeIDSize) {
		*s = append(*s, member.NodeID(id))
	}
	slices.SortFunc(*s, member.NodeID.Compare)
	return nil
}
