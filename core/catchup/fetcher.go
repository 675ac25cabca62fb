package catchup

import (
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

const (
	// retryMin is how long a fetch may be unanswered or make no progress before the next member is asked.
	// It doubles up to retryMax, since on a slow link the answer waits behind the data.
	retryMin, retryMax = 2 * time.Second, 8 * time.Second
	// fruitlessMax is how many fetches members must answer without any progress before a node that refuses
	// writes concludes that it cannot hold the rest of the facts. Those that lack metadata do not count.
	fruitlessMax = 3
)

// Fetch is the state of a request for all that a member knows.
type Fetch struct {
	// Answered is set when the member has said what it has, and Complete when readers on this node
	// see all of that. Later writes do not delay that.
	Answered, Complete bool
	// Partial is set while members or metadata are missing that the member has listed.
	Partial bool
	// Progress grows, across fetches, whenever something that was missing arrives.
	Progress uint64
	// Arriving is set while a batch of shared facts is on its way, from any member. On a slow link one may
	// take longer than [Patience].
	Arriving bool
	// Refuses is set if the node's store has refused a write of another node, as when it is full. Otherwise what is
	// missing has not arrived, and still may.
	Refuses bool
}

// fetcher asks members in turn until a fetch is complete.
type fetcher struct {
	source    member.NodeID // the member that was asked last; zero: none was
	turn      int           // which of the candidates is asked next
	asked     member.Time
	pause     time.Duration // without progress, until the next member is asked
	progress  uint64        // as last seen
	moved     member.Time   // when there was progress last, or the first member was asked
	received  bool          // there was progress
	fruitless int           // fetches that were answered since then
}

// step returns the member to ask now, if any, and whether the fetch is complete. A fetch counts only
// if its source is still a candidate: its mark may have arrived with the answer.
func (f *fetcher) step(now member.Time, state Fetch, candidates []member.NodeID) (ask member.NodeID, complete bool) {
	switch {
	case f.source.IsZero():
		f.progress, f.moved, f.pause = state.Progress, now, retryMin
	case state.Progress != f.progress:
		f.progress, f.moved, f.received, f.fruitless = state.Progress, now, true, 0
	}
	if slices.Contains(candidates, f.source) {
		since := f.asked
		if state.Answered { // before that, progress may come from others while the request is lost
			since = max(since, f.moved)
		}
		// Even with progress a fetch is renewed: the source may have forgotten what it named.
		waiting := now.Sub(since) < f.pause && now.Sub(f.asked) < Patience
		if state.Complete || waiting {
			return member.NodeID{}, state.Complete
		}
		if state.Answered && state.Refuses && !state.Partial && !state.Arriving {
			f.fruitless++
		}
		f.turn, f.pause = f.turn+1, min(2*f.pause, retryMax)
	}
	f.source, f.asked = candidates[f.turn%len(candidates)], now
	return f.source, false
}

// stalled reports whether nothing has arrived for too long.
func (f *fetcher) stalled(now member.Time) bool {
	return !f.source.IsZero() && now.Sub(f.moved) >= Patience
}

// deadlines returns the times at which the next member may have to be asked, or the fetch may be stalled.
func (f *fetcher) deadlines() [4]member.Time {
	if f.source.IsZero() {
		return [4]member.Time{}
	}
	return [...]member.Time{f.asked.Add(f.pause), f.moved.Add(f.pause), f.asked.Add(Patience), f.moved.Add(Patience)}
}
