package catchup

import (
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/congestion"
	"github.com/hearsay-gossip/hearsay/member"
)

const (
	// retryMin is how long a fetch may be unanswered or make no progress before the next member is asked.
	// It doubles up to retryMax, since on a slow link the answer waits behind the data.
	retryMin, retryMax = 2 * time.Second, 8 * time.Second
	// declinedMin is the pause after a member has declined. It doubles, too.
	declinedMin = 100 * time.Millisecond
	// fruitlessMax is how many fetches members must answer without any progress before a node that refuses
	// writes concludes that it cannot hold the rest of the facts. Those that lack metadata do not count.
	fruitlessMax = 3
	// A member of the node's zone is slow if fewer than trialBytes of facts have come in trialTime.
	trialTime  = 5 * time.Second
	trialBytes = 1 << 20
)

// Stage says how far a fetch has come.
type Stage uint8

// The stages. From LacksMembers on, the member has said what it has.
const (
	// Unanswered means that no valid answer has arrived, or that there is no fetch.
	Unanswered Stage = iota
	// Held means that the request is not sent yet, because a transfer of members is arriving at this node.
	Held
	// Declined means that the member will not answer, because a transfer of members is arriving there.
	Declined
	// LacksMembers means that records or metadata that the member has listed are still missing.
	LacksMembers
	// HasMembers means that those have arrived. Facts, or metadata that others have announced, are still missing.
	HasMembers
	// Complete means that readers on this node see all that the member has listed. Later writes do not delay this stage.
	Complete
)

// Fetch is the state of a request for all that a member knows. The machine uses it to tell a slow source, for which
// it waits, from a failed source, which it replaces. Stage, Sent and Advanced describe the latest request only.
// The other fields describe the node, and are valid in every stage.
type Fetch struct {
	Stage Stage
	// Sent is when the request was sent.
	Sent member.Time
	// Receiving is set during any transfer of members.
	Receiving bool
	// Delay is how long the node's last join has taken. An answer may take as long.
	Delay time.Duration
	// Progress grows, across fetches, whenever something that was missing arrives.
	Progress uint64
	// Arriving is set while a batch of shared facts is on its way, from any member. On a slow link one may
	// take longer than [Patience].
	Arriving bool
	// Advanced is when a slow frame of such a batch, or of a batch of members, last made progress during this fetch.
	Advanced member.Time
	// Sender is the member that sends the facts, and Bytes the size of all facts that have arrived during fetches.
	Sender member.NodeID
	Bytes  int
	// Refuses is set if the node's store has refused a write of another node, as when it is full. Otherwise what is
	// missing has not arrived, and still may.
	Refuses bool
}

// Answered reports whether the member has said what it has.
func (f Fetch) Answered() bool { return f.Stage >= LacksMembers }

// fetcher asks members in turn until a fetch is complete.
type fetcher struct {
	source    member.NodeID // the member that was asked last; zero: none was
	turn      int           // which of the candidates is asked next
	began     member.Time   // when the first was asked
	asked     member.Time
	pause     time.Duration // without progress, until the next member is asked
	soon      time.Duration // the same after a member has declined
	progress  uint64        // as last seen
	moved     member.Time   // when there was progress last, or the first member was asked
	advanced  member.Time   // see Fetch.Advanced
	fruitless int           // fetches that were answered since moved
}

// step returns the member to ask now, if any, and whether the fetch is complete. A fetch counts only
// if its source is still a candidate: its state may have arrived with the answer.
func (f *fetcher) step(now member.Time, state Fetch, candidates []Member) (ask member.NodeID, complete bool) {
	switch {
	case f.source.IsZero():
		*f = fetcher{began: now, pause: min(max(2*state.Delay, retryMin), retryMax), soon: declinedMin, progress: state.Progress, moved: now}
	case state.Progress != f.progress:
		f.progress, f.moved, f.fruitless = state.Progress, now, 0
	}
	if _, isCandidate := find(candidates, f.source); isCandidate && state.Stage != Held { // until it is sent, a better source may appear
		f.asked = max(f.asked, state.Sent)
		since := f.asked
		if state.Answered() { // before that, progress may come from others while the request is lost
			since = max(since, f.moved)
		}
		pause := &f.pause
		if state.Stage == Declined && f.soon < f.pause {
			pause = &f.soon
		}
		// Even with progress a fetch is renewed: the source may have forgotten what it named.
		waiting := now.Sub(since) < *pause && now.Sub(f.asked) < Patience
		complete = state.Stage == Complete
		if complete || waiting {
			return member.NodeID{}, complete
		}
		if state.Stage == HasMembers && state.Refuses && !state.Arriving {
			f.fruitless++
		}
		f.turn, *pause = f.turn+1, congestion.Backoff{First: *pause, Max: retryMax}.After(1)
	}
	f.source, f.asked = candidates[f.turn%len(candidates)].ID, now
	return f.source, false
}

// overdue returns when the node begins to look for another source, so that it has one at the end of the pause.
func (f *fetcher) overdue() member.Time { return max(f.asked, f.moved).Add(f.pause / 2) }

// hasRetried reports whether the first request has failed: it got no answer, stopped making progress, or has lasted for Patience.
// A member that declines gets retryMin. A slow frame that is still arriving is progress.
func (f *fetcher) hasRetried(now member.Time) bool {
	return f.turn > 0 && (now.Sub(max(f.began, f.advanced)) >= retryMin || now.Sub(f.began) >= Patience)
}

// stalled reports whether nothing has arrived for too long.
func (f *fetcher) stalled(now member.Time) bool {
	return !f.source.IsZero() && now.Sub(max(f.moved, f.advanced)) >= Patience
}

// reason returns why a node that fetches its first data is not ready.
func (f *fetcher) reason(now member.Time) Error {
	if f.stalled(now) {
		return Error{Cause: ErrStalled, Shows: Everything, Stuck: true}
	}
	return Error{Cause: ErrLoading}
}

// isFull reports whether the node has all that its store can hold.
func (f *fetcher) isFull(now member.Time, state Fetch) bool {
	return now.Sub(f.moved) >= Patience && f.fruitless >= fruitlessMax && !state.Arriving
}

// leavesSlowNeighbor turns to the contact in another zone if the facts come slowly from the node's own, and reports whether it does.
func (f *fetcher) leavesSlowNeighbor(now member.Time, state Fetch, candidates []Member) bool {
	sender, _ := find(candidates, state.Sender)
	contact := slices.IndexFunc(candidates, func(o Member) bool { return o.Contact && !o.Near })
	isSlow := now.Sub(f.began) >= trialTime && state.Bytes < trialBytes
	if !sender.Near || !isSlow || contact < 0 {
		return false
	}
	f.turn, f.source, f.asked = contact, candidates[contact].ID, now
	return true
}

// deadlines returns the times at which another member may have to be asked, or the fetch may be stalled.
func (f *fetcher) deadlines() []member.Time {
	if f.source.IsZero() {
		return nil
	}
	return []member.Time{
		f.asked.Add(f.pause), f.moved.Add(f.pause), f.asked.Add(Patience), f.moved.Add(Patience),
		f.overdue(), f.asked.Add(f.soon), f.began.Add(trialTime), f.moved.Add(retryMax), max(f.moved, f.advanced).Add(Patience),
		max(f.began, f.advanced).Add(retryMin), f.began.Add(Patience),
	}
}
