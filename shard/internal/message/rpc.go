package message

import (
	"github.com/hearsay-gossip/hearsay/shard/internal/holders"
	"github.com/hearsay-gossip/hearsay/shard/internal/replica"
)

// Bytes is the size at which a request of the node takes no further calls, changes or vectors. The node lets messages of
// up to 32 KiB pass larger ones.
const Bytes = 24 << 10

// Claim asks a member to accept the sender as the owner of a shard.
type Claim struct {
	Shard int
	Term  Term
}

// Promises answer claims, in their order.
type Promises struct {
	Shards         []Promise
	MayHaveHadKeys bool         `json:"Bereaved"` // so a shard without a copy counts as lost, and not as new
	Disk           uint64       `json:",omitzero"`
	Holders        holders.List `json:",omitempty"`
}

// Promise answers one claim. If the claim is refused, only Term is set.
type Promise struct {
	Granted  bool           `json:",omitzero"`
	Term     Term           `json:",omitzero"` // the promised term, if it is later than that of the claim
	Seen     replica.Vector `json:",omitempty"`
	Complete bool           `json:",omitzero"`
	Writer   replica.Dot    `json:"Pen,omitzero"` // the last dot of a writer that the claimant may continue
	// Saved is set for a copy that was complete in an earlier run. Next is that of a [holders.Copy].
	Saved bool     `json:",omitzero"`
	Next  []uint64 `json:",omitempty"`
	// Recent and Doubt are set for a complete copy, unless the member runs release 0.12. Doubt is as in an [Offer].
	Recent Recent `json:",omitzero"`
	Doubt  Recent `json:",omitzero"`
}

// Recent names the members that have had a shard since a member's copy last caught up. They may have writes which that copy lacks.
type Recent struct {
	Holders   []uint64 // as in a [holders.Copy]
	Primaries []uint64 // runs
	// NeedsSnapshot is set if the member has told a primary so. Writes have not waited for it since, whatever its zone.
	NeedsSnapshot bool `json:",omitzero"`
	// WasLeftOut is set if writes did not wait for the member in some layout, because it was no home or was still joining.
	WasLeftOut bool `json:",omitzero"`
	// WasAlone is set if the writes of such a layout waited for no other follower either.
	WasAlone bool `json:",omitzero"`
	// Zones has the zones of a cache's holders. For other maps, the lists of holders have them.
	Zones map[uint64]string `json:",omitempty"`
}

// Offer proposes that a member follows a shard.
type Offer struct {
	Claim
	Seen     replica.Vector `json:",omitempty"`
	Complete bool           `json:",omitzero"`
	// Doubt has the silent members without which the shard is served, although they may have further writes.
	Doubt Recent `json:",omitzero"`
}

// Size estimates the length of the JSON.
func (o Offer) Size() int { return 100 + 32*(len(o.Seen)+len(o.Doubt.Holders)+len(o.Doubt.Primaries)) }

// Copied answers the request to fetch a snapshot.
type Copied struct {
	Verdict Verdict
	Seen    replica.Vector
}

// Fetch asks for a member's copy of a shard, as long as that member keeps a term.
type Fetch struct {
	Claim
	// Extended is always set. A member of release 0.12 would otherwise answer in an older form.
	Extended bool
	replica.Query
}

// Report tells the owner of some shards what the sender has of them.
type Report struct {
	Layout   uint64 // the sum
	Holdings []Holding
}

// Holding is a member's promised term for a shard, and the state of its copy.
type Holding = Offer

// Advice answers one holding.
type Advice = byte

// The kinds of advice.
const (
	AskAgain Advice = iota // the shard is still moving
	Keep                   // the member is a follower and all followers are current, or else the owner waits for other members
	Discard                // the member is no follower, and all followers have what it has

	// Unavailable is added to Keep or Discard if the owner has no complete copy.
	Unavailable Advice = 0x80
)
