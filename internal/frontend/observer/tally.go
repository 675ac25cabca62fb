package observer

import "github.com/hearsay-gossip/hearsay/view"

// Tally adds up the outcomes that an application reports for one member within a short time.
type Tally struct {
	counts  [view.Failing + 1]int
	context string
}

// Add counts one outcome.
func (t *Tally) Add(o view.Outcome, context string) {
	if o < view.OK || o > view.Failing {
		return
	}
	t.counts[o]++
	if o >= t.worst() {
		t.context = context[:min(len(context), view.ContextMax)]
	}
}

// worst returns the worst outcome there was.
func (t *Tally) worst() view.Outcome {
	for o := view.Failing; o > view.OK; o-- {
		if t.counts[o] > 0 {
			return o
		}
	}
	return view.OK
}

// Outcome returns one outcome for all that were added, with its context. It is Failing if at
// least half of the requests failed, and Slow if at least half were slow or failed.
func (t *Tally) Outcome() (view.Outcome, string) {
	switch ok, slow, failing := t.counts[view.OK], t.counts[view.Slow], t.counts[view.Failing]; {
	case failing > 0 && failing >= ok+slow:
		return view.Failing, t.context
	case slow+failing > 0 && slow+failing >= ok:
		return view.Slow, t.context
	}
	return view.OK, ""
}
