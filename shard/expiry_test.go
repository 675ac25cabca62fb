package shard_test

import (
	"errors"
	"fmt"
	"math"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/hearsaytest"
	"github.com/hearsay-gossip/hearsay/shard"
)

// never stands for the time that is left to a key without an expiry.
const never time.Duration = 0

// wantLeft checks in how many minutes a key expires.
func wantLeft[V any](t *testing.T, m *shard.Map[V], key string, want time.Duration) {
	t.Helper()
	for e, err := range m.Watch(t.Context(), key) {
		left := never
		if !e.Expires.IsZero() {
			left = time.Until(e.Expires).Round(time.Minute)
		}
		if !e.Found || left != want || err != nil {
			t.Errorf("%s: found: %t, expires in %v, error %v; want %v", key, e.Found, left, err, want)
		}
		break
	}
}

// withHolderAndGuest runs a test on a map with a TTL, which only its holder knows.
func withHolderAndGuest(t *testing.T, ttl time.Duration, test func(t *testing.T, holder, guest *shard.Map[[]byte])) {
	synctest.Test(t, func(t *testing.T) {
		c := hearsaytest.New(t, hearsaytest.Options{Nodes: 2, Latency: 20 * time.Millisecond})
		open := func(node *hearsay.Node, isHolder bool) *shard.Map[[]byte] {
			opts, opener := shard.WithShards(shard.Options[[]byte]{Merge: shard.Later[[]byte]}, 1), shard.Connect[[]byte]
			if isHolder {
				opts.TTL, opener = ttl, shard.Open[[]byte]
			}
			m, err := opener(t.Context(), node, "m", opts)
			if err == nil {
				err = m.WaitSettled(t.Context())
			}
			if err != nil {
				t.Fatal(err)
			}
			return m
		}
		test(t, open(c.Node(0), true), open(c.Node(1), false))
	})
}

func setter(e *shard.Edit[[]byte], value []byte) (bool, error) {
	e.Set(value)
	return true, nil
}

func TestWriteThatDerivesFromTheOldValueKeepsItsExpiry(t *testing.T) {
	const old, ofMap, ofCall = 10 * time.Minute, time.Hour, 30 * time.Minute
	value := []byte("v")
	for _, c := range []struct{ ofMap, ofCall, derived, replaced time.Duration }{
		{0, 0, old, never},
		{0, ofCall, ofCall, ofCall},
		{0, shard.Forever, never, never},
		{ofMap, 0, ofMap, ofMap},
		{ofMap, shard.Forever, never, never},
		{shard.Forever, 0, never, never},
	} {
		withHolderAndGuest(t, c.ofMap, func(t *testing.T, holder, guest *shard.Map[[]byte]) {
			ctx, m := t.Context(), guest.On(shard.Terms{TTL: c.ofCall})
			holder.Op("at the owner", setter)
			run := func(key string) error {
				_, err := m.Op(key, setter).Call(ctx, key, value)
				return err
			}
			for key, write := range map[string]func(key string) error{
				"put": func(key string) error { return m.Put(ctx, key, value) },
				"update": func(key string) error {
					_, err := m.Update(ctx, key, func([]byte, bool) ([]byte, error) { return value, nil })
					return err
				},
				"conditional": func(key string) error {
					e, errRead := m.Entry(ctx, key)
					_, err := m.PutIf(ctx, key, value, e.Version)
					return errors.Join(errRead, err)
				},
				"at the owner":  run,
				"at the caller": run,
			} {
				if err := write(key); err != nil {
					t.Fatal(err)
				}
				wantLeft(t, m, key, c.replaced) // a new key has no expiry to keep
				if err := errors.Join(m.On(shard.Terms{TTL: old}).Put(ctx, key, value), write(key)); err != nil {
					t.Fatal(err)
				}
				if key == "put" {
					wantLeft(t, m, key, c.replaced)
				} else {
					wantLeft(t, m, key, c.derived)
				}
			}
		})
	}
}

// The owner lacks the operation, so the guest runs it under the key's lock, where several calls share one write.
func TestUpdatesUnderOneLockLeaveTheExpiryOfUpdatesInTurn(t *testing.T) {
	const old, ofMap, named = 10 * time.Minute, time.Hour, 30 * time.Minute
	for _, c := range []struct {
		ofMap time.Duration
		steps []string
		want  time.Duration
	}{
		{0, []string{"set", "set"}, old},
		{0, []string{"set", "copy"}, old},
		{0, []string{"name", "set", "set"}, named},
		{0, []string{"delete", "set"}, never},
		{0, []string{"delete", "name", "set"}, named},
		{ofMap, []string{"name", "set"}, ofMap},
		{ofMap, []string{"delete", "set"}, ofMap},
	} {
		t.Run(fmt.Sprint(c.ofMap, c.steps), func(t *testing.T) {
			withHolderAndGuest(t, c.ofMap, func(t *testing.T, _, m *shard.Map[[]byte]) {
				if err := m.On(shard.Terms{TTL: old}).Put(t.Context(), "k", nil); err != nil {
					t.Fatal(err)
				}
				op := m.Op("step", func(e *shard.Edit[[]byte], step string) (bool, error) {
					switch step {
					case "set":
						e.Set(nil)
					case "copy":
						e.SetUntil(nil, e.Expires)
					case "name":
						e.SetUntil(nil, time.Now().Add(named))
					case "delete":
						e.Delete()
					}
					return true, nil
				})
				var calls sync.WaitGroup
				for _, step := range append([]string{"nothing"}, c.steps...) { // the first tries its luck, so the others line up
					calls.Go(func() {
						if _, err := op.Call(t.Context(), "k", step); err != nil {
							t.Error(err)
						}
					})
					time.Sleep(time.Millisecond)
				}
				calls.Wait()
				wantLeft(t, m, "k", c.want)
			})
		})
	}
}

func TestExpiryBeyondTheRangeOfTimesKeepsItsDirection(t *testing.T) {
	withFleet(t, 2, shard.Options[string]{}, func(t *testing.T, f *fleet) {
		for _, seconds := range []int64{1 << 44, 1 << 62, math.MaxInt64, -1 << 44, -1 << 62} {
			if err := f.at(0).On(shard.Terms{Expires: time.Unix(seconds, 0)}).Put(t.Context(), "k", "v"); err != nil {
				t.Fatal(err)
			}
			time.Sleep(2 * time.Second)
			e, err := f.at(1).Entry(t.Context(), "k")
			if err != nil || e.Found != (seconds > 0) || (e.Found && e.Expires.UTC().Year() != 9999) {
				t.Errorf("with an expiry at %d s, the entry is %+v, %v", seconds, e, err)
			}
		}
	})
}
