package seal

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/ed25519"
	"crypto/hkdf"
	"crypto/hmac"
	"crypto/sha256"
	"slices"
	"testing"

	"github.com/hearsay-gossip/hearsay/member"
)

// goldens pin the format: a change here breaks every cluster in the middle of
// an upgrade.
var goldens = []struct {
	name, packet string
	to           byte // the node, or 0 for a bare address
}{
	{name: "to a peer", to: 2, packet: goldenPeer},
	{name: "to a bare address", to: 0, packet: goldenBare},
}

// The rows: kind, key id, session, counter; ciphertext; tag.
const goldenPeer = `
	10 2750774a 7de44bf28c8bbbe0f9198faf 000000000001
	93e4e02e96d6129b8758e2f73400224da24a8489ef3409edbe7e38c1eaccce40
	299df8d9c04ce26a19337a81353ee9c240c4cf143d3eefed27a7e11dd937f095
	7a5802a074b906ce76eaa76d95cd2eceed5118d420492611a8dab2a95c5f8f9d
	2ef02f3bfbadaa1d380fc58821bd47275c4acc48a6b9d9c5b8bc7eed7e402387
	954ebe4c09dc45855895cfcf056fa773af14b3ab27cbe7
	f93f0098f7b1a7fb2daeb7ffc04ed535`

const goldenBare = `
	11 2750774a 7de44bf28c8bbbe0f9198faf 000000000002
	49d3eb2e8e14e078fda3165c47bd0fbb053fbd92b74f7cffab31e9a9b102c912
	1897ac99462eeeb067769a6f1781b3bab0fd82fe88e2445fe89d29857a16b2cd
	325f62fdd82e3d6c6f8be0415908e140418fac6eb64c360dd6b6da25d3aa997c
	af40eb9614833e3960c7768ab0a1ff94e0a92257c6a8eb6139a22504445049b4
	f4b6b76980c6008eb3753171cf7b0930fb9e5b3ef816e4
	4c2fc26cc653087c0a4b5bf123bbae83`

func TestSealedPacketMatchesGolden(t *testing.T) {
	a := testBox(t, 1, 7)
	for _, g := range goldens {
		var to member.NodeID
		if g.to != 0 {
			to = testIdentity(g.to).ID()
		}
		packet, err := a.Seal(nil, 0, to, []byte("everyone will know"))
		if err != nil {
			t.Fatal(err)
		}
		if !bytes.Equal(packet, unhex(t, g.packet)) {
			t.Errorf("%s:\n got %x\nwant %s", g.name, packet, g.packet)
		}
		if want := headerSize + 1 + claimSize + 18 + tagSize; len(packet) != want {
			t.Errorf("%s: %d bytes, want %d", g.name, len(packet), want)
		}
		peer := mustOpen(t, testBox(t, 2, 1), 0, packet, "everyone will know")
		if peer != (Peer{ID: a.identity.ID(), Epoch: 7}) {
			t.Errorf("%s: sender is %v", g.name, peer)
		}
	}
}

// The packet of the golden, taken apart with nothing but the standard library
// and the description in the package comment.
func TestGoldenFollowsTheDescription(t *testing.T) {
	packet := unhex(t, goldenPeer)
	ring := DevRing("test")
	cluster, secret := ring.cluster, ring.keys[0].secret
	mac := hmac.New(sha256.New, secret[:])
	mac.Write(append([]byte("kid"), cluster[:]...))
	if !bytes.Equal(packet[1:5], mac.Sum(nil)[:4]) {
		t.Error("wrong key id")
	}
	key, err := hkdf.Key(sha256.New, secret[:], packet[5:17], "hearsay v1"+string(cluster[:])+"\x01", 32)
	if err != nil {
		t.Fatal(err)
	}
	block, err := aes.NewCipher(key)
	if err != nil {
		t.Fatal(err)
	}
	gcm, err := cipher.NewGCM(block)
	if err != nil {
		t.Fatal(err)
	}
	receiver := sha256.Sum256(testIdentity(2).Public())
	nonce, aad := append(make([]byte, 6), packet[17:23]...), append(slices.Clone(packet[:23]), receiver[:16]...)
	plain, err := gcm.Open(nil, nonce, packet[23:], aad)
	if err != nil {
		t.Fatal(err)
	}
	if plain[0] != 2 || !bytes.Equal(plain[1:33], testIdentity(1).Public()) || string(plain[1+132:]) != "everyone will know" {
		t.Errorf("plaintext %x", plain)
	}
	signed := slices.Concat([]byte("hearsay session claim 1"), cluster[:], packet[5:17], plain[33:45])
	if !ed25519.Verify(testIdentity(1).Public(), signed, plain[69:133]) {
		t.Error("the signature does not verify")
	}
	id := sha256.Sum256(append([]byte("hearsay session id 1"), plain[1:69]...))
	if !bytes.Equal(packet[5:17], id[:12]) {
		t.Error("wrong session id")
	}
}

// Malformed preludes, which only a dishonest member would seal.
func TestDishonestPlaintextsAreMalformed(t *testing.T) {
	text := func(flags byte, rest ...byte) []byte { return append([]byte{flags}, rest...) }
	zeros := make([]byte, claimSize)
	for why, plain := range map[string][]byte{
		"an unknown flag":          text(8, zeros...),
		"a cut acknowledgement":    text(flagAck|flagPad, 1, 2, 3),
		"a cut claim":              text(flagClaim, zeros[1:]...),
		"a pad without length":     text(flagPad, zeros[:15]...),
		"a pad beyond the end":     text(flagPad, append([]byte{16}, zeros[:14]...)...),
		"a pad that says a thing":  text(flagPad, append([]byte{15, 1}, zeros[:13]...)...),
		"a pad that is not needed": text(flagPad, append([]byte{2}, zeros[:15]...)...),
	} {
		if _, _, ok := parsePrelude(plain); ok {
			t.Errorf("%s was accepted", why)
		}
		if len(plain) >= plaintextMin {
			mustRefuse(t, testBox(t, 3, 1), 0, sealRaw(t, plain), Malformed)
		}
	}
	a, b := testBox(t, 1, 1), testBox(t, 2, 1)
	acquaint(t, 0, a, b)
	packet, at := a.begin(nil, kindPeer, 20)
	mustRefuse(t, b, 0, a.finish(append(packet, text(8, zeros[:19]...)...), at, b.identity.ID()), Malformed)
	packet, at = a.begin(nil, kindWanted, 17)
	mustRefuse(t, b, 0, a.finish(append(packet, zeros[:17]...), at, wantedReceiver(b.peers.ownSession())), Malformed)
}
