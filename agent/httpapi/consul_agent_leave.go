package httpapi

import (
	"context"
	"net/http"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/records"
	"github.com/hearsay-gossip/hearsay/member"
)

const (
	// verdictWait is how long a forced leave waits for the death of a member: scripts ask for it right
	// after they have stopped a host. On a LAN a frozen agent is dead after some six seconds.
	verdictWait  = 10 * time.Second
	verdictEvery = 50 * time.Millisecond
)

// forceLeave marks a dead member as left on all members. With ?prune their lists no longer show it. As
// in Consul, it is no error if the member has left already, or stays since it is alive.
func (h *consulAgent) forceLeave(w http.ResponseWriter, r *http.Request) error {
	prune, err := flagOf(r.URL.Query(), "prune")
	if err != nil {
		return err
	}
	m, err := h.toRetire(r.Context(), r.PathValue("node"))
	switch {
	case err != nil:
	case m.Unreachable && prune: // too few members answer to declare it dead, so it can only be hidden
	case m.Live() && !m.Unreachable:
		w.Header().Set(api.ProblemHeader, "the member is alive, and stays")
		return nil
	case m.State != member.Left:
		err = h.node.Retire(r.Context(), m.ID.String())
	}
	if err == nil && prune {
		err = pruned(h.node).Put(r.Context(), m.ID.String(), m.Epoch)
		h.confirm(w, r)
	}
	if err != nil {
		return refuse(http.StatusInternalServerError, refusalOf(err).Reason, err.Error())
	}
	return nil
}

// toRetire finds the member of a forced leave. Of several with one name it prefers one that is gone.
// Otherwise it waits a while for the member to die.
func (h *consulAgent) toRetire(ctx context.Context, nameOrID string) (hearsay.Member, error) {
	m, err := lookup(h.node, nameOrID)
	if err != nil {
		return m, err
	}
	for _, state := range []member.State{member.Dead, member.Left} {
		for _, other := range h.node.Members() {
			if other.State == state && other.Name == nameOrID && !isPruned(h.node, &other) {
				return other, nil
			}
		}
		if m.Live() { // a namesake that has left is not meant while this one may be dying
			break
		}
	}
	ctx, cancel := context.WithTimeout(ctx, verdictWait)
	defer cancel()
	for m.Live() && !m.Self && !m.Abandoned && ctx.Err() == nil {
		select {
		case <-time.After(verdictEvery):
		case <-ctx.Done():
		}
		if now, found := h.node.LookupID(m.ID); found {
			m = now
		}
	}
	return m, nil
}

// pruned holds the members that lists leave out: the epoch in which they were pruned, by their IDs.
func pruned(node Node) *records.Table[uint64] {
	return records.New(records.Pruned, node, records.JSON[uint64], nil)
}

func isPruned(node Node, m *hearsay.Member) bool {
	if m.State != member.Left && !m.Unreachable {
		return false
	}
	epoch, found := pruned(node).Get(m.ID.String())
	return found && epoch == m.Epoch
}
