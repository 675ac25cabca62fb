// Package play measures one cell on real nodes, in virtual time.
//
// The command costs copies it into the source of releases, so it may use only the API that all measured releases have.
// A change that alters the figures needs a new edition of the table; see cells.txt.
package play

import (
	"context"
	"reflect"
	"runtime"
	"runtime/metrics"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/lab/costs/cell"
	"github.com/hearsay-gossip/hearsay/member"
)

const (
	calm       = 8 * time.Second  // of load before the network changes
	troubled   = 32 * time.Second // of load after that
	patience   = 90 * time.Second // for anything to end; longer than a message is kept for repair
	alarmAfter = 20 * time.Second // of overload, until an agent lists the problem
)

// The command costs points these at counters that it adds to the standard library.
var signatureChecks, fileSyncs = new(int), new(int)

type run struct {
	ctx      context.Context
	cell     cell.Cell
	dir      string
	network  *network
	nodes    []*hearsay.Node
	figures  map[string]float64
	stored   int    // facts that operations have written
	heapBase uint64 // before the first node
	heapLive uint64 // after the last collection
}

// Run plays a cell within a synctest bubble, with data directories below dir, and returns its figures by name. It
// leaves the nodes running, so the process must exit afterwards.
func Run(c cell.Cell, seed uint64, dir string) map[string]float64 {
	r := &run{
		ctx: context.Background(), cell: c, dir: dir, network: newNetwork(c, seed),
		nodes: make([]*hearsay.Node, c.Nodes), figures: map[string]float64{"stuck": 0},
	}
	r.heapBase = r.collect()
	if !r.start() {
		r.figures["stuck"] = 1
		return r.figures
	}
	if c.Operation != "" {
		r.operate()
		return r.figures
	}
	r.work()
	r.loseHost()
	return r.figures
}

// work measures the running cluster while its network changes.
func (r *run) work() {
	load := r.startLoad("work", r.nodes)
	r.sleep(calm)
	r.network.change()
	r.sleep(alarmAfter)
	alarmed := map[int]bool{}
	for end := time.Now().Add(troubled - alarmAfter); time.Now().Before(end); {
		r.sleep(3 * time.Second)
		for i, node := range r.nodes {
			if overloaded(node) >= alarmAfter {
				alarmed[i] = true
			}
		}
	}
	if r.cell.Network != "link" && r.cell.Network != "cpu" { // there an alarm may be true
		r.figures["alarms"] = float64(len(alarmed))
	}
	r.meter("", load.finish())
	r.figures["deaths"] = r.deaths() - r.figures["start-deaths"]
}

// loseHost measures how long it takes under load until all know that the last host is silent.
func (r *run) loseHost() {
	r.startLoad("loss", r.nodes)
	r.sleep(cell.CallDeadline)
	last := len(r.nodes) - 1
	id := r.nodes[last].Self().ID
	r.network.silence(last)
	must(r.nodes[last].Close())
	took, _ := r.until(each(r.nodes[:last], func(node *hearsay.Node) bool {
		m, listed := node.LookupID(id)
		return !listed || m.State == member.Dead
	}))
	r.figures["notice-ms"] = millis(took)
}

// overloaded reads Stats.Congestion.Overloaded, which not all releases have.
func overloaded(node *hearsay.Node) time.Duration {
	congestion := reflect.ValueOf(node.Stats()).FieldByName("Congestion")
	if !congestion.IsValid() {
		return 0
	}
	return time.Duration(congestion.FieldByName("Overloaded").Int())
}

func (r *run) deaths() (sum float64) {
	for _, node := range r.nodes {
		sum += float64(node.Stats().Deaths)
	}
	return sum
}

// meter notes the costs of a node since the last call. They are divided by the share of the work that was done, so
// that refusing work saves nothing.
func (r *run) meter(prefix string, done float64) {
	nodes := float64(len(r.nodes))
	r.collect() // a sync.Pool survives one collection
	r.figures[prefix+"heap-kB"] = (float64(r.collect()) - float64(r.heapBase)) / 1000 / nodes
	t := r.network.takeTraffic()
	r.figures[prefix+"datagrams"] = float64(t.datagrams) / nodes / done
	r.figures[prefix+"kB"] = float64(t.bytes) / 1000 / nodes / done
	r.figures[prefix+"handshakes"] = float64(t.handshakes) / nodes / done
	r.figures[prefix+"signatures"] = float64(*signatureChecks) / nodes / done
	if r.cell.Has("zones") && prefix == "" {
		r.figures["far-kB"] = float64(t.farBytes) / 1000 / nodes / done
	}
	if r.cell.Has("disk") {
		r.figures[prefix+"fsyncs"] = float64(*fileSyncs) / nodes
	}
	*signatureChecks, *fileSyncs = 0, 0
}

// each returns a condition that is true once f has been true for each node.
func each(nodes []*hearsay.Node, f func(*hearsay.Node) bool) func() bool {
	return func() bool {
		for len(nodes) > 0 && f(nodes[0]) {
			nodes = nodes[1:]
		}
		return len(nodes) == 0
	}
}

// until waits for one condition after the other, within patience.
func (r *run) until(conditions ...func() bool) (took time.Duration, met bool) {
	began := time.Now()
	for _, holds := range conditions {
		for !holds() {
			if time.Since(began) >= patience {
				return patience, false
			}
			r.sleep(pollAfter(began))
		}
	}
	return time.Since(began), true
}

// pollAfter returns a pause that makes a measured time at most 2 % and a millisecond too long.
func pollAfter(began time.Time) time.Duration { return time.Millisecond + time.Since(began)/50 }

// sleep lets time pass, and collects garbage meanwhile. The automatic collector is off, since it would reorder goroutines.
func (r *run) sleep(d time.Duration) {
	for ; d > 0; d -= time.Second {
		synctest.Sleep(min(d, time.Second))
		if heapBytes() > 3*r.heapLive+16<<20 {
			r.collect()
		}
	}
}

// collect collects garbage while no node runs, and returns the size of the heap.
func (r *run) collect() uint64 {
	synctest.Wait()
	runtime.GC()
	runtime.Gosched() // lets finalizers run
	r.heapLive = heapBytes()
	return r.heapLive
}

func heapBytes() uint64 {
	sample := []metrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}}
	metrics.Read(sample)
	return sample[0].Value.Uint64()
}

func millis(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }

// must ends the run if a call fails that no cell gives a reason to.
func must(err error) {
	if err != nil {
		panic(err)
	}
}
