package seal

import (
	"hash/maphash"
	"net/netip"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

// Rate limits for unknown sessions, per second. They follow from measured costs: 2 microseconds to
// derive a key and refuse a forgery, and 57 to verify a claim.
const (
	// sourceRate bounds new sessions from one address. A host of 500 nodes
	// restarting at once is served within a second.
	sourceRate = 500
	// derivationRate bounds new sessions in all: 40 ms of each second. Sessions heard before
	// have a budget of that size for themselves.
	derivationRate = 20_000
	// verifyRate bounds signatures in all: 114 ms of each second.
	verifyRate = 2_000
	// tellRate bounds how often nodes that send from an earlier epoch are told so. Further
	// packets of theirs are refused as replays.
	tellRate = 20
	// wantedRate bounds the requests for claims that we send. After a restart this node
	// needs a claim from each peer: 1,000 peers take five seconds.
	wantedRate = 200
)

// pacer is a token bucket of one second's worth, kept as the time at which it
// would be full again (GCRA, ITU-T I.371).
type pacer struct{ full member.Time }

// allow takes one token at a rate per second, unless the bucket is empty.
func (p *pacer) allow(now member.Time, rate int64) bool {
	step := time.Second / time.Duration(rate)
	switch debt := p.full.Sub(now); {
	case debt > time.Second: // never used, on a clock that began below zero
		p.full = now
	case debt > time.Second-step:
		return false
	}
	p.full = max(p.full, now).Add(step)
	return true
}

// sourceSlots is how many pacers all addresses share. Two addresses that meet
// in a slot share its budget; 512 slots take 4 KiB.
const sourceSlots = 512

// sources bounds what each source address may cost. An address is found by a keyed hash. So
// an attacker who invents addresses uses no memory, and cannot choose an address that shares
// a pacer with a given one.
//
// The slots are allocated only when all addresses together exceed the budget of one address, which
// is rare. They are freed after a second without a new session.
type sources struct {
	all   pacer
	seed  maphash.Seed
	slots *[sourceSlots]pacer
	last  member.Time // when the slots were used
}

// allow takes one token of the address's budget. IPv6 is counted by its /64,
// within which one host can have any address.
func (s *sources) allow(now member.Time, from netip.Addr) bool {
	if s.slots != nil && now.Sub(s.last) >= time.Second { // all budgets are whole again
		*s = sources{}
	}
	if s.slots == nil && s.all.allow(now, sourceRate) {
		return true
	}
	first := s.slots == nil
	if first {
		s.seed, s.slots = maphash.MakeSeed(), new([sourceSlots]pacer)
	}
	s.last = now
	raw := from.As16()
	text := raw[:]
	if from.Is6() && !from.Is4In6() {
		text = raw[:8]
	}
	slot := &s.slots[maphash.Bytes(s.seed, text)%sourceSlots]
	if first { // this address has most likely used up the shared budget
		*slot = s.all
	}
	return slot.allow(now, sourceRate)
}
