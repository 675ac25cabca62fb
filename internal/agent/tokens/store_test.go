package tokens

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/agent/acl"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/seal"
	"github.com/hearsay-gossip/hearsay/transport/mem"
)

const secret, accessor = "6f1c0d52-7a55-4b1e-9c3d-2e8f4a6b7c90", "0b9e7d21-3c44-4f5a-8d6e-1a2b3c4d5e6f"

// cluster returns the stores of some agents, each with a key of its own. They do not run yet. While isCut is set, the first is cut off.
func cluster(t *testing.T, size int, isCut *atomic.Bool) (stores []*Store) {
	t.Helper()
	first, log := netip.MustParseAddrPort("10.0.0.1:7946"), slog.New(slog.DiscardHandler)
	network := mem.NewNetwork(mem.Options{Cut: func(a, b netip.AddrPort) bool {
		return isCut.Load() && (a.Addr() == first.Addr()) != (b.Addr() == first.Addr())
	}})
	for i := range size {
		transport, err := network.Listen(netip.MustParseAddrPort(fmt.Sprintf("10.0.0.%d:7946", i+1)))
		check(t, err)
		n, err := hearsay.Start(t.Context(), hearsay.Config{Name: fmt.Sprint("n", i), Ring: seal.DevRing("test"), Logger: log, Transport: transport, Seeds: []string{"10.0.0.1"}})
		check(t, err)
		t.Cleanup(func() { _ = n.Close() })
		check(t, n.Meta().Set(t.Context(), ModeKey, []byte(Enforce)))
		stores = append(stores, New(Config{
			Node: n, Mode: Enforce, Logger: log, Loaded: func() error { return nil }, Save: func(context.Context) error { return nil },
			SecretsKey: NewID(),
		}))
	}
	time.Sleep(5 * time.Second)
	return stores
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestADeletionReachesATokenThatOnlyDeadAgentsHave(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var isCut atomic.Bool
		stores := cluster(t, 3, &isCut)
		for _, s := range stores {
			go s.Run(t.Context())
		}
		synctest.Wait()
		minority, majority := stores[0], stores[1]
		if _, err := majority.Revoke(t.Context(), acl.TokenKey, accessor, false); !errors.Is(err, acl.ErrNotFound) {
			t.Fatalf("while all agents answer: %v", err)
		}
		isCut.Store(true)
		_, err := minority.CreateToken(t.Context(), &acl.Token{Accessor: accessor, Hash: acl.HashOf(secret)})
		check(t, err)
		time.Sleep(2 * time.Minute)
		if receipt, err := majority.Revoke(t.Context(), acl.TokenKey, accessor, false); err != nil || len(receipt.Problems) == 0 {
			t.Errorf("in the partition: %v, %v", receipt, err)
		}
		isCut.Store(false)
		time.Sleep(3 * time.Minute)
		for i, s := range stores {
			if _, err := s.Resolve(secret); !errors.Is(err, acl.ErrNotFound) {
				t.Errorf("after the partition, at agent %d: %v", i, err)
			}
		}
	})
}

func TestASecretFollowsItsTokenToOtherDatacenters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		primary, secondary := cluster(t, 1, new(atomic.Bool))[0], cluster(t, 1, new(atomic.Bool))[0]
		copyAll := func() (keys []string) {
			c := copier{Store: secondary, buckets: *primary.feed.of(primary.facts.Snapshot())}
			puts, deletes := c.differences()
			check(t, c.apply(ctx, puts, deletes))
			for f := range secondary.facts.All() {
				keys = append(keys, f.Key)
			}
			return keys
		}
		global, local := acl.Token{Accessor: accessor, Hash: acl.HashOf(secret), Secret: secret}, NewID()
		for _, token := range []*acl.Token{&global, {Accessor: NewID(), Hash: acl.HashOf(local), Secret: local, Local: true}} {
			_, err := primary.CreateToken(ctx, token)
			check(t, err)
		}
		if keys := copyAll(); !slices.Equal(keys, []string{acl.SecretKey + accessor, acl.TokenKey + accessor}) {
			t.Errorf("copied: %v", keys)
		}
		_, err := secondary.KeepSecrets(ctx, secret)
		check(t, err)
		copyAll()
		if got := secondary.SecretOf(&global); got != secret {
			t.Error("a copy has replaced the secret that the secondary can read")
		}
		_, err = primary.facts.Delete(ctx, acl.TokenKey+accessor) // as a restore does
		check(t, err)
		if keys := copyAll(); len(keys) > 0 {
			t.Errorf("left without the token: %v", keys)
		}
	})
}

// Neither store runs, as if its goroutine were late.
func TestAnAnsweredWriteIsInEffectAtTheNextAgent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		stores := cluster(t, 2, new(atomic.Bool))
		here, there := stores[0], stores[1]
		if _, err := there.Resolve(secret); !errors.Is(err, acl.ErrNotFound) {
			t.Fatalf("before the write: %v", err)
		}
		if receipt, err := here.CreateToken(t.Context(), &acl.Token{Accessor: accessor, Hash: acl.HashOf(secret)}); err != nil || len(receipt.Problems) > 0 {
			t.Fatal(receipt, err)
		}
		if _, err := there.Resolve(secret); err != nil {
			t.Errorf("a new token: %v", err)
		}
		if receipt, err := here.Revoke(t.Context(), acl.TokenKey, accessor, false); err != nil || len(receipt.Problems) > 0 {
			t.Fatal(receipt, err)
		}
		if _, err := there.Resolve(secret); !errors.Is(err, acl.ErrNotFound) {
			t.Errorf("a revoked token: %v", err)
		}
	})
}

func TestARevocationEndsASecretThatSeveralAgentsHaveTakenAtOnce(t *testing.T) {
	for name, heals := range map[string]bool{"the other token is known": true, "the other token arrives later": false} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var isCut atomic.Bool
				stores := cluster(t, 3, &isCut)
				create := func(s *Store, accessor string) {
					t.Helper()
					_, err := s.CreateToken(t.Context(), &acl.Token{Accessor: accessor, Hash: acl.HashOf(secret)})
					check(t, err)
				}
				expect := func(when, want string) {
					t.Helper()
					for i, s := range stores {
						listed, err := Read(s, func(d *acl.Directory) (int, error) { return len(d.Tokens(s.Now())) - 1, nil })
						check(t, err)
						if grant, _ := s.Resolve(secret); grant.Accessor != want || (listed > 0) != (want != "") {
							t.Errorf("%s, agent %d takes the secret for %q, and lists %d tokens", when, i, grant.Accessor, listed)
						}
					}
				}
				twin := NewID()
				isCut.Store(true)
				create(stores[0], twin)
				create(stores[1], accessor)
				isCut.Store(!heals)
				time.Sleep(time.Minute)
				_, err := stores[1].Revoke(t.Context(), acl.TokenKey, accessor, false)
				check(t, err)
				if _, marked := stores[1].facts.Get(acl.RevokedKey + twin); marked != heals {
					t.Errorf("the other token has a revocation of its own: %t", marked)
				}
				isCut.Store(false)
				time.Sleep(3 * time.Minute)
				expect("after the revocation", "")

				again := NewID()
				create(stores[2], again)
				expect("after the secret was given to a new token", again)
			})
		})
	}
}

func TestASecretCanBeUsedAgainInTheMomentOfItsRevocation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := cluster(t, 1, new(atomic.Bool))[0]
		for range 3 {
			id := NewID()
			_, err := s.CreateToken(t.Context(), &acl.Token{Accessor: id, Hash: acl.HashOf(secret)})
			check(t, err)
			_, err = s.Resolve(secret)
			check(t, err)
			_, err = s.Revoke(t.Context(), acl.TokenKey, id, false)
			check(t, err)
		}
	})
}

func TestARevokedSecretStaysRevokedWhenTheRevokedTokenWouldHaveExpired(t *testing.T) {
	testsize.Large(t) // two nodes run for more than a day
	synctest.Test(t, func(t *testing.T) {
		var isCut atomic.Bool
		stores := cluster(t, 2, &isCut)
		isCut.Store(true)
		_, err := stores[0].CreateToken(t.Context(), &acl.Token{Accessor: NewID(), Hash: acl.HashOf(secret)})
		check(t, err)
		_, err = stores[1].CreateToken(t.Context(), &acl.Token{Accessor: accessor, Hash: acl.HashOf(secret), Expires: time.Now().Add(time.Hour)})
		check(t, err)
		time.Sleep(time.Minute)
		_, err = stores[1].Revoke(t.Context(), acl.TokenKey, accessor, false)
		check(t, err)
		isCut.Store(false)
		for _, pause := range []time.Duration{3 * time.Minute, revokedSlack + 2*time.Hour} {
			time.Sleep(pause)
			if grant, err := stores[1].Resolve(secret); !errors.Is(err, acl.ErrNotFound) {
				t.Errorf("after %v the secret is that of %q: %v", pause, grant.Accessor, err)
			}
		}
	})
}

func TestTheRevocationOfALocalTokenSparesThoseOfOtherDatacenters(t *testing.T) {
	for _, c := range []struct{ local, globalArrives, works bool }{{true, false, true}, {true, true, false}, {false, false, false}} {
		synctest.Test(t, func(t *testing.T) {
			primary, secondary, hash := cluster(t, 1, new(atomic.Bool))[0], acl.NewDirectory(), acl.HashOf(secret)
			twin := func(local bool) string { return fmt.Sprintf(`{"hash":"%x","created":1,"local":%t}`, hash[:], local) }
			_, err := secondary.Set(acl.TokenKey+NewID(), twin(true))
			check(t, err)
			_, err = primary.CreateToken(t.Context(), &acl.Token{Accessor: accessor, Hash: hash, Local: c.local})
			check(t, err)
			_, err = primary.Revoke(t.Context(), acl.TokenKey, accessor, false)
			check(t, err)
			if c.globalArrives {
				_, err = primary.facts.Put(t.Context(), acl.TokenKey+NewID(), twin(false))
				check(t, err)
			}
			for _, b := range primary.feed.of(primary.facts.Snapshot()) {
				for _, r := range b.Records {
					_, err = secondary.Set(r.Key, r.Value)
					check(t, err)
				}
			}
			if _, err := secondary.Resolve(hash, acl.Place{}, time.Now()); (err == nil) != c.works {
				t.Errorf("%+v: in the other datacenter: %v", c, err)
			}
		})
	}
}

func TestAManagementTokenCanBeRemoved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := cluster(t, 1, new(atomic.Bool))[0]
		s.SetManagement(secret)
		s.SetManagement("")
		if _, err := s.Resolve(secret); !errors.Is(err, acl.ErrNotFound) {
			t.Errorf("got %v, want ErrNotFound", err)
		}
	})
}

func TestARevocationExpiresOnlyIfItsTokenDoes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := cluster(t, 1, new(atomic.Bool))[0]
		for _, expires := range []time.Time{{}, time.Now().Add(time.Hour)} {
			id := NewID()
			_, err := s.CreateToken(t.Context(), &acl.Token{Accessor: id, Hash: acl.HashOf(NewID()), Expires: expires})
			check(t, err)
			_, err = s.Revoke(t.Context(), acl.TokenKey, id, false)
			check(t, err)
			if f, found := s.facts.Get(acl.RevokedKey + id); !found || f.Expires.IsZero() != expires.IsZero() {
				t.Errorf("the token expires at %v, and its revocation is %+v", expires, f)
			}
		}
	})
}
