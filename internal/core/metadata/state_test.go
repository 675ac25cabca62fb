package metadata

import (
	"fmt"
	"strings"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// countingKeys counts verifications.
type countingKeys struct {
	effect.Keys
	count *int
}

func (k countingKeys) Verify(id member.NodeID, public *[wire.PublicKeySize]byte, message []byte, s *[wire.SignatureSize]byte) bool {
	*k.count++
	return k.Keys.Verify(id, public, message, s)
}

func (r *rig) countVerifications() *int {
	count := new(int)
	r.outlet.cfg.Keys = countingKeys{r.outlet.cfg.Keys, count}
	return count
}

// stateAbove returns the signature of a state with all entries above a version; nil if r has no signature.
func (r *rig) stateAbove(owner *rig, g wire.Generation, from wire.Version) *wire.State {
	signed := r.State(owner.id)
	if signed == nil {
		return nil
	}
	s := *signed
	if d, any := r.delta(owner, g, from, wire.FrameMax); any {
		s.Delta = *d
	}
	return &s
}

// hide takes a key out of a message, unless it is the last one.
func hide(s *wire.State, key string) {
	var kept []byte
	for e := (wire.Entry{}); s.Next(&e); {
		if string(e.Key) != key || e.Version == s.To {
			kept = e.Append(kept)
		}
	}
	s.SetEntries(kept)
}

// repair has r ask for a missing signature, and for all entries if that does not fit.
func (r *rig) repair(from, owner *rig) {
	r.Helper()
	g, v := r.Wanted(owner.id)
	if r.Unsigned(owner.id) && r.OnState(&owner.public, from.stateAbove(owner, g, v)) == Incomplete {
		r.wantOutcome(r.OnState(&owner.public, from.stateAbove(owner, g, 0)), Applied)
	}
	if r.Unsigned(owner.id) {
		r.Fatal("the signature is still missing")
	}
}

// loaded returns an owner with small and large values, of which some were replaced or deleted.
func loaded(t *testing.T) *rig {
	a := newRig(t, 1)
	for i := range 70 {
		a.put(fmt.Sprint("k", i%60), strings.Repeat("v", 10*i))
	}
	a.del("k30")
	a.put("last", "v")
	return a
}

func TestARelayHasTheSignatureAfterSingleWrites(t *testing.T) {
	a, relay, c := loaded(t), newRig(t, 2), newRig(t, 3)
	relayed, last := relay.countVerifications(), c.countVerifications()
	relay.wantOutcome(relay.OnState(&a.public, a.stateAbove(a, 0, 0)), Applied)
	for _, write := range []func(){func() { a.put("k59", "small") }, func() { a.del("k7") }, func() { a.put("new", "v") }} {
		a.out.Reset()
		write()
		relay.wantOutcome(relay.OnBroadcast(&a.public, a.rumors()[0].(*wire.MetaWrite)), Applied)
		relay.wantOutcome(relay.OnState(&a.public, a.State(a.id)), Known)
	}
	c.wantOutcome(c.OnState(&a.public, relay.stateAbove(a, 0, 0)), Applied)
	c.wantOutcome(c.OnState(&a.public, a.stateAbove(a, 0, 0)), Known)
	c.wantHeld(a, a.held(a))
	if *relayed != 1+3 || *last != 1 || c.Unsigned(a.id) {
		t.Errorf("%d verifications at the relay, want 4; %d behind it, want 1", *relayed, *last)
	}

	old := newRig(t, 4) // of release 0.4, which verifies each entry
	old.pull(c, a, 1000)
	old.wantHeld(a, a.held(a))
}

func TestAStateCoversEachByteOfItsEntries(t *testing.T) {
	a := newRig(t, 1)
	a.writes("1", "2", "3")
	whole := a.stateAbove(a, 0, 0).AppendBody(nil)
	for i := wire.SignatureSize; i < len(whole); i++ {
		changed := append([]byte(nil), whole...)
		changed[i] ^= 1
		var s wire.State
		b := newRig(t, 2)
		if s.Decode(changed) == nil && b.OnState(&a.public, &s) == Applied {
			t.Errorf("byte %d was changed: %s", i, s.Describe())
		}
	}
}

func TestEntriesThatWereLeftOutAreNoticedAndFetched(t *testing.T) {
	for _, key := range []string{"k0", "k20", "k30"} {
		a, b := loaded(t), newRig(t, 2)
		s := a.stateAbove(a, 0, 0)
		hide(s, key)
		b.wantOutcome(b.OnState(&a.public, s), Applied)
		if !b.Unsigned(a.id) || b.State(a.id) != nil {
			t.Fatalf("%s: the state counts as signed", key)
		}
		a.out.Reset()
		a.put("later", "v")
		b.wantOutcome(b.OnBroadcast(&a.public, a.rumors()[0].(*wire.MetaWrite)), Applied)
		b.wantOutcome(b.OnState(&a.public, a.State(a.id)), Incomplete)
		b.repair(a, a)
		b.wantHeld(a, a.held(a))
	}
}

func TestAHiddenWriteReplacesTheOlderValue(t *testing.T) {
	a, b := newRig(t, 1), newRig(t, 2)
	a.writes("passing", "1")
	b.wantOutcome(b.OnState(&a.public, a.stateAbove(a, 0, 0)), Applied)
	g, v := b.Wanted(a.id)
	a.writes("critical", "2")
	s := a.stateAbove(a, g, v)
	hide(s, "k0")
	b.wantOutcome(b.OnState(&a.public, s), Applied)
	b.out.Reset()
	b.repair(a, a)
	if got := b.news(); got != "k0=critical" {
		t.Errorf("news %q", got)
	}
}

// A complete replica keeps the signature of a single write unverified. That vouches for nothing.
func TestAWrongSignatureOnlyCostsTheNextReceiverTime(t *testing.T) {
	a, relay, c := loaded(t), newRig(t, 2), newRig(t, 3)
	relay.OnState(&a.public, a.stateAbove(a, 0, 0))
	g, v := relay.Wanted(a.id)
	a.put("k", "v")
	s := a.stateAbove(a, g, v)
	s.Signature[0]++
	relay.wantOutcome(relay.OnState(&a.public, s), Applied)
	c.wantOutcome(c.OnState(&a.public, relay.stateAbove(a, 0, 0)), Applied)
	c.wantHeld(a, a.held(a))
	c.wantOutcome(c.OnState(&a.public, relay.State(a.id)), Incomplete)
	c.wantOutcome(c.OnState(&a.public, relay.stateAbove(a, g, 0)), Known) // so the asking ends
	c.repair(a, a)
}
