package agent

import (
	"context"
	"net"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/datadir"
	"github.com/hearsay-gossip/hearsay/internal/node/resolve"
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
	share := c.share(ring)
	share.IsGone = func(owner string) bool { return isUninstalled(ctx, owner, share.Owner) }
	c.DataDir, err = share.Claim(ctx, c.Logger)
	c.DataOwner = ""
	return err
}

// ownerLookup bounds the questions about a former owner. With the wait for its agent, it fits the chart's liveness probe.
const ownerLookup = 8 * time.Second

// isUninstalled reports whether a Helm release is gone. Its name as an owner is that of its Service, which
// exists for as long as the release does, whatever becomes of the pods.
func isUninstalled(ctx context.Context, owner, own string) bool {
	ctx, cancel := context.WithTimeout(ctx, ownerLookup)
	defer cancel()
	dns := resolve.System{Resolver: net.DefaultResolver}
	return resolve.InPod(dns) && resolve.IsServiceGone(ctx, dns, owner, own)
}

// findData is claimData for a program that only reads.
func (c *Config) findData(ring *seal.Ring) (err error) {
	if c.sharesData() {
		c.DataDir, _, err = c.share(ring).Find()
		c.DataOwner = ""
	}
	return err
}
