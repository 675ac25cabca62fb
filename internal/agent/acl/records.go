package acl

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"
	"uuid"
)

// Limits. Every member holds all records, so they bound the memory of each agent.
const (
	PoliciesMax = 5_000 // and as many roles
	TokensMax   = 20_000
	// RulesMax is the size of the rules of one policy in bytes: room for some 2,500 rules.
	RulesMax = 128 << 10
	// LinksMax bounds the [Grants] of one token or role; each request reads them all.
	LinksMax       = 128
	DescriptionMax = 1024                       // bytes
	lifeMax        = 100 * 365 * 24 * time.Hour // of a token that expires
	zonesMax       = 64
	nameMax        = 128 // bytes, also of a zone
)

// The IDs of what is built in. The first two are the same as in Consul.
const (
	// ManagementPolicy allows everything.
	ManagementPolicy = "00000000-0000-0000-0000-000000000001"
	// AnonymousToken is the token of requests that have none.
	AnonymousToken = "00000000-0000-0000-0000-000000000002"
	// ManagementToken is the accessor of the token in an agent's token file, which is not stored.
	ManagementToken = "00000000-0000-0000-0000-000000000003"
	// AnonymousSecret is the secret of AnonymousToken.
	AnonymousSecret = "anonymous"

	reservedIDs = "00000000-0000-0000-0000-0000000000"
)

// IsBuiltIn reports whether an ID is reserved for what is built in.
func IsBuiltIn(id string) bool { return strings.HasPrefix(id, reservedIDs) }

// NameOf returns an accessor for the audit log: a word for those that are built in, and for none.
func NameOf(accessor string) string {
	switch accessor {
	case ManagementToken:
		return "management"
	case AnonymousToken:
		return "anonymous"
	case "":
		return "unknown"
	}
	return accessor
}

// Errors. Consul's clients look for the texts of ErrNotFound and ErrNameTaken.
var (
	ErrNotFound  = errors.New("ACL not found")
	ErrNameTaken = errors.New("already exists")
	ErrInvalid   = errors.New("invalid")
	ErrTooLarge  = errors.New("too large")
	ErrFull      = errors.New("limit reached")
)

func invalid(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrInvalid, fmt.Sprintf(format, args...))
}

// Policy is a set of rights with a name. A role is a Policy with Grants in the place of Rules and Zones.
type Policy struct {
	ID          string `json:"id"`
	Name        string `json:"name"`
	Description string `json:"description,omitempty"`
	Rules       string `json:"rules"`
	// Zones are the datacenters at whose agents the policy applies; none: all. See [Place].
	Zones  []string `json:"zones,omitempty"`
	IsRole bool     `json:"-"` // the key of its record says that
	// GrantsMaps is set if the Rules name maps, and were written by a release that knows those words. Others have
	// stored them as typing errors without an effect, so they may take a right, but give none.
	GrantsMaps bool `json:"grants_maps,omitempty"`
	Grants
	// Created and Changed are milliseconds since 1970, which serve as indexes.
	Created uint64 `json:"created"`
	Changed uint64 `json:"changed"`
}

// Kind returns [PolicyKey] or [RoleKey].
func (p *Policy) Kind() string {
	if p.IsRole {
		return RoleKey
	}
	return PolicyKey
}

// Token gives the holder of a secret some rights.
type Token struct {
	Accessor    string `json:"accessor"`
	Hash        Hash   `json:"hash"`
	Description string `json:"description,omitempty"`
	Grants
	Local   bool      `json:"local,omitempty"` // it is not copied to other datacenters
	Expires time.Time `json:"expires,omitzero"`
	Created uint64    `json:"created"` // as those of Policy
	Changed uint64    `json:"changed"`
	// Copied marks a copy from Consul that was changed in hearsay; see [Token.IsCopy].
	Copied bool `json:"copied,omitempty"`
	// Secret is known only to the request that brings it, and is no part of the record.
	Secret string `json:"-"`
}

func (t *Token) expired(now time.Time) bool { return !t.Expires.IsZero() && !now.Before(t.Expires) }

// extendedMark is before the hash in the tokens with roles or templates that releases 0.5 to 0.12 have stored.
const extendedMark = "2:"

// Hash is what is stored of a secret. Secrets are random, so a fast hash without salt is enough.
type Hash [sha256.Size]byte

// HashOf returns the hash of a secret.
func HashOf(secret string) Hash { return sha256.Sum256([]byte(secret)) }

// MarshalText implements [encoding.TextMarshaler].
func (h Hash) MarshalText() ([]byte, error) { return hex.AppendEncode(nil, h[:]), nil }

// UnmarshalText implements [encoding.TextUnmarshaler].
func (h *Hash) UnmarshalText(text []byte) error {
	text = bytes.TrimPrefix(text, []byte(extendedMark))
	if len(text) != hex.EncodedLen(len(h)) {
		return errors.New("a hash has 64 digits")
	}
	_, err := hex.Decode(h[:], text)
	return err
}

// UUID returns random bytes as a UUID of version 4 (RFC 9562).
func UUID(b [16]byte) string {
	b[6], b[8] = b[6]&0x0f|0x40, b[8]&0x3f|0x80
	return uuid.UUID(b).String()
}

var (
	uuidForm = regexp.MustCompile(`^[0-9a-fA-F]{8}(-[0-9a-fA-F]{4}){3}-[0-9a-fA-F]{12}$`)
	nameForm = regexp.MustCompile(`^[A-Za-z0-9_-]+$`)
)

// CheckID refuses an ID or a secret that is not a UUID, or is reserved. The error does not repeat
// the text.
func CheckID(field, text string) error {
	switch {
	case !uuidForm.MatchString(text):
		return invalid("%s is not a UUID", field)
	case strings.HasPrefix(text, reservedIDs):
		return invalid("%s: UUIDs that begin with %s are reserved", field, reservedIDs)
	}
	return nil
}

func checkName(what, name string) error {
	if len(name) > nameMax || !nameForm.MatchString(name) {
		return invalid("%s %.140q: want 1 to %d letters, digits, - and _", what, name, nameMax)
	}
	return nil
}

func checkDescription(text string) error {
	if len(text) > DescriptionMax {
		return fmt.Errorf("%w: the description has %d bytes, at most %d are possible", ErrTooLarge, len(text), DescriptionMax)
	}
	return nil
}

func checkZones(zones []string) error {
	if len(zones) > zonesMax || slices.ContainsFunc(zones, func(z string) bool { return len(z) > nameMax }) {
		return fmt.Errorf("%w: Datacenters: at most %d names of %d bytes are possible", ErrTooLarge, zonesMax, nameMax)
	}
	return nil
}

// check returns what is wrong with a policy, apart from its rules.
func (p *Policy) check() error {
	if len(p.Roles) > 0 {
		return invalid("only a token can have roles")
	}
	return errors.Join(CheckID("ID", p.ID), checkName(Noun(p.Kind())+" name", p.Name), checkDescription(p.Description), checkZones(p.Zones), p.Grants.check())
}

func (t *Token) check() error {
	errs := []error{checkDescription(t.Description), t.Grants.check()}
	if t.Accessor != AnonymousToken {
		errs = append(errs, CheckID("AccessorID", t.Accessor))
	}
	if (t.Accessor == AnonymousToken) != (t.Hash == anonymousHash) {
		errs = append(errs, invalid("only the anonymous token has the secret %q", AnonymousSecret))
	}
	return errors.Join(errs...)
}

var anonymousHash = HashOf(AnonymousSecret)
