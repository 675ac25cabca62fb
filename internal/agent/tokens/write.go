package tokens

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/acl"
	"github.com/hearsay-gossip/hearsay/internal/agent/records"
	"github.com/hearsay-gossip/hearsay/internal/base/plaintext"
	"github.com/hearsay-gossip/hearsay/member"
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

// PutPolicy replaces the policy or role with the ID of p, or creates one if that is empty. It fills in the ID and the
// indexes. Errors of this and the other writes: those of package acl, [ErrLoading], and those of a
// write of shared facts.
func (s *Store) PutPolicy(ctx context.Context, p *acl.Policy) (Receipt, error) {
	isNew := p.ID == ""
	if isNew {
		p.ID = NewID()
	}
	var warnings []string
	receipt, err := s.write(ctx, p.Kind()+p.ID, func() error {
		record, err := Read(s, func(d *acl.Directory) (record string, err error) {
			old, err := d.Policy(p.Kind(), p.ID)
			if err != nil && !isNew {
				return "", err
			}
			now := uint64(s.Now().UnixMilli())
			p.Created, p.Changed = old.Created, max(now, old.Changed+1)
			if isNew {
				p.Created = now
			}
			record, warnings, err = d.AdmitPolicy(p)
			return record, err
		})
		if err == nil {
			_, err = s.facts.Put(ctx, p.Kind()+p.ID, record)
		}
		return err
	})
	receipt.Problems = append(warnings, receipt.Problems...)
	return receipt, err
}

// CreateToken stores a new token, and fills in its indexes. An accessor or a secret that a client has chosen
// needs [Store.Ready], since it may be in use or revoked.
func (s *Store) CreateToken(ctx context.Context, t *acl.Token) (Receipt, error) {
	return s.putToken(ctx, t, func(d *acl.Directory, now time.Time) error {
		if _, err := d.Token(d.Spelled(t.Accessor), now); err == nil {
			return fmt.Errorf("%w: AccessorID is already in use", acl.ErrInvalid)
		}
		t.Created = max(t.Created, d.RevokedUntil(t.Hash)+1) // whatever the clocks say, it comes after the revocations that are known
		t.Changed = t.Created
		t.Copied = false // also for the clone of a copy
		return nil
	})
}

// UpdateToken replaces the description and the grants of the token with the accessor of t. The
// hash, Local and the expiry of t must be zero or those of that token; it fills them in.
func (s *Store) UpdateToken(ctx context.Context, t *acl.Token) (Receipt, error) {
	if err := s.Ready(); err != nil { // the copy that is here may be old
		return Receipt{}, err
	}
	return s.putToken(ctx, t, func(d *acl.Directory, now time.Time) error {
		old, err := d.Token(t.Accessor, now)
		switch {
		case err != nil:
			return err
		case t.Hash != acl.Hash{} && t.Hash != old.Hash:
			return fmt.Errorf("%w: SecretID cannot be changed", acl.ErrInvalid)
		case t.Local && !old.Local:
			return fmt.Errorf("%w: Local cannot be changed", acl.ErrInvalid)
		case !t.Expires.IsZero() && !t.Expires.Equal(old.Expires):
			return fmt.Errorf("%w: ExpirationTime cannot be changed", acl.ErrInvalid)
		}
		t.Copied = old.IsCopy()
		t.Hash, t.Local, t.Expires, t.Created, t.Changed = old.Hash, old.Local, old.Expires, old.Created, max(t.Changed, old.Changed+1)
		return nil
	})
}

func (s *Store) putToken(ctx context.Context, t *acl.Token, prepare func(*acl.Directory, time.Time) error) (Receipt, error) {
	return s.write(ctx, acl.TokenKey+t.Accessor, func() error {
		record, err := ReadKnown(s, func(d *acl.Directory) (string, error) {
			now := s.Now()
			t.Created, t.Changed = uint64(now.UnixMilli()), uint64(now.UnixMilli())
			if err := prepare(d, now); err != nil {
				return "", err
			}
			return d.AdmitToken(t, now)
		})
		if err != nil {
			return err
		}
		if err := s.keepSecret(ctx, t, t.Secret); err != nil { // first, so that no agent has the token without it
			return err
		}
		_, err = s.facts.On(hearsay.Terms{TTL: s.lifeOf(t)}).Put(ctx, acl.TokenKey+t.Accessor, record)
		return err
	})
}

// lifeOf returns the TTL for the records of a token.
func (s *Store) lifeOf(t *acl.Token) time.Duration {
	if t.Expires.IsZero() {
		return 0
	}
	return max(t.Expires.Sub(s.Now()), time.Millisecond)
}

// Revoke deletes a policy, a role or a token for good; kind is the beginning of its key. With a token go
// others that have its secret; see [acl.Directory.RevocationOf]. An unknown ID is
// [acl.ErrNotFound], and nothing is changed. But if another agent may have the ID, it is revoked with a warning.
// mayBeElsewhere says that the caller has a reason of its own to think so. An agent that is not loaded revokes only
// what it has: other text may be a secret, or an accessor in another spelling.
func (s *Store) Revoke(ctx context.Context, kind, id string, mayBeElsewhere bool) (Receipt, error) {
	if err := acl.CheckID("ID", id); err != nil {
		return Receipt{}, err
	}
	ctx = context.WithoutCancel(ctx) // the revocation may end its own request
	loading := s.Ready()
	unknown, err := ReadKnown(s, func(d *acl.Directory) (bool, error) {
		now, found := s.Now(), d.KindOf(id)
		unknown := found == "" && !d.Revoked(id)
		switch {
		case found == "" && d.Holder(acl.HashOf(id), now).Accessor != "":
			return false, fmt.Errorf("%w: that is the secret of a token; name its accessor", acl.ErrInvalid)
		case found != kind && !unknown:
			return false, acl.ErrNotFound
		}
		return unknown, nil
	})
	if err != nil {
		return Receipt{}, err
	}
	if unknown && loading != nil {
		return Receipt{}, loading
	}
	if unknown && !mayBeElsewhere && s.allLack(ctx, id) {
		return Receipt{}, acl.ErrNotFound
	}
	receipt, err := s.write(ctx, kind+id, func() error {
		if kind == acl.TokenKey {
			return s.revokeSecret(ctx, id)
		}
		return s.revoke(ctx, kind, id, acl.Revocation{}, 0)
	})
	mayBeMissed := errors.Is(err, hearsay.ErrUnsaved) || (err == nil && (len(receipt.Problems) > 0 || s.someAreAway()))
	if kind == acl.TokenKey && mayBeMissed {
		if err := s.extend(ctx, id); err != nil {
			receipt.Problems = append(receipt.Problems, "the revocation may end a day after the token's expiry: "+err.Error())
		}
	}
	if unknown {
		receipt.Problems = append(receipt.Problems, "this agent does not know the ID; it is revoked, since other agents may know it")
	}
	return receipt, err
}

// revokeSecret revokes a token, and the others that end with it. Those get their own revocations, since their
// records must be deleted too, and the revocation of a copy from Consul ends only one accessor.
func (s *Store) revokeSecret(ctx context.Context, accessor string) error {
	s.catchUp()
	now := s.Now()
	s.mu.RLock()
	r, twins := s.directory.RevocationOf(accessor, now)
	s.mu.RUnlock()
	if len(twins) == 0 {
		return s.revoke(ctx, acl.TokenKey, accessor, r, 0)
	}
	mayArrive := s.someAreAway() // a token with that secret, which may outlive those that are known
	var errs []error
	for i := range twins {
		ttl := time.Duration(0)
		if expires := twins[i].Expires; !expires.IsZero() && !mayArrive {
			ttl = max(expires.Sub(now), 0) + revokedSlack
		}
		r.Local = twins[i].Local
		errs = append(errs, s.revoke(ctx, acl.TokenKey, twins[i].Accessor, r, ttl))
	}
	return cmp.Or(errs...)
}

// revoke writes one revocation, and deletes its records.
func (s *Store) revoke(ctx context.Context, kind, id string, r acl.Revocation, ttl time.Duration) error {
	mark := func() (hearsay.Dot, error) {
		return s.facts.On(hearsay.Terms{TTL: ttl}).Put(ctx, acl.RevokedKey+id, r.Record())
	}
	_, err := mark()
	errRecord := s.deleteKnown(ctx, kind+id)
	errSecret := s.deleteKnown(ctx, acl.SecretKey+id)
	if errors.Is(err, hearsay.ErrFactsFull) { // the deletion may have made room
		_, err = mark()
	}
	return cmp.Or(err, errRecord, errSecret)
}

// deleteKnown deletes a record if this agent has it. The revocation covers one that it lacks.
func (s *Store) deleteKnown(ctx context.Context, key string) (err error) {
	if _, found := s.facts.Get(key); found {
		_, err = s.facts.Delete(ctx, key)
	}
	return err
}

// allLack reports whether all members are there, and no agent among them has a record with an ID. One that is away
// may have made the record in a partition, and bring it back.
func (s *Store) allLack(ctx context.Context, id string) bool {
	if s.someAreAway() {
		return false
	}
	members, err := s.Status(ctx, "")
	mayHave := func(a api.ACLMember) bool { return a.Rules != "" && a.Rules != api.ACLSame }
	kind, errKind := Read(s, func(d *acl.Directory) (string, error) { return d.KindOf(id), nil }) // it may have arrived meanwhile
	return kind == "" && cmp.Or(err, errKind) == nil && !slices.ContainsFunc(members, mayHave)
}

// someAreAway reports whether members may have records that have not arrived.
func (s *Store) someAreAway() bool {
	isAway := func(m hearsay.Member) bool { return m.Standing != member.Present && m.Standing != member.Replaced }
	return s.cfg.Loaded() != nil || slices.ContainsFunc(s.cfg.Node.Members(), isAway)
}

// write makes a write, and waits until it is in effect here, at the other members, and on disks; see [records.Confirm].
func (s *Store) write(ctx context.Context, key string, do func() error) (Receipt, error) {
	s.writing.Lock()
	err := do()
	s.read(key)
	s.writing.Unlock()
	if err != nil {
		return Receipt{}, err
	}
	problems, err := records.Confirm(ctx, s.cfg.Node)
	return Receipt{problems}, err
}

// ListOf names a few members for an error or a warning.
func ListOf(names []string) string { return plaintext.Some(names, 8) }
