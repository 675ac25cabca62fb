package servicedir

import (
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/hearsay-gossip/hearsay/internal/agent/services"
)

// A check that has no ID in its file is numbered by its position in its service. When it moves out, it needs an ID, and
// the others get new numbers. So only the count and the content of the checks show such a move.

// numberOf returns the position of a numbered check, from 1; 0 for other checks.
func numberOf(k *services.Definition) int {
	only := "service:" + k.ServiceID
	if k.ID == only {
		return 1
	}
	text, found := strings.CutPrefix(k.ID, only+":")
	if n, err := strconv.Atoi(text); found && err == nil {
		return n
	}
	return 0
}

func highestNumber(checks []services.Definition) (n int) {
	for i := range checks {
		n = max(n, numberOf(&checks[i]))
	}
	return n
}

// keepsNumbered reports whether the numbered checks of a service stay as they were, since one may have moved to a mistake.
func (p *planner) keepsNumbered(id string) bool {
	return highestNumber(p.checks[id]) < highestNumber(p.last[id].Checks) && (p.broken || p.lostToStray(id))
}

// isRenumbered reports whether a check was the only one of its service, which now has several. Beside a broken
// file, one of them must do the same, or else the check may have moved there.
func (p *planner) isRenumbered(k *services.Definition) bool {
	now := p.checks[k.ServiceID]
	return k.ID == "service:"+k.ServiceID && highestNumber(now) > 1 && (!p.broken || hasTheSame(now, k))
}

// addDisplaced adds the checks whose numbers are still taken, with the next free ones, unless they run already.
func (p *planner) addDisplaced(checks, displaced []services.Definition) []services.Definition {
	kept := checks
	for _, k := range displaced {
		if hasTheSame(kept, &k) {
			continue
		}
		for n, taken := highestNumber(checks)+1, true; taken; n++ {
			k.ID = "service:" + k.ServiceID + ":" + strconv.Itoa(n)
			_, taken = p.owners[k.ID]
		}
		checks = append(checks, k)
	}
	return checks
}

func hasTheSame(checks []services.Definition, k *services.Definition) bool {
	return slices.ContainsFunc(checks, func(other services.Definition) bool { return doesTheSame(other, *k) })
}

// lostToStray reports whether a service has fewer checks than before, and a stray does the same as one that it had.
func (p *planner) lostToStray(id string) bool {
	had := p.last[id].Checks
	return len(p.checks[id]) < len(had) && slices.ContainsFunc(p.Mistakes, func(m Mistake) bool {
		return m.Stray != nil && p.strayFor[m.Stray.ServiceID] != nil && hasTheSame(had, m.Stray)
	})
}

func doesTheSame(a, b services.Definition) bool {
	a.ID = b.ID
	a.Name = b.Name
	a.Notes = b.Notes
	a.ServiceID = b.ServiceID
	a.Source = b.Source
	a.Status = b.Status
	return reflect.DeepEqual(a, b)
}
