package views

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay"
)

// followCleanup checks that readers which keep up do not notice the cleanup of the KV store. It writes keys that no
// other run writes: some with a TTL, and a lease. One of its readers follows a prefix that never has a key.
func (p *program) followCleanup() {
	facts, run := p.Facts("brief"), fmt.Sprint(p.host, "-", p.w.hosts.elapsed(), "-", p.Self().Epoch)
	for _, prefix := range []string{"", "unused/"} {
		begun, last := false, map[string]hearsay.ChangeKind{}
		facts.Handle(p.ctx, prefix, func(_ context.Context, c hearsay.Change) {
			key := c.Fact.Key
			switch before := last[key]; {
			case c.Kind == hearsay.ChangeCurrent:
			case c.Kind == hearsay.ChangeResync:
				if begun {
					p.breach("a reader that keeps up gets no second resync", "of the prefix", prefix)
				}
				begun = true
			case isNeedless(key, before, c.Kind):
				p.breach("a reader that keeps up gets one change for each write and expiry", key, "is", c.Kind, "after it was", before)
			}
			last[key] = c.Kind
		})
	}
	for _, ttl := range []time.Duration{3 * time.Second, 25 * time.Second, 70 * time.Second} {
		_, _ = facts.On(hearsay.Terms{TTL: ttl}).Put(p.ctx, fmt.Sprint("ttl/", run, "/", ttl), "")
	}
	_, _ = facts.On(leased).Put(p.ctx, "lease/"+run, "")
}

// isNeedless reports whether a change of a key that is written once tells its reader nothing. A lease comes and
// goes with its writer, who may renew it.
func isNeedless(key string, before, now hearsay.ChangeKind) bool {
	if strings.HasPrefix(key, "lease/") {
		return before == hearsay.ChangeVoided && now == hearsay.ChangeDeleted
	}
	return before != 0 && (before != hearsay.ChangeSet || now == hearsay.ChangeSet)
}
