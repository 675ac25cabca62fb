package locks

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"strings"
	"time"
)

// format is the version of the rows. Agents of different releases share them, so a change that an older agent would
// misread needs a new version.
// Every read includes the format row, and every commit is conditional on it, so an agent that finds another version
// changes nothing.
const format = "1"

// The names of rows, relative to the root.
const (
	metaRows   = "m/"
	formatRow  = metaRows + "format"
	idRow      = metaRows + "id"      // random, since unrelated etcds with default settings have the same cluster ID
	deletedRow = metaRows + "deleted" // written by each deletion, so that the index of a list grows

	sessionRows = "s/" // followed by the ID; on the session's lease
	lockRows    = "l/" // followed by ID/KEY for each lock of a session; on the session's lease
	keyRows     = "k/" // followed by the key and one of the suffixes below

	stopwatchRows = "t/" // followed by the ID of a session with a DelayLease; on the lease that expiry.go describes

	valueSuffix = "\x00v" // a valueHeader, a line break and the value
	heldSuffix  = "\x00h" // the holder's Behavior
	aliveSuffix = "\x00a" // on the holder's lease: a key that is held but not alive has lost its session
	delaySuffix = "\x00d" // on a lease that is longer by the lock delay: without a holder, it prevents a new lock
)

var suffixes = []string{valueSuffix, heldSuffix, aliveSuffix, delaySuffix}

// row is a key of etcd. This package reserves the word "key" for Consul's keys.
type row struct {
	value    []byte
	lease    int64
	modified uint64 // 0 if the row does not exist
}

// span is a range of rows. Without an end, it is a single row.
type span struct {
	start, end string
	namesOnly  bool // a read leaves out the values
}

func (s span) contains(name string) bool { return name == s.start || (s.start < name && name < s.end) }

func only(name string) span { return span{start: name} }

// below returns the rows that begin with a prefix. The byte 0xff does not occur in UTF-8.
func below(prefix string) span { return span{start: prefix, end: prefix + "\xff"} }

// spanOf returns the rows of a key, or of all keys that begin with it.
func spanOf(key string, tree bool) span {
	if tree {
		return below(keyRows + key)
	}
	return below(keyRows + key + "\x00")
}

func lockRow(session, key string) string { return lockRows + session + "/" + key }

// valueHeader is the first line of a value row.
// It is JSON. The key's ModifyIndex is the revision of the row.
type valueHeader struct {
	Flags, LockIndex uint64 `json:",omitempty"`
	Session          string `json:",omitempty"`
	// CreateIndex is absent in the first version of a key, where it equals the row's revision.
	CreateIndex uint64 `json:",omitempty"`
}

// leasedSession is a session with its leases.
type leasedSession struct {
	Session
	Lease, DelayLease int64 `json:",string"` // DelayLease is 0 without a lock delay
}

// sessionRow is the content of a session's row. It never changes.
type sessionRow struct {
	leasedSession
	Host *Host // nil if release 0.8 has created the session
}

// stopwatch is the content of a stopwatch row. It has what is needed of a session after the session's own row is gone.
type stopwatch struct {
	Delay      time.Duration
	DelayLease int64 `json:",string"`
}

func encodePair(p Pair) []byte {
	h := valueHeader{Flags: p.Flags, LockIndex: p.LockIndex, Session: p.Session}
	if p.CreateIndex != pending {
		h.CreateIndex = p.CreateIndex
	}
	return append(append(encode(h), '\n'), p.Value...)
}

func decodePair(key string, r row) (p Pair, err error) {
	var h valueHeader
	line, value, _ := bytes.Cut(r.value, []byte("\n"))
	if len(r.value) > 0 { // otherwise only names were read
		err = json.Unmarshal(line, &h)
	}
	if len(value) == 0 {
		value = nil
	}
	return Pair{
		Key: key, Value: value, Flags: h.Flags, LockIndex: h.LockIndex, Session: h.Session,
		CreateIndex: cmp.Or(h.CreateIndex, r.modified), ModifyIndex: r.modified,
	}, err
}

func encode(v any) []byte {
	text, _ := json.Marshal(v) // all types of this package can be encoded
	return text
}

// snapshot holds some rows at one revision, and their meaning.
type snapshot struct {
	state
	rows     map[string]row
	revision uint64 // 0 for a guess

	hidesExpired bool // the pairs differ from the rows, so no commit may be planned on them
}

func decodeRows(rows map[string]row, revision uint64) (*snapshot, error) {
	n := &snapshot{state: state{map[string]Pair{}, map[string]bool{}, map[string]*leasedSession{}}, rows: rows, revision: revision}
	for name, r := range rows {
		if err := n.decodeRow(name, r); err != nil {
			return nil, fmt.Errorf("row %q in etcd is damaged: %w", name, err)
		}
	}
	return n, nil
}

func (n *snapshot) decodeRow(name string, r row) (err error) {
	if id, isSession := strings.CutPrefix(name, sessionRows); isSession {
		s := new(leasedSession)
		err = json.Unmarshal(r.value, s)
		s.CreateIndex, s.ModifyIndex = r.modified, r.modified
		n.sessions[id] = s
	} else if rest, isKey := strings.CutPrefix(name, keyRows); isKey {
		key, _, _ := strings.Cut(rest, "\x00")
		switch rest[len(key):] {
		case valueSuffix:
			n.pairs[key], err = decodePair(key, r)
		case delaySuffix:
			n.delayed[key] = !n.has(key, heldSuffix)
		}
	}
	return err
}

func (n *snapshot) has(key, suffix string) bool { return n.rows[keyRows+key+suffix].modified != 0 }

// hideExpired changes the pairs as if the keys of expired holders had been freed. It leaves the rows as they are.
func (n *snapshot) hideExpired() {
	for _, key := range n.expired() {
		if pair, stays := n.freed(key); stays {
			n.pairs[key] = pair
		} else {
			delete(n.pairs, key)
		}
		n.hidesExpired = true
	}
}

// freed returns a pair as it is after the end of its holder's session, or false if the key is deleted then.
func (n *snapshot) freed(key string) (_ Pair, stays bool) {
	pair := n.pairs[key]
	pair.Session = ""
	return pair, string(n.rows[keyRows+key+heldSuffix].value) != behaviorDelete
}

// expired returns the keys whose holder's lease has expired.
func (n *snapshot) expired() (keys []string) {
	for key := range n.pairs {
		if n.has(key, heldSuffix) && !n.has(key, aliveSuffix) {
			keys = append(keys, key)
		}
	}
	return keys
}
