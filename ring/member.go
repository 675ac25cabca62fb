package ring

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/frontend/placement"
	"github.com/hearsay-gossip/hearsay/member"
)

const (
	// WeightNormal is the weight of a member that publishes none: 100 %.
	WeightNormal = 100
	// WeightMax bounds the weight of a member, since tokens take memory at all members. It is
	// sixteen times the normal weight, as for a host with 16 disks among hosts with one.
	WeightMax = 1600

	// replicasMax bounds a preference list. Lists are searched one by one, which is cheap up to
	// this length.
	replicasMax = 16
	// tokensMax bounds the tokens of a member of normal weight: 48 KiB.
	tokensMax = 4096
	// graceMax is how long a node remembers a member that has left, by default.
	graceMax = 24 * time.Hour

	replicasDefault = 3 // Dynamo's common choice (section 6): two copies survive one loss
	// tokensDefault makes the shares of equal members differ by 1/√256 = 6 % (standard
	// deviation). With a quarter of the tokens it is twice that, and with four times as many
	// half. A token takes 12 bytes, and time at each change of the ring.
	tokensDefault = 256
)

// Member is a node on a ring. Of these fields only ID, Zone and Weight decide
// where keys go.
type Member struct {
	ID member.NodeID
	// Epoch is different for each run of the member. What a member kept in memory is lost when
	// its epoch ends, although its keys stay the same.
	Epoch member.Epoch
	// State is Alive or Suspect. A member that is dead or has left is on a ring only as a suspect,
	// while it is held or within [Options.Grace].
	State member.State
	// Zone names what may fail as one: a rack, a room, a data centre. Members without a zone
	// count as being in one together.
	Zone string
	// Weight is the capacity of the member in percent of a normal one; 0 means 100, and
	// WeightMax is the most. If it is negative, the member is not on the ring.
	Weight int

	dead bool // it is on the ring only because it is held
}

// Options says how a ring is made. All nodes of a cluster need the same ones. The zero value of
// a field means its default.
type Options struct {
	// Replicas is N, the length of a preference list: 1 to 16, default 3. With more, keys
	// survive more failures, and there are as many more copies.
	Replicas int
	// Tokens is how many positions a member of normal weight has: 1 to 4,096, default 256. With
	// more, the shares of members are more equal, and changes of the ring take longer.
	Tokens int
	// ZoneKey is the key of the metadata in which a member publishes its zone. Default "zone".
	ZoneKey string
	// WeightKey is the key of the metadata in which a member publishes its weight, as a decimal
	// number. "0" takes the member off the ring, to drain it. Other text is ignored. Default
	// "weight".
	WeightKey string
	// OptIn leaves members off the ring that publish no weight, such as mere clients of the
	// cluster. Metadata arrives in the order in which a member has written it. So if a member
	// publishes its weight last, the others know the rest when they place it. The command
	// "hearsay agent" always has to opt in, even without this option.
	OptIn bool
	// Grace is how long a member keeps its keys after it has left or died: up to 24 hours, default none. Meanwhile the
	// member counts as a suspect and has a stand-in, and if it returns with its ID, no key moves. Choose more than a restart
	// takes. The price is that the keys of a member that stays away have one copy fewer for that long.
	//
	// A member gets no grace period if it has the weight 0, so drain a member before you remove it for good. A goodbye can
	// overtake a new zone or weight, so Shutdown waits until the value has had a second to spread. It does so only on a node
	// that itself follows a ring with a grace period; on other nodes, wait that second yourself.
	//
	// The period ends early when another member takes the member's name, or when the member is retired or forgotten. If two
	// members with one name go within about ten seconds, as in a crash loop without a disk, neither gets a grace period.
	// Grace never brings back a member that is already off the ring.
	//
	// Keys also move in two other cases. If a member is declared dead twice within minutes, and returns without a restart, it is
	// flapping, and the others drop it for at least a minute. And after all nodes have stopped, the ring begins with the
	// members that have returned.
	//
	// Only [Follow] and [Of] support Grace, and only for a real or simulated node itself, not for a type that wraps a node.
	//
	// A node that starts after a member has left learns that member's zone and weight when it joins. With a ZoneKey or
	// WeightKey of your own, this works only for values of up to 64 bytes that are among the member's shortest entries of
	// metadata, about 700 bytes in all.
	Grace time.Duration
}

// ErrOptions is wrapped by the errors of [Options.Validate].
var ErrOptions = errors.New("ring options")

var errGrace = fmt.Errorf("%w: Grace needs Follow or Of, with a real or simulated node itself", ErrOptions)

// Validate returns all that is wrong with the options, joined.
func (o Options) Validate() error {
	var errs []error
	if o.Replicas < 0 || o.Replicas > replicasMax {
		errs = append(errs, fmt.Errorf("%w: %d replicas, want 1 to %d", ErrOptions, o.Replicas, replicasMax))
	}
	if o.Tokens < 0 || o.Tokens > tokensMax {
		errs = append(errs, fmt.Errorf("%w: %d tokens, want 1 to %d", ErrOptions, o.Tokens, tokensMax))
	}
	if o.Grace < 0 || o.Grace > graceMax {
		errs = append(errs, fmt.Errorf("%w: a grace period of %v, want 0 to %v", ErrOptions, o.Grace, graceMax))
	}
	if o = o.filled(); o.ZoneKey == o.WeightKey {
		errs = append(errs, fmt.Errorf("%w: zone and weight are both read from %q", ErrOptions, o.ZoneKey))
	}
	return errors.Join(errs...)
}

func (o Options) filled() Options {
	o.Replicas = cmp.Or(o.Replicas, replicasDefault)
	o.Tokens = cmp.Or(o.Tokens, tokensDefault)
	o.ZoneKey = cmp.Or(o.ZoneKey, "zone")
	o.WeightKey = cmp.Or(o.WeightKey, "weight")
	return o
}

// tokens returns the number of tokens for a weight, at least one.
func (o Options) tokens(weight int) int { return max(1, o.Tokens*weight/WeightNormal) }

// read sets the zone and the weight of a member from its metadata.
func (o Options) read(m Member, meta placement.Values) Member {
	m.Zone = meta.Zone
	weight, err := strconv.Atoi(meta.Weight)
	switch {
	case err != nil && (o.OptIn || meta.OffRing), err == nil && weight == 0:
		m.Weight = -1
	case err != nil || weight < 0:
		m.Weight = WeightNormal
	default:
		m.Weight = weight
	}
	return m
}

// canonical returns the members that are on the ring, ordered by ID. If two have the same ID,
// which is a mistake of the caller, the result does not depend on their order.
func canonical(members []Member) []Member {
	on := make([]Member, 0, len(members))
	for _, m := range members {
		if m.Weight == 0 {
			m.Weight = WeightNormal
		}
		if m.Weight > 0 && (m.State == member.Alive || m.State == member.Suspect) {
			m.Weight = min(m.Weight, WeightMax)
			on = append(on, m)
		}
	}
	slices.SortFunc(on, func(a, b Member) int {
		return cmp.Or(a.ID.Compare(b.ID), -cmp.Compare(a.Epoch, b.Epoch), -cmp.Compare(a.State, b.State),
			cmp.Compare(a.Zone, b.Zone), cmp.Compare(a.Weight, b.Weight))
	})
	return slices.CompactFunc(on, func(a, b Member) bool { return a.ID == b.ID })
}
