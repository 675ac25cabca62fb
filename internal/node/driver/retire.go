package driver

import (
	"errors"

	"github.com/hearsay-gossip/hearsay/core"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/view"
)

// ErrNotDead is returned for a member that cannot be retired, since it is alive or has left.
var ErrNotDead = errors.New("member is not dead")

// Retire marks a dead member, given by name or ID, as one that has left.
func (l *Loop) Retire(nameOrID string) error {
	id, err := member.ParseNodeID(nameOrID)
	found := err == nil
	if found {
		_, found = l.Machine.Lookup(id)
	}
	for i := 0; !found && i < l.Machine.Len(); i++ {
		if v := l.Machine.Member(i); string(v.Name) == nameOrID && v.Claim.State == member.Dead {
			id, found = v.ID, true
		}
	}
	if !found {
		return l.retireFormer(nameOrID)
	}
	in := core.Retire{ID: id}
	l.Step(&in)
	if !in.OK {
		return ErrNotDead
	}
	l.PublishMembers()
	return nil
}

// retireFormer handles a name that no dead member has: a live member has it, one that this node knew
// before its restart, or nobody.
func (l *Loop) retireFormer(name string) error {
	for i := range l.Machine.Len() {
		if string(l.Machine.Member(i).Name) == name {
			return ErrNotDead
		}
	}
	in := core.Retire{Name: member.Name(name)}
	if l.Step(&in); !in.OK {
		return view.ErrUnknownMember
	}
	return nil
}
