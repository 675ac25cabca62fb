package growth

import (
	"flag"
	"math"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/lab/heap"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

var all = flag.Bool("all", false, "run all workloads, which takes two minutes; the default is the first")

func TestEverydayWorkloadsLevelOff(t *testing.T) {
	chosen := workloads
	if !*all {
		testsize.Large(t)
		chosen = workloads[:1]
	}
	for _, w := range chosen {
		for _, fault := range faults {
			t.Run(w.name+"/"+fault.name, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					c := newCluster(t, hearsay.LAN().Timing)
					defer c.close()
					fault.inflict(c)
					c.levelsOff(w)
				})
			})
		}
	}
}

func TestForgottenMembersLeaveOnlyAShortRecord(t *testing.T) {
	if !*all {
		testsize.Large(t)
	}
	synctest.Test(t, func(t *testing.T) {
		timing := hearsay.LAN().Timing
		timing.DeadRetention, timing.LeftRetention = time.Minute, time.Minute
		c := newCluster(t, timing)
		defer c.close()
		c.levelsOff(hosts)
	})
}

const (
	period = 5 * time.Minute
	// sampleEvery is the time between two rounds of cleanup.
	sampleEvery = 30 * time.Second
	// changesMax is the size at which a file of saved changes is compacted, and a little for the last save.
	changesMax = 17 << 20
)

// figures describe a period. Sizes rise and fall with cleanup, so a leak shows best in the least of them.
type figures struct {
	work                     int64
	leastMemory, leastExport int64
	mostExport, mostDisk     int64
}

// play runs a workload for the period with the given number.
func (c *cluster) play(w workload, number int) figures {
	f := figures{leastMemory: math.MaxInt64, leastExport: math.MaxInt64}
	before, call := c.work.Load(), number*int(w.callsIn(period))
	for range period / sampleEvery {
		for range sampleEvery / time.Second {
			end := time.Now().Add(time.Second)
			for range w.rate {
				c.check(w.do(c, call))
				call++
			}
			time.Sleep(time.Until(end))
		}
		export := c.export()
		synctest.Wait()
		f.leastMemory, f.leastExport = min(f.leastMemory, int64(heap.Held())), min(f.leastExport, export)
		f.mostExport, f.mostDisk = max(f.mostExport, export), max(f.mostDisk, c.disk())
	}
	f.work = c.work.Load() - before
	return f
}

func (c *cluster) levelsOff(w workload) {
	var periods [5]figures
	var export, disk int64
	for i := range periods {
		periods[i] = c.play(w, i)
		c.t.Logf("period %d: %+v", i+1, periods[i])
		export, disk = max(export, periods[i].mostExport), max(disk, periods[i].mostDisk)
	}
	before, last := periods[2], periods[4]
	atMost := func(what string, got, limit int64) {
		if got > limit {
			c.t.Errorf("%s: %d, want at most %d", what, got, limit)
		}
	}
	// A sample may come just before a cleanup or just after it.
	uncollected, kept := w.callsIn(sampleEvery), w.kept*w.callsIn(2*period)
	atMost("bytes of memory", last.leastMemory, before.leastMemory+uncollected<<10+kept+256<<10)
	atMost("bytes of saved keys", last.leastExport, before.leastExport+uncollected<<7)
	atMost("bytes on the disk", disk, 2*changesMax+3*export) // see snapshot.Log
	atMost("work of the watchers", last.work, w.work*w.callsIn(period))
	if last.work == 0 {
		c.t.Error("the watchers have got nothing")
	}
}
