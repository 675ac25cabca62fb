package acl

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
)

// Resource is a kind of object that rules are about.
type Resource uint8

// The resources. Those from ACL on have no names: one rule covers the whole cluster.
const (
	Key Resource = iota
	Service
	Node
	Agent
	Event
	Query
	Session
	Map
	ACL
	Operator
	Keyring
	resources
)

var resourceNames = [resources]string{"key", "service", "node", "agent", "event", "query", "session", "map", "acl", "operator", "keyring"}

// String returns the word of the rule language.
func (r Resource) String() string { return resourceNames[r] }

func (r Resource) hasNames() bool { return r < ACL }

// Level is what a rule allows. Of two rules for the same name, the higher level wins.
type Level uint8

// The levels. The zero value stands for no rule.
const (
	Read Level = iota + 1
	List       // for key prefixes; it allows what Read allows
	Write
	Deny
)

var levelNames = []string{"", "read", "list", "write", "deny"}

// String returns the word of the rule language.
func (l Level) String() string { return levelNames[l] }

func (l Level) allows(need Level) bool { return l != Deny && l >= need }

// Access is something that a request wants to do.
type Access struct {
	Resource Resource
	Level    Level // Read or Write
	Name     string
	// Below extends the access to all names that begin with Name.
	Below bool
}

// Object returns what is accessed as a rule would name it, such as `key_prefix "app/"`.
func (a Access) Object() string {
	const most = 512 // the longest key
	word := a.Resource.String()
	if !a.Resource.hasNames() {
		return word
	}
	if a.Below {
		word += prefixWord
	}
	return word + " " + strconv.Quote(a.Name[:min(len(a.Name), most)])
}

// String returns a text such as `write on key "app/color"`.
func (a Access) String() string { return a.Level.String() + " on " + a.Object() }

// Rules are the rules of one policy. They never change after [Parse].
type Rules struct {
	digest string // of the text
	tables [resources]table
	// folded has the rules for services and nodes with their names in lower case.
	folded [resources]table

	summed  sync.Once
	catalog string // see catalogDigest
}

// catalogDigest returns a hash of the rules for services and nodes, or "" if there are none.
func (r *Rules) catalogDigest() string {
	r.summed.Do(func() {
		s, n := &r.tables[Service], &r.tables[Node]
		if len(s.exact)+len(s.prefixes)+len(n.exact)+len(n.prefixes) > 0 {
			text, _ := json.Marshal([]map[string]Level{s.exact, s.prefixes, n.exact, n.prefixes}) // cannot fail
			r.catalog = fmt.Sprintf("%x", sha256.Sum256(text))
		}
	})
	return r.catalog
}

func (r *Rules) add(resource Resource, name string, isPrefix bool, level Level) {
	r.tables[resource].add(name, isPrefix, level)
	if ignoresCase(resource) {
		r.folded[resource].add(strings.ToLower(name), isPrefix, level)
	}
}

// namesMaps reports whether there is a rule for maps.
func (r *Rules) namesMaps() bool { return r.tables[Map].exact != nil }

// ignoresCase reports whether lookups find a name of the resource in any case.
func ignoresCase(r Resource) bool { return r == Service || r == Node }

// table holds the rules for one resource.
type table struct {
	exact, prefixes map[string]Level
	lengths         []int // of the prefixes, ascending, each once
}

func (t *table) add(name string, isPrefix bool, level Level) {
	if t.exact == nil {
		t.exact, t.prefixes = make(map[string]Level), make(map[string]Level)
	}
	if !isPrefix {
		t.exact[name] = max(t.exact[name], level)
		return
	}
	t.prefixes[name] = max(t.prefixes[name], level)
	if at, there := slices.BinarySearch(t.lengths, len(name)); !there {
		t.lengths = slices.Insert(t.lengths, at, len(name))
	}
}

// match returns the level of the closest rule for a name, and how close it is: 0 without a rule,
// more for a longer prefix, and most for an exact rule. With below, exact rules do not count.
func (t *table) match(name string, below bool) (level Level, closeness int) {
	if level, there := t.exact[name]; there && !below {
		return level, len(name) + 2
	}
	for _, n := range slices.Backward(t.lengths) {
		if n > len(name) {
			continue
		}
		if level, there := t.prefixes[name[:n]]; there {
			return level, n + 1
		}
	}
	return 0, 0
}
