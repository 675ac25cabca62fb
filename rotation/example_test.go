package rotation_test

import (
	"context"
	"fmt"
	"log"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/rotation"
	"github.com/hearsay-gossip/hearsay/seal"
)

// member is what a program keeps: a node, and the keys in a directory of its own.
type member struct {
	*hearsay.Node
	*rotation.Keyring
}

func start(ctx context.Context, dir string, ring *seal.Ring, seeds ...string) member {
	if err := os.Mkdir(dir, 0o700); err != nil {
		log.Fatal(err)
	}
	if err := seal.WriteRing(dir, ring); err != nil {
		log.Fatal(err)
	}
	cfg := hearsay.Local()
	cfg.Name, cfg.Seeds = filepath.Base(dir), seeds
	cfg.Logger = slog.New(slog.DiscardHandler)
	node, keyring, err := rotation.StartNode(ctx, cfg, dir)
	if err != nil {
		log.Fatal(err)
	}
	return member{node, keyring}
}

// Two members replace the key of their cluster while they run. At the end it is the only one
// that they have, in memory and on disk.
func Example() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	dir, err := os.MkdirTemp("", "rotation")
	if err != nil {
		log.Fatal(err)
	}
	defer func() { _ = os.RemoveAll(dir) }() // it is a temporary one

	ring := seal.DevRing("example") // in production: seal.NewRing, once for all members
	alice := start(ctx, filepath.Join(dir, "alice"), ring)
	defer alice.Close()
	joined := alice.Events(ctx)
	bob := start(ctx, filepath.Join(dir, "bob"), ring, alice.Self().Addr.String())
	defer bob.Close()
	for e := range joined {
		if e.Kind == hearsay.Joined {
			break
		}
	}

	installed, err := alice.Install(ctx, rotation.KeyID{}, nil)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("installed on", len(installed.Confirmed), "members,", len(installed.Missing), "missing")
	if _, err := alice.Use(ctx, installed.Key, nil); err != nil {
		log.Fatal(err)
	}
	if _, err := alice.Remove(ctx, ring.Primary(), nil); err != nil {
		log.Fatal(err)
	}

	saved, err := seal.LoadRing(filepath.Join(dir, "bob"))
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("bob has the new key alone:", len(saved.KeyIDs()) == 1 && saved.Primary() == installed.Key)
	// Output:
	// installed on 2 members, 0 missing
	// bob has the new key alone: true
}
