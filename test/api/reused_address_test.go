package api

import (
	"testing"
	"testing/synctest"
	"time"

	. "github.com/hearsay-gossip/hearsay"
)

// Both clusters have the same key, as all have that run without one.
func TestAStrangerAtTheAddressOfASuspectStaysInItsOwnCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVirtual(t)
		first := v.start(1)
		v.start(2)
		crashed := v.start(3)
		other := v.start(9, func(c *Config) { c.Seeds = nil })
		time.Sleep(10 * time.Second)
		closeNode(t, crashed)
		stranger := v.start(3, func(c *Config) {
			c.Name, c.Identity, c.Seeds = "stranger", identity(8), []string{addrOf(9).String()}
		})
		time.Sleep(time.Minute)
		if _, known := other.LookupID(stranger.Self().ID); !known {
			t.Error("the stranger has not joined its cluster")
		}
		if _, known := first.LookupID(stranger.Self().ID); known {
			t.Error("the clusters have merged")
		}
	})
}
