package seal

import (
	"context"
	"errors"
	"net"
	"strings"
	"testing"

	"github.com/hearsay-gossip/hearsay/member"
)

// withKey returns a ring with one more key, and the ID of that.
func withKey(tb testing.TB, ring *Ring, n byte) (*Ring, KeyID) {
	tb.Helper()
	more, err := ring.With(Key{n})
	if err != nil {
		tb.Fatal(err)
	}
	return more, RingOf(ring.Cluster(), Key{n}).Primary()
}

// handOver delivers a key from one node to another over a pair of connections.
func handOver(from, to *Streams, near, far net.Conn, want member.NodeID, id KeyID) (sent, served error) {
	done := make(chan error, 1)
	go func() {
		conn, err := to.Server(context.Background(), far)
		if conn != nil {
			err = errors.New("a delivery became a stream")
		}
		done <- err
	}()
	err := from.Deliver(context.Background(), near, want, id)
	return err, <-done
}

func TestAKeyIsDelivered(t *testing.T) {
	old := DevRing("test")
	both, id := withKey(t, old, 7)
	fresh, err := both.Use(id)
	if err != nil {
		t.Fatal(err)
	}
	alone, err := fresh.Without(old.Primary())
	if err != nil {
		t.Fatal(err)
	}
	full := errors.New("no space left on device")
	for name, tt := range map[string]struct {
		from, to *Ring
		answer   error
		proven   bool
		want     error
	}{
		"to one with the same key":    {from: both, to: old, proven: true},
		"from one that seals with it": {from: fresh, to: old, proven: true},
		"to one that was away":        {from: alone, to: old},
		"to a full disk":              {from: both, to: old, proven: true, answer: full, want: ErrKeyRefused},
	} {
		for network, open := range networks {
			t.Run(name+"/"+network, func(t *testing.T) {
				sender, receiver := testStreams(t, 1, streamsOn(tt.from)), testStreams(t, 2, streamsOn(tt.to))
				calls := 0
				receiver.HandleKeys(func(from member.NodeID, proven bool, key *Ring) error {
					calls++
					secret, _ := key.Secret(id)
					if from != testIdentity(1).ID() || proven != tt.proven || secret != (Key{7}) || len(key.KeyIDs()) != 1 {
						t.Errorf("from %v, proven %v, key %v", from, proven, key.KeyIDs())
					}
					return tt.answer
				})
				near, far := open(t)
				sent, served := handOver(sender, receiver, near, far, testIdentity(2).ID(), id)
				if !errors.Is(sent, tt.want) || tt.answer != nil && !strings.Contains(sent.Error(), tt.answer.Error()) {
					t.Errorf("the sender has %v, want %v", sent, tt.want)
				}
				if !errors.Is(served, ErrDelivery) || calls != 1 {
					t.Errorf("the receiver has %v after %d calls", served, calls)
				}
			})
		}
	}
}

func TestKeysGoToNobodyElse(t *testing.T) {
	ring, id := withKey(t, DevRing("test"), 7)
	sender := testStreams(t, 1, streamsOn(ring))
	for name, tt := range map[string]struct {
		to   *Streams
		want error
	}{
		"no handler":      {testStreams(t, 2), ErrNoKeys},
		"another node":    {testStreams(t, 3), WrongReceiver},
		"another cluster": {testStreams(t, 2, streamsOn(DevRing("other"))), StreamClosed},
	} {
		near, far := pipe(t)
		if sent, served := handOver(sender, tt.to, near, far, testIdentity(2).ID(), id); !errors.Is(sent, tt.want) {
			t.Errorf("%s: %v, served %v", name, sent, served)
		}
	}
	near, _ := pipe(t)
	if err := sender.Deliver(t.Context(), near, testIdentity(2).ID(), KeyID{1}); !errors.Is(err, ErrRingKey) {
		t.Errorf("a key that the ring does not have: %v", err)
	}
}

// Two nodes seal with different keys, and both have the older one. A stream from the node that lacks
// the newer key opens at once, and one to that node at the second attempt.
func TestStreamsOpenWithAKeyInCommon(t *testing.T) {
	old := DevRing("test")
	both, id := withKey(t, old, 7)
	fresh, err := both.Use(id)
	if err != nil {
		t.Fatal(err)
	}
	behind, ahead := testStreams(t, 1), testStreams(t, 2, streamsOn(fresh))
	near, far := pipe(t)
	if c, s := meet(behind, ahead, near, far, testIdentity(2).ID()); c.err != nil || s.err != nil {
		t.Errorf("with the older key: %v, %v", c.err, s.err)
	}
	for attempt, want := range []error{UnknownKey, nil, nil} {
		near, far := pipe(t)
		if c, _ := meet(ahead, behind, near, far, testIdentity(1).ID()); !errors.Is(c.err, want) {
			t.Errorf("attempt %d: %v, want %v", attempt, c.err, want)
		}
	}
}

func TestANodeLearnsWhichKeyItLacks(t *testing.T) {
	away, ring := testStreams(t, 1), RingOf(DevRing("test").Cluster(), Key{7})
	if id, lacks := away.Lacked(); lacks {
		t.Errorf("Lacked reports %s before any handshake", id)
	}
	near, far := pipe(t)
	c, _ := meet(away, testStreams(t, 2, streamsOn(ring)), near, far, testIdentity(2).ID())
	if !errors.Is(c.err, UnknownKey) || !strings.Contains(c.err.Error(), ring.Primary().String()) {
		t.Errorf("the error is %v, want %s in it", c.err, ring.Primary())
	}
	if id, _ := away.Lacked(); id != ring.Primary() {
		t.Errorf("Lacked reports %s, want %s", id, ring.Primary())
	}
	if err := away.SetRing(ring); err != nil {
		t.Fatal(err)
	}
	if id, lacks := away.Lacked(); lacks {
		t.Errorf("Lacked reports %s after the key was installed", id)
	}
}

func TestANoteGoesWithTheKey(t *testing.T) {
	ring, id := withKey(t, DevRing("test"), 7)
	sender, receiver := testStreams(t, 1, streamsOn(ring)), testStreams(t, 2)
	var got []string
	sender.HandleReturns(&Returns{Note: func(member.NodeID, KeyID) []byte { return []byte("note") }})
	receiver.HandleReturns(&Returns{Hear: func(note []byte) { got = append(got, string(note)) }})
	receiver.HandleKeys(func(member.NodeID, bool, *Ring) error {
		got = append(got, "key")
		return nil
	})
	near, far := pipe(t)
	if sent, _ := handOver(sender, receiver, near, far, testIdentity(2).ID(), id); sent != nil || strings.Join(got, ",") != "note,key" {
		t.Errorf("the receiver has got %q: %v", got, sent)
	}
}
