package detector

import "time"

// interval is Lifeguard's experiment of that name: some nodes are held at the same time for
// v.span, run for a moment, are held again, and so on for at least two minutes.
func interval(w *world, v variant) {
	const least = 2 * time.Minute
	members := w.pick(v.members)
	w.form()
	for w.Now()-w.began < least {
		w.Hold(members, v.span)
		w.Run(v.span + v.between)
	}
	w.Run(cooling)
	w.addFalse()
	w.addTraffic()
}

// freeze stops a quarter of the nodes altogether for v.span, timers included. It records what the others
// report, and how long they take to agree again.
func freeze(w *world, v variant) {
	const (
		limit = 5 * time.Minute
		still = 30 * time.Second
	)
	held := w.pick(w.nodes / 4)
	w.form()
	w.Freeze(held, v.span)
	w.Run(v.span)
	w.addFull(limit, still)
	w.addFalse()
	dead := make(map[int]bool)
	for _, s := range w.journal.since(w.began) {
		if w.faulty[s.subject] && !w.faulty[s.observer] {
			dead[s.subject] = true
		}
	}
	w.add(rate, "held nodes declared dead, %", 100*float64(len(dead))/float64(len(held)))
}
