package host

import (
	"encoding/json"
	"errors"
	"fmt"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/shard/internal/call"
	"github.com/hearsay-gossip/hearsay/shard/internal/holders"
	"github.com/hearsay-gossip/hearsay/shard/internal/place"
)

// ErrTaken is the error of that name in package shard.
var ErrTaken = errors.New("agents and programs cannot hold the same map")

// holderFact is the value of a holder's fact. Nodes outside the map read it as a sharding.HolderFact.
type holderFact struct {
	holders.Holder
	Map   string
	Agent bool `json:",omitzero"`
}

// HasFacts reports whether the KV store says that a map has had keys.
func HasFacts(node *hearsay.Node, name string) bool {
	facts, prefix := factsOf(node, name)
	for range facts.Snapshot().Below(prefix) {
		return true
	}
	return false
}

// taken returns an error if the map belongs to holders of the other kind, even if these are not running.
func (h *Host) taken() error {
	v := h.roster.View()
	if v.Rival != nil {
		return h.takenBy(h.nameOf(v.Rival.ID))
	}
	if v.Any(isEstablished) {
		return nil
	}
	var err error
	facts, prefix := factsOf(h.node, h.cfg.Name)
	for fact := range facts.Snapshot().Below(prefix) {
		var other holderFact
		switch {
		case json.Unmarshal([]byte(fact.Value), &other) != nil, other.Disk == 0, h.site.IsRetired(other.ID, other.Epoch):
		case other.Agent == h.cfg.Agent: // if both kinds have files, the first to start gets the map
			return nil
		default:
			err = h.takenBy(other.Name)
		}
	}
	return err
}

func (h *Host) takenBy(name string) error {
	if h.cfg.Agent {
		return fmt.Errorf("%w: the program %q had it first, so give the agents' map another name", ErrTaken, name)
	}
	return fmt.Errorf("%w: the agent %q had it first, so use Connect or another name", ErrTaken, name)
}

// yieldToRival ends the run when a holder of the other kind turns out to precede this one, as it may after a partition.
func (h *Host) yieldToRival() {
	var rival *place.Status
	h.await(h.ctx, func(v *view) bool {
		rival = v.Rival
		return rival != nil
	})
	if rival != nil && h.ctx.Err() == nil && !h.closing.Load() { // a hand-over goes on among this member's kind
		h.refuse(h.takenBy(h.nameOf(rival.ID)))
	}
}

// refuse ends the run for a reason that its calls then return. The files stay as they are.
func (h *Host) refuse(reason error) {
	h.refusal.Store(&reason)
	h.log.Error("cannot hold a map", "err", reason)
	if h.roster.Self().Phase != place.Waiting {
		h.enter(place.Gone, nil)
	}
	h.cancel()
}

// abort ends the run because of a bug, as a crash would. The other members go on, and so does the program. It may be called under any lock.
func (h *Host) abort(bug error) {
	if h.refusal.CompareAndSwap(nil, &bug) {
		h.log.Error("cannot hold a map", "err", bug)
	}
	h.cancel()
	if h.cfg.OnViolation != nil {
		h.cfg.OnViolation(bug)
	}
}

// Explain adds the reason to [call.ErrClosed] if the member was refused, or has found a bug.
func (h *Host) Explain(err error) error {
	if reason := h.refusal.Load(); reason != nil && errors.Is(err, call.ErrClosed) {
		return fmt.Errorf("%w: %w", err, *reason)
	}
	return err
}

// Done returns a channel that is closed when the run ends.
func (h *Host) Done() <-chan struct{} { return h.ctx.Done() }
