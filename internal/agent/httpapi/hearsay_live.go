package httpapi

import (
	"context"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/acl"
	"github.com/hearsay-gossip/hearsay/member"
)

// Limits of a live stream. They do not depend on the size of the cluster, so that the dashboard can
// always keep up.
const (
	liveEvery  = 250 * time.Millisecond
	pulseEvery = 4 // counters are sent at every fourth tick
	// liveMembers is the most members in one event. 5,000 members take 2.5 seconds.
	liveMembers = 500
	liveRumors  = 5
)

// live streams the members, counters and messages that the dashboard shows.
func (h *hearsaySelf) live(w http.ResponseWriter, r *http.Request) error {
	return h.waiters.stream(w, r, func(ctx context.Context, send sender) {
		var heard rumors
		var listening sync.WaitGroup
		defer listening.Wait()
		messages := h.node.Messages(ctx)
		listening.Go(func() {
			for m := range messages {
				if !hidesMessages(r) && callerOf(r).sees(acl.Event, m.Topic) {
					heard.add(&m)
				}
			}
		})
		told := make(toldMembers)
		tick := time.NewTicker(liveEvery)
		defer tick.Stop()
		for i := 0; ; i++ {
			if i%pulseEvery == 0 {
				send(titled{"pulse", h.pulse(callerOf(r))})
			}
			if m := told.changes(seen(h.node.Members(), callerOf(r).seesMember)); i == 0 || len(m.Members)+len(m.Gone) > 0 {
				send(titled{"members", m})
			}
			if r := heard.take(); len(r.Rumors) > 0 {
				send(titled{"rumors", r})
			}
			select {
			case <-tick.C:
			case <-ctx.Done():
				return
			}
		}
	})
}

func (h *hearsaySelf) pulse(c *caller) api.Pulse {
	x := h.redactorOf(c)
	lag := lagOf(h.node)
	lag.Members, lag.Problem = []api.MemberLag{}, x.text(lag.Problem)
	info := h.info(x)
	info.FileServices = nil
	return api.Pulse{Time: time.Now().UTC().Round(0), Info: info, Stats: statsOf(h.node.Stats()), Lag: lag, Hides: hiddenFrom(c)}
}

// toldMembers holds the last state of each member that was sent to the reader.
type toldMembers map[member.NodeID]hearsay.Member

// changes returns the changes that were not sent to the reader yet, for up to liveMembers members.
func (t toldMembers) changes(now []hearsay.Member) api.LiveMembers {
	out := api.LiveMembers{Members: []api.Member{}, Gone: []string{}}
	for i := range now {
		m := &now[i]
		if last, known := t[m.ID]; known && looksSame(&last, m) {
			continue
		}
		if len(out.Members) == liveMembers {
			out.More++
			continue
		}
		t[m.ID] = *m
		out.Members = append(out.Members, memberOf(m))
	}
	if len(t)+out.More > len(now) {
		listed := make(map[member.NodeID]bool, len(now))
		for i := range now {
			listed[now[i].ID] = true
		}
		for id := range t {
			if !listed[id] {
				delete(t, id)
				out.Gone = append(out.Gone, id.String())
			}
		}
		slices.Sort(out.Gone)
	}
	return out
}

// looksSame reports whether a page would show two states of a member alike.
func looksSame(a, b *hearsay.Member) bool {
	return a.Name == b.Name && a.State == b.State && a.Epoch == b.Epoch && a.Incarnation == b.Incarnation && a.Addr == b.Addr &&
		a.Zone == b.Zone && a.Accuser == b.Accuser && a.NameConflict == b.NameConflict && a.Unreachable == b.Unreachable &&
		a.Flapping == b.Flapping && a.Degraded == b.Degraded && a.Held == b.Held && a.Standing == b.Standing
}

// rumors is a sample of the messages that came. It is safe for concurrent use.
type rumors struct {
	mu   sync.Mutex
	kept api.Rumors
}

func (r *rumors) add(m *hearsay.Message) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if m.Lagged > 0 || m.Missed > 0 || len(r.kept.Rumors) == liveRumors {
		r.kept.More += max(1, m.Lagged, m.Missed)
		return
	}
	r.kept.Rumors = append(r.kept.Rumors, api.Rumor{Topic: m.Topic, Origin: idOf(m.OriginID), Hops: m.Hops})
}

// take returns the sample, and begins another one.
func (r *rumors) take() api.Rumors {
	r.mu.Lock()
	defer r.mu.Unlock()
	kept := r.kept
	r.kept = api.Rumors{}
	return kept
}
