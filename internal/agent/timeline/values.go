package timeline

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/member"
)

const (
	// versionsMax is how many old values of a key are kept.
	versionsMax = 10
	// valueBytesMax bounds the memory of all old values, where each counts versionOverhead beside its key and its value.
	valueBytesMax, versionOverhead = 64 << 20, 400
	// nextUnknown marks a version after which the key may have had values that never reached this agent.
	nextUnknown = "unknown"
)

// version is a value that a key has had. Its JSON form is stored.
type version struct {
	Serial   uint64    `json:"serial"` // grows with each version of any key
	Key      api.Bytes `json:"key"`
	Value    api.Bytes `json:"value"`
	Flags    uint64    `json:"flags,omitempty"`
	Expires  time.Time `json:"expires,omitzero"`
	Leased   bool      `json:"leased,omitempty"`
	Time     time.Time `json:"time"`
	Member   string    `json:"member,omitempty"`
	Write    string    `json:"write"`
	Accessor string    `json:"accessor,omitempty"`
	// Next is the digest of the value that came after it, empty if the key has had none since, or nextUnknown. It shows
	// whether this is still the previous value, or whether a crash or a run without the setting has lost a later one.
	Next string `json:"next,omitempty"`
	// Deleted is set if a deletion has ended the value. Release 0.12 has not recorded that.
	Deleted *deletion `json:"deleted,omitempty"`
	// Follows is the last deletion of the key before this value. It remains when later writes push the deleted value out.
	Follows place `json:"follows,omitzero"`
}

// lastDeletion returns the place of the deletion that has ended a version, or else of the last one before it.
func (v *version) lastDeletion() place {
	if v.Deleted != nil {
		return v.Deleted.place
	}
	return v.Follows
}

func (v *version) size() int { return len(v.Key) + len(v.Value) + versionOverhead }

// isRepeatedBy reports whether a change writes the value of a version, which may be nil, again.
func (v *version) isRepeatedBy(c *hearsay.Change) bool {
	return v != nil && c.Kind == hearsay.ChangeSet && string(v.Value) == c.Fact.Value && v.Flags == c.Fact.Flags
}

func digestOf(value string) string {
	sum := sha256.Sum256([]byte(value))
	return hex.EncodeToString(sum[:8])
}

// versionOf returns a fact as a version. The caller must not have the lock.
func (t *Timeline) versionOf(f *hearsay.Fact, self member.NodeID) *version {
	v := &version{
		Key: api.Bytes(f.Key), Value: api.Bytes(f.Value), Flags: f.Flags, Expires: f.Expires.UTC(), Leased: f.Leased,
		Time: stamp(f.Time), Member: t.nameOf(f.Dot.Origin), Write: writeID(f.Dot),
	}
	if f.Dot.Origin == self {
		v.Accessor = t.authors.of(f.Dot).accessor
	}
	return v
}

// values has the old values of the keys below some prefixes.
type values struct {
	ledger[version]
	prefixes []string
	byKey    map[string][]*version // the oldest first
	serial   uint64
	bytes    int
}

func (s *values) keeps(key string) bool {
	return slices.ContainsFunc(s.prefixes, func(prefix string) bool { return strings.HasPrefix(key, prefix) })
}

// load takes the saved versions. Those of other prefixes are erased.
func (s *values) load(files *series, records []*version) {
	slices.SortStableFunc(records, func(a, b *version) int { return cmp.Compare(a.Serial, b.Serial) })
	for i, v := range records {
		s.serial = v.Serial
		switch isReplaced := i+1 < len(records) && records[i+1].Serial == v.Serial; {
		case !s.keeps(string(v.Key)):
			s.mustDrop = true
		case !isReplaced:
			s.push(v)
		}
	}
	s.begin(files, len(s.all()), len(records))
}

// note takes a change of a key. old is the value that it replaces; nil if there was none, or if it is not kept.
// isLate is the result of [Timeline.isLate].
func (s *values) note(old *version, c *hearsay.Change, isLate bool) {
	list, isSet := s.byKey[c.Fact.Key], c.Kind == hearsay.ChangeSet
	if old == nil && len(list) == 0 {
		return
	}
	var next string
	switch {
	case isLate:
		next = nextUnknown
	case isSet:
		next = digestOf(c.Fact.Value)
	}
	if old != nil && !old.isRepeatedBy(c) { // a job that repeats a write pushes nothing out
		s.serial++
		old.Serial, old.Next = s.serial, next
		if len(list) > 0 {
			old.Follows = list[len(list)-1].lastDeletion()
		}
		s.replace(nil, old)
		s.push(old)
		return
	}
	if len(list) == 0 {
		return
	}
	last := list[len(list)-1]
	isBack := old == nil && isSet && last.Next == "" // after a deletion
	if isLate || isBack {
		amended := *last
		amended.Next = next
		s.replace(last, &amended)
		list[len(list)-1] = &amended
	}
}

// push adds the newest version of a key, and makes room for it.
func (s *values) push(v *version) {
	key := string(v.Key)
	s.byKey[key] = append(s.byKey[key], v)
	s.bytes += v.size()
	if len(s.byKey[key]) > versionsMax {
		s.dropOldest(key)
	}
	if s.bytes > valueBytesMax {
		s.shrink()
	}
}

// shrink frees a quarter of the room. It takes from the keys that have the most versions, and among them the oldest, so
// that as many keys as possible keep their previous value.
func (s *values) shrink() {
	const goal = valueBytesMax / 4 * 3
	for most := versionsMax; most > 0 && s.bytes > goal; most-- {
		var oldest []*version
		for _, list := range s.byKey {
			if len(list) == most {
				oldest = append(oldest, list[0])
			}
		}
		slices.SortFunc(oldest, func(a, b *version) int { return cmp.Compare(a.Serial, b.Serial) })
		for _, v := range oldest {
			if s.bytes > goal {
				s.dropOldest(string(v.Key))
			}
		}
	}
}

func (s *values) dropOldest(key string) {
	list := s.byKey[key]
	s.bytes -= list[0].size()
	s.replace(list[0], nil)
	s.byKey[key] = slices.Delete(list, 0, 1)
	if len(list) == 1 {
		delete(s.byKey, key)
	}
}

func (s *values) all() []*version { return slices.Concat(slices.Collect(maps.Values(s.byKey))...) }
