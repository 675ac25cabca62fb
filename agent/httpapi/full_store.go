package httpapi

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/agent/acl"
)

// largestPrefixes tells a client whose write was refused what fills the store. Finding that out reads all
// keys, so the result is kept for a while.
type largestPrefixes struct {
	mu    sync.Mutex
	found time.Time
	all   []prefixUse // the largest first
}

// prefixUse is what the keys take that are the same up to their first slash. The prefix is empty for keys
// without one.
type prefixUse struct {
	prefix      string
	keys, bytes int
}

const (
	// keyWeight is about what a key takes beside its bytes, so that many tiny keys rank high.
	keyWeight     = 160
	prefixesNamed = 3
	prefixesKept  = 10 * time.Second
)

// explain adds to the error of a write the largest prefixes that the caller may read.
func (l *largestPrefixes) explain(err error, store hearsay.Facts, may func(acl.Access) bool) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if time.Since(l.found) > prefixesKept {
		l.all, l.found = largestOf(store.Snapshot()), time.Now()
	}
	var named []string
	for _, u := range l.all {
		if may(acl.Access{Resource: acl.Key, Level: acl.Read, Name: u.prefix, Below: true}) {
			name := "without a slash"
			if u.prefix != "" {
				name = fmt.Sprintf("below %q", u.prefix)
			}
			named = append(named, fmt.Sprintf("%d keys %s (%d bytes)", u.keys, name, u.bytes))
		}
	}
	if len(named) == 0 {
		return err
	}
	return fmt.Errorf("%w; most is taken by %s", err, strings.Join(named, ", "))
}

// largestOf returns the prefixes that take most memory. The keys of a prefix follow each other.
func largestOf(now hearsay.FactSnapshot) (largest []prefixUse) {
	keep := func(u prefixUse) {
		if u.keys == 0 {
			return
		}
		largest = append(largest, u)
		slices.SortStableFunc(largest, func(a, b prefixUse) int { return cmp.Compare(b.memory(), a.memory()) })
		largest = largest[:min(len(largest), prefixesNamed)]
	}
	var bare, last prefixUse
	for f := range now.All() {
		u := &bare
		if prefix := f.Key[:strings.IndexByte(f.Key, '/')+1]; prefix != "" {
			if prefix != last.prefix {
				keep(last)
				last = prefixUse{prefix: prefix}
			}
			u = &last
		}
		u.keys, u.bytes = u.keys+1, u.bytes+len(f.Key)+len(f.Value)
	}
	keep(last)
	keep(bare)
	return largest
}

func (u prefixUse) memory() int { return u.bytes + u.keys*keyWeight }
