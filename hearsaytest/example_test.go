package hearsaytest_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/hearsaytest"
)

// reportTime is the program under test. Once its node is ready, it writes the time under its name every second.
func reportTime(ctx context.Context, _ int, node *hearsay.Node) {
	if node.WaitReady(ctx) != nil {
		return
	}
	for tick := time.Tick(time.Second); ; {
		select {
		case now := <-tick:
			_, _ = node.Facts("reports").Put(ctx, node.Self().Name, now.String()) // the next write makes up for a failure
		case <-ctx.Done():
			return
		}
	}
}

func testReportsResume(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := hearsaytest.New(t, hearsaytest.Options{Nodes: 3, Program: reportTime, Disks: true, Loss: 0.01})
		lastReport := func() string { // of node 2, as node 0 sees it
			fact, _ := c.Node(0).Facts("reports").Get("n2")
			return fact.Value
		}
		time.Sleep(5 * time.Second)

		c.Partition([]int{0, 1}, []int{2})
		c.Crash(2)
		time.Sleep(time.Minute)
		stale := lastReport()

		c.Start(2)
		c.Heal()
		c.Await("a new report", func() bool { return lastReport() != stale })
	})
}

// This example tests that a program works again after its host has failed for a minute.
func Example() {
	_ = testReportsResume // in your own package, name it TestReportsResume
}
