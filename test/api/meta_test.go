package api

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	. "github.com/hearsay-gossip/hearsay"
)

func TestMetadataIsSeenByAll(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVirtual(t)
		nodes := v.cluster(10)
		ctx, owner := t.Context(), nodes[3]
		meta := owner.Meta()
		want := map[string][]byte{
			"zone": []byte("eu-1"), "empty": {},
			"large": bytes.Repeat([]byte{7}, 64<<10), // must travel by stream
		}
		for _, key := range slices.Sorted(maps.Keys(want)) {
			if err := meta.Set(ctx, key, want[key]); err != nil {
				t.Fatal(err)
			}
		}
		equal := func(got map[string][]byte) bool {
			return maps.EqualFunc(got, want, bytes.Equal)
		}
		everywhere := func() bool {
			return !slices.ContainsFunc(nodes, func(n *Node) bool { return !equal(n.MetaOf(owner.Self().ID)) })
		}
		v.await("three keys everywhere", everywhere)
		if s := nodes[0].Stats(); s.MetaKeys != 3 {
			t.Errorf("stats %+v, want 3 keys of metadata", s)
		}
		delete(want, "zone")
		if err := meta.Delete(ctx, "zone"); err != nil {
			t.Fatal(err)
		}
		v.await("a deletion everywhere", everywhere)
		v.await("one root", func() bool {
			root := owner.Stats().Root
			return !slices.ContainsFunc(nodes, func(n *Node) bool { return n.Stats().Root != root })
		})
	})
}

func TestOwnMetadataIsReadAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newVirtual(t).start(1)
		ctx, meta := t.Context(), n.Meta()
		value := []byte("1")
		for _, key := range []string{"b", "a", "c"} {
			if err := meta.Set(ctx, key, value); err != nil {
				t.Fatal(err)
			}
		}
		value[0] = '2' // the caller may reuse the buffer
		got, ok := meta.Get("a")
		if !ok || string(got) != "1" {
			t.Errorf("Get = %q, %v", got, ok)
		}
		got[0] = '3' // a copy
		if got, _ := meta.Get("a"); string(got) != "1" {
			t.Errorf("a reader changed the value to %q", got)
		}
		var keys []string
		for key, value := range meta.All() {
			if keys = append(keys, key+"="+string(value)); len(keys) == 2 {
				break
			}
		}
		if got := fmt.Sprint(keys); got != "[a=1 b=1]" {
			t.Errorf("All begins %s", got)
		}
		if _, err := n.Leave(ctx); err != nil {
			t.Fatal(err)
		}
		if got := maps.Collect(meta.All()); len(got) != 3 {
			t.Errorf("after the goodbye there are %d keys, want 3", len(got))
		}
		closeNode(t, n)
		if got, ok := meta.Get("c"); !ok || string(got) != "1" {
			t.Errorf("Get after Close = %q, %v", got, ok)
		}
		if err := meta.Set(ctx, "a", nil); !errors.Is(err, ErrClosed) {
			t.Errorf("Set after Close = %v, want ErrClosed", err)
		}
	})
}

func TestMetadataIsRefusedWithItsReason(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newVirtual(t).start(1)
		ctx, meta := t.Context(), n.Meta()
		if err := meta.Set(ctx, "", nil); !errors.Is(err, ErrMetaKey) {
			t.Errorf("empty key: %v", err)
		}
		if err := meta.Set(ctx, strings.Repeat("k", 257), nil); !errors.Is(err, ErrMetaKey) {
			t.Errorf("long key: %v", err)
		}
		if err := meta.Set(ctx, "k", make([]byte, 64<<10+1)); !errors.Is(err, ErrMetaValue) {
			t.Errorf("long value: %v", err)
		}
		if err := meta.Delete(ctx, "k"); !errors.Is(err, ErrUnknownKey) {
			t.Errorf("Delete of an unknown key = %v, want ErrUnknownKey", err)
		}
		if err := meta.CompareAndSwap(ctx, "k", nil, nil); !errors.Is(err, ErrConsensus) {
			t.Errorf("compare and swap: %v", err)
		}
		for i := range 1024 {
			if err := meta.Set(ctx, fmt.Sprint(i), nil); err != nil {
				t.Fatal(err)
			}
		}
		if err := meta.Set(ctx, "one more", nil); !errors.Is(err, ErrMetaFull) {
			t.Errorf("1,025th key: %v", err)
		}
	})
}

// The second write comes within the pause between two snapshots of the members.
func TestTheOwnZoneIsReadAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newVirtual(t).start(1)
		for _, zone := range []string{"eu", "us"} {
			if err := n.Meta().Set(t.Context(), "zone", []byte(zone)); err != nil || n.Self().Zone != zone {
				t.Errorf("the zone was set to %q and is %q, error %v", zone, n.Self().Zone, err)
			}
		}
		if err := n.Meta().Delete(t.Context(), "zone"); err != nil || n.Self().Zone != "" {
			t.Errorf("the zone was deleted and is %q, error %v", n.Self().Zone, err)
		}
	})
}
