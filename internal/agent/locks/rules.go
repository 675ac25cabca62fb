package locks

import (
	"bytes"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/hearsay-gossip/hearsay/client/api"
)

const (
	// OpsMax is the largest number of operations in a transaction.
	OpsMax = 64
	// keyMax is the length of the longest key in bytes. etcd keeps all keys in memory.
	keyMax = 4096
	// pending stands for the index of a transaction until it is committed.
	pending = math.MaxUint64
)

// Pair is a key with its value, in the shape of Consul's API. Its indexes are revisions of etcd.
type Pair struct {
	LockIndex   uint64
	Key         string
	Flags       uint64
	Value       []byte
	Session     string `json:",omitempty"`
	CreateIndex uint64
	ModifyIndex uint64
}

// Verb is the kind of an operation.
type Verb string

// The verbs of Consul's transactions on keys.
const (
	Set            Verb = "set"
	CAS            Verb = "cas"
	Lock           Verb = "lock"
	Unlock         Verb = "unlock"
	Get            Verb = "get"
	GetOrEmpty     Verb = "get-or-empty"
	GetTree        Verb = "get-tree"
	CheckIndex     Verb = "check-index"
	CheckSession   Verb = "check-session"
	CheckNotExists Verb = "check-not-exists"
	Delete         Verb = "delete"
	DeleteTree     Verb = "delete-tree"
	DeleteCAS      Verb = "delete-cas"
)

var verbs = []Verb{Set, CAS, Lock, Unlock, Get, GetOrEmpty, GetTree, CheckIndex, CheckSession, CheckNotExists, Delete, DeleteTree, DeleteCAS}

// Op is an operation of a transaction. A write to /v1/kv/ is a transaction with a single operation.
type Op struct {
	Verb    Verb
	Key     string
	Value   []byte
	Flags   uint64
	Index   uint64
	Session string
}

func (o *Op) isTree() bool { return o.Verb == GetTree || o.Verb == DeleteTree }

func (o *Op) onlyReads() bool {
	return slices.Contains([]Verb{Get, GetOrEmpty, GetTree, CheckIndex, CheckSession, CheckNotExists}, o.Verb)
}

// ErrValueSize is the error for a value or a body above its limit. Vault and OpenTofu match "Value exceeds" and "too large".
var ErrValueSize = fmt.Errorf("%w: Value exceeds %d bytes, or the body exceeds %d bytes", ErrTooLarge, api.KVValueMax, api.BodyMax)

// Validate returns an error for an operation that can never be applied.
func (o *Op) Validate() error {
	if !slices.Contains(verbs, o.Verb) {
		return fmt.Errorf("%w: unknown KV verb %.40q", ErrInvalid, o.Verb)
	}
	if len(o.Value) > api.KVValueMax {
		return ErrValueSize
	}
	return validateKey(o.Key)
}

func validateKey(key string) error {
	if len(key) > keyMax || !utf8.ValidString(key) || strings.Contains(key, "\x00") {
		return fmt.Errorf("%w: a key in etcd must be at most %d bytes of UTF-8 without a zero byte", ErrInvalid, keyMax)
	}
	return nil
}

// Failure says why an operation has prevented its transaction.
type Failure struct {
	OpIndex int
	What    string
	// NoSession is set if the operation tried to acquire a lock for a session that does not exist.
	NoSession bool `json:"-"`
}

// Outcome is the result of a transaction. If it has failures, nothing was changed.
type Outcome struct {
	Results  []Pair
	Failures []Failure
	// Written and Deleted count the keys that have changed.
	Written, Deleted int
}

// invalidSession begins a text that Patroni matches.
const invalidSession = "invalid session"

// state is the part of the store that a transaction names.
type state struct {
	pairs    map[string]Pair
	delayed  map[string]bool // the keys that are in their lock delay
	sessions map[string]*leasedSession
}

// run returns the outcome of a transaction and the pairs after it. It does not change the state.
func (st state) run(ops []Op) (out Outcome, after map[string]Pair) {
	for i, o := range ops { // Consul checks lock delays before all else
		if o.Verb == Lock && st.delayed[o.Key] {
			out.Failures = append(out.Failures, Failure{OpIndex: i, What: fmt.Sprintf("key %q is in its lock delay", o.Key)})
		}
	}
	if out.Failures != nil {
		return out, st.pairs
	}
	next := st
	next.pairs = maps.Clone(st.pairs)
	for i, o := range ops {
		results, why := next.apply(o)
		out.Results = append(out.Results, results...)
		if why != "" {
			out.Failures = append(out.Failures, Failure{i, fmt.Sprintf("%s: key %q", why, o.Key), why == invalidSession})
		}
	}
	if out.Failures != nil {
		return Outcome{Failures: out.Failures}, st.pairs
	}
	for _, p := range next.pairs {
		if p.ModifyIndex == pending {
			out.Written++
		}
	}
	for key := range st.pairs {
		if _, stays := next.pairs[key]; !stays {
			out.Deleted++
		}
	}
	return out, next.pairs
}

// apply carries out an operation. It returns the results, or the reason why the operation fails.
func (st *state) apply(o Op) (results []Pair, failure string) {
	if why := st.obstacle(o); why != "" {
		return nil, why
	}
	p := st.pairs[o.Key]
	switch o.Verb {
	case Get, GetOrEmpty:
		p.Key = o.Key
		return []Pair{p}, ""
	case GetTree:
		return st.tree(o.Key), ""
	case CheckNotExists:
		return nil, ""
	case Delete, DeleteCAS:
		delete(st.pairs, o.Key)
		return nil, ""
	case DeleteTree:
		maps.DeleteFunc(st.pairs, func(key string, _ Pair) bool { return strings.HasPrefix(key, o.Key) })
		return nil, ""
	case Set, CAS, Lock, Unlock:
		p = written(p, o)
		st.pairs[o.Key] = p
	}
	p.Value = nil // writes and checks return the pair without its value
	return []Pair{p}, ""
}

// obstacle returns the reason why an operation fails, or "" if it succeeds.
func (st *state) obstacle(o Op) string {
	p, exists := st.pairs[o.Key]
	needsKey := o.Verb == Get || o.Verb == CheckIndex || o.Verb == CheckSession
	comparesIndex := o.Verb == CAS || (o.Verb == DeleteCAS && exists)
	isHeld := p.Session != ""
	switch {
	case needsKey && !exists:
		return "the key doesn't exist"
	case o.Verb == CheckNotExists && exists:
		return "the key exists"
	case o.Verb == CheckIndex && p.ModifyIndex != o.Index:
		return "failed index check"
	case o.Verb == CheckSession && p.Session != o.Session:
		return "failed session check"
	case comparesIndex && p.ModifyIndex != o.Index:
		return "index is stale"
	case o.Verb == Lock && st.sessions[o.Session] == nil:
		return invalidSession
	case o.Verb == Lock && isHeld && p.Session != o.Session:
		return "lock is already held"
	case o.Verb == Unlock && (!isHeld || p.Session != o.Session):
		return "the session does not hold the lock"
	}
	return ""
}

// written returns a pair after a write. For a new key, old is zero. As in Consul, a plain write keeps the holder
// but resets LockIndex, and a write that changes nothing keeps ModifyIndex.
func written(old Pair, o Op) Pair {
	p := Pair{Key: o.Key, Value: o.Value, Flags: o.Flags, Session: old.Session, CreateIndex: old.CreateIndex, ModifyIndex: pending}
	switch o.Verb {
	case Lock:
		p.Session, p.LockIndex = o.Session, old.LockIndex
		if old.Session == "" {
			p.LockIndex++
		}
	case Unlock:
		p.Session, p.LockIndex = "", old.LockIndex
	}
	if old.CreateIndex == 0 {
		p.CreateIndex = pending
	} else if p.Flags == old.Flags && p.Session == old.Session && p.LockIndex == old.LockIndex && bytes.Equal(p.Value, old.Value) {
		return old
	}
	return p
}

// tree returns the pairs whose keys begin with a prefix, ordered by key.
func (st *state) tree(prefix string) (pairs []Pair) {
	for _, key := range slices.Sorted(maps.Keys(st.pairs)) {
		if strings.HasPrefix(key, prefix) {
			pairs = append(pairs, st.pairs[key])
		}
	}
	return pairs
}

// committedAt gives the results the index of their transaction.
func (out *Outcome) committedAt(revision uint64) {
	for i := range out.Results {
		p := &out.Results[i]
		if p.CreateIndex == pending {
			p.CreateIndex = revision
		}
		if p.ModifyIndex == pending {
			p.ModifyIndex = revision
		}
	}
}
