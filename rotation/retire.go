package rotation

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/view"
)

// This file retires former members. A member that the node lists is retired in the member table, which
// spreads that. But after a restart of all members no table has those that did not return, and each
// member knows them only from its disk. Their retirement therefore travels in the account of the member
// where the operator has made it.
//
// Invariant: the node's table decides for each member that it lists. A retirement changes only former members.

const (
	// retiredFor is how long a retirement is published: as long as a table lists a dead member, by default.
	retiredFor = 72 * time.Hour
	// retiredMax bounds the retirements in an account, of which they then take a third. Members that have
	// read one need it no longer.
	retiredMax = 256
)

// retirement says that an operator has retired a former member.
type retirement struct {
	Node member.NodeID `json:"node"`
	// Epoch is the last one known of it. The retirement does not hold for a later one.
	Epoch uint64 `json:"epoch,omitempty"`
	Time  int64  `json:"time"` // seconds since 1970
}

// RetireMember is [hearsay.Node.Retire] for all members that a step waits for, including those of
// [Config].Former that the node does not list. The keyrings of the other members retire these as well.
func (k *Keyring) RetireMember(ctx context.Context, nameOrID string) error {
	err := k.node.Retire(ctx, nameOrID)
	if err != nil && !errors.Is(err, hearsay.ErrUnknownMember) {
		return err
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.machine.retireFormer(nameOrID, time.Now()) {
		err = nil
	}
	k.catchUp()
	return err
}

// retireFormer retires the former members with a name or an ID, and reports whether there were any.
func (m *machine) retireFormer(nameOrID string, now time.Time) bool {
	var retired []retirement
	for _, old := range m.former {
		if old.State != member.Left && (Members{nameOrID}).has(&old) {
			retired = append(retired, retirement{Node: old.ID, Epoch: old.Epoch, Time: now.Unix()})
		}
	}
	m.heed(retired)
	m.Retired = append(m.Retired, retired...)
	m.Retired = m.Retired[max(0, len(m.Retired)-retiredMax):]
	return retired != nil
}

// heed marks the former members that were retired as having left.
func (m *machine) heed(retired []retirement) {
	for _, r := range retired {
		i := slices.IndexFunc(m.former, func(old view.Member) bool { return old.ID == r.Node })
		if i < 0 {
			continue
		}
		if old := &m.former[i]; old.State != member.Left && old.Epoch <= r.Epoch {
			old.State, old.Since = member.Left, time.Unix(r.Time, 0)
			m.unexpected = append(m.unexpected, old.Name)
		}
	}
}

// tidyRetired forgets the retirements that are old, or whose members the node lists.
func (m *machine) tidyRetired(members []view.Member, now time.Time) {
	m.Retired = slices.DeleteFunc(m.Retired, func(r retirement) bool {
		return now.Sub(time.Unix(r.Time, 0)) > retiredFor || containsMember(members, r.Node)
	})
}

// tellCensus lets the node stop expecting the former members that were retired. The node knows only their
// names, so it is not told of a name that also belongs to another member, former or listed.
func (k *Keyring) tellCensus() {
	m := k.machine
	for _, name := range m.unexpected {
		_, listed := k.node.Lookup(name)
		namesake := slices.ContainsFunc(m.former, func(old view.Member) bool { return old.Name == name && old.State != member.Left })
		if !listed && !namesake {
			_ = k.node.Retire(context.Background(), name) // it may not expect the member, or have stopped
		}
	}
	m.unexpected = nil
}
