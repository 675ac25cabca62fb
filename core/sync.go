package core

import (
	"encoding/binary"
	"time"

	"github.com/hearsay-gossip/hearsay/core/agreement"
	"github.com/hearsay-gossip/hearsay/core/congestion"
	"github.com/hearsay-gossip/hearsay/core/effect"
	"github.com/hearsay-gossip/hearsay/core/freshness"
	"github.com/hearsay-gossip/hearsay/core/internal/flow"
	"github.com/hearsay-gossip/hearsay/core/metadata"
	"github.com/hearsay-gossip/hearsay/core/rumor"
	"github.com/hearsay-gossip/hearsay/core/swim"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/wire"
)

// sync is anti-entropy (Demers 1987 section 1.3): two nodes compare what they know of members and
// metadata, and exchange the difference. Every ping and ack has the root, a hash of all that the
// sender knows. If the roots of two nodes differ, they exchange these messages, whose size
// depends on the difference and not on the size of the cluster:
//
//	A  digest   one hash for each bucket of members
//	B  entries  what B knows of the members in buckets that differ
//	A  records and deltas that B lacks, and wants for those that A lacks
//	B  records and deltas that A wants
//
// This file decides when a node begins. reconcile.go handles the messages, and reply.go writes
// long answers.
type sync struct {
	interval  time.Duration // minimum time between two exchanges that this node starts
	swim      *swim.Machine
	metadata  *metadata.Store
	rumors    *rumor.Queue
	out       *effect.Out
	admission *admission
	ledger    *freshness.Ledger
	control   *congestion.Control
	asked     func(Time) // is called when a digest has been added to a send

	root    wire.Root // as of the last step
	changed Time      // when the root last changed
	agreed  int       // how many contacts in a row had the same root
	last    Time      // when this node last began an exchange
	pass    uint32    // numbers the exchanges, for swim.Mark

	burst burst

	reply    *reply
	incoming *flow.Receiver
	owed     bool // a question was put off until the incoming transfer ends

	// Reused.
	hashes  []uint64
	encoded []byte // of bucket hashes or stamps
	digest  wire.Digest
	entries wire.Entries
	want    wire.Want
}

// burst is a number of exchanges in quick succession, which a node begins after it has joined.
// Others may have joined at the same moment, so that its contact did not know them yet.
type burst struct {
	left    int
	next    Time
	pause   time.Duration
	contact effect.Contact // the member through which this node joined; others may have joined there, too
}

const (
	burstCount   = 6
	burstContact = 4                      // how many of them are with the contact
	burstFirst   = 100 * time.Millisecond // the first pause; it doubles each time, up to 3.2 s

	// contactMax is the number of members up to which the contact is asked again. If a thousand
	// nodes join through one contact, they would delay each other.
	contactMax = 512
)

// hash returns the root: two nodes with the same root know the same.
func (s *sync) hash() wire.Root {
	return wire.Root(s.swim.Hash() ^ s.metadata.Hash() ^ s.admission.hash)
}

// noteRoot notes when the root of this node has changed.
func (s *sync) noteRoot(now Time) {
	if root := s.hash(); root != s.root {
		s.root, s.changed, s.agreed = root, now, 0
	}
}

// onRoot compares the root of a contact with that of this node. If they differ, and the root came
// with the answer to a ping, it may begin an exchange.
func (s *sync) onRoot(now Time, from Peer, root wire.Root, answered bool) {
	mine := s.hash()
	switch {
	case root == mine && mine == s.root:
		if s.agreed++; s.agreed >= agreement.Enough {
			s.swim.Agree(now)
		}
		if s.agreed == agreement.Enough {
			s.rumors.Forget(func(k effect.RumorKey) bool { return k.Kind.InRoot() })
		}
	case root != mine:
		s.agreed = 0
		if answered && s.due(now) {
			s.start(now, from)
		}
	}
}

// due reports whether a difference is worth an exchange now.
func (s *sync) due(now Time) bool {
	return now.Sub(s.last) >= s.stretch(s.interval) && s.rested(now) && agreement.Settled(now, s.changed, s.last, s.slowness())
}

// rested reports whether the network has room for another exchange.
func (s *sync) rested(now Time) bool { return now.Sub(s.last) >= s.control.Rest(now) }

// slowness returns the factor by which poor local health lengthens this node's waits. Probes use
// the same factor. If all members are busy, more exchanges would only add to the load.
func (s *sync) slowness() int { return s.swim.Health() + 1 }

// stretch returns wait multiplied by slowness.
func (s *sync) stretch(wait time.Duration) time.Duration {
	return wait * time.Duration(s.slowness())
}

// start opens an exchange with a member, unless a transfer is arriving.
func (s *sync) start(now Time, with Peer) {
	if !s.putOff(now) {
		s.sendDigest(now, with, false)
	}
}

// sendDigest opens an exchange. A peer answers only if a hash differs, so insist spoils one.
func (s *sync) sendDigest(now Time, with Peer, insist bool) {
	s.last, s.owed = now, false
	hashes := s.bucketHashes(bucketCount(s.swim.Len()))
	if insist {
		hashes[0]++
	}
	encoded := s.encoded[:0]
	for _, h := range hashes {
		encoded = binary.BigEndian.AppendUint64(encoded, h)
	}
	s.encoded = encoded
	s.digest.SetHashes(encoded)
	id, addr := with.ID, with.Addr
	if known, ok := s.swim.Addr(id); ok {
		addr = known // the address at which it listens, not the port from which it connected
	}
	s.swim.Comparing(now, id)
	s.out.Open(id, addr, with.Lane)
	s.out.Add(&s.digest)
	s.asked(now)
	s.out.Report(effect.Event{Kind: effect.SyncStarted, ID: id})
}

// startBurst begins the exchanges that follow a join. The first ones are with the contact, which
// learns of all nodes that join through it, and to which a stream is still open. The others are
// with random members.
func (s *sync) startBurst(now Time, contact member.NodeID) {
	addr, _ := s.swim.Addr(contact)
	s.burst.contact = effect.Contact{ID: contact, Addr: addr}
	s.burst.left, s.burst.pause = burstCount, burstFirst
	s.burst.next = now.Add(burstFirst)
}

// tick makes the next exchange of a burst, and looks after outgoing transfers.
func (s *sync) tick(now Time) {
	s.reply.tick(now)
	if s.burst.left == 0 || now < s.burst.next {
		return
	}
	s.burst.left--
	s.burst.pause *= 2
	s.burst.next = now.Add(s.stretch(s.burst.pause))
	if c := s.burst.contact; s.burst.left >= burstCount-burstContact && s.mayAskAgain(c) {
		s.start(now, Peer{ID: c.ID, Addr: c.Addr})
		return
	}
	if c, ok := s.swim.Anybody(); ok {
		s.start(now, Peer{ID: c.ID, Addr: c.Addr})
	}
}

// mayAskAgain reports whether the contact is likely to have time for another exchange.
func (s *sync) mayAskAgain(c effect.Contact) bool {
	return s.swim.Live() <= contactMax && s.swim.Health() == 0 && c.Addr.IsValid() && !s.swim.IsGone(c.ID)
}

// deadline returns when tick has something to do.
func (s *sync) deadline() Time {
	if s.burst.left == 0 {
		return s.reply.flow.Deadline()
	}
	return min(s.burst.next, s.reply.flow.Deadline())
}
