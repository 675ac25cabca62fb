package message

import "github.com/hearsay-gossip/hearsay/shard/internal/replica"

// Entry is a key's encoded value, as a function of the program gets it.
type Entry struct {
	Key     string
	Value   string
	Found   bool
	Expires uint64 // 0 means never
	Tag     string // see [replica.Record.Tag]
}

// Edit is what a function of the program wants done with a key.
type Edit struct {
	Action Action
	Value  []byte
	Expiry Expiry
}

// Action is the kind of an [Edit].
type Action uint8

// The actions.
const (
	Leave Action = iota
	Set
	Remove
)

// Merge combines the concurrent values of a key, which are ordered by time.
type Merge func([]replica.Version) (string, error)

// Resolve returns the entry of a record. merge is called only if that has several versions, and nil keeps the last one.
// The entry lasts as long as any of them.
func Resolve(key string, r replica.Record, merge Merge) (e Entry, err error) {
	if r == "" {
		return Entry{Key: key}, nil
	}
	first, others := r.Cut()
	e = Entry{key, first.Value, true, first.Expires, r.Tag()}
	for v := range others.All {
		e.Value = v.Value
		if v.Expires == 0 || (e.Expires != 0 && v.Expires > e.Expires) {
			e.Expires = v.Expires
		}
	}
	isMerged := first.Written == 0
	if others != "" && !isMerged && merge != nil {
		e.Value, err = merge(r.Versions())
	}
	return e, err
}

// Merged returns a record that has the tag of another, and that [Resolve] turns into an entry without merging anything. Its versions have
// no times of writing, and only the last has a value. Release 0.12 does not know this form.
func Merged(r replica.Record, e Entry) replica.Record {
	var versions []replica.Version
	for v := range r.All {
		versions = append(versions, replica.Version{Dot: v.Dot, Expires: e.Expires})
	}
	versions[len(versions)-1].Value = e.Value
	return replica.RecordOf(versions...)
}
