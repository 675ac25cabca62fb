package api

import (
	"bytes"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	. "github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

// A member's metadata can be read as soon as the member is seen, whether the metadata fits into the
// packet with its record, has to be requested, or takes several frames.
func TestAMemberIsNotSeenWithoutItsMetadata(t *testing.T) {
	testsize.Slow(t)
	testsize.Medium(t)
	for _, tt := range []struct{ keys, size int }{{1, 1}, {1, 500}, {1, 20_000}, {40, 100}, {3, 50_000}} {
		t.Run(fmt.Sprintf("%dx%d", tt.keys, tt.size), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				v := newVirtual(t)
				meta := make(map[string][]byte)
				for i := range tt.keys {
					meta[fmt.Sprint("key", i)] = bytes.Repeat([]byte("x"), tt.size)
				}
				nodes := testsize.Pick(8, 8, 20)
				var joined, bare atomic.Int32
				for i := range nodes {
					n := v.start(i+1, func(c *Config) { c.Meta = meta; c.Zone = "a" })
					events := n.Events(t.Context())
					go func() {
						for e := range events {
							if e.Kind != Joined {
								continue
							}
							joined.Add(1)
							if len(n.MetaOf(e.Member.ID)) != tt.keys+1 { // and the zone
								bare.Add(1)
							}
						}
					}()
				}
				time.Sleep(time.Minute)
				if int(joined.Load()) != nodes*(nodes-1) || bare.Load() > 0 {
					t.Errorf("%d of %d members were seen without their metadata", bare.Load(), joined.Load())
				}
			})
		})
	}
}
