package telemetry

import (
	"cmp"
	"maps"
	"slices"
	"strings"
)

// servicesMax bounds the services that have series of their own. Every agent reports all of the cluster.
const servicesMax = 100

var (
	serviceInstances = desc("service_instances", "Instances of a service in the cluster, by status. Last-resort instances and instances on dead members count as critical. "+
		"Only the 100 least healthy services are reported. Anybody who can read metrics can see their names.", "service", "status")
	serviceTotals = desc("services", "Services in the cluster, by the status of their healthiest instance.", "status")
)

var statuses = []string{"passing", "warning", "critical"}

// tally counts the instances of a service, in the order of statuses.
type tally [3]int

func (t tally) best() int { return slices.IndexFunc(t[:], func(n int) bool { return n > 0 }) }

func collectServices(all map[string]map[string]int, p page) {
	byName := make(map[string]tally)
	for name, counts := range all {
		name = strings.ToValidUTF8(name, "?")
		t := byName[name]
		for at, status := range statuses {
			t[at] += counts[status]
		}
		byName[name] = t
	}
	names := slices.SortedFunc(maps.Keys(byName), func(a, b string) int {
		x, y := byName[a], byName[b]
		return cmp.Or(cmp.Compare(y.best(), x.best()), cmp.Compare(min(y[2], 1), min(x[2], 1)), strings.Compare(a, b))
	})
	var totals tally
	for n, name := range names {
		totals[byName[name].best()]++
		for at, status := range statuses {
			if n < servicesMax {
				p.add(serviceInstances, float64(byName[name][at]), name, status)
			}
		}
	}
	for at, status := range statuses {
		p.add(serviceTotals, float64(totals[at]), status)
	}
}
