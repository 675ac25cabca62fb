package acl

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Agents that get the same secret at the same time each make a token of it. A revocation therefore ends all tokens
// with its secret that were created until then, also those that arrive later. A token that is created afterwards
// may have the secret again, as in Consul.
//
// Consul decides about the secret of a copy, and may give it to another token at any time. So the deletion of a copy
// revokes accessors, and never the secret. Another token with that secret, which the agent did not know at the time,
// must then be revoked separately.
//
// The revocation of a local token does not end local tokens of other datacenters, unless a global token has the secret too.

// CopyIndex is the Changed of a record that was copied from Consul, until it is changed in hearsay.
const CopyIndex = 1

// IsCopy reports whether a token came from Consul.
func (t *Token) IsCopy() bool { return t.Changed == CopyIndex || t.Copied }

// Revocation is the value of the record under [RevokedKey]. The zero Revocation is stored as "1", and revokes
// only the ID in the key.
type Revocation struct {
	Time   uint64 // as Token.Created
	Secret Hash   // zero unless the agent knew the ID as that of a token
	Local  bool   // as Token.Local
	// Extended marks a revocation that was written again without its expiry. Gateways copy only what has a new value.
	Extended bool
}

// Record returns the value to store.
func (r Revocation) Record() string {
	if r.Time == 0 {
		return "1"
	}
	record := fmt.Sprintf("1 %d %x", r.Time, r.Secret[:])
	if r.Local {
		record += " local"
	}
	if r.Extended {
		record += " extended"
	}
	return record
}

// ReadRevocation reads a record. What it cannot read revokes only its own ID.
func ReadRevocation(record string) (r Revocation) {
	fields := strings.Fields(record)
	if len(fields) < 3 || r.Secret.UnmarshalText([]byte(fields[2])) != nil {
		return Revocation{}
	}
	r.Time, _ = strconv.ParseUint(fields[1], 10, 64) // 0 ends nothing
	r.Local = slices.Contains(fields[3:], "local")
	r.Extended = slices.Contains(fields[3:], "extended")
	return r
}

func (d *Directory) setRevocation(id, value string) {
	old := d.revocations[id].Secret
	delete(d.revocations, id)
	if d.revokedByHash[old] = slices.DeleteFunc(d.revokedByHash[old], func(a string) bool { return a == id }); len(d.revokedByHash[old]) == 0 {
		delete(d.revokedByHash, old)
	}
	r := ReadRevocation(value)
	if r.Time == 0 || IsBuiltIn(id) {
		return
	}
	d.revocations[id] = r
	if r.Secret != (Hash{}) {
		d.revokedByHash[r.Secret] = append(d.revokedByHash[r.Secret], id)
	}
}

// RevokedUntil returns the time of the last revocation of a token with a secret; 0 if there is none.
func (d *Directory) RevokedUntil(secret Hash) (last uint64) {
	// A revocation of an ID that its agent did not know has no secret. Then the token's record is still there.
	for _, ids := range [][]string{d.revokedByHash[secret], d.byHash[secret]} {
		for _, id := range ids {
			last = max(last, d.revocations[id].Time)
		}
	}
	return last
}

// RevocationOf returns the revocation of a token at a time, and the known tokens that get it: those with its secret.
// But a copy goes alone if another, unchanged copy has the secret. A changed one may have outlived its original.
func (d *Directory) RevocationOf(accessor string, now time.Time) (r Revocation, ended []Token) {
	r.Time = uint64(now.UnixMilli())
	t := d.tokens[accessor]
	if t == nil {
		return r, nil
	}
	for _, id := range d.byHash[t.Hash] {
		if twin := d.tokens[id]; !d.Revoked(id) {
			r.Time, r.Secret = max(r.Time, twin.Created), t.Hash
			ended = append(ended, twin.Token)
		}
	}
	if !t.IsCopy() {
		return r, ended
	}
	if slices.ContainsFunc(ended, func(twin Token) bool { return twin.Changed == CopyIndex && twin.Accessor != accessor }) {
		ended = []Token{t.Token}
	}
	return Revocation{}, ended
}

// LateTokens returns the tokens that have no revocation of their own, and are revoked only by that of their secret.
func (d *Directory) LateTokens() (late []Token) {
	for secret := range d.revokedByHash {
		for _, id := range d.byHash[secret] {
			if _, hasOwn := d.sums[RevokedKey+id]; !hasOwn && d.Revoked(id) {
				late = append(late, d.tokens[id].Token)
			}
		}
	}
	return late
}
