package policy

import "testing"

func TestTheWindowChangesAtALimitedRate(t *testing.T) {
	w := NewWindow(period)
	w.Shrink(at(0))
	w.Shrink(at(49))
	check(t, "halvings after two reports of a queue", w.Halvings(at(49)), 1)
	w.Collapse(at(100))
	w.Shrink(at(200))
	check(t, "after a collapse", w.Halvings(at(200)), HalvingsMax)
	w.Grow(at(1200))
	check(t, "a second later", w.Halvings(at(1200)), HalvingsMax-2)
	w.PostponeGrowth(at(3000))
	w.Grow(at(3000))
	check(t, "after postponed growth", w.Halvings(at(3000)), HalvingsMax-2)
	check(t, "after ten idle periods", w.Halvings(at(13_000)), 0)
}

func TestACutCongestsTheWindowAndTrimmingDoesNot(t *testing.T) {
	w := NewWindow(period)
	for i := range 10 {
		w.Trim(at(100 * i))
	}
	check(t, "congested after trimming", w.Congested(at(900)), false)
	check(t, "halvings behind 500 ms", w.HalvingsBehindCPU(at(900), 500*ms), 5)
	w.Cut(at(900))
	check(t, "congested after a cut", w.Congested(at(900)), true)
}

func TestASurgeKeepsTheWindowSmallUntilAPromptResponse(t *testing.T) {
	w := NewWindow(period)
	w.OnSurge(at(0), period)
	check(t, "halvings", w.Halvings(at(0)), HalvingsMax)
	w.OnPrompt()
	check(t, "after a prompt response", w.Halvings(at(0)), 0)
}
