package acl

import (
	"cmp"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// The beginnings of the keys of records; an ID follows.
const (
	PolicyKey = "policy/"
	RoleKey   = "role/"
	TokenKey  = "token/"
	// SecretKey holds the encrypted secret of a token; see package tokens.
	SecretKey = "secret/"
	// RevokedKey marks a policy, a role or a token as deleted for good. A deletion alone would lose against a
	// later update at an agent that had not heard of it.
	RevokedKey = "revoked/"
)

// OwnerOf returns the key of the token for that of a secret, and any other key as it is. A secret lasts as long
// as its token, and goes only where that goes.
func OwnerOf(key string) string {
	if id, is := strings.CutPrefix(key, SecretKey); is {
		return TokenKey + id
	}
	return key
}

// Noun returns the word for a kind of records, such as "role" for [RoleKey].
func Noun(kind string) string { return strings.TrimSuffix(kind, "/") }

// Directory holds the policies, roles and tokens of a cluster. It depends only on which records it has,
// not on the order in which they came. Its methods, except Set, may be called concurrently.
type Directory struct {
	policies map[string]map[string]*policy // by PolicyKey or RoleKey, and ID
	tokens   map[string]*token
	byHash   map[Hash][]string // accessors, sorted; several if agents took the same secret at once
	sums     map[string]Hash   // of all records by key, also of those that cannot be read
	revised  map[string]bool   // the keys of the records that may have taken a right
	revision Hash              // the exclusive or of their sums
	digest   Hash              // the exclusive or of sums

	revocations   map[string]Revocation // by ID; only those that have a time
	revokedByHash map[Hash][]string     // their IDs
}

type policy struct {
	Policy
	rules *Rules    // nil if the record cannot be read; empty for a role
	fixed []*policy // of the Grants of a role
	// withMaps is set if rules lacks the rules for maps; see [Policy.GrantsMaps]. An access must also be allowed with them.
	withMaps *Rules
}

type token struct {
	Token
	fixed []*policy // of its Grants
}

var (
	management = Policy{
		ID: ManagementPolicy, Name: "global-management", Description: "Built-in policy that allows everything", Rules: managementRules(), Created: 1, Changed: 1,
	}
	anonymous = token{Token: Token{Accessor: AnonymousToken, Hash: anonymousHash, Description: "Anonymous Token", Created: 1, Changed: 1}}
)

func managementRules() string {
	var b strings.Builder
	for r := range resources {
		if r.hasNames() {
			fmt.Fprintf(&b, "%s_prefix \"\" { policy = \"write\" }\n", r)
		} else {
			fmt.Fprintf(&b, "%s = \"write\"\n", r)
		}
	}
	return b.String()
}

// NewDirectory returns a directory with what is built in.
func NewDirectory() *Directory {
	rules, _, _ := Parse(management.Rules) // cannot fail: the text is ours
	return &Directory{
		policies: map[string]map[string]*policy{PolicyKey: {ManagementPolicy: {Policy: management, rules: rules}}, RoleKey: {}},
		tokens:   make(map[string]*token), byHash: make(map[Hash][]string), sums: make(map[string]Hash),
		revised: make(map[string]bool), revocations: make(map[string]Revocation), revokedByHash: make(map[Hash][]string),
	}
}

// Set takes the record under a key; an empty value removes it. It reports whether that is a change.
//
// A record that cannot be read is an error. Such a token does not exist. Such a policy or role takes all
// rights from its tokens, since it might have denied something.
func (d *Directory) Set(key, value string) (changed bool, err error) {
	var sum Hash
	if value != "" {
		sum = sha256.Sum256([]byte(key + "\x00" + value))
	}
	old := d.sums[key]
	if sum == old {
		return false, nil
	}
	subtle.XORBytes(d.digest[:], d.digest[:], old[:])
	subtle.XORBytes(d.digest[:], d.digest[:], sum[:])
	d.sums[key] = sum
	if value == "" {
		delete(d.sums, key)
	}
	if id, is := strings.CutPrefix(key, PolicyKey); is && id != ManagementPolicy {
		err = d.setPolicy(PolicyKey, id, value)
	} else if id, is := strings.CutPrefix(key, RoleKey); is {
		err = d.setPolicy(RoleKey, id, value)
	} else if id, is := strings.CutPrefix(key, TokenKey); is {
		err = d.setToken(id, value)
	} else if id, is := strings.CutPrefix(key, RevokedKey); is {
		d.setRevocation(id, value)
	}
	if d.revised[key] {
		subtle.XORBytes(d.revision[:], d.revision[:], old[:])
		delete(d.revised, key)
	}
	if value != "" && !d.isNew(key) {
		subtle.XORBytes(d.revision[:], d.revision[:], sum[:])
		d.revised[key] = true
	}
	return true, err
}

// isNew reports whether a record has taken no right: it is a secret, or a token that has never been changed.
func (d *Directory) isNew(key string) bool {
	if strings.HasPrefix(key, SecretKey) {
		return true
	}
	id, isToken := strings.CutPrefix(key, TokenKey)
	t := d.tokens[id]
	return isToken && t != nil && t.Created == t.Changed && id != AnonymousToken
}

// Revision is like [Directory.Digest], but stays the same when tokens are created.
func (d *Directory) Revision() Hash { return d.revision }

func (d *Directory) setPolicy(kind, id, value string) (err error) {
	delete(d.policies[kind], id)
	if value == "" {
		return nil
	}
	p := new(policy)
	d.policies[kind][id] = p
	err = json.Unmarshal([]byte(value), &p.Policy)
	p.ID, p.IsRole = id, kind == RoleKey
	if err = cmp.Or(err, p.check()); err != nil {
		p.Grants = Grants{}
		return err
	}
	p.fixed = p.Grants.fixed()
	p.rules, _, err = Parse(p.Rules)
	if !p.GrantsMaps && (err != nil || p.rules.namesMaps()) {
		p.withMaps = p.rules
		p.rules, err = parseWithoutMaps(p.Rules)
	}
	return err
}

func (d *Directory) setToken(id, value string) error {
	if old := d.tokens[id]; old != nil {
		delete(d.tokens, id)
		if d.byHash[old.Hash] = slices.DeleteFunc(d.byHash[old.Hash], func(a string) bool { return a == id }); len(d.byHash[old.Hash]) == 0 {
			delete(d.byHash, old.Hash)
		}
	}
	if value == "" {
		return nil
	}
	t := new(token)
	err := json.Unmarshal([]byte(value), &t.Token)
	t.Accessor = id
	if err = cmp.Or(err, t.check()); err != nil {
		return err
	}
	t.fixed = t.Grants.fixed()
	d.tokens[id] = t
	d.byHash[t.Hash] = append(d.byHash[t.Hash], id)
	slices.Sort(d.byHash[t.Hash])
	return nil
}

// Keys returns the keys of all records, in no order.
func (d *Directory) Keys() []string { return slices.Collect(maps.Keys(d.sums)) }

// Digest is equal for directories with the same records.
func (d *Directory) Digest() Hash { return d.digest }

// Revoked reports whether the policy or token with an ID was deleted, or the secret of that token was; see
// [Revocation]. What is built in never is.
func (d *Directory) Revoked(id string) bool {
	_, is := d.sums[RevokedKey+id]
	if t := d.tokens[id]; t != nil && !is {
		until := d.RevokedUntil(t.Hash)
		is = until > 0 && t.Created <= until
	}
	return is && !IsBuiltIn(id)
}

// KindOf returns the kind of the record with an ID, even if that cannot be read; empty if there is none.
func (d *Directory) KindOf(id string) string {
	for _, kind := range []string{PolicyKey, RoleKey, TokenKey} {
		if _, has := d.sums[kind+id]; has && !d.Revoked(id) {
			return kind
		}
	}
	return ""
}

// Spelled returns an ID as its record spells it, or else in lower case. IDs have no case, but
// clients may have chosen that of an accessor.
func (d *Directory) Spelled(id string) string {
	if d.KindOf(id) != "" {
		return id
	}
	lower := strings.ToLower(id)
	if d.KindOf(lower) == "" {
		for accessor := range d.tokens {
			if strings.EqualFold(accessor, id) && !d.Revoked(accessor) {
				return accessor
			}
		}
	}
	return lower
}

// Policy returns the policy or role with an ID; kind is [PolicyKey] or [RoleKey]. Error: [ErrNotFound].
func (d *Directory) Policy(kind, id string) (Policy, error) {
	if p := d.policies[kind][id]; p != nil && !d.Revoked(id) {
		return p.Policy, nil
	}
	return Policy{}, ErrNotFound
}

// PolicyNamed returns the policy or role with a name, in any case. Errors: [ErrNotFound], and [ErrInvalid]
// if two agents have given the name to different ones at the same time.
func (d *Directory) PolicyNamed(kind, name string) (Policy, error) {
	switch ids := d.named(kind, name); len(ids) {
	case 0:
		return Policy{}, ErrNotFound
	case 1:
		return d.Policy(kind, ids[0])
	default:
		return Policy{}, invalid("more than one %s has the name %q: rename or delete one of %s", Noun(kind), name, strings.Join(ids, ", "))
	}
}

func (d *Directory) named(kind, name string) (ids []string) {
	for id, p := range d.policies[kind] {
		if strings.EqualFold(p.Name, name) && !d.Revoked(id) {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return ids
}

// Policies returns all policies or roles, ordered by ID.
func (d *Directory) Policies(kind string) (all []Policy) {
	for id, p := range d.policies[kind] {
		if !d.Revoked(id) {
			all = append(all, p.Policy)
		}
	}
	slices.SortFunc(all, func(a, b Policy) int { return strings.Compare(a.ID, b.ID) })
	return all
}

func (d *Directory) token(accessor string, now time.Time) *token {
	switch t := d.tokens[accessor]; {
	case t != nil && !d.Revoked(accessor) && !t.expired(now):
		return t
	case accessor == AnonymousToken:
		return &anonymous
	}
	return nil
}

// Token returns the token with an accessor, unless it has expired. Error: [ErrNotFound].
func (d *Directory) Token(accessor string, now time.Time) (Token, error) {
	if t := d.token(accessor, now); t != nil {
		return t.Token, nil
	}
	return Token{}, ErrNotFound
}

// Tokens returns all tokens that have not expired, ordered by accessor.
func (d *Directory) Tokens(now time.Time) []Token {
	all := []Token{d.token(AnonymousToken, now).Token}
	for id := range d.tokens {
		if t := d.token(id, now); t != nil && id != AnonymousToken {
			all = append(all, t.Token)
		}
	}
	slices.SortFunc(all, func(a, b Token) int { return strings.Compare(a.Accessor, b.Accessor) })
	return all
}

func (d *Directory) holder(secret Hash, now time.Time) *token {
	if secret == anonymousHash {
		return d.token(AnonymousToken, now)
	}
	for _, accessor := range d.byHash[secret] {
		if t := d.token(accessor, now); t != nil {
			return t
		}
	}
	return nil
}

// Holder returns the token with a secret, or the zero value.
func (d *Directory) Holder(secret Hash, now time.Time) Token {
	if t := d.holder(secret, now); t != nil {
		return t.Token
	}
	return Token{}
}

// Grant is what a secret is good for.
type Grant struct {
	Rights
	Accessor string
	Expires  time.Time // zero: never
}

// Resolve returns the rights of a secret at an agent. Error: [ErrNotFound].
func (d *Directory) Resolve(secret Hash, at Place, now time.Time) (Grant, error) {
	t := d.holder(secret, now)
	if t == nil {
		return Grant{}, ErrNotFound
	}
	grant := Grant{Accessor: t.Accessor, Expires: t.Expires}
	policies, complete := d.follow(PolicyKey, t.Policies, nil)
	roles, hasRoles := d.follow(RoleKey, t.Roles, nil)
	policies = append(policies, t.fixed...)
	for i := 0; complete && i < len(roles); i++ {
		policies, complete = d.follow(PolicyKey, roles[i].Policies, append(policies, roles[i].fixed...))
	}
	if !complete || !hasRoles {
		return grant, nil
	}
	grant.Rights = rightsAt(at, policies)
	return grant, nil
}

// follow appends the policies or roles with some IDs, except deleted ones. The result is not complete if one is on
// its way here, or unreadable: it may deny something.
func (d *Directory) follow(kind string, ids []string, to []*policy) (_ []*policy, complete bool) {
	for _, id := range ids {
		switch p := d.policies[kind][id]; {
		case d.Revoked(id):
		case p == nil || p.rules == nil:
			return nil, false
		default:
			to = append(to, p)
		}
	}
	return to, true
}

// AdmitPolicy returns the record to store for a new or changed policy or role, with the warnings of
// [Parse]. Errors: [ErrInvalid], [ErrNameTaken], [ErrTooLarge], [ErrFull].
func (d *Directory) AdmitPolicy(p *Policy) (record string, warnings []string, err error) {
	if p.ID == ManagementPolicy {
		return "", nil, invalid("the policy %s is built in, and cannot be changed", management.Name)
	}
	if err := p.check(); err != nil {
		return "", nil, err
	}
	rules, warnings, err := Parse(p.Rules)
	if err != nil {
		return "", nil, err
	}
	p.GrantsMaps = rules.namesMaps()
	title, builtIn := "Policy", 1
	if p.IsRole {
		title, builtIn = "Role", 0
	}
	if slices.ContainsFunc(d.named(p.Kind(), p.Name), func(id string) bool { return id != p.ID }) {
		return "", nil, fmt.Errorf("Invalid %s: A %[1]s with Name %q %w", title, p.Name, ErrNameTaken) //nolint:staticcheck // as in Consul
	}
	if all := d.policies[p.Kind()]; all[p.ID] == nil && len(all)-builtIn >= PoliciesMax {
		return "", nil, fmt.Errorf("%w: the cluster has %d of the kind %s; delete some", ErrFull, PoliciesMax, Noun(p.Kind()))
	}
	p.markZones(p.Zones)
	text, err := json.Marshal(p)
	return string(text), warnings, err
}

// AdmitToken returns the record to store for a new or changed token. Errors: [ErrInvalid],
// [ErrTooLarge], [ErrFull].
func (d *Directory) AdmitToken(t *Token, now time.Time) (record string, err error) {
	if err := t.check(); err != nil {
		return "", err
	}
	holder := d.holder(t.Hash, now)
	switch {
	case d.Revoked(t.Accessor):
		return "", invalid("AccessorID belongs to a deleted token, and cannot be used again")
	case holder != nil && holder.Accessor != t.Accessor:
		return "", invalid("SecretID is already in use")
	case t.expired(now):
		return "", invalid("ExpirationTime is in the past")
	case t.Expires.Sub(now) > lifeMax:
		return "", invalid("ExpirationTime is more than 100 years away; leave it out")
	case holder == nil && len(d.tokens) >= TokensMax:
		return "", fmt.Errorf("%w: the cluster has %d tokens; delete some, or let them expire", ErrFull, TokensMax)
	}
	t.markZones(nil)
	text, err := json.Marshal(t)
	return string(text), err
}
