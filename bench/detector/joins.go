package detector

import "time"

const (
	// joinLimit is how long a trial waits for full views after joins.
	joinLimit = 5 * time.Minute
	// joinStill is how long they must last: a storm may make nodes suspect others.
	joinStill = 15 * time.Second
)

// storm makes all nodes join through one at the same time.
func storm(w *world, _ variant) {
	w.start(0)
	for i := 1; i < w.nodes; i++ {
		w.start(i, 0)
	}
	w.addFull(joinLimit, joinStill)
	w.addFalse()
}

// trickle makes the nodes join one after another.
func trickle(w *world, _ variant) {
	w.startAll()
	w.addFull(joinLimit, joinStill)
	w.addFalse()
}

// restart stops every node once at some time within a minute, without a goodbye.
// It comes back under its name and address after up to half a minute, and
// remembers nothing but what its library keeps; it joins through three others.
func restart(w *world, _ variant) {
	const (
		spread   = time.Minute
		downMax  = 30 * time.Second
		contacts = 3
	)
	var schedule []moment
	for i := range w.nodes {
		stop := time.Duration(w.rand.Int64N(int64(spread)))
		back := stop + time.Second + time.Duration(w.rand.Int64N(int64(downMax-time.Second)))
		var others []int
		for _, other := range w.rand.Perm(w.nodes) {
			if other != i && len(others) < contacts {
				others = append(others, other)
			}
		}
		schedule = append(schedule,
			moment{stop, func() { w.stop(i) }}, moment{back, func() { w.start(i, others...) }})
	}
	w.form()
	w.play(schedule)
	w.addRecovery()
}

// addRecovery adds how many live nodes some view lacks a minute from now, and how long it takes
// until all views are right.
func (w *world) addRecovery() {
	const (
		recovery = time.Minute
		limit    = 10 * time.Minute
		still    = time.Minute
	)
	called := w.Now()
	after, ok := w.steady(recovery, still)
	w.add(count, "live not shown after 60 s", float64(w.missing()))
	if !ok {
		waited := w.Now() - called
		after, ok = w.steady(limit, still)
		after += waited
	}
	w.addTime("full views", after, ok)
}
