package api

import (
	"bytes"
	"crypto/fips140"
	"crypto/rand"
	"errors"
	"os"
	"os/exec"
	"testing"

	. "github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/seal"
)

// This test starts a process with GODEBUG=fips140=only, in which a cluster forms, datagrams and
// streams carry messages, and an ordinary key is refused.
func TestNodesRunWhereFIPSIsEnforced(t *testing.T) {
	if !fips140.Enforced() {
		child := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
		child.Env = append(os.Environ(), "GODEBUG=fips140=only")
		if out, err := child.CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		return
	}
	ring, err := seal.NewRing(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	nodes := sockets(t, 3, func(c *Config) { c.Ring = ring })
	messages := nodes[2].Messages(limited(t))
	for _, size := range []int{1, 1 << 20} {
		want := bytes.Repeat([]byte{7}, size)
		if _, err := nodes[0].Broadcast(t.Context(), Message{Topic: "t", Payload: want}); err != nil {
			t.Fatal(err)
		}
		for m := range messages {
			if !bytes.Equal(m.Payload, want) {
				t.Errorf("got %d bytes, want %d", len(m.Payload), size)
			}
			break
		}
	}
	ordinary, err := seal.NewRingOf(seal.AES256GCM, rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	if err := (Config{Name: "n", Ring: ordinary}).Validate(); !errors.Is(err, seal.ErrFIPS) {
		t.Errorf("an ordinary key: %v", err)
	}
	if err := (Config{Name: "n", Insecure: true}).Validate(); err != nil {
		t.Errorf("without a key: %v", err)
	}
}
