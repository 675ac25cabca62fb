package tokens

import (
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/agent/acl"
)

func TestARevocationExpiresOnlyIfAllMembersHaveConfirmedIt(t *testing.T) {
	for _, cut := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			var isCut atomic.Bool
			s := cluster(t, 3, &isCut)[1]
			_, err := s.CreateToken(t.Context(), &acl.Token{Accessor: accessor, Hash: acl.HashOf(secret), Expires: time.Now().Add(time.Hour)})
			check(t, err)
			isCut.Store(cut) // no member is suspected yet
			_, err = s.Revoke(t.Context(), acl.TokenKey, accessor, false)
			check(t, err)
			f, _ := s.facts.Get(acl.RevokedKey + accessor)
			if f.Expires.IsZero() != cut || acl.ReadRevocation(f.Value).Secret != acl.HashOf(secret) {
				t.Errorf("partition %t: the revocation %q expires at %v", cut, f.Value, f.Expires)
			}
		})
	}
}

func TestATokenThatArrivesAfterTheRevocationOfItsSecretStaysRevoked(t *testing.T) {
	for _, madeBefore := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			s, hash := cluster(t, 1, new(atomic.Bool))[0], acl.HashOf(secret)
			go s.Run(t.Context())
			_, err := s.CreateToken(t.Context(), &acl.Token{Accessor: accessor, Hash: hash, Expires: time.Now().Add(time.Minute)})
			check(t, err)
			created := time.Now().UnixMilli()
			_, err = s.Revoke(t.Context(), acl.TokenKey, accessor, false)
			check(t, err)
			if !madeBefore {
				created = time.Now().UnixMilli() + 1
			}
			_, err = s.facts.Put(t.Context(), acl.TokenKey+NewID(), fmt.Sprintf(`{"hash":"%x","created":%d,"changed":%[2]d}`, hash[:], created))
			check(t, err)
			time.Sleep(time.Hour)
			_, err = s.facts.Delete(t.Context(), acl.RevokedKey+accessor) // as its expiry does a day later
			check(t, err)
			if _, err := s.Resolve(secret); errors.Is(err, acl.ErrNotFound) != madeBefore {
				t.Errorf("made before the revocation %t: %v", madeBefore, err)
			}
		})
	}
}
