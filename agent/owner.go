package agent

import (
	"context"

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
