package catalog

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/hearsay-gossip/hearsay/internal/agent/records"
	"github.com/hearsay-gossip/hearsay/internal/agent/services"
	"github.com/hearsay-gossip/hearsay/member"
)

// overrides changes the tags of services that have EnableTagOverride. Only the node of a service can
// publish it, so a request travels there as an internal fact, under the IDs of the node and the service.
type overrides struct {
	*common
	reader *Reader
}

func (s *overrides) requests() *records.Table[services.TagOverride] {
	return records.New(records.Tags, s.cfg.Node, records.JSON[services.TagOverride], nil)
}

func overrideKey(node member.NodeID, serviceID string) string { return node.String() + "/" + serviceID }

// OverrideTags changes the tags of a service of any member, if that service has EnableTagOverride. It
// returns when this catalogue shows them. They last until the service is registered again, other than
// from a file that has the same tags as before.
//
// Errors: [ErrInvalid], [context.DeadlineExceeded] if the member does not follow within ten seconds,
// and those of a write of shared facts.
func (s *overrides) OverrideTags(ctx context.Context, node member.NodeID, serviceID string, tags []string) error {
	ctx, cancel := context.WithTimeout(ctx, records.Tags.TTL)
	defer cancel()
	for asked := uint64(0); ctx.Err() == nil && s.ctx.Err() == nil; {
		v, index := s.reader.Node(UUIDOf(node))
		at := -1
		if v != nil {
			at = slices.IndexFunc(v.Services, func(s *Service) bool { return s.ID == serviceID })
		}
		if at < 0 {
			return fmt.Errorf("%w: member %s has no service %q", ErrInvalid, node.Short(), serviceID)
		}
		request, err := services.OverrideFor(v.Services[at], tags)
		// A stale copy may show the tags although they have changed since. An error would break the jobs that
		// set the same tags regularly, so the HTTP response only warns that the agent is stale.
		if err != nil || slices.Equal(v.Services[at].Tags, tags) {
			return err
		}
		if request.Changed != asked {
			asked = request.Changed
			if err := s.requests().Put(ctx, overrideKey(node, serviceID), request); err != nil {
				return fmt.Errorf("override tags: %w", err)
			}
		}
		s.reader.Wait(ctx, TopicNode(UUIDOf(node)), index)
	}
	return fmt.Errorf("member %s has not changed the tags of %q; it may be unreachable or full: %w",
		node.Short(), serviceID, context.DeadlineExceeded)
}

// follow grants the requests that are for this node.
func (s *overrides) follow() {
	start := overrideKey(s.cfg.Node.Self().ID, "")
	s.requests().Follow(s.ctx, start, func(key string, request services.TagOverride) {
		// The member that asked sees that the tags stay, and tells its client.
		_ = s.try(func(m *services.Machine) error { return m.OverrideTags(strings.TrimPrefix(key, start), request) })
	})
}
