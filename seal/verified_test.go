package seal

import (
	"slices"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/base/sigcache"
)

func TestOnlyTheVerySignatureIsRemembered(t *testing.T) {
	alice, bob := testIdentity(1), testIdentity(2)
	message := []byte("the record of a member")
	signature := alice.Sign(message)
	check := func(by *Identity, message, signature []byte) bool {
		return Verify(by.ID(), by.Public(), message, signature)
	}
	for range 2 { // the second check uses the cache
		if !check(alice, message, signature) {
			t.Fatal("a good signature was refused")
		}
	}
	if check(bob, message, signature) {
		t.Error("the signature was accepted for another signer")
	}
	for i := range signature {
		forged := slices.Clone(signature)
		forged[i] ^= 1
		if check(alice, message, forged) {
			t.Errorf("accepted with byte %d of the signature changed", i)
		}
	}
	for i := range message {
		other := slices.Clone(message)
		other[i] ^= 1
		if check(alice, other, signature) {
			t.Errorf("accepted with byte %d of the message changed", i)
		}
	}
	// Bytes that move from one part to the next make another input.
	if check(alice, append(slices.Clone(signature[63:]), message...), signature[:63]) {
		t.Error("accepted with a byte moved from the signature to the message")
	}
}

func TestRecognisingASignatureAllocatesNothing(t *testing.T) {
	i := testIdentity(1)
	message := []byte("again and again")
	signature := i.Sign(message)
	public, id := i.Public(), i.ID()
	Verify(id, public, message, signature)
	if n := testing.AllocsPerRun(100, func() { Verify(id, public, message, signature) }); n > 0 {
		t.Errorf("%v allocations", n)
	}
}

// BenchmarkVerify compares a signature seen first with one seen before.
func BenchmarkVerify(b *testing.B) {
	i := testIdentity(1)
	message := make([]byte, 200)
	b.Run("new", func(b *testing.B) {
		signature := i.Sign(message)
		for b.Loop() {
			verified = sigcache.Cache{}
			Verify(i.ID(), i.Public(), message, signature)
		}
	})
	b.Run("known", func(b *testing.B) {
		signature := i.Sign(message)
		for b.Loop() {
			Verify(i.ID(), i.Public(), message, signature)
		}
	})
}
