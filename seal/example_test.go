package seal_test

import (
	"crypto/rand"
	"fmt"
	"log"
	"net/netip"
	"os"

	"github.com/hearsay-gossip/hearsay/seal"
)

// Two nodes of a cluster: one seals, the other opens at first sight.
func ExampleBox() {
	ring, err := seal.NewRing(rand.Reader)
	if err != nil {
		fmt.Println(err)
		return
	}
	var boxes [2]*seal.Box
	var nodes [2]*seal.Identity
	for i := range boxes {
		nodes[i] = seal.IdentityFromSeed([32]byte{byte(i)})
		boxes[i], err = seal.NewBox(seal.Config{Identity: nodes[i], Ring: ring, Epoch: 1})
		if err != nil {
			fmt.Println(err)
			return
		}
	}
	packet, err := boxes[0].Seal(nil, 0, nodes[1].ID(), []byte("everyone will know"))
	if err != nil {
		fmt.Println(err)
		return
	}
	from := netip.MustParseAddrPort("192.0.2.1:7946")
	payload, peer, err := boxes[1].Open(nil, 0, from, packet)
	fmt.Printf("%s, %t, %v\n", payload, peer.ID == nodes[0].ID(), err)
	_, _, err = boxes[1].Open(nil, 0, from, packet)
	fmt.Println(err)
	// Output:
	// everyone will know, true, <nil>
	// replay
}

// The key of a cluster changes in three steps. After each of them every node gets the new
// file and starts again, one after another; a program calls hearsay.Node.SetRing instead.
func ExampleReplaceRing() {
	dir, err := os.MkdirTemp("", "ring")
	if err != nil {
		fmt.Println(err)
		return
	}
	defer func() { _ = os.RemoveAll(dir) }()
	ring, err := seal.NewRing(rand.Reader)
	if err != nil {
		fmt.Println(err)
		return
	}
	key, err := seal.NewKey(rand.Reader)
	if err != nil {
		fmt.Println(err)
		return
	}
	old := ring.Primary()
	steps := []func(*seal.Ring) (*seal.Ring, error){
		func(r *seal.Ring) (*seal.Ring, error) { return r.With(key) },          // all can open what it seals
		func(r *seal.Ring) (*seal.Ring, error) { return r.Use(r.KeyIDs()[1]) }, // all seal with it
		func(r *seal.Ring) (*seal.Ring, error) { return r.Without(old) },       // the old key opens nothing
	}
	for _, step := range steps {
		if ring, err = step(ring); err == nil {
			err = seal.ReplaceRing(dir, ring)
		}
		fmt.Println(len(ring.KeyIDs()), ring.Primary() == old, err)
	}
	// Output:
	// 2 true <nil>
	// 2 false <nil>
	// 1 false <nil>
}

// A program loads the key from the directory that "hearsay init --dir secret" has created. This example creates
// the key itself.
func ExampleLoadRing() {
	dir, err := os.MkdirTemp("", "secret")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dir)
	created, err := seal.NewRing(rand.Reader)
	if err != nil {
		log.Fatal(err)
	}
	if err := seal.WriteRing(dir, created); err != nil {
		log.Fatal(err)
	}

	keys, err := seal.LoadRing(dir) // the value for hearsay.Config.Ring
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(keys.Primary() == created.Primary())
	// Output: true
}
