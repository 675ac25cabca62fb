package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"reflect"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/services"
)

// Most applications have one address for registering and for looking up others. When the first one
// has moved, the others still ask Consul for it. So the mirror can copy in the other direction, too.

const (
	// backSource is the source in the metadata of a copy in Consul.
	backSource = "hearsay"
	// backMark begins the outputs that the mirror writes to Consul.
	backMark = "Mirrored from hearsay"
)

// returned is a copy in Consul.
type returned struct {
	registration api.ServiceRegistration
	reported     time.Time
}

// copyBack keeps a copy in Consul of each service that only hearsay has. With or without Back, it
// hides these copies from the rest of the round, but for their maintenance modes. A service of a file that Consul lacks was
// deregistered there on purpose, and gets no copy.
func (r *round) copyBack(ctx context.Context) {
	copies := make(map[string]bool)
	for id, s := range r.theirs.services {
		if s.Meta[services.MirrorMeta] == backSource {
			copies[id] = true
			delete(r.theirs.services, id)
		}
	}
	theirs := maps.Clone(r.theirs.checks)
	maps.DeleteFunc(r.theirs.checks, func(id string, k check) bool {
		return copies[k.ServiceID] && !isMaintenance(id) || strings.HasPrefix(id, ownCheck)
	})
	r.inConsul = copies
	if !r.Back {
		return
	}
	worst := r.worstChecks()
	now := make(map[string]returned)
	for id, s := range r.services {
		if _, original := r.theirs.services[id]; !original && !r.isCopy(id) && r.inFiles[id] == nil {
			var err error
			now[id], err = r.returnService(ctx, &s, worst[id], theirs[ownCheck+id].Status)
			r.note(err)
		}
	}
	r.returned = now
	for id := range copies {
		if _, still := now[id]; !still {
			r.note(r.From.put(ctx, "agent/service/deregister/"+url.PathEscape(id), nil))
		}
	}
	for id, k := range theirs {
		if id == ownCheck+k.ServiceID && !copies[k.ServiceID] { // the application is back at Consul
			r.note(r.From.put(ctx, "agent/check/deregister/"+url.PathEscape(id), nil))
		}
	}
}

// worstChecks returns the worst check of each service of hearsay. Those of the node count for all.
func (r *round) worstChecks() map[string]api.AgentCheck {
	rank := map[string]int{"warning": 1, "critical": 2}
	worst := make(map[string]api.AgentCheck)
	for _, k := range r.checks {
		if rank[k.Status] > rank[worst[k.ServiceID].Status] {
			worst[k.ServiceID] = k
		}
	}
	for id := range r.services {
		if rank[worst[""].Status] > rank[worst[id].Status] {
			worst[id] = worst[""]
		}
	}
	return worst
}

// returnService registers or renews a copy. Consul has the status was for it, or none.
func (r *round) returnService(ctx context.Context, s *api.AgentService, worst api.AgentCheck, was string) (returned, error) {
	status := cmp.Or(worst.Status, "passing")
	c := returned{copyOf(s, backSource), r.returned[s.ID].reported}
	c.registration = withOneKindOfPort(c.registration, r.theirs.self.Config.Version)
	if s.Weights.Passing == 0 { // Consul refuses that
		c.registration.Weights, status = nil, "critical"
	}
	if was == "" || !reflect.DeepEqual(c.registration, r.returned[s.ID].registration) {
		// Consul refuses the field ID in this place.
		type withCheck struct {
			api.ServiceRegistration
			Check map[string]string
		}
		k := map[string]string{"CheckID": ownCheck + s.ID, "Name": "Mirror of hearsay", "TTL": CopyTTL.String(), "Status": status}
		if err := r.From.put(ctx, "agent/service/register", withCheck{c.registration, k}); err != nil {
			return returned{}, err
		}
	}
	if reason, on := strings.CutPrefix(r.checks[serviceMaintenance+s.ID].Notes, mark+": "); on && was == "" {
		path := "agent/service/maintenance/" + url.PathEscape(s.ID) + "?enable=true&reason=" + url.QueryEscape(reason)
		if err := r.From.put(ctx, path, nil); err != nil {
			// A copy without the mode would end it in hearsay.
			return returned{}, errors.Join(err, r.From.put(ctx, "agent/service/deregister/"+url.PathEscape(s.ID), nil))
		}
	}
	if was == status && time.Since(c.reported) < renewAfter {
		return c, nil
	}
	c.reported = time.Now()
	return c, r.reportBack(ctx, ownCheck+s.ID, status, worst.Output)
}

// withOneKindOfPort leaves out Port or Ports, since Consul refuses a registration with both. Named ports came with
// Consul 1.22, so an older release gets the default port. The version is empty if the token may not read it.
func withOneKindOfPort(s api.ServiceRegistration, consulVersion string) api.ServiceRegistration {
	var major, minor int
	_, err := fmt.Sscanf(consulVersion, "%d.%d", &major, &minor)
	isOld := err == nil && major == 1 && minor < 22
	switch {
	case isOld:
		s.Ports = nil
	case len(s.Ports) > 0:
		s.Port = 0
	}
	return s
}

// reportBack gives a TTL check of Consul a status.
func (r *round) reportBack(ctx context.Context, id, status, output string) error {
	if !r.Back {
		return nil
	}
	return r.From.put(ctx, "agent/check/update/"+url.PathEscape(id), map[string]string{"Status": status, "Output": backMark + ". " + output})
}
