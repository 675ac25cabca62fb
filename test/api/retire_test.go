package api

import (
	"net/netip"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/transport/mem"
)

func TestALoneNodeDoesNotExpectARetiredMemberAfterItsNextRestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v, dir := newVirtual(t), t.TempDir()
		n, second, third := v.start(1, onDisk(dir)), v.start(2), v.start(3)
		time.Sleep(10 * time.Second)
		mustSucceed(t, n.Close(), second.Close(), third.Close())
		v.network = mem.NewNetwork(mem.Options{Ignore: func(_, _ netip.AddrPort) bool { return true }}) // the others have no power
		n = v.start(1, onDisk(dir), withoutSeeds)
		time.Sleep(5 * time.Second)
		mustSucceed(t, n.Retire(t.Context(), second.Self().Name))
		time.Sleep(5 * time.Second)
		dir = crashed(t, dir)
		mustSucceed(t, n.Close())
		n = v.start(1, onDisk(dir), withoutSeeds)
		time.Sleep(5 * time.Second)
		if unmet := n.Freshness().Unmet; !slices.Equal(unmet, []member.Name{member.Name(third.Self().Name)}) {
			t.Errorf("it expects %q", unmet)
		}
	})
}
