package tokens

import (
	"context"
	"math/rand/v2"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/agent/acl"
	"github.com/hearsay-gossip/hearsay/internal/base/sleep"
)

// The revocation of a token that expires is removed after that expiry, or else short-lived tokens would fill the
// store. But another agent may have made a longer-lived token of the same secret, which has not arrived yet.
//
// If a member has not confirmed the revocation, that token may take any time to arrive, so the revocation is
// extended for good. Otherwise it arrives soon, and a sweep gives it a revocation of its own.

// sweepPause is the shortest pause between two sweeps, and half of the longest. It is far below revokedSlack, and
// so long that even in a large cluster one agent usually writes before the next looks.
const sweepPause = 10 * time.Minute

// extendWait bounds the second wait for the disk.
const extendWait = 2 * time.Second

// extend removes the expiry from the revocation of a token. It does not wait again for the members that have just been late.
func (s *Store) extend(ctx context.Context, accessor string) error {
	key := acl.RevokedKey + accessor
	f, _ := s.facts.Get(key)
	r := acl.ReadRevocation(f.Value)
	if f.Expires.IsZero() || r.Secret == (acl.Hash{}) {
		return nil
	}
	r.Extended = true
	if _, err := s.facts.Put(ctx, key, r.Record()); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, extendWait)
	defer cancel()
	return s.cfg.Save(ctx)
}

// sweep revokes the [acl.Directory.LateTokens] from time to time, until ctx ends.
func (s *Store) sweep(ctx context.Context) {
	for sleep.For(ctx, sweepPause+rand.N(sweepPause)) {
		if s.Ready() == nil {
			s.revokeLate(ctx)
		}
	}
}

func (s *Store) revokeLate(ctx context.Context) {
	s.writing.Lock()
	defer s.writing.Unlock()
	due := make(map[string]acl.Revocation)
	s.mu.RLock()
	for _, t := range s.directory.LateTokens() {
		due[t.Accessor] = acl.Revocation{Time: s.directory.RevokedUntil(t.Hash), Secret: t.Hash, Local: t.Local}
	}
	s.mu.RUnlock()
	for accessor, r := range due {
		_ = s.revoke(ctx, acl.TokenKey, accessor, r, 0) // if the token is left, the next sweep finds it again
	}
}
