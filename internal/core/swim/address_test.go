package swim

import (
	"net/netip"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// A node announces a new address in a new incarnation of the same epoch. For members
// that suspect it because it was silent, this is also a refutation.
func TestANewAddressIsANewIncarnation(t *testing.T) {
	r := newRig(t, 3)
	other := []netip.AddrPort{netip.MustParseAddrPort("10.9.9.9:7946")}
	r.SetAddrs(other)
	var rec wire.Record
	if len(r.out.Rumors) != 1 || rec.Decode([]byte(r.table.self.SignedRecord)) != nil {
		t.Fatalf("%d rumors, want the record", len(r.out.Rumors))
	}
	if rec.Addrs[0] != other[0] || rec.Claim != claim(member.Alive, 1, 1) {
		t.Errorf("the record says %s", rec.Describe())
	}
	if len(r.out.Events) != 1 || r.out.Events[0].Kind != effect.MemberUpdated || r.out.Events[0].ID != r.table.self.ID() {
		t.Errorf("events are %v", r.out.Events)
	}
	r.clear()
	r.SetAddrs([]netip.AddrPort{other[0]})
	if len(r.out.Rumors)+len(r.out.Events) != 0 {
		t.Error("an unchanged address was announced again")
	}
	r.Leave(r.now)
	r.clear()
	r.SetAddrs([]netip.AddrPort{newPerson(0).addr})
	if len(r.out.Rumors) != 0 {
		t.Error("a leaving node announced a new address")
	}
}
