package driver

import (
	"crypto/sha256"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// The keys are given no public key, so they accept only what they need not verify.
func TestWhatAnEarlierRunHasVerifiedIsNotVerifiedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b, _ := startTwo(t)
		b.Read(func(l *Loop) { l.Step(&core.Put{Key: "role", Value: []byte("web")}) })
		time.Sleep(time.Second)
		count := 0
		a.Read(func(l *Loop) {
			saved := l.Verified()
			l.Machine.EachSigned(func(signed []byte) {
				count++
				message := wire.SignedPart(signed)
				signature := [wire.SignatureSize]byte(signed[len(message):])
				accepts := func(saved []byte) bool {
					return keys{verified: saved}.Verify(member.NodeID{}, new([wire.PublicKeySize]byte), message, &signature)
				}
				if !accepts(saved) || accepts(saved[:sha256.Size-1]) || accepts(nil) {
					t.Error("only the whole file should stand for a verification")
				}
				signature[0]++
				if accepts(saved) {
					t.Error("another signature was accepted")
				}
			})
		})
		if count != 2 {
			t.Errorf("%d signed messages, want the record and the metadata of the peer", count)
		}
	})
}
