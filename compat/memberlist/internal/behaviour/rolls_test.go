package behaviour

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

// rollQuickly restarts each node as soon as the others list the one before. Hosts pause at random, as on a busy machine.
func (w *world) rollQuickly(random *rand.Rand) {
	w.refuses = true
	var all []*app
	pause := func() {
		all[random.IntN(len(all))].host.stall(time.Duration(random.IntN(80)) * time.Millisecond)
		w.lag.Store(random.Int64N(int64(20 * time.Millisecond)))
		w.wait(time.Duration(random.IntN(60)) * time.Millisecond)
	}
	for _, name := range []string{"a", "b", "c", "d", "e"} {
		all = append(all, w.start(name))
		all[len(all)-1].join(all[0])
	}
	w.agree(all...)
	w.wait(20 * time.Millisecond)
	leaves := make(map[*app]int)
	for turn := range 3 * len(all) {
		i := turn % len(all)
		others := slices.Delete(slices.Clone(all), i, i+1)
		pause()
		w.must(all[i].Leave(time.Minute))
		w.must(all[i].Shutdown())
		w.agree(others...)
		pause()
		all[i] = w.start(all[i].name)
		all[i].join(all[(i+1)%len(all)])
		w.agree(all...)
		for _, a := range others {
			if leaves[a]++; len(a.with("leave")) != leaves[a] {
				w.Fatalf("%s has seen %q, and there were %d leaves", a.name, a.with("join", "leave"), leaves[a])
			}
		}
	}
}

func TestAQuickRollReportsEachLeaveOnce(t *testing.T) {
	for seed := range uint64(3) {
		each(t, func(w *world) { w.rollQuickly(rand.New(rand.NewPCG(seed, 0))) })
	}
}

// The contact has missed the leave, so it gives the new process no reason to refute it.
func TestALateLeaveDoesNotApplyToTheNextProcess(t *testing.T) {
	t.Setenv(legacyVariable, "only")
	virtual(t, false, func(w *world) {
		all := w.cluster(2)
		all[1].host.stall(2 * time.Second)
		w.must(all[1].Leave(time.Minute))
		w.must(all[1].Shutdown())
		w.start("b").join(all[0])
		w.wait(5 * time.Second)
		w.equal("leaves", all[0].with("leave"), "[]")
	})
}
