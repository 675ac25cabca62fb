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
	if err, answered := get(m.ctx, answer); answered {
		return err
	}
	return errShutdown
}

// ask checks a node against CIDRsAllowed and the alive delegate.
func (m *Memberlist) ask(candidate hearsay.Candidate) error {
	if m.refusesPlaintext() {
		return errPlain
	}
	node, err := decodeRecord(candidate.Meta[recordKey])
	if err != nil {
		return errNoRecord
	}
	node.locate(candidate.Addr)
	return m.refusal(node)
}

// refusesPlaintext reports whether hearsay's half must take no new members, since it runs in plaintext
// and the program has got a key.
func (m *Memberlist) refusesPlaintext() bool {
	return m.lateKey.Load() && m.config.GossipVerifyIncoming
}

// refusal returns why the program does not accept what a node says of itself, or nil.
func (m *Memberlist) refusal(node *Node) error {
	if alive := m.config.Alive; alive != nil {
		if err := alive.NotifyAlive(node); err != nil {
			return err
		}
	}
	return m.config.IPAllowed(node.Addr)
}

// accepts reports whether the program accepts what a node says of itself. If it does not, the member
// stays as it was.
func (m *Memberlist) accepts(node *Node) bool {
	err := m.refusal(node)
	if err != nil {
		m.warn("node refused", "node", node.Name, "addr", node.Address(), "err", err)
	}
	return err == nil
}
