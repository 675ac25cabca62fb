package memberlist

import (
	"errors"

	"github.com/hearsay-gossip/hearsay"
)

var (
	errShutdown = errors.New("this node shuts down")
	errNoRecord = errors.New("nothing is known of this node yet")
)

// hasRule reports whether the program decides who is a member.
func (c *Config) hasRule() bool { return c.Merge != nil || c.Alive != nil || c.IPMustBeChecked() }

// admit is called by hearsay to accept or refuse a new member. A refused node is told the reason.
// The delegates run in another goroutine to avoid a deadlock: the program may hold a lock while it
// shuts this node down, and take the same lock in a delegate.
func (m *Memberlist) admit(candidate hearsay.Candidate) error {
	answer := make(chan error, 1)
	go func() { answer <- m.ask(candidate) }()
	select {
	case err := <-answer:
		return err
	case <-m.ctx.Done():
		return errShutdown
	}
}

// ask checks a node against CIDRsAllowed, the merge delegate (only if the node is new), and the
// alive delegate.
func (m *Memberlist) ask(candidate hearsay.Candidate) error {
	node, err := decodeRecord(candidate.Meta[recordKey])
	if err != nil {
		return errNoRecord
	}
	node.Addr, node.Port = candidate.Addr.Addr().AsSlice(), candidate.Addr.Port()
	if err := m.config.IPAllowed(node.Addr); err != nil {
		return err
	}
	if merge := m.config.Merge; merge != nil && m.roster.knows(candidate.ID) == nil {
		if err := merge.NotifyMerge([]*Node{node}); err != nil {
			return err
		}
	}
	return m.accepts(node)
}

// accepts asks the program about what a node says of itself.
func (m *Memberlist) accepts(node *Node) error {
	if m.config.Alive == nil {
		return nil
	}
	return m.config.Alive.NotifyAlive(node)
}
