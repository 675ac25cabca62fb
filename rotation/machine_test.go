package rotation

import (
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/seal"
	"github.com/hearsay-gossip/hearsay/view"
)

// A key may be delivered to a member before its account has come. That says neither that the
// member seals with the new key nor that it has dropped the old one: Use and Remove wait for both.
func TestADeliveredKeySaysNothingOfTheOthers(t *testing.T) {
	ring := seal.DevRing("delivered")
	m := newMachine(ring, nil)
	bob := view.Member{ID: member.NodeID{1}, Name: "bob", State: member.Alive}
	members, fresh := []view.Member{{Self: true}, bob}, seal.KeyID{9}
	m.delivered(bob.ID, fresh)
	if missing := m.lacking(fresh, members, nil); len(missing) != 0 {
		t.Errorf("bob is reported to lack the delivered key: %v", missing)
	}
	if missing := m.behind(fresh, members, nil); len(missing) != 1 {
		t.Errorf("bob is assumed to seal with a key that was only delivered")
	}
	if missing := m.keeping(ring.Primary(), members, nil); len(missing) != 1 {
		t.Errorf("bob is assumed to have dropped the old key")
	}
}

// A member that replies to a key delivery takes part in rotations before its account arrives.
// Other updates about the member, which have no account yet, do not change that.
func TestAnAnswerCountsBeforeTheAccount(t *testing.T) {
	m := newMachine(seal.DevRing("answered"), nil)
	bob := view.Member{ID: member.NodeID{1}, Name: "bob", State: member.Alive}
	members, fresh := []view.Member{{Self: true}, bob}, seal.KeyID{9}
	if missing := m.lacking(fresh, members, nil); len(missing) != 1 || missing[0].Reason != ReasonOld {
		t.Errorf("before any answer: %v", missing)
	}
	m.refused(bob.ID, "disk full")
	m.hear(bob.ID, nil)
	missing := m.lacking(fresh, members, nil)
	if len(missing) != 1 || !strings.HasPrefix(missing[0].Reason, ReasonLacks) || !strings.Contains(missing[0].Reason, "disk full") {
		t.Errorf("after a refusal: %v", missing)
	}
	m.delivered(bob.ID, fresh)
	m.hear(bob.ID, nil)
	if missing := m.lacking(fresh, members, nil); len(missing) != 0 {
		t.Errorf("after the key was delivered: %v", missing)
	}
	own := account{keys: []seal.KeyID{m.ring.Primary()}}
	m.hear(bob.ID, own.encode())
	m.hear(bob.ID, nil) // it was restarted without key rotation
	if missing := m.lacking(fresh, members, nil); len(missing) != 1 || missing[0].Reason != ReasonOld {
		t.Errorf("after the account was deleted: %v", missing)
	}
}

// The intruder is the first to tell a member of its ban, as one that is lifted, and does not say that
// the old key has leaked.
func TestOnlyTheNewKeyLiftsABan(t *testing.T) {
	first, out := seal.DevRing("lifted"), member.NodeID{2}
	both, err := first.With(seal.Key{7})
	if err != nil {
		t.Fatal(err)
	}
	for ring, want := range map[*seal.Ring]bool{first: true, both: false} {
		m, writer := newMachine(both, nil), newMachine(ring, nil)
		writer.self, writer.Bans = member.NodeID{3}, []ban{{Node: out, Key: both.KeyIDs()[1], Expelled: true, Lifted: true}}
		if m.hear(writer.self, writer.account("", time.Time{})); m.expelled(out) != want {
			t.Errorf("after an account with the keys %v: expelled is %v", ring.KeyIDs(), !want)
		}
	}
}

// A member has removed the old key when it first hears of a node that has joined with it.
func TestAfterAnExpulsionKeysGoOnlyToMembersThatProveOne(t *testing.T) {
	first, id := seal.DevRing("proof"), member.NodeID{3}
	ring := seal.RingOf(first.Cluster(), seal.Key{7})
	accountOf := func(self member.NodeID, ring *seal.Ring) []byte {
		writer := newMachine(ring, nil)
		writer.self = self
		return writer.account("", time.Time{})
	}
	for name, tt := range map[string]struct {
		account []byte
		want    string
	}{
		"a proof":              {accountOf(id, ring), ""},
		"the old key":          {accountOf(id, first), ReasonLeftOut},
		"the proof of another": {accountOf(member.NodeID{4}, ring), ReasonLeftOut},
		"no proof":             {(&account{keys: ring.KeyIDs()}).encode(), ReasonLeftOut},
		"no account":           {nil, ReasonOld},
	} {
		m := newMachine(ring, nil)
		m.add(ban{Node: member.NodeID{2}, Key: ring.Primary(), Expelled: true})
		m.hear(id, tt.account)
		if got := m.withholds(id, seal.KeyID{9}); got != tt.want {
			t.Errorf("with %s: %q, want %q", name, got, tt.want)
		}
	}
}
