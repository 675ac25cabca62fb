package agent

import (
	"cmp"
	"context"
	"errors"
	"net"
	"os"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/disk/datadir"
	"github.com/hearsay-gossip/hearsay/seal"
)

// serviceVariable is set by the Helm chart if a name override makes the name of a release's Service differ from
// the release's name. Its value is "SERVICE.NAMESPACE".
const serviceVariable = "RELEASE_SERVICE"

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
	share.Alias = os.Getenv(serviceVariable)
	share.IsGone = func(owner string) bool { return isUninstalled(ctx, owner, cmp.Or(share.Alias, share.Owner)) }
	c.DataDir, err = share.Claim(ctx, c.Logger)
	c.DataOwner = ""
	return err
}

// ownerLookup bounds the questions about a former owner. With the wait for its agent, it fits the chart's liveness probe.
const ownerLookup = 8 * time.Second

// isUninstalled reports whether a Helm release is gone. Each release is given by the name of its Service, which
// exists for as long as the release does, whatever becomes of the pods.
func isUninstalled(ctx context.Context, owner, own string) bool {
	ctx, cancel := context.WithTimeout(ctx, ownerLookup)
	defer cancel()
	inPod := os.Getenv("KUBERNETES_SERVICE_HOST") != ""
	return inPod && isServiceGone(ctx, net.DefaultResolver, owner, own)
}

// isServiceGone reports whether the DNS of Kubernetes says that a Service does not exist. Names have the form
// "SERVICE.NAMESPACE". own is one that exists: its answer shows that DNS works, and has the cluster's domain.
// The questions are for SRV records, since clients keep the addresses of a deleted Service in the caches.
func isServiceGone(ctx context.Context, r hearsay.Resolver, name, own string) bool {
	if strings.Count(name, ".") != 1 {
		return false
	}
	_, records, err := r.LookupSRV(ctx, "", "", own)
	if err != nil || len(records) == 0 {
		return false
	}
	domain, isService := strings.CutPrefix(records[0].Target, own+".svc.")
	if !isService {
		return false
	}
	_, _, err = r.LookupSRV(ctx, "", "", name+".svc."+domain)
	answer, isDNS := errors.AsType[*net.DNSError](err)
	return isDNS && answer.IsNotFound
}

// findData is claimData for a program that only reads.
func (c *Config) findData(ring *seal.Ring) (err error) {
	if c.sharesData() {
		c.DataDir, _, err = c.share(ring).Find()
		c.DataOwner = ""
	}
	return err
}
