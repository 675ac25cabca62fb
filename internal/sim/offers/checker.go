package offers

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/sim/check"
)

// lastResortMax is what docs/discovery.md promises.
const lastResortMax = 10 * time.Minute

// Shown is an instance as the answer of an agent shows it.
type Shown struct {
	Owner      int
	ID, Name   string
	Port       int
	Status     string
	LastResort bool
	Suspect    bool // it is critical because its node is suspected
}

// String describes the instance.
func (s Shown) String() string {
	return fmt.Sprintf("%s of %s at port %d of slot %d, %s, last resort %v", s.ID, s.Name, s.Port, s.Owner, s.Status, s.LastResort)
}

// Usable reports whether lookups return the instance.
func (s Shown) Usable() bool { return s.Status == Passing || s.Status == Warning }

// Version is a version of the metadata of a node.
type Version struct{ Generation, Version uint64 }

// Standing is what the protocol of one node says of another.
type Standing struct {
	Version Version
	// Reachable: alive, or a suspect that somebody may reach. Doubted: a partition is suspected, or its
	// metadata is overdue. Suspected: enough members accuse it for a verdict.
	Known, Reachable, Doubted, Suspected bool
	// Namesake: another node has had its name, and may have replaced it while it was not reachable.
	Namesake bool
	// Rebuilt: its process has ended for good, and the agent lists the one that took its name as alive.
	Rebuilt bool
}

// Checker checks the answers of all agents. Not for concurrent use.
type Checker struct {
	fail    func(rule check.Invariant, node int, format string, args ...any)
	owners  []owner
	readers []reader
}

// owner is the history of what a node has offered.
type owner struct {
	states    []App
	published map[Version]int // the state that a version stands for, unless it is a part of one
}

// reader is what is known of the catalogue of an agent in its present run.
type reader struct {
	arrived []int // for each owner the state that has arrived; -1: none is known to
	// For each owner that is not reachable, the catalog has noticed that between these two times.
	missed, doubted []time.Time
	expected        []Shown // what all loaded agents showed when it started
}

// New returns a checker for a number of nodes. It calls fail for each rule that is broken.
func New(nodes int, fail func(rule check.Invariant, node int, format string, args ...any)) *Checker {
	return &Checker{fail: fail, owners: make([]owner, nodes), readers: make([]reader, nodes)}
}

// Started notes that an agent has started. loaded are the answers of the agents that are loaded.
func (c *Checker) Started(node int, loaded [][]Shown) {
	o := &c.owners[node]
	if o.published == nil {
		o.published = make(map[Version]int)
	}
	o.states = append(o.states, App{})
	r := reader{arrived: slices.Repeat([]int{-1}, len(c.owners)), missed: make([]time.Time, len(c.owners)), doubted: make([]time.Time, len(c.owners))}
	for i, answers := range loaded {
		if i == 0 {
			r.expected = answers
		}
		r.expected = slices.DeleteFunc(r.expected, func(s Shown) bool { return find(answers, s) < 0 })
	}
	c.readers[node] = r
}

// find returns where an instance is in answers, with any status; -1 if it is not.
func find(answers []Shown, s Shown) int {
	return slices.IndexFunc(answers, func(o Shown) bool { return o.Owner == s.Owner && o.Port == s.Port })
}

// Offers notes what a node offers now.
func (c *Checker) Offers(node int, app *App) {
	o := &c.owners[node]
	if last := &o.states[len(o.states)-1]; last.Maintained != app.Maintained || !slices.EqualFunc(last.sorted(), app.sorted(), same) {
		o.states = append(o.states, app.Clone())
	}
	c.readers[node].arrived[node] = len(o.states) - 1
}

func same(a, b Service) bool {
	return a.Port == b.Port && a.Status == b.Status && a.Maintained == b.Maintained && a.passed == b.passed
}

// State returns the number of what a node offers now.
func (c *Checker) State(node int) int { return len(c.owners[node].states) - 1 }

// Published notes that a version of a node's metadata stands for a state.
func (c *Checker) Published(node int, v Version, state int) { c.owners[node].published[v] = state }

// Heard notes which version of an owner's metadata a node has now. After the owner has started from an
// old disk, that of its earlier run can come for a moment.
func (c *Checker) Heard(node, owner int, v Version) {
	if state, whole := c.owners[owner].published[v]; whole && node != owner {
		c.readers[node].arrived[owner] = min(c.readers[node].arrived[owner], state)
	}
}

// Look checks answers of an agent that may have events left to handle.
func (c *Checker) Look(node int, answers []Shown) {
	r := &c.readers[node]
	for _, s := range answers {
		since := c.owners[s.Owner].states[max(r.arrived[s.Owner], 0):]
		if !slices.ContainsFunc(since, func(a App) bool { return explains(&a, s) }) {
			rule := check.D2
			if s.LastResort {
				rule = check.D4
			}
			c.fail(rule, node, "it shows %v, which that has not been since the last change that arrived", s)
		}
		inService := func(a App) bool { _, there := a.services[s.ID]; return there && !a.Maintained }
		if s.Usable() && !slices.ContainsFunc(since, inService) {
			c.fail(check.D2, node, "it shows %v, whose node is in maintenance mode", s)
		}
		if s.LastResort && supplied(answers, s.Name) {
			c.fail(check.D4, node, "it shows %v beside a usable instance", s)
		}
		if s.Suspect && count(answers, s.Name, isSuspect) > count(answers, s.Name, isSound) {
			c.fail(check.D4, node, "suspicion takes away more than half of service %s", s.Name)
		}
	}
}

// explains reports whether a state of a node allows an instance to be shown like this. Bad news may
// arrive before the rest of a change.
func explains(a *App, s Shown) bool {
	is, there := a.services[s.ID]
	switch {
	case !there || is.Port != s.Port:
		return false
	case !s.Usable():
		return true
	}
	return is.status(false) == s.Status || is.status(false) == Passing || s.LastResort && is.excusable()
}

// excusable reports whether the guard may offer an instance.
func (s Service) excusable() bool { return s.Guard && s.passed && s.status(false) == Critical }

// supplied reports whether a service has an instance that passes or warns, and is no last resort.
func supplied(answers []Shown, name string) bool { return count(answers, name, isSound) > 0 }

func isSound(s Shown) bool { return s.Usable() && !s.LastResort }

func isSuspect(s Shown) bool { return s.Suspect }

// count counts the instances of a service for which is holds.
func count(answers []Shown, name string, is func(Shown) bool) (n int) {
	for _, s := range answers {
		if s.Name == name && is(s) {
			n++
		}
	}
	return n
}

// compareSuspects checks that exactly the instances of suspects are taken away, where half of their
// service stays.
func (c *Checker) compareSuspects(node int, answers []Shown, suspected []bool) {
	usable := func(s Shown) bool { return suspected[s.Owner] && !s.LastResort && (s.Usable() || s.Suspect) }
	sound := func(s Shown) bool { return !suspected[s.Owner] && isSound(s) }
	for _, s := range answers {
		want := usable(s) && count(answers, s.Name, usable) <= count(answers, s.Name, sound)
		if s.Suspect != want {
			c.fail(check.D4, node, "it shows %v; critical as a suspect: %v, want %v", s, s.Suspect, want)
		}
	}
}

// Reaches notes which owners an agent can reach. Call it after each step of the catalog, since an owner may
// vanish long before the next call of [Checker.Settled], or return and vanish again.
func (c *Checker) Reaches(node int, now time.Time, standing func(owner int) Standing) {
	r := &c.readers[node]
	for i := range r.doubted {
		if c.owners[i].published == nil {
			continue
		}
		if st := standing(i); st.Reachable || !st.Known {
			r.missed[i], r.doubted[i] = time.Time{}, time.Time{}
		} else if r.missed[i].IsZero() {
			r.missed[i] = now
		}
	}
}

// Settled checks answers of an agent that has handled all events. now is by its clock.
func (c *Checker) Settled(node int, now time.Time, answers []Shown, standing func(owner int) Standing) {
	r := &c.readers[node]
	suspected := make([]bool, len(c.owners))
	for i := range c.owners {
		if c.owners[i].published == nil {
			continue
		}
		st := standing(i)
		suspected[i] = st.Reachable && st.Suspected
		if st.Reachable || !st.Known {
			r.doubted[i] = time.Time{}
		} else if r.doubted[i].IsZero() {
			r.doubted[i] = now
		}
		state, whole := c.owners[i].published[st.Version]
		switch {
		case i == node:
			state, whole = c.State(node), true
		case whole:
			r.arrived[i] = state
		case st.Version == Version{}:
			r.arrived[i] = -1 // another member may still have older metadata
		}
		mine := slices.DeleteFunc(slices.Clone(answers), func(s Shown) bool { return s.Owner != i })
		st.Doubted = st.Doubted && now.Sub(r.doubted[i]) < lastResortMax
		if j := slices.IndexFunc(mine, func(s Shown) bool { return !st.Reachable && !(st.Doubted && s.LastResort) }); j >= 0 {
			c.fail(check.D3, node, "it shows %v, whose node is not reachable", mine[j])
		}
		if whole {
			st.Doubted = st.Doubted && now.Sub(cmp.Or(r.missed[i], r.doubted[i])) < lastResortMax
			c.compare(node, &c.owners[i].states[state], st, mine, answers)
		}
	}
	c.compareSuspects(node, answers, suspected)
	c.Look(node, answers)
}

// compare checks that the instances of one node are shown as the state that has arrived asks for.
func (c *Checker) compare(node int, a *App, st Standing, mine, answers []Shown) {
	for _, is := range a.sorted() {
		j := slices.IndexFunc(mine, func(s Shown) bool { return s.Port == is.Port })
		want := is.status(a.Maintained)
		switch {
		case j < 0 && st.Rebuilt:
		case j < 0 && st.Reachable:
			c.fail(check.D3, node, "it lacks %v, whose node is reachable", is)
		case j < 0 && st.Doubted && !st.Namesake && (want == Passing || want == Warning) && !supplied(answers, is.Name):
			c.fail(check.D4, node, "it does not offer %v as a last resort", is)
		case j < 0:
		case st.Reachable && mine[j].LastResort:
			if a.Maintained || !is.excusable() {
				c.fail(check.D4, node, "it shows %v, which is %s", mine[j], want)
			}
		case mine[j].Suspect && (want == Passing || want == Warning):
		case mine[j].Status != want:
			c.fail(check.D3, node, "it shows %v, which is %s", mine[j], want)
		}
	}
}

// Loaded checks D6 for an agent that has just become loaded. has are its instances, the lost ones too.
// It need not have those that some of witnesses, the answers of the loaded members now, lack, nor those
// of owners that are not steady.
func (c *Checker) Loaded(node int, has []Shown, witnesses [][]Shown, steady func(owner int) bool) {
	for _, s := range c.readers[node].expected {
		o := &c.owners[s.Owner]
		is, there := o.states[len(o.states)-1].services[s.ID]
		missing := there && is.Port == s.Port && steady(s.Owner) && find(has, s) < 0 &&
			!slices.ContainsFunc(witnesses, func(answers []Shown) bool { return find(answers, s) < 0 })
		if missing {
			c.fail(check.D6, node, "it says that it is loaded, and lacks %v", s)
		}
	}
}
