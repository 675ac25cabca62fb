package locks

import (
	"slices"
	"strings"
)

// Prefixes are the beginnings of the keys that are stored in etcd.
type Prefixes []string

// NewPrefixes sorts a list, and removes each prefix that a shorter prefix covers. Lists that select the same keys
// become equal.
func NewPrefixes(list []string) (p Prefixes) {
	for _, prefix := range slices.Sorted(slices.Values(list)) {
		if len(p) == 0 || !strings.HasPrefix(prefix, p[len(p)-1]) {
			p = append(p, prefix)
		}
	}
	return p
}

// Cover reports whether a key is stored in etcd. If it is, so are all keys that begin with it.
func (p Prefixes) Cover(key string) bool {
	return slices.ContainsFunc(p, func(prefix string) bool { return strings.HasPrefix(key, prefix) })
}

// Below returns the prefixes that begin with start.
func (p Prefixes) Below(start string) (below Prefixes) {
	for _, prefix := range p {
		if strings.HasPrefix(prefix, start) {
			below = append(below, prefix)
		}
	}
	return below
}

// String returns the prefixes in the form of the setting.
func (p Prefixes) String() string { return strings.Join(p, ",") }
