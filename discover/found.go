package discover

import (
	"maps"
	"slices"

	"github.com/hearsay-gossip/hearsay/internal/agent/catalog"
)

// copyInstances returns the wanted instances of an answer, and shares nothing with it that a caller could change.
//
// Programs call this for each request, so it allocates as little as it can: one slice for the instances, one for all their
// tags, and a map only for an instance that has metadata.
func copyInstances(answer *catalog.Answer, name string, isWanted func(*catalog.Instance) bool) []Instance {
	count, tagCount := 0, 0
	for k := range answer.Instances {
		if f := &answer.Instances[k]; isWanted(f) {
			count++
			tagCount += len(f.Service.Tags)
		}
	}
	all, tags := make([]Instance, count), make([]string, tagCount)
	next := 0
	for k := range answer.Instances {
		f := &answer.Instances[k]
		if !isWanted(f) {
			continue
		}
		i := &all[next]
		next++
		i.Name = name
		i.ID = f.Service.ID
		i.Node = f.Node.Name
		i.Address = f.Address()
		i.Port = f.Service.Port
		i.Health = healthOf(f)
		i.Reason = f.Reason
		if n := copy(tags, f.Service.Tags); n > 0 {
			i.Tags = tags[:n:n] // without spare capacity, so that an append cannot reach the next instance's tags
			tags = tags[n:]
		}
		if len(f.Service.Meta) > 0 {
			i.Meta = maps.Clone(f.Service.Meta)
		}
	}
	return all
}

func healthOf(i *catalog.Instance) Health {
	if i.Status == catalog.Maintenance {
		return Failing
	}
	return Health(i.Status)
}

func hasTags(i *catalog.Instance, tags []string) bool {
	return !slices.ContainsFunc(tags, func(t string) bool { return !slices.Contains(i.Service.Tags, t) })
}

// cloneInstances returns a deep copy of a result.
func cloneInstances(all []Instance) []Instance {
	all = slices.Clone(all)
	for k := range all {
		all[k].Tags = slices.Clone(all[k].Tags)
		all[k].Meta = maps.Clone(all[k].Meta)
	}
	return all
}
