package facts

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"
)

func TestExpiriesComeInOrder(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		all := rapid.SliceOfN(rapid.Uint64Range(0, 50), 1, 40).Draw(t, "expiries")
		var h expiries
		for _, at := range all {
			h.push(&Entry{expires: at})
		}
		slices.Sort(all)
		for _, at := range all {
			if e := h.pop(); e.expires != at {
				t.Fatalf("%d came, want %d of %v", e.expires, at, all)
			}
		}
	})
}

// Overwritten values of a key are not kept until they expire.
func TestReplacedValuesDoNotWaitForTheirEnd(t *testing.T) {
	r := newRig(1)
	n := r.nodes[0]
	for range 1000 {
		n.put(r.now, Change{Key: "status", Value: "up", TTL: time.Hour})
	}
	if waiting := len(n.keys.expiries.heap); waiting > 64 {
		t.Errorf("%d values of one key are waiting to expire", waiting)
	}
}

// Expired values do not count towards the limit of the store. They have a limit of their own.
func TestExpiredValuesHaveALimitOfTheirOwn(t *testing.T) {
	r := newRig(1)
	n := r.nodes[0]
	n.cfg.Limits.Bytes, n.cfg.Limits.OriginBytes = 1000, 1000
	value := strings.Repeat("v", 800)
	for _, want := range []error{nil, nil, ErrFull} {
		if _, err := n.Put(r.now, Change{Key: fmt.Sprint(r.now), Value: value, TTL: time.Second}); !errors.Is(err, want) {
			t.Errorf("at %d: %v, want %v", r.now, err, want)
		}
		r.now = r.now.Add(2 * time.Second)
		n.Tick(r.now)
	}
	r.now = r.now.Add(time.Hour) // by now it has expired by all clocks
	n.Tick(r.now)
	r.settle(60)
	if _, err := n.Put(r.now, Change{Key: "k", Value: value}); err != nil || n.keys.expiredBytes != 0 {
		t.Errorf("afterwards: %v, %d bytes have expired", err, n.keys.expiredBytes)
	}
}

func TestKeysWithoutAValueDoNotCount(t *testing.T) {
	r := newRig(2)
	n := r.nodes[0]
	n.put(r.now, Change{Key: "stays", Value: "1"})
	n.put(r.now, Change{Key: "stays", Value: "2"})
	n.put(r.now, Change{Key: "deleted", Value: "1"})
	n.put(r.now, Change{Key: "expires", Value: "1", TTL: time.Minute})
	if keys := n.Stats().Keys; keys != 3 {
		t.Errorf("%d keys have a value, want 3", keys)
	}
	n.erase(r.now, "deleted")
	r.now = r.now.Add(time.Hour)
	n.Tick(r.now)
	if keys := n.Stats().Keys; keys != 1 || keys != n.count() {
		t.Errorf("%d keys have a value, want 1", keys)
	}
}

func TestAFullStoreTakesDeletionsAndInternalFacts(t *testing.T) {
	fills := map[string]Change{
		"large values":   {Value: strings.Repeat("v", 100)},
		"tiny keys":      {},
		"expired values": {Value: strings.Repeat("v", 1000), TTL: time.Millisecond},
	}
	for name, c := range fills {
		r := newRig(1)
		n := r.nodes[0]
		n.cfg.Limits.Bytes, n.cfg.Limits.OriginBytes = 100_000, 100_000
		_, err := n.Put(r.now, Change{Key: externalPrefix + "check"})
		for i := 0; err == nil; i++ {
			r.now = r.now.Add(2 * time.Millisecond)
			n.Expire(r.now)
			c.Key = fmt.Sprint(i)
			_, err = n.Put(r.now, c)
		}
		if !errors.Is(err, ErrFull) || n.keys.memory() > 201_000 || n.Stats().PercentFull < 99 {
			t.Errorf("%s: %v with %d bytes of memory, %d %% full", name, err, n.keys.memory(), n.Stats().PercentFull)
		}
		if _, err := n.Put(r.now, Change{Key: externalPrefix + "check", Value: strings.Repeat("v", 1000)}); err != nil {
			t.Errorf("%s: the update of an external check: %v", name, err)
		}
		_, revoked := n.Put(r.now, Change{Key: InternalPrefix + "token", Value: strings.Repeat("v", 1000)})
		_, erased := n.EraseAnyway(r.now, "elsewhere")
		if revoked != nil || erased != nil {
			t.Errorf("%s: an internal fact: %v; a deletion: %v", name, revoked, erased)
		}
	}
}

func TestTwoFullStoresMerge(t *testing.T) {
	r := newRig(2)
	for i, n := range r.nodes {
		n.cfg.Limits.Bytes, n.cfg.Limits.OriginBytes = 100_000, 100_000
		for k := range 99 {
			n.put(r.now, Change{Key: fmt.Sprint(i, "/", k), Value: strings.Repeat("v", 1000)})
		}
	}
	r.settle(20)
	for i, n := range r.nodes {
		_, err := n.Put(r.now, Change{Key: InternalPrefix + "revoked", Value: "token"})
		if keys := n.Stats().Keys; err != nil || keys != 2*99+1 {
			t.Errorf("node %d has %d keys; an internal fact: %v", i, keys, err)
		}
	}
}
