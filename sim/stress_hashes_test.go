package sim

import (
	"fmt"
	"net/netip"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

// These runs reach the code that a calm cluster never needs: congestion control, the window for KV writes, the
// fallback to TCP and the initial sync. A change that is meant to keep the behavior must keep their hashes.
func TestSameHashInEveryProcessAndBuildUnderStress(t *testing.T) {
	testsize.Slow(t)
	testsize.Medium(t)
	const golden = "testdata/stress-hashes.txt"
	var got strings.Builder
	for _, stress := range []struct {
		name string
		play func(*testing.T, *Cluster)
	}{
		{"saturated-link", saturateLink},
		{"kv-backlog", buildBacklog},
		{"blocked-udp", blockUDP},
		{"merge", mergeClusters},
	} {
		for i, network := range []Network{
			DefaultNetwork(),
			{Latency: 40 * time.Millisecond, Jitter: 5 * time.Millisecond, Loss: 0.03},
		} {
			seed := uint64(i) - shiftSeed(0) // cancels TEST_SEED
			c := newCluster(t, Options{Nodes: 8, Seed: seed, Network: network, KeepDisk: true, InitialSync: true})
			stress.play(t, c)
			c.Run(time.Minute)
			fmt.Fprintf(&got, "%s %d %016x\n", stress.name, i, c.Hash())
		}
	}
	if *rewrite {
		if err := os.WriteFile(golden, []byte(got.String()), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if want, err := os.ReadFile(golden); err != nil || string(want) != got.String() {
		t.Errorf("hashes are\n%swant (%v)\n%s(run make golden PKG=./sim if the protocol changed)", &got, err, want)
	}
}

// offerMixedLoad lets the running nodes take turns to broadcast and to write. It ignores refusals.
func offerMixedLoad(c *Cluster, d time.Duration) {
	const pause = 100 * time.Millisecond
	sizes := []int{50, 900, 4000, 300, 20_000}
	for i := range int(d / pause) {
		if node := i % c.Len(); !c.Paused(node) {
			c.Step(node, &core.Publish{Topic: "load", Payload: make([]byte, sizes[i%len(sizes)]), Ordered: i%3 == 0})
			putAndConfirm(c, node, fmt.Sprint("k", i%20), c.Now().String())
		}
		c.Run(pause)
	}
}

func saturateLink(_ *testing.T, c *Cluster) {
	c.StartAll(0)
	c.Run(20 * time.Second)
	c.ShareLink(span(0, 8), Link{Bandwidth: 100_000, Queue: 2 * time.Second})
	offerMixedLoad(c, 40*time.Second)
	c.Pause(2)
	c.Slow(3, 400*time.Millisecond)
	offerMixedLoad(c, 3*time.Second)
	c.Resume(2)
	c.SetPath(span(0, 4), span(4, 8), Path{Delay: 150 * time.Millisecond})
	offerMixedLoad(c, 15*time.Second)
}

func buildBacklog(t *testing.T, c *Cluster) {
	c.StartAll(0)
	c.Run(20 * time.Second)
	putMany(t, c, 0, 200, 1000)
	c.Run(10 * time.Second)
	c.ShareLink(span(0, 8), Link{Bandwidth: 250_000, Queue: 2 * time.Second})
	putMany(t, c, 5, 1000, 1000)
	putMany(t, c, 6, 3, 50_000)
	for i := range 10 {
		putAndConfirm(c, 5, fmt.Sprint("hearsay/nodes/", i), "urgent")
		putAndConfirm(c, i%8, "plain", fmt.Sprint(i))
		c.Run(2 * time.Second)
	}
	c.Pause(1)
	c.Run(5 * time.Second)
	c.Resume(1)
}

func blockUDP(t *testing.T, c *Cluster) {
	c.StartAll(0)
	c.Run(20 * time.Second)
	c.SetLinkFault(span(0, 3), span(0, 8), LinkFault{NoUDP: true})
	c.SetLinkFault(span(6, 8), span(3, 6), LinkFault{MTU: 600})
	putMany(t, c, 1, 100, 1000)
	offerMixedLoad(c, 25*time.Second)
	c.SetLinkFault(span(0, 8), span(0, 8), LinkFault{})
	offerMixedLoad(c, 5*time.Second)
}

func mergeClusters(t *testing.T, c *Cluster) {
	for _, founder := range []int{0, 4} {
		c.Start(founder)
		c.Start(founder+1, founder)
		c.Run(20 * time.Second)
		putMany(t, c, founder, 300, 1000)
		c.Start(founder+2, founder, founder+1)
	}
	c.Run(20 * time.Second)
	c.Kill(2)
	c.Start(3, 2) // its only seed is down
	c.Step(1, &core.Join{Addrs: []netip.AddrPort{c.Addr(5)}, Insist: true})
	c.Start(7, 4)
	c.Run(40 * time.Second)
	c.Start(2)
	until(t, c, 2*time.Minute, "the clusters have merged", c.Full)
}
