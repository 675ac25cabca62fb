package acl

import (
	"cmp"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"
)

// The beginnings of the keys of records; an ID follows.
const (
	PolicyKey = "policy/"
	TokenKey  = "token/"
	// RevokedKey marks a policy or a token as deleted for good. A deletion alone would lose against a
	// later update at an agent that had not heard of it.
	RevokedKey = "revoked/"
)

// Directory holds the policies and tokens of a cluster. It depends only on which records it has,
// not on the order in which they came. Its methods, except Set, may be called concurrently.
type Directory struct {
	policies map[string]*policy
	tokens   map[string]*token
	byHash   map[Hash][]string // accessors, sorted; several if agents took the same secret at once
	sums     map[string]Hash   // of all records by key, also of those that cannot be read
	revised  map[string]bool   // the keys of the records that may have taken a right
	revision Hash              // the exclusive or of their sums
	digest   Hash              // the exclusive or of sums
}

type policy struct {
	Policy
	rules *Rules
}

type token struct {
	Token
	services []*Rules // of Token.Services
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
		policies: map[string]*policy{ManagementPolicy: {management, rules}},
		tokens:   make(map[string]*token), byHash: make(map[Hash][]string), sums: make(map[string]Hash),
		revised: make(map[string]bool),
	}
}

// Set takes the record under a key; an empty value removes it. It reports whether that is a change.
//
// A record that cannot be read is an error. Such a token does not exist. Such a policy takes all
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
	if d.sums[key] = sum; value == "" {
		delete(d.sums, key)
	}
	if id, is := strings.CutPrefix(key, PolicyKey); is && id != ManagementPolicy {
		err = d.setPolicy(id, value)
	} else if id, is := strings.CutPrefix(key, TokenKey); is {
		err = d.setToken(id, value)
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

// isNew reports whether a record is a token that has never been changed, and so has taken no right.
func (d *Directory) isNew(key string) bool {
	id, isToken := strings.CutPrefix(key, TokenKey)
	t := d.tokens[id]
	return isToken && t != nil && t.Created == t.Changed && id != AnonymousToken
}

// Revision is like [Directory.Digest], but stays the same when tokens are created.
func (d *Directory) Revision() Hash { return d.revision }

func (d *Directory) setPolicy(id, value string) (err error) {
	delete(d.policies, id)
	if value == "" {
		return nil
	}
	p := new(policy)
	d.policies[id] = p
	err = json.Unmarshal([]byte(value), &p.Policy)
	p.ID = id
	if err = cmp.Or(err, p.check()); err == nil {
		p.rules, _, err = Parse(p.Rules)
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
	for i := range t.Services {
		t.services = append(t.services, t.Services[i].rules())
	}
	d.tokens[id] = t
	d.byHash[t.Hash] = append(d.byHash[t.Hash], id)
	slices.Sort(d.byHash[t.Hash])
	return nil
}

// Keys returns the keys of all records, in no order.
func (d *Directory) Keys() []string {
	keys := make([]string, 0, len(d.sums))
	for key := range d.sums {
		keys = append(keys, key)
	}
	return keys
}

// Digest is equal for directories with the same records.
func (d *Directory) Digest() Hash { return d.digest }

// Revoked reports whether the policy or token with an ID was deleted. What is built in never is.
func (d *Directory) Revoked(id string) bool {
	_, is := d.sums[RevokedKey+id]
	return is && !strings.HasPrefix(id, reservedIDs)
}

// Spelled returns an ID as its policy or token spells it, or else in lower case. IDs have no case, but
// clients may have chosen that of an accessor.
func (d *Directory) Spelled(id string) string {
	if d.policies[id] != nil || d.tokens[id] != nil {
		return id
	}
	lower := strings.ToLower(id)
	if d.policies[lower] == nil && d.tokens[lower] == nil {
		for accessor := range d.tokens {
			if strings.EqualFold(accessor, id) && !d.Revoked(accessor) {
				return accessor
			}
		}
	}
	return lower
}

// Policy returns the policy with an ID.
func (d *Directory) Policy(id string) (Policy, bool) {
	if p := d.policies[id]; p != nil && !d.Revoked(id) {
		return p.Policy, true
	}
	return Policy{}, false
}

// PolicyNamed returns the policy with a name, in any case. Errors: [ErrNotFound], and [ErrInvalid]
// if two agents have given the name to different policies at the same time.
func (d *Directory) PolicyNamed(name string) (Policy, error) {
	switch ids := d.named(name); len(ids) {
	case 0:
		return Policy{}, ErrNotFound
	case 1:
		return d.policies[ids[0]].Policy, nil
	default:
		return Policy{}, invalid("several policies have the name %q: rename or delete one of %s", name, strings.Join(ids, ", "))
	}
}

func (d *Directory) named(name string) (ids []string) {
	for id, p := range d.policies {
		if strings.EqualFold(p.Name, name) && !d.Revoked(id) {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return ids
}

// Policies returns all policies, ordered by ID.
func (d *Directory) Policies() (all []Policy) {
	for id, p := range d.policies {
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

// Token returns the token with an accessor, unless it has expired.
func (d *Directory) Token(accessor string, now time.Time) (Token, bool) {
	if t := d.token(accessor, now); t != nil {
		return t.Token, true
	}
	return Token{}, false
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

// Grant is what a secret is good for.
type Grant struct {
	Rights
	Accessor string
	Expires  time.Time // zero: never
}

// Resolve returns the rights of a secret at an agent in a zone. Error: [ErrNotFound].
func (d *Directory) Resolve(secret Hash, zone string, now time.Time) (Grant, error) {
	t := d.holder(secret, now)
	if t == nil {
		return Grant{}, ErrNotFound
	}
	applies := func(zones []string) bool { return len(zones) == 0 || slices.Contains(zones, zone) }
	grant := Grant{Accessor: t.Accessor, Expires: t.Expires}
	rules := make([]*Rules, 0, len(t.Policies)+len(t.services))
	for _, id := range t.Policies {
		switch p := d.policies[id]; {
		case d.Revoked(id):
		case p == nil || p.rules == nil: // it is on its way here, or unreadable, and may deny something
			return grant, nil
		case applies(p.Zones):
			rules = append(rules, p.rules)
		}
	}
	for i, of := range t.services {
		if applies(t.Services[i].Zones) {
			rules = append(rules, of)
		}
	}
	grant.Rights = RightsOf(rules...)
	return grant, nil
}

// AdmitPolicy returns the record to store for a new or changed policy, with the warnings of
// [Parse]. Errors: [ErrInvalid], [ErrTooLarge], [ErrFull].
func (d *Directory) AdmitPolicy(p *Policy) (record string, warnings []string, err error) {
	if p.ID == ManagementPolicy {
		return "", nil, invalid("the policy %s is built in, and cannot be changed", management.Name)
	}
	if err := p.check(); err != nil {
		return "", nil, err
	}
	if _, warnings, err = Parse(p.Rules); err != nil {
		return "", nil, err
	}
	if slices.ContainsFunc(d.named(p.Name), func(id string) bool { return id != p.ID }) {
		return "", nil, invalid("a policy with the name %q already exists", p.Name)
	}
	if d.policies[p.ID] == nil && len(d.policies) > PoliciesMax { // one of them is built in
		return "", nil, fmt.Errorf("%w: the cluster has %d policies; delete some", ErrFull, PoliciesMax)
	}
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
	text, err := json.Marshal(t)
	return string(text), err
}
