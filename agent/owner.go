package agent

import (
	"context"
	"errors"

	"github.com/hearsay-gossip/hearsay/internal/datadir"
	"github.com/hearsay-gossip/hearsay/seal"
)

func (c *Config) sharesData() bool { return c.DataDir != "" && c.DataOwner != "" }

func (c *Config) share(ring *seal.Ring) datadir.Share {
	return datadir.Share{Root: c.DataDir, Owner: c.DataOwner, Cluster: ring.Cluster()}
}

// claimData replaces a shared DataDir by this agent's part of it.
func (c *Config) claimData(ctx context.Context) error {
	if !c.sharesData() {
		return nil
	}
	ring, err := c.ring()
	if err != nil {
		return err
	}
	c.DataDir, err = c.share(ring).Claim(ctx, c.Logger)
	c.DataOwner = ""
	return err
}

// findData is claimData for a program that only reads.
func (c *Config) findData(ring *seal.Ring) (err error) {
	if c.sharesData() {
		c.DataDir, _, err = c.share(ring).Find()
		c.DataOwner = ""
	}
	return err
}

// RingPath returns the path of the ring.key that an agent with these settings uses. After a rotation that is the one
// in its data directory. Only SecretDir, DataDir and DataOwner matter.
func RingPath(cfg Config) (string, error) {
	if cfg.SecretDir == "" {
		return "", errors.New("an agent without a secret directory has no ring.key")
	}
	operator, err := cfg.ring()
	if err != nil {
		return "", err
	}
	if err := cfg.findData(operator); err != nil {
		return "", err
	}
	files := cfg.ringFiles()
	if _, err := files.load(operator); err != nil {
		return "", err
	}
	return ringPath(files.from), nil
}
