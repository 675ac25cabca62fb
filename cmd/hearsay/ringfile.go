package main

import (
	"crypto/rand"
	"fmt"
	"path/filepath"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/command/cmdline"
	"github.com/hearsay-gossip/hearsay/seal"
)

// ringIn is a directory with a ring.key that is changed by hand, and then given to agents.
type ringIn string

func (dir ringIn) list() ([]api.RingKey, error) {
	ring, err := seal.LoadRing(string(dir))
	if err != nil {
		return nil, err
	}
	var keys []api.RingKey
	for i, id := range ring.KeyIDs() {
		state := "installed" // or retiring: the file does not tell these apart
		if i == 0 {
			state = "primary"
		}
		keys = append(keys, api.RingKey{ID: id.String(), State: state})
	}
	return keys, nil
}

// install adds a new key, or only checks that the key exists if id is given. It refuses to add a
// third key. The file does not say which of two keys is newer, so the user must continue a rotation
// by naming the key.
func (dir ringIn) install(id string) (string, error) {
	if id != "" {
		return id, dir.changeKey(id, func(ring *seal.Ring, id seal.KeyID) (*seal.Ring, error) {
			if _, has := ring.Secret(id); !has {
				return nil, fmt.Errorf("%s: %w", id, seal.ErrRingKey)
			}
			return ring, nil
		})
	}
	secret, err := seal.NewKey(rand.Reader)
	if err != nil {
		return "", err
	}
	var added seal.KeyID
	err = dir.change(func(ring *seal.Ring) (*seal.Ring, error) {
		if ids := ring.KeyIDs(); len(ids) > 1 {
			return nil, fmt.Errorf("%s has a second key already, %s: if it is the new one, continue with %s; if it is the old one, with %s",
				filepath.Join(string(dir), seal.RingFile), ids[1], dir.command("use", ids[1]), dir.command("remove", ids[1]))
		}
		more, err := ring.With(secret)
		if err == nil {
			ids := more.KeyIDs()
			added = ids[len(ids)-1]
		}
		return more, err
	})
	return added.String(), err
}

func (dir ringIn) use(id string) error {
	return dir.changeKey(id, (*seal.Ring).Use)
}

func (dir ringIn) remove(id string) error {
	return dir.changeKey(id, (*seal.Ring).Without)
}

func (dir ringIn) changeKey(text string, to func(*seal.Ring, seal.KeyID) (*seal.Ring, error)) error {
	var id seal.KeyID
	if err := id.UnmarshalText([]byte(text)); err != nil {
		return usagef("%q: %w", text, err)
	}
	return dir.change(func(ring *seal.Ring) (*seal.Ring, error) { return to(ring, id) })
}

func (dir ringIn) change(to func(*seal.Ring) (*seal.Ring, error)) error {
	ring, err := seal.LoadRing(string(dir))
	if err != nil {
		return err
	}
	if ring, err = to(ring); err != nil {
		return err
	}
	return seal.ReplaceRing(string(dir), ring)
}

// next says how a replacement goes on after a step.
func (dir ringIn) next(id string) string {
	const give = "next: give the file to all agents"
	ring, err := seal.LoadRing(string(dir))
	if err != nil {
		return give
	}
	ids := ring.KeyIDs()
	switch {
	case len(ids) == 1:
		return give
	case ids[0].String() == id:
		return fmt.Sprintf("%s; once all encrypt with the key (hearsay keys status), %s", give, dir.command("remove", ids[1]))
	}
	return fmt.Sprintf("%s; once all have the key (hearsay keys status), %s", give, dir.command("use", ids[1]))
}

// command returns the command that takes a step on this file.
func (dir ringIn) command(step string, id seal.KeyID) string {
	return cmdline.Agent{}.Command("keys", step, id.String(), "--dir", cmdline.Path(string(dir)))
}
