package call

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/shard/internal/message"
)

func TestReadInFlightDuringAWriteKeepsNoCopy(t *testing.T) {
	n := newNearCache(time.Hour, func() int64 { return 1 << 20 })
	for name, write := range map[string]func(){"none": func() {}, "key": func() { n.drop("key") }, "prefix": func() { n.dropAll("k") }} {
		n.drop("key")
		read := n.beginRead("key", 0)
		write()
		n.keep(read, message.Entry{Key: "key", Found: true}, 1)
		if isKept := n.get("key", 2) != nil; isKept != (name == "none") {
			t.Errorf("write %s: the copy is kept: %t", name, isKept)
		}
	}
}

func TestReviewReportsEachUsedCopyOnceAndFreesExpiredOnes(t *testing.T) {
	n := newNearCache(time.Second, func() int64 { return 1 << 20 })
	for _, key := range []string{"used", "unused"} {
		n.keep(n.beginRead(key, 0), message.Entry{Key: key, Found: true}, 0)
	}
	n.get("used", 1)
	n.get("used", 2)
	if used := n.review(3); len(used) != 1 || used[0] != "used" {
		t.Errorf("got %q", used)
	}
	if used := n.review(time.Second); len(used) > 0 || n.bytes != 0 || n.copyOf("unused") != nil {
		t.Errorf("got %q, and %d bytes are left", used, n.bytes)
	}
}

func TestDropAllRemovesExactlyTheCopiesWithItsPrefix(t *testing.T) {
	n := newNearCache(time.Hour, func() int64 { return 1 << 30 })
	random, want := rand.New(rand.NewPCG(1, 2)), map[string]bool{}
	const keys = 300
	for range 3000 {
		key := fmt.Sprint(random.IntN(keys))
		switch random.IntN(10) {
		case 0:
			prefix := key[:len(key)-random.IntN(2)]
			n.dropAll(prefix)
			maps.DeleteFunc(want, func(key string, _ bool) bool { return strings.HasPrefix(key, prefix) })
		case 1:
			n.drop(key)
			delete(want, key)
		default:
			n.keep(n.beginRead(key, 0), message.Entry{Key: key, Found: true}, 0)
			want[key] = true
		}
		if isKept := n.get(key, 0) != nil; isKept != want[key] || n.order.Len() != len(want) {
			t.Fatalf("%s is kept: %t; there are %d copies, want %d", key, isKept, n.order.Len(), len(want))
		}
	}
	if n.dropAll(""); n.bytes != 0 || n.sorted.root != nil {
		t.Errorf("%d bytes are left", n.bytes)
	}
}

func depthOf(c *nearCopy) int {
	if c == nil {
		return 0
	}
	return 1 + max(depthOf(c.left), depthOf(c.right))
}

func TestDropAllFindsItsCopiesInFewSteps(t *testing.T) {
	n := newNearCache(time.Hour, func() int64 { return 1 << 30 })
	for k := range 10_000 { // in order, which makes a plain search tree a list
		key := fmt.Sprintf("%04d", k)
		n.keep(n.beginRead(key, 0), message.Entry{Key: key, Found: true}, 0)
	}
	n.dropAll("123")
	if depth := depthOf(n.sorted.root); depth > 80 || n.order.Len() != 9990 { // the usual depth is about 30
		t.Errorf("%d copies are left, and a search takes up to %d steps", n.order.Len(), depth)
	}
}
