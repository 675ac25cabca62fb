package check

import (
	"fmt"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/core/facts"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// liar is a store that can give wrong answers.
type liar struct {
	*facts.Store
	forgets wire.Dot // a write that Has denies
	shows   string   // if set, Lookup returns this key's entry for every key
}

func (l *liar) Has(d wire.Dot) bool { return d != l.forgets && l.Store.Has(d) }

func (l *liar) Wall() uint64 { return 0 }

func (l *liar) Self() facts.Member { return facts.Member{ID: member.NodeID{1}, Epoch: 1} }

func (l *liar) Counts(facts.Member) bool { return true }

func (l *liar) Alive(member.NodeID, member.Epoch) bool { return true }

func (l *liar) Lookup(key string) *facts.Entry {
	if l.shows != "" {
		key = l.shows
	}
	return l.Store.Lookup(key)
}

// Each rule is violated by a store that gives wrong answers, and not by a correct one.
func TestLiesOfAStoreAreFound(t *testing.T) {
	for _, tt := range []struct {
		name string
		lie  func(s *SharedFacts, l *liar, first wire.Dot)
		want string
	}{
		{"none", func(*SharedFacts, *liar, wire.Dot) {}, ""},
		{"it forgets its latest write", func(_ *SharedFacts, l *liar, first wire.Dot) {
			l.forgets = wire.Dot{Origin: first.Origin, Epoch: 1, Seq: 3}
		}, "S2"},
		{"it shows what it holds of another key", func(_ *SharedFacts, l *liar, _ wire.Dot) { l.shows = "b" }, "S5"},
		{"it shows nothing", func(_ *SharedFacts, l *liar, _ wire.Dot) { l.shows = "none" }, "S4"},
		{"a dot is used again", func(s *SharedFacts, _ *liar, _ wire.Dot) {
			s.Wrote(0, wire.Dot{Origin: member.NodeID{1}, Epoch: 1, Seq: 3}, "a", []byte("3"))
		}, "S6"},
		{"a write is not held", func(s *SharedFacts, _ *liar, first wire.Dot) { s.Wrote(0, first, "b", nil) }, "S4"},
	} {
		var found string
		s := NewSharedFacts(1, func(rule Invariant, _ int, format string, args ...any) {
			if format != "" {
				t.Logf("%s: %v: %s", tt.name, rule, fmt.Sprintf(format, args...))
				if len(found) > 0 {
					found += " "
				}
				found += rule.String()
			}
		})
		l := &liar{Store: facts.New(1, facts.Config{ID: member.NodeID{1}, Epoch: 1, Out: new(effect.Out)})}
		s.Started(0, l)
		var first wire.Dot
		for i, key := range []string{"a", "b", "a"} {
			value := fmt.Sprint(i + 1)
			dot, err := l.Put(1, facts.Change{Key: key, Value: value})
			if err != nil {
				t.Fatal(err)
			}
			s.Wrote(0, dot, key, []byte(value))
			if i == 0 {
				first = dot
			}
		}
		s.Look(0)
		tt.lie(s, l, first)
		s.Look(0)
		if len(found) > len(tt.want) {
			found = found[:len(tt.want)] // one lie may break a rule for each key
		}
		if found != tt.want {
			t.Errorf("%s: found %q, want %q", tt.name, found, tt.want)
		}
	}
}
