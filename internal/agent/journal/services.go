package journal

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/catalog"
	"github.com/hearsay-gossip/hearsay/internal/base/sleep"
)

const (
	// compareEvery limits how often services are compared, which takes time for each instance of a changed service.
	compareEvery = 250 * time.Millisecond
	// singlyMax is how many simultaneous changes of one service get an entry each.
	singlyMax = 10
)

type instance struct{ node, id string }

// statuses has the status of each instance of one service.
type statuses map[instance]string

// recordServices records how the instances differ from those of the last comparison.
func (j *Journal) recordServices(ctx context.Context) {
	c := j.from.Catalog
	if !c.WaitSynced(ctx) { // what is loaded is no news
		return
	}
	last, known := make(map[string]statuses), make(map[string]bool)
	for seen, isFirst := uint64(0), true; isFirst || sleep.For(ctx, compareEvery); isFirst = false {
		var names []string
		names, seen = c.Changed(seen, known)
		for _, name := range names {
			now := statusesOf(c.Service(name))
			if !isFirst {
				for _, h := range differences(name, last[name], now, time.Now()) {
					j.add(services, "", h)
				}
			}
			last[name], known[name] = now, true
			if len(now) == 0 {
				delete(last, name)
				delete(known, name)
			}
		}
		c.Wait(ctx, catalog.TopicServices, seen)
	}
}

func statusesOf(a *catalog.Answer) statuses {
	all := make(statuses, len(a.Instances))
	for n := range a.Instances {
		i := &a.Instances[n]
		status := string(i.Status)
		if i.Held {
			status = "last-resort"
		}
		all[instance{i.Node.Name, i.Service.ID}] = status
	}
	return all
}

// differences returns an entry for each instance that has come, gone or changed its status, or one for many.
func differences(service string, before, now statuses, at time.Time) (found []api.Happening) {
	note := func(kind string, i instance) {
		found = append(found, api.Happening{Kind: kind, Time: at, Member: i.node, Service: service, Instance: i.id, Status: now[i]})
	}
	for i, status := range now {
		switch before[i] {
		case "":
			note(api.KindInstanceAdded, i)
		case status:
		default:
			note(api.KindInstanceChanged, i)
		}
	}
	for i := range before {
		if now[i] == "" {
			note(api.KindInstanceRemoved, i)
		}
	}
	if len(found) > singlyMax {
		return []api.Happening{{Kind: api.KindServiceChanged, Time: at, Service: service, Count: len(found)}}
	}
	slices.SortFunc(found, func(a, b api.Happening) int {
		return cmp.Or(cmp.Compare(a.Member, b.Member), cmp.Compare(a.Instance, b.Instance))
	})
	return found
}
