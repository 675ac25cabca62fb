package driver

import (
	"reflect"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

// If they did, a full table would drop the sessions of live members as readily as those of forgotten ones.
func TestTheSessionsOfAForgottenMemberNoLongerCount(t *testing.T) {
	testsize.Medium(t)
	synctest.Test(t, func(t *testing.T) {
		a, b, _ := startTwo(t)
		members := func() int64 { // package seal has no other use for an accessor
			synctest.Wait()
			return reflect.ValueOf(a.Box).Elem().FieldByName("peers").FieldByName("members").Int()
		}
		time.Sleep(time.Second)
		if got := members(); got != 1 {
			t.Fatalf("the sessions of %d members count, want 1", got)
		}
		if _, _, err := b.Leave(t.Context()); err != nil {
			t.Fatal(err)
		}
		if err := b.Close(); err != nil {
			t.Fatal(err)
		}
		time.Sleep(core.LAN().LeftRetention + time.Hour)
		if got := members(); got != 0 {
			t.Errorf("the sessions of %d forgotten members count", got)
		}
	})
}
