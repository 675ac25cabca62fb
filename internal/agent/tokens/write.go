package tokens

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/agent/acl"
	"github.com/hearsay-gossip/hearsay/internal/agent/records"
)

// revokedSlack is how long the revocation of a token outlasts the token's expiry. It covers members
// with a wrong clock.
const revokedSlack = 24 * time.Hour

// NewID returns a random UUID, for an ID or a secret.
func NewID() string {
	var b [16]byte
	_, _ = rand.Read(b[:]) // never fails
	return acl.UUID(b)
}

// Receipt has the warnings about a write that was made.
type Receipt struct{ Problems []string }

// CreatePolicy stores a new policy, and fills in its ID and indexes. Errors of this and the other
// writes: those of package acl, [ErrLoading], and those of a write of shared facts.
func (s *Store) CreatePolicy(ctx context.Context, p *acl.Policy) (Receipt, error) {
	p.ID = NewID()
	return s.putPolicy(ctx, p, func(*acl.Directory) error { return nil })
}

// UpdatePolicy replaces the policy with the ID of p.
func (s *Store) UpdatePolicy(ctx context.Context, p *acl.Policy) (Receipt, error) {
	return s.putPolicy(ctx, p, func(d *acl.Directory) error {
		old, found := d.Policy(p.ID)
		if !found {
			return acl.ErrNotFound
		}
		p.Created, p.Changed = old.Created, max(p.Changed, old.Changed+1)
		return nil
	})
}

func (s *Store) putPolicy(ctx context.Context, p *acl.Policy, prepare func(*acl.Directory) error) (Receipt, error) {
	var warnings []string
	receipt, err := s.put(ctx, acl.PolicyKey+p.ID, func(d *acl.Directory, now time.Time) (record string, _ time.Duration, err error) {
		p.Created, p.Changed = uint64(now.UnixMilli()), uint64(now.UnixMilli())
		if err = prepare(d); err == nil {
			record, warnings, err = d.AdmitPolicy(p)
		}
		return record, 0, err
	})
	receipt.Problems = append(warnings, receipt.Problems...)
	return receipt, err
}

// CreateToken stores a new token, and fills in its indexes.
func (s *Store) CreateToken(ctx context.Context, t *acl.Token) (Receipt, error) {
	return s.putToken(ctx, t, func(d *acl.Directory, now time.Time) error {
		if _, found := d.Token(d.Spelled(t.Accessor), now); found {
			return fmt.Errorf("%w: AccessorID is already in use", acl.ErrInvalid)
		}
		return nil
	})
}

// UpdateToken replaces the description and the policies of the token with the accessor of t. The
// hash, Local and the expiry of t must be zero or those of that token; it fills them in.
func (s *Store) UpdateToken(ctx context.Context, t *acl.Token) (Receipt, error) {
	return s.putToken(ctx, t, func(d *acl.Directory, now time.Time) error {
		old, found := d.Token(t.Accessor, now)
		switch {
		case !found:
			return acl.ErrNotFound
		case t.Hash != acl.Hash{} && t.Hash != old.Hash:
			return fmt.Errorf("%w: SecretID cannot be changed", acl.ErrInvalid)
		case t.Local && !old.Local:
			return fmt.Errorf("%w: Local cannot be changed", acl.ErrInvalid)
		case !t.Expires.IsZero() && !t.Expires.Equal(old.Expires):
			return fmt.Errorf("%w: ExpirationTime cannot be changed", acl.ErrInvalid)
		}
		t.Hash, t.Local, t.Expires, t.Created, t.Changed = old.Hash, old.Local, old.Expires, old.Created, max(t.Changed, old.Changed+1)
		return nil
	})
}

func (s *Store) putToken(ctx context.Context, t *acl.Token, prepare func(*acl.Directory, time.Time) error) (Receipt, error) {
	return s.put(ctx, acl.TokenKey+t.Accessor, func(d *acl.Directory, now time.Time) (record string, ttl time.Duration, err error) {
		t.Created, t.Changed = uint64(now.UnixMilli()), uint64(now.UnixMilli())
		if err = prepare(d, now); err == nil {
			record, err = d.AdmitToken(t, now)
		}
		if !t.Expires.IsZero() {
			ttl = t.Expires.Sub(now)
		}
		return record, ttl, err
	})
}

// put writes the record that compose returns.
func (s *Store) put(ctx context.Context, key string, compose func(*acl.Directory, time.Time) (string, time.Duration, error)) (Receipt, error) {
	return s.write(ctx, key, func() error {
		var record string
		var terms hearsay.Terms
		if err := s.View(func(d *acl.Directory) (err error) {
			record, terms.TTL, err = compose(d, s.Now())
			return err
		}); err != nil {
			return err
		}
		_, err := s.facts.On(terms).Put(ctx, key, record)
		return err
	})
}

// Revoke deletes a policy or a token for good; kind is [acl.PolicyKey] or [acl.TokenKey]. If this
// agent does not know the ID, the error is [acl.ErrNotFound]. The ID is revoked all the same, since the
// record may be on its way here.
func (s *Store) Revoke(ctx context.Context, kind, id string) (Receipt, error) {
	if err := acl.CheckID("ID", id); err != nil {
		return Receipt{}, err
	}
	ctx = context.WithoutCancel(ctx) // the revocation may end its own request
	known := false
	receipt, err := s.write(ctx, kind+id, func() error {
		var terms hearsay.Terms
		if err := s.View(func(d *acl.Directory) error {
			now := s.Now()
			t, isToken := d.Token(id, now)
			_, isPolicy := d.Policy(id)
			if _, err := d.Resolve(acl.HashOf(id), "", now); err == nil && !isToken {
				return fmt.Errorf("%w: that is the secret of a token; name its accessor", acl.ErrInvalid)
			}
			if isToken && kind != acl.TokenKey || isPolicy && kind != acl.PolicyKey {
				return acl.ErrNotFound
			}
			known = isToken || isPolicy
			if !t.Expires.IsZero() {
				terms.TTL = max(t.Expires.Add(revokedSlack).Sub(now), revokedSlack)
			}
			return nil
		}); err != nil {
			return err
		}
		mark := func() (hearsay.Dot, error) { return s.facts.On(terms).Put(ctx, acl.RevokedKey+id, "1") }
		_, err := mark()
		_, deleted := s.facts.Delete(ctx, kind+id)
		if errors.Is(err, hearsay.ErrFactsFull) { // the deletion may have made room
			_, err = mark()
		}
		return cmp.Or(err, deleted)
	})
	if err == nil && !known {
		err = acl.ErrNotFound
	}
	return receipt, err
}

// write makes a write, and waits until it is in effect here, on disk, and at the other members.
func (s *Store) write(ctx context.Context, key string, do func() error) (Receipt, error) {
	s.writing.Lock()
	err := do()
	s.read(key)
	s.writing.Unlock()
	if err != nil {
		return Receipt{}, err
	}
	return Receipt{records.Confirm(ctx, s.cfg.Node, s.cfg.Save, nil)}, nil
}

// ListOf names a few members for an error or a warning.
func ListOf(names []string) string {
	const most = 8
	if len(names) > most {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:most], ", "), len(names)-most)
	}
	return strings.Join(names, ", ")
}
