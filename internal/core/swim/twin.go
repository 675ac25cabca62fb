package swim

import (
	"net/netip"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// twin handles conflicts with another process of this node: an earlier one whose epoch is higher,
// since the clock was wrong, or one that runs with a copy of its key. The others listen to the one
// with the higher epoch, so this node moves to an epoch above that. If the other process is alive,
// it does the same: they take turns, and the pause between two turns grows.
type twin struct {
	cfg    *Config
	table  *table
	signer *signer
	drops  *drops

	claim member.Claim   // the claim of the other process, which this one must outrank; epoch 0: none
	addr  netip.AddrPort // the address of the other process, if that is known
	next  member.Time    // earliest time of this node's next turn
	pause time.Duration  // between the last turn and the next
}

const (
	// turnMin and turnMax bound the pause between two turns. Each turn makes all members pass on a
	// new record. Writes that a process makes during the other's turn have to wait for its own
	// turn.
	turnMin = time.Second
	turnMax = 16 * time.Second
	// turnCalm is the time without a conflict after which the pause is reset, so that this node
	// takes its next turn at once.
	turnCalm = 2 * time.Minute

	// outrankMax bounds how far above the other epoch a node goes. Two processes that outrank the
	// same epoch choose the same new one once in 1,024 times, and notice it.
	outrankMax = 1024
)

// onOwnRecord handles a record of this node that this process did not sign: a later one, or a
// different one with the same epoch and incarnation.
func (t *twin) onOwnRecord(now member.Time, rec *wire.Record, body []byte) {
	same := rec.Claim.SameIncarnation(t.table.self.claim()) && rec.Anchor != t.cfg.Anchor
	if !same && !rec.Claim.Supersedes(t.table.self.claim()) {
		return
	}
	if !t.signer.verify(rec, body) {
		t.drops[DropSignature]++
		return
	}
	t.contend(now, rec.Claim, rec.Addrs[0])
}

// Outrank tells the machine that this node has used an epoch before that it does not remember:
// it moves to a later one.
func (m *Machine) Outrank(now member.Time, used member.Epoch) {
	if !m.leaving.active && used >= m.table.self.claim().Epoch {
		m.twin.contend(now, member.Claim{Epoch: used, State: member.Alive}, netip.AddrPort{})
	}
}

// contend takes the claim of another process, and outranks it now or when it is this node's turn.
func (t *twin) contend(now member.Time, claim member.Claim, addr netip.AddrPort) {
	if t.claim.Epoch == 0 { // the turn of the other process lasts for at least half a pause
		if now.Sub(t.next) > turnCalm {
			t.pause = 0
		}
		t.next = max(t.next, now.Add(t.pause/2))
	}
	if claim.Supersedes(t.claim) {
		t.claim = claim
	}
	if addr.IsValid() {
		t.addr = addr
	}
	t.tick(now)
}

// tick moves this node to an epoch above the twin's when it is its turn.
func (t *twin) tick(now member.Time) {
	if t.claim.Epoch == 0 || now < t.next {
		return
	}
	t.pause = min(max(2*t.pause, turnMin), turnMax)
	t.next = now.Add(t.pause)
	t.cfg.Out.Report(effect.Event{Kind: effect.SelfOutdated, ID: t.table.self.ID(), Claim: t.claim, Addr: t.addr})
	epoch := t.above(t.claim.Epoch)
	t.claim, t.addr = member.Claim{}, netip.AddrPort{}
	t.signer.publish(member.Claim{Epoch: epoch, State: t.table.self.state})
}

// deadline returns when tick has something to do.
func (t *twin) deadline() member.Time {
	if t.claim.Epoch == 0 {
		return member.Never
	}
	return t.next
}

// Muted reports whether the other members ignore this process, since another one with the same
// key has a later epoch. That ends when this one takes its next turn.
func (m *Machine) Muted() bool { return m.twin.claim.Epoch != 0 }

// above returns the epoch in which this process outranks another.
func (t *twin) above(e member.Epoch) member.Epoch {
	return e + 1 + member.Epoch(wire.Start(t.cfg.Anchor, e)%outrankMax)
}
