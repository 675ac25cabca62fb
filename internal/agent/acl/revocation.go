package acl

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// Agents that get the same secret at the same time each make a token of it. A revocation therefore ends all tokens
// with its secret that were created until then, also those that arrive later. A token that is created afterwards
// may have the secret again, as in Consul.

// Revocation is the value of the record under [RevokedKey]. Release 0.5 takes any value for the revocation of that
// one ID, and writes "1", which is the zero Revocation.
type Revocation struct {
	Time   uint64 // as Token.Created
	Secret Hash   // zero unless the agent knew the ID as that of a token
	Local  bool   // as Token.Local
}

// Record returns the value to store.
func (r Revocation) Record() string {
	if r == (Revocation{}) {
		return "1"
	}
	record := fmt.Sprintf("1 %d %x", r.Time, r.Secret[:])
	if r.Local {
		record += " local"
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

// Twins returns the tokens with the secret of a token, that one included, unless they are revoked.
func (d *Directory) Twins(accessor string) (all []Token) {
	if t := d.tokens[accessor]; t != nil {
		for _, id := range d.byHash[t.Hash] {
			if !d.Revoked(id) {
				all = append(all, d.tokens[id].Token)
			}
		}
	}
	return all
}
