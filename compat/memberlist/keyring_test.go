package memberlist

import (
	"bytes"
	"context"
	"errors"
	"testing"
	"time"
)

func TestKeysChangeWhileTheClusterRuns(t *testing.T) {
	first, second := bytes.Repeat([]byte{1}, 16), bytes.Repeat([]byte{2}, 32)
	sealed := func(c *Config) { c.SecretKey = first }
	var rings []*Keyring
	keep := func(c *Config) {
		c.Keyring = &Keyring{}
		rings = append(rings, c.Keyring)
	}
	a, b := start(t, "a", sealed, keep), start(t, "b", sealed, keep)
	b.join(a)
	for _, step := range []func(*Keyring) error{
		func(k *Keyring) error { return k.AddKey(second) },
		func(k *Keyring) error { return k.UseKey(second) },
		func(k *Keyring) error { return k.RemoveKey(first) },
	} {
		for _, ring := range rings {
			if err := step(ring); err != nil {
				t.Fatal(err)
			}
		}
	}
	if err := b.list.SendReliable(a.list.LocalNode(), []byte("hello")); err != nil {
		t.Fatal(err)
	}
	a.await("hello", func() bool { return len(a.heard) == 1 })
	if err := rings[0].RemoveKey(second); err == nil {
		t.Error("the primary key was removed")
	}
	if _, err := NewKeyring([][]byte{first}, nil); err == nil {
		t.Error("keys without a primary one are accepted")
	}
}

func TestARemovedKeyEndsOpenConnections(t *testing.T) {
	first, second := bytes.Repeat([]byte{1}, 16), bytes.Repeat([]byte{2}, 32)
	sealed := func(c *Config) { c.SecretKey = first }
	a, b := start(t, "a", sealed), start(t, "b", sealed)
	b.join(a)
	large := make([]byte, 20<<10) // too large for a datagram
	if err := b.list.SendReliable(a.list.LocalNode(), large); err != nil {
		t.Fatal(err)
	}
	a.await("the message", func() bool { return len(a.heard) == 1 })
	ring := a.list.config.Keyring
	if err := errors.Join(ring.AddKey(second), ring.UseKey(second), ring.RemoveKey(first)); err != nil {
		t.Fatal(err)
	}
	before := a.list.node.Stats().StreamBytesReceived
	ctx, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
	defer cancel()
	if err := b.list.node.Send(ctx, a.list.id, "topic", large); err == nil {
		t.Error("a node with the removed key got an acknowledgement")
	}
	if got := a.list.node.Stats().StreamBytesReceived - before; got >= uint64(len(large)) {
		t.Errorf("%d bytes were taken from a node with the removed key", got)
	}
}
