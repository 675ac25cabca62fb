//go:build e2e && linux

package e2e

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/hearsay-gossip/hearsay/client/api"
)

// view maps the name of each member that should be listed to its expected state.
type view map[string]string

// alive returns a view in which all agents are alive.
func alive(agents ...*agent) view {
	v := make(view, len(agents))
	for _, a := range agents {
		v[a.plan.name] = "alive"
	}
	return v
}

// but returns the view with members in another state.
func (v view) but(state string, agents ...*agent) view {
	v = maps.Clone(v)
	for _, a := range agents {
		v[a.plan.name] = state
	}
	return v
}

// String lists the states that differ from alive, after the number of members.
func (v view) String() string {
	var odd []string
	for _, name := range slices.Sorted(maps.Keys(v)) {
		if v[name] != "alive" {
			odd = append(odd, name+" "+v[name])
		}
	}
	return fmt.Sprintf("%d members %v", len(v), odd)
}

// seen compares the view with the listed members. It rejects extra members, duplicates
// and name conflicts.
func (v view) seen(listed []api.Member) error {
	got := make(view, len(listed))
	for _, m := range listed {
		if _, twice := got[m.Name]; twice || m.Conflict {
			return fmt.Errorf("%s (%s) is listed twice or in conflict", m.Name, m.ID)
		}
		got[m.Name] = m.State
	}
	if !maps.Equal(v, got) {
		return fmt.Errorf("lists %v, want %v", got, v)
	}
	return nil
}

// agree returns a condition for await: each agent lists the view. It asks all agents,
// so that a failure names each one that differs.
func agree(v view, agents ...*agent) func() error {
	return eachLists(v, agents, func(a *agent) ([]api.Member, error) { return ask(a.Members) })
}

// keep is agree for hold. A suspect counts as alive: with packet loss or on a busy machine, any
// member may be one for a moment.
func keep(v view, agents ...*agent) func() error {
	return eachLists(v, agents, func(a *agent) ([]api.Member, error) {
		listed, err := ask(a.Members)
		for i := range listed {
			if listed[i].State == "suspect" {
				listed[i].State = "alive"
			}
		}
		return listed, err
	})
}

func eachLists(v view, agents []*agent, list func(*agent) ([]api.Member, error)) func() error {
	return func() error {
		var errs []error
		for _, a := range agents {
			listed, err := list(a)
			if err == nil {
				err = v.seen(listed)
			}
			if err != nil {
				errs = append(errs, fmt.Errorf("%s: %w", a.plan.name, err))
			}
		}
		return errors.Join(errs...)
	}
}

// others returns the agents except those in but.
func others(agents []*agent, but ...*agent) []*agent {
	return slices.DeleteFunc(slices.Clone(agents), func(a *agent) bool { return slices.Contains(but, a) })
}

// find returns the members with a name.
func find(listed []api.Member, name string) (found []api.Member) {
	for _, m := range listed {
		if m.Name == name {
			found = append(found, m)
		}
	}
	return found
}

// contains returns an error if text lacks one of the parts.
func contains(text string, parts ...string) error {
	for _, part := range parts {
		if !strings.Contains(strings.ToLower(text), strings.ToLower(part)) {
			return fmt.Errorf("%q is missing", part)
		}
	}
	return nil
}

// deaths returns how many deaths the agent has seen.
func deaths(t *testing.T, a *agent) uint64 {
	t.Helper()
	stats, err := ask(a.Stats)
	if err != nil {
		t.Fatalf("stats of %s: %v", a.plan.name, err)
	}
	return stats.Deaths
}
