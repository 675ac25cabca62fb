package httpapi

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/records"
	"github.com/hearsay-gossip/hearsay/internal/sleep"
	"github.com/hearsay-gossip/hearsay/member"
)

const (
	// verdictWait is how long a forced leave waits for the death of a member: scripts ask for it right
	// after they have stopped a host. On a LAN a frozen agent is dead after some six seconds.
	verdictWait  = 10 * time.Second
	verdictEvery = 50 * time.Millisecond
	// successorWait is how long it waits for a suspicion, if the name is also that of a dead member, which is probably meant.
	successorWait = 3 * time.Second
)

// forceLeave marks a dead member as left on all members. With ?prune their lists no longer show it. As
// in Consul, it is no error if the member has left already, or stays since it is alive.
func (h *consulAgent) forceLeave(w http.ResponseWriter, r *http.Request) error {
	q := r.URL.Query()
	if q.Has("wan") { // on this path Consul takes the bare name for true
		q.Set("wan", cmp.Or(q.Get("wan"), "true"))
	}
	prune, err := flagOf(q, "prune")
	if err := cmp.Or(err, wanPool.checkQuery(q)); err != nil {
		return err
	}
	m, err := lookup(h.node, r.PathValue("node"))
	byName := strings.EqualFold(m.Name, r.PathValue("node"))
	namesake := func(o hearsay.Member) bool { return byName && o.ID != m.ID && o.Name == m.Name && !o.Live() }
	replaces := slices.ContainsFunc(h.node.Members(), func(o hearsay.Member) bool { return namesake(o) && o.State == member.Dead })
	var gone []hearsay.Member // a name stands for all that have it
	if err == nil {
		m = h.awaitVerdict(r.Context(), m, replaces)
		gone = slices.DeleteFunc(slices.Clone(h.node.Members()), func(o hearsay.Member) bool {
			return !namesake(o) && (o.ID != m.ID || o.Live() && !o.Unreachable)
		})
	}
	for i := range gone {
		err = cmp.Or(err, h.retire(r.Context(), &gone[i], prune))
	}
	if err != nil {
		return refuse(http.StatusInternalServerError, refusalOf(err).Reason, err.Error())
	}
	if m.Live() && !m.Unreachable && !replaces {
		w.Header().Set(api.ProblemHeader, "the member is alive, and stays")
	}
	if prune && len(gone) > 0 {
		h.confirm(w, r)
	}
	return nil
}

func (h *consulAgent) retire(ctx context.Context, m *hearsay.Member, prune bool) (err error) {
	onlyHidden := m.Unreachable && prune // too few members answer to declare it dead
	if m.State != member.Left && !onlyHidden {
		err = h.node.Retire(ctx, m.ID.String())
	}
	if err == nil && prune {
		err = pruned(h.node).Put(ctx, m.ID.String(), m.Epoch)
	}
	return err
}

// awaitVerdict waits a while for a member to die, and returns it as it is then.
func (h *consulAgent) awaitVerdict(ctx context.Context, m hearsay.Member, replaces bool) hearsay.Member {
	began := time.Now()
	ctx, cancel := context.WithTimeout(ctx, verdictWait)
	defer cancel()
	for m.Live() && !m.Self && !m.Abandoned && ctx.Err() == nil {
		if replaces && m.State == member.Alive && time.Since(began) >= successorWait {
			break
		}
		sleep.For(ctx, verdictEvery)
		if now, found := h.node.LookupID(m.ID); found {
			m = now
		}
	}
	return m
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
