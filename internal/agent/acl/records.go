package acl

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"
)

// Limits. Every member holds all records, so they bound the memory of each agent.
const (
	PoliciesMax = 5_000
	TokensMax   = 20_000
	// RulesMax is the size of the rules of one policy in bytes: room for some 2,500 rules.
	RulesMax = 128 << 10
	// LinksMax bounds the policies and service identities of one token; each request reads them all.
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

// Errors. Consul's clients look for the text of ErrNotFound.
var (
	ErrNotFound = errors.New("ACL not found")
	ErrInvalid  = errors.New("invalid")
	ErrTooLarge = errors.New("too large")
	ErrFull     = errors.New("limit reached")
)

func invalid(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrInvalid, fmt.Sprintf(format, args...))
}

// Policy is a set of rules with a name.
type Policy struct {
	ID          string `json:"id"`
	Name        string `json:"name"`
	Description string `json:"description,omitempty"`
	Rules       string `json:"rules"`
	// Zones are the zones at whose agents the policy applies; none: all.
	Zones []string `json:"zones,omitempty"`
	// Created and Changed are milliseconds since 1970, which serve as indexes.
	Created uint64 `json:"created"`
	Changed uint64 `json:"changed"`
}

// Token gives the holder of a secret the rights of some policies.
type Token struct {
	Accessor    string     `json:"accessor"`
	Hash        Hash       `json:"hash"`
	Description string     `json:"description,omitempty"`
	Policies    []string   `json:"policies,omitempty"` // IDs
	Services    []Identity `json:"services,omitempty"`
	Local       bool       `json:"local,omitempty"` // it is not copied to other datacenters
	Expires     time.Time  `json:"expires,omitzero"`
	Created     uint64     `json:"created"` // as those of Policy
	Changed     uint64     `json:"changed"`
}

func (t *Token) expired(now time.Time) bool { return !t.Expires.IsZero() && !now.Before(t.Expires) }

// Identity stands for a policy that allows to register one service, and to discover all.
type Identity struct {
	Service string   `json:"service"`
	Zones   []string `json:"zones,omitempty"` // as those of Policy
}

func (i *Identity) rules() *Rules {
	sum := sha256.Sum256([]byte("\x00" + i.Service)) // no text of rules begins so
	r := &Rules{digest: string(sum[:16])}
	r.add(Service, i.Service, false, Write)
	r.add(Service, i.Service+"-sidecar-proxy", false, Write)
	r.add(Service, "", true, Read)
	r.add(Node, "", true, Read)
	return r
}

// Hash is what is stored of a secret. Secrets are random, so a fast hash without salt is enough.
type Hash [sha256.Size]byte

// HashOf returns the hash of a secret.
func HashOf(secret string) Hash { return sha256.Sum256([]byte(secret)) }

// MarshalText implements [encoding.TextMarshaler].
func (h Hash) MarshalText() ([]byte, error) { return hex.AppendEncode(nil, h[:]), nil }

// UnmarshalText implements [encoding.TextUnmarshaler].
func (h *Hash) UnmarshalText(text []byte) error {
	if len(text) != hex.EncodedLen(len(h)) {
		return errors.New("a hash has 64 digits")
	}
	_, err := hex.Decode(h[:], text)
	return err
}

// UUID returns random bytes as a UUID of version 4 (RFC 9562).
func UUID(b [16]byte) string {
	b[6], b[8] = b[6]&0x0f|0x40, b[8]&0x3f|0x80
	return fmt.Sprintf("%x-%x-%x-%x-%x", b[:4], b[4:6], b[6:8], b[8:10], b[10:])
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
	return errors.Join(CheckID("ID", p.ID), checkName("policy name", p.Name), checkDescription(p.Description), checkZones(p.Zones))
}

func (t *Token) check() error {
	if n := len(t.Policies) + len(t.Services); n > LinksMax {
		return fmt.Errorf("%w: the token has %d policies and service identities, at most %d are possible", ErrTooLarge, n, LinksMax)
	}
	errs := []error{checkDescription(t.Description)}
	if t.Accessor != AnonymousToken {
		errs = append(errs, CheckID("AccessorID", t.Accessor))
	}
	if (t.Accessor == AnonymousToken) != (t.Hash == anonymousHash) {
		errs = append(errs, invalid("only the anonymous token has the secret %q", AnonymousSecret))
	}
	for _, i := range t.Services {
		errs = append(errs, checkName("service identity", i.Service), checkZones(i.Zones))
	}
	return errors.Join(errs...)
}

var anonymousHash = HashOf(AnonymousSecret)
