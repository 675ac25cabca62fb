package seal

import (
	"bytes"
	"crypto/rand"
	"errors"
	"strings"
	"testing"
)

func ringOf(t *testing.T, suite Suite) *Ring {
	t.Helper()
	ring, err := NewRingOf(suite, rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	return ring
}

func boxOf(t *testing.T, ring *Ring, i byte) *Box {
	t.Helper()
	b, err := NewBox(Config{Identity: IdentityFromSeed([32]byte{i}), Ring: ring, Epoch: 1})
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func TestRandomNoncesCarryAsMuchAndAddTwelveBytes(t *testing.T) {
	ring := ringOf(t, AES256GCMRandom)
	a, b := boxOf(t, ring, 1), boxOf(t, ring, 2)
	for _, payload := range [][]byte{nil, []byte("x"), bytes.Repeat([]byte("y"), MaxPayload-12)} {
		packet := sealTo(t, a, 0, b, string(payload))
		if most := len(payload) + ring.MaxOverhead(); len(packet) > most || ring.MaxOverhead() != MaxOverhead+12 {
			t.Errorf("%d bytes for %d, want up to %d", len(packet), len(payload), most)
		}
		mustOpen(t, b, 0, packet, string(payload))
		for _, at := range []int{headerSize, headerSize + 12, len(packet) - 1} {
			forged := bytes.Clone(packet)
			forged[at] ^= 1
			if _, _, err := b.Open(nil, 0, origin, forged); !errors.Is(err, AuthFail) {
				t.Errorf("with byte %d changed: %v", at, err)
			}
		}
	}
	if _, err := a.Seal(nil, 0, b.identity.ID(), make([]byte, MaxPayload-11)); !errors.Is(err, ErrTooLong) {
		t.Errorf("a payload too long: %v", err)
	}
}

// A key has one suite: with another it is another key, in the file and on the wire.
func TestASuiteBelongsToItsKey(t *testing.T) {
	ordinary := ringOf(t, AES256GCM)
	secret, _ := ordinary.Secret(ordinary.Primary())
	both, err := ordinary.WithSuite(secret, AES256GCMRandom)
	if err != nil || len(both.KeyIDs()) != 2 {
		t.Fatalf("%v, %v", both.KeyIDs(), err)
	}
	random, err := both.Use(both.KeyIDs()[1])
	if err != nil || random.Suite() != AES256GCMRandom || both.Suite() != AES256GCM {
		t.Fatal(random.Suite(), err)
	}
	for _, r := range []*Ring{ordinary, both, random} {
		again, err := decodeRing(r.encode())
		if err != nil || !again.Equal(r) || again.Suite() != r.Suite() {
			t.Errorf("%s is read as %v, %v", r.encode(), again, err)
		}
	}
	if text := string(ordinary.encode()); strings.Contains(text, ringRandomNonce) {
		t.Errorf("an ordinary ring is written as %q, which earlier releases do not read", text)
	}
	text := strings.Replace(string(random.encode()), " "+ringRandomNonce, "", 1)
	if _, err := decodeRing([]byte(text)); !errors.Is(err, ErrKeyFile) {
		t.Errorf("a key whose suite was lost: %v", err)
	}
	packet := sealTo(t, boxOf(t, random, 1), 0, boxOf(t, ordinary, 2), "x")
	if _, _, err := boxOf(t, ordinary, 2).Open(nil, 0, origin, packet); !errors.Is(err, UnknownKey) {
		t.Errorf("Open with the same key for another suite = %v", err)
	}
	mustOpen(t, boxOf(t, both, 2), 0, packet, "x")
	next, err := random.With(Key{1})
	if err != nil {
		t.Fatal(err)
	}
	if next, err = next.Use(next.KeyIDs()[2]); err != nil || next.Suite() != AES256GCMRandom {
		t.Errorf("the next key of a ring has %s, %v", next.Suite(), err)
	}
}
