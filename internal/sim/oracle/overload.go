package oracle

import (
	"slices"
	"time"
)

// Overload is a time in which nodes have more to do than their links or processors can take. They have enough to answer pings.
type Overload struct {
	// Culprit is the one slow member, or the node of the one busy client; -1 if all nodes are short of something.
	Culprit int
	// Busy: a client writes more than usual.
	Busy bool
}

// load follows an overload, and the time after it.
type load struct {
	Overload
	causes      int           // that have not ended
	began, fits time.Duration // fits is 0 while a cause is left
	// judged: the cluster was at rest when it began, and has had no other fault since, except that processes have ended.
	judged bool
	normal usage // before it began

	calls   int64
	samples []sample // of the last usualFor
	first   sample   // when it began
}

// sample has the totals of a cluster at a time.
type sample struct {
	at           time.Duration
	bytes, calls int64
}

// usage is what a cluster sends, and how often its applications write or send, in a second.
type usage struct{ bytes, calls float64 }

func (s sample) since(earlier sample) usage {
	seconds := (s.at - earlier.at).Seconds()
	return usage{float64(s.bytes-earlier.bytes) / seconds, float64(s.calls-earlier.calls) / seconds}
}

const (
	// calmAfter is how long traffic may take to be normal again. Normal is up to normalTimes what it was, each over usualFor.
	calmAfter   = 30 * time.Second
	usualFor    = 30 * time.Second
	normalTimes = 1.5
	// Each node may also open a connection in that time, which takes more bytes than a small cluster sends in a second.
	connectionBytes = 5000
	// Until then traffic is up to extraTimes the normal one, and extraBytes in a second for each node: 16 packets of 250 bytes.
	extraTimes = 3
	extraBytes = 4000
	// A write between members that are not to blame takes up to besideSlow, or besideBusy if a client may have filled their link.
	besideSlow = 2 * time.Second
	besideBusy = 10 * time.Second
)

// Carried says how many bytes all nodes have sent so far. A driver that reports overload calls it before each [Oracle.Tick].
func (o *Oracle) Carried(bytes int64) {
	l, now := &o.load, o.c.Now()
	l.samples = append(l.samples, sample{now, bytes, l.calls})
	for len(l.samples) > 1 && now-l.samples[1].at >= usualFor {
		l.samples = l.samples[1:]
	}
}

// Overloaded says that a cause of overload begins. No bound in time of another guarantee holds until [Oracle.Fits].
func (o *Oracle) Overloaded(cause Overload) {
	l, w, now := &o.load, &o.world, o.c.Now()
	o.subject(11)
	if l.causes == 0 {
		l.Overload, l.began, l.fits = cause, now, 0
		atRest := w.whole && now-w.since >= usualFor && len(l.samples) > 1
		l.judged = !o.lenient(NotAtRest, !atRest)
		if l.judged {
			l.first = l.samples[len(l.samples)-1]
			l.normal = l.first.since(l.samples[0])
		}
	}
	if cause.Culprit != l.Culprit {
		l.Culprit = -1
	}
	l.causes++
	l.Busy = l.Busy || cause.Busy
	o.keepJudging(true, func() { o.Disturbed(0) })
}

// keepJudging makes a change, which ends the judging of an overload unless keep is set.
func (o *Oracle) keepJudging(keep bool, change func()) {
	judged := o.load.judged && keep
	if keep {
		o.load.judged = false
	}
	change()
	o.load.judged = judged
}

// Overloads returns how many causes of overload have begun and not ended.
func (o *Oracle) Overloads() int { return o.load.causes }

// Fits says that a cause of overload has ended, and that there was time to carry what the nodes had accepted.
func (o *Oracle) Fits() {
	l, w, now := &o.load, &o.world, o.c.Now()
	l.causes--
	if l.causes > 0 {
		return
	}
	l.fits, w.noisy = now, max(w.noisy, now)
	if l.judged { // the bounds begin now, as after one fault of a whole cluster
		w.steady, w.broke, w.since = true, l.began, now
		w.mended = now-l.began <= o.bounds.Repair
	}
}

// checkLoad checks the rules of an overload that is judged.
func (o *Oracle) checkLoad(running []int) {
	l, now := &o.load, o.c.Now()
	if !l.judged {
		return
	}
	others := slices.DeleteFunc(slices.Clone(running), func(i int) bool { return i == l.Culprit })
	if l.causes > 0 {
		o.stayAlive(others)
	}
	if l.Culprit >= 0 {
		o.spared(others)
		listsDead := func(i int) bool { return o.c.Lists(i, l.Culprit) == Dead }
		o.lenient(CulpritDead, l.causes > 0 && o.nodes[l.Culprit].run != nil && slices.ContainsFunc(others, listsDead))
	}
	last := l.samples[len(l.samples)-1]
	calm := l.causes == 0 && now-l.fits >= calmAfter
	if !calm && now-l.began >= usualFor && !o.lenient(BusyTraffic, l.Busy) {
		o.sendsAtMost(BoundedWork, extraTimes, extraBytes, last.since(l.first))
	}
	if calm && now-l.fits >= o.bounds.Notice {
		o.lossesKnown(running)
	}
	if calm && now-l.fits >= calmAfter+usualFor {
		o.sendsAtMost(Calms, normalTimes, connectionBytes/usualFor.Seconds(), last.since(l.samples[0]))
		l.judged = false
	}
}

// sendsAtMost checks that the bytes in a second are at most some times the normal ones, and an extra for each node.
func (o *Oracle) sendsAtMost(rule Rule, times, extra float64, used usage) {
	normal := o.load.normal
	if o.lenient(MoreCalls, used.calls > normalTimes*normal.calls) {
		return
	}
	o.checked(rule)
	excess := used.bytes - times*normal.bytes
	if excess > 0 && !o.lenient(FixedExtra, excess <= extra*float64(len(o.nodes))) {
		o.failf(rule, 0, "the nodes send %.1f times the bytes that they did before the overload of %v", used.bytes/normal.bytes, o.load.began)
	}
}

// spared checks that the members beside a culprit soon show each other's writes.
func (o *Oracle) spared(others []int) {
	within := besideSlow
	if o.load.Busy {
		within = besideBusy
	}
	for _, w := range slices.Backward(o.store.all) {
		if w.at < o.load.began {
			return
		}
		later := o.load.causes == 0 && w.at > o.load.fits
		if later || o.c.Now()-w.at < within || !slices.Contains(others, w.by.node) {
			continue
		}
		o.checked(Spared)
		for _, i := range others {
			if o.lacks(o.nodes[i].run, w) {
				o.failf(Spared, i, "it lacks %v, and neither it nor the writer is slow or busy", w)
			}
		}
	}
}

// namedMax is in how many warnings in a row a writer may name a member that is prompt. One burst can make it late for two.
const namedMax = 2

// namesNobody checks that no running member keeps being named in warnings once the cluster has calmed down.
func (o *Oracle) namesNobody(w *Write, warned []int) {
	if l := &o.load; !l.judged || l.causes > 0 || w.at-l.fits < calmAfter {
		return
	}
	o.checked(NamesNobody)
	named := make(map[int]int)
	for _, i := range warned {
		named[i] = w.by.named[i]
		if r := o.nodes[i].run; r != nil && o.lenient(NamedRightly, o.cameLate(r, w)) {
			continue
		}
		named[i]++
		if o.nodes[i].run != nil && !o.lenient(NamedBriefly, named[i] <= namedMax) {
			o.failf(NamesNobody, i, "long after the overload, warnings keep naming it, the last time for %v", w)
		}
	}
	w.by.named = named
}

const (
	// fullWait is for how long a writer waits for a member that it does not take for slow.
	fullWait = time.Second
	// Values above datagramValue may need a new connection to each member.
	datagramValue = 900
)

// cameLate reports whether a writer has waited in full, and a member lacked a large value for more than half of that time.
// A link with room for the usual traffic may still lose the handshakes of a burst. The bound of guarantee 3 holds meanwhile.
func (o *Oracle) cameLate(r *run, w *Write) bool {
	late := o.lacks(r, w) || r.seen[w]-w.at > fullWait/2
	return late && len(w.Value) > datagramValue && o.c.Now()-w.at >= fullWait
}
