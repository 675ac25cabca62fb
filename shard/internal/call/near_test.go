package call

import (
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
