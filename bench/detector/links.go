package detector

import "time"

// watched is how long a lasting fault is looked at.
const watched = 5 * time.Minute

// faultyLinks is how many nodes have bad links, of about a hundred: a rack with
// a broken switch port, not a partition.
const faultyLinks = 2

// crash stops one node at a random time, as a loss of power does.
func crash(w *world, _ variant) {
	victim := w.losePower(1)[0]
	w.addDetection(victim)
	w.addFalse()
}

// losePower stops some nodes at once, and lets the others find out.
func (w *world) losePower(nodes int) (victims []int) {
	victims = w.pick(nodes)
	w.form()
	for _, i := range victims {
		w.stop(i)
	}
	w.Run(90 * time.Second)
	return victims
}

// pair stops one of two nodes, so that the other has nobody to ask.
func pair(w *world, _ variant) {
	victim := w.losePower(1)[0]
	w.addTime("called unreachable", w.journal.open-w.began, w.journal.open > 0)
	w.addDetection(victim)
}

// many stops all nodes of a rack.
func many(w *world, _ variant) {
	w.losePower(w.nodes / 12)
	last := w.began
	for _, s := range w.journal.since(w.began) {
		if !w.faulty[s.observer] {
			last = s.at
		}
	}
	w.addTime("everybody knows all", last-w.began, true)
	w.addFalse()
}

// cut separates two halves for a while.
func cut(w *world, v variant) { split(w, w.nodes/2, v.span) }

// alone cuts one node off. Whatever that node reports about the others is wrong.
func alone(w *world, v variant) {
	split(w, 1, v.span)
	w.addFalse()
}

// split separates some nodes from the others, and adds how long it takes after the cut until all
// views are right.
func split(w *world, some int, d time.Duration) {
	const (
		limit = 15 * time.Minute
		still = time.Minute // suspicions of the cut may yet run out
	)
	far := w.pick(some)
	w.form()
	w.net.setSide(far, true)
	w.Run(d)
	w.net.setSide(far, false)
	w.addFull(limit, still)
}

// egress makes two nodes lose a share of what they send.
func egress(w *world, v variant) {
	oneWay(w, func(faulty []int) { w.net.setEgress(faulty, v.share) })
}

// ingress makes two nodes lose a share of what is sent to them.
func ingress(w *world, v variant) {
	oneWay(w, func(faulty []int) { w.net.setIngress(faulty, v.share) })
}

func oneWay(w *world, breaks func(faulty []int)) {
	faulty := w.pick(faultyLinks)
	w.form()
	breaks(faulty)
	w.Run(watched)
	w.addFalse()
	w.addDegraded(faulty)
	w.addTraffic()
}

// loss makes every link lose a share of packets.
func loss(w *world, v variant) {
	w.form()
	w.net.setLoss(v.share)
	w.Run(watched)
	w.addFalse()
	w.addDegraded(nil)
	w.addTraffic()
}

// idle measures what a cluster without faults sends.
func idle(w *world, _ variant) {
	w.form()
	w.Run(watched)
	sent := w.Sent().Sub(w.before)
	w.addTraffic()
	w.add(rate, "packet bytes/node/s", w.perNodeSecond(sent.Bytes))
	w.add(rate, "stream bytes/node/s", w.perNodeSecond(sent.StreamBytes))
	w.addFalse()
}
