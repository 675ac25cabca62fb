package sim

import (
	"bytes"
	"slices"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

// Two sites of six nodes share a link of 128 kbit/s, and each node changes its metadata three times, as in a deployment.
// The prompt responses from a node's own site must not hide the queue on that link.
func TestOverloadBetweenTwoSitesEndsWithItsCause(t *testing.T) {
	testsize.Slow(t)
	testsize.Medium(t)
	sentInTenSeconds := func(c *Cluster) float64 {
		before := c.Stats()
		c.Run(10 * time.Second)
		after := c.Stats()
		return float64(after.Bytes + after.FrameBytes - before.Bytes - before.FrameBytes + segmentHead*(after.Packets-before.Packets))
	}
	idle := sentInTenSeconds(formed(t, 12, 1))
	var excess []float64 // of each run: the traffic 10 to 20 s after the deployment, as a multiple of the idle traffic
	for seed := range uint64(9) {
		c := formed(t, 12, seed)
		c.ShareLink(span(0, 6), Link{Bandwidth: 16_000, Queue: 2 * time.Second})
		c.net.limited[0].isUplink = true
		for version := range byte(3) {
			for i := range c.Len() {
				c.Step(i, &core.Put{Key: "web", Value: bytes.Repeat([]byte{version}, 400)})
				c.Run(5 * time.Millisecond)
			}
			c.Run(time.Second)
		}
		c.Run(10 * time.Second)
		excess = append(excess, sentInTenSeconds(c)/idle)
		c.Run(10 * time.Second)
		if sent := sentInTenSeconds(c); sent > 2*idle || !c.Agreed() {
			t.Errorf("seed %d: after 30 s the traffic is %.1f times the idle traffic; the nodes agree: %v", seed, sent/idle, c.Agreed())
		}
	}
	slices.Sort(excess)
	if median := excess[len(excess)/2]; median > 3.5 {
		t.Errorf("after 10 s the traffic is still %.1f times the idle traffic", excess)
	}
}
