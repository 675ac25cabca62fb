package driver

import (
	"crypto/rand"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/base/sigcache"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/seal"
)

func TestANodeWithItsOwnCacheVerifiesWhatOthersHaveVerified(t *testing.T) {
	signer, err := seal.NewIdentity(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	message, public := []byte("a record"), [wire.PublicKeySize]byte(signer.Public())
	signature := keys{identity: signer}.Sign(message)
	sharing, own := keys{}, keys{cache: new(sigcache.Cache)}
	if !sharing.Verify(signer.ID(), &public, message, &signature) || !own.Verify(signer.ID(), &public, message, &signature) {
		t.Fatal("a good signature was refused")
	}
	if stored := own.cache.Len(); stored != 1 {
		t.Errorf("the node's cache has %d signatures, want the one that it has checked", stored)
	}
	if own.Verify(member.NodeID{1}, &public, message, &signature) {
		t.Error("the key was accepted for another node")
	}
	if own.Verify(signer.ID(), &public, []byte("another record"), &signature) {
		t.Error("the signature was accepted for another message")
	}
}
