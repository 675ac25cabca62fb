package overload

import (
	"fmt"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/lab/harness"
)

// Traffic is calm if its mean over calmFor is at most calmFactor times the normal one. A shorter time
// would take a system's backoff for calm.
const (
	calmFor    = 5 * time.Second
	calmFactor = 1.5
)

// figureOffered names the deliveries that a load equal to the capacity asks for.
const figureOffered = "deliveries that the capacity asks for"

// figureUseful names the useful deliveries of a step.
func figureUseful(load float64) string { return fmt.Sprintf("useful deliveries at load %g", load) }

// sample has the counters of a whole cluster at one time.
type sample struct {
	at time.Time
	counts
	sent uint64        // bytes, before the shared link
	cpu  time.Duration // of the nodes
	own  time.Duration // CPU time of this process: the clients and subscribers
}

// rates are what has happened between two samples, per second.
type rates struct{ offered, accepted, useful, late, whole, kbit, cpus, own float64 }

func between(from, to sample) rates {
	seconds := to.at.Sub(from.at).Seconds()
	return rates{
		offered:  harness.Per(to.offered-from.offered, seconds),
		accepted: harness.Per(to.accepted-from.accepted, seconds),
		useful:   harness.Per(to.useful-from.useful, seconds),
		late:     harness.Per(to.late-from.late, seconds),
		whole:    harness.Per(to.whole-from.whole, seconds),
		kbit:     harness.Per(to.sent-from.sent, seconds) * 8 / 1000,
		cpus:     harness.Per((to.cpu - from.cpu).Seconds(), seconds),
		own:      harness.Per((to.own - from.own).Seconds(), seconds),
	}
}

// result is the course of one run.
type result struct {
	capacity      float64
	nodes, deaths int
	steps         []sample // step i lasts from steps[i] to steps[i+1]
	after         []sample // from the end of the last step on
}

func (r *result) step(i int) rates { return between(r.steps[i], r.steps[i+1]) }

// window is the rates of calmFor that begin some time after the overload.
type window struct {
	begins time.Duration
	rates
}

// windows returns all that have ended, in order.
func (r *result) windows() (all []window) {
	for _, from := range r.after {
		if i := slices.IndexFunc(r.after, func(to sample) bool { return to.at.Sub(from.at) >= calmFor }); i >= 0 {
			all = append(all, window{from.at.Sub(r.after[0].at), between(from, r.after[i])})
		}
	}
	return all
}

func (r *result) calm(w window) bool { return w.kbit <= calmFactor*r.step(0).kbit }

// recovered tells a cluster that works again from one that has only fallen silent.
func (r *result) recovered(w window) bool { return r.calm(w) && w.useful >= r.step(0).useful/2 }

// over reports whether the cluster has recovered, or has failed to within patience.
func (r *result) over(patience time.Duration) bool {
	return slices.ContainsFunc(r.windows(), func(w window) bool { return r.recovered(w) || w.begins >= patience })
}

// report notes the figures of a run that is over.
func (r *result) report(f *harness.Figures) {
	f.Add("capacity, or load 1", "messages/s", r.capacity)
	f.Add(figureOffered, "/s", r.capacity*float64(r.nodes-1))
	peak := 0.0
	for i, load := range loads {
		peak = max(peak, r.step(i).useful)
		f.Add(figureUseful(load), "/s", r.step(i).useful)
	}
	top, atTop := r.step(len(loads)-1), fmt.Sprintf("at load %g: ", loads[len(loads)-1])
	f.Add(atTop+"useful deliveries, of the peak", "%", 100*harness.Per(top.useful, peak))
	f.Add(atTop+"messages that reach all nodes in time", "/s", top.whole)
	f.Add(atTop+"late deliveries", "/s", top.late)
	f.Add(atTop+"messages accepted", "%", 100*harness.Per(top.accepted, top.offered))
	f.Add(atTop+"CPU of a node", "%", 100*top.cpus/float64(r.nodes))
	f.Add(atTop+"CPU of all clients and subscribers", "%", 100*top.own)
	f.Add(atTop+"traffic", "kbit/s", top.kbit)
	f.Add("normal traffic", "kbit/s", r.step(0).kbit)
	f.Count("false deaths", r.deaths)

	windows := r.windows()
	first := func(name string, holds func(window) bool) {
		if i := slices.IndexFunc(windows, holds); i >= 0 {
			f.Add(name, "s", windows[i].begins.Seconds())
		} else {
			f.Never(name, "s")
		}
	}
	first("back to 1.5 times the normal traffic", r.calm)
	first("the same, with half the normal deliveries", r.recovered)
	last := windows[len(windows)-1]
	f.Add("at the end: traffic", "kbit/s", last.kbit)
	f.Add("at the end: useful deliveries", "/s", last.useful)
}
