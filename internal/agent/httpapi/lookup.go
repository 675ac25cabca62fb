package httpapi

import (
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/httpapi/internal/filter"
	"github.com/hearsay-gossip/hearsay/internal/base/glob"
	"github.com/hearsay-gossip/hearsay/member"
)

// prefixMin is how many digits of an ID are enough to find a member. A shorter text is more likely
// a mistyped name.
const prefixMin = 4

// lookup finds a member by its ID, else by its name, else by a prefix of its ID. The ID comes
// first, so that a member cannot hide another one by using that member's ID as its name.
func lookup(node Node, nameOrID string) (hearsay.Member, error) {
	if id, err := member.ParseNodeID(nameOrID); err == nil {
		if m, found := node.LookupID(id); found {
			return m, nil
		}
	}
	if m, found := memberNamed(node, nameOrID); found {
		return m, nil
	}
	found := seen(node.Members(), func(m hearsay.Member) bool { return beginsID(nameOrID, &m) })
	switch len(found) {
	case 0:
		return hearsay.Member{}, refuse(http.StatusNotFound, api.ReasonUnknownMember,
			hearsay.ErrUnknownMember.Error()+": "+quote(nameOrID))
	case 1:
		return found[0], nil
	}
	return hearsay.Member{}, refuse(http.StatusConflict, api.ReasonAmbiguous, "the IDs of several members begin with "+quote(nameOrID)+": "+listOf(found))
}

// memberNamed finds a member by its name in any case. One that is spelled exactly so comes first, and
// then one that is live.
func memberNamed(node Node, name string) (m hearsay.Member, found bool) {
	if m, found = node.Lookup(name); found {
		return holderOf(node, m), true
	}
	for _, other := range node.Members() {
		if strings.EqualFold(other.Name, name) && (!found || other.Live() && !m.Live()) {
			m, found = other, true
		}
	}
	return m, found
}

// holderOf returns the member that holds the name of m. Lookup prefers a namesake that answers, but a request to
// remove or expel a member is meant for the holder.
func holderOf(node Node, m hearsay.Member) hearsay.Member {
	if !m.NameConflict {
		return m
	}
	for _, other := range node.Members() {
		if other.Name == m.Name && other.Live() && !other.NameConflict {
			return other
		}
	}
	return m
}

// listMax is how many members an error names.
const listMax = 8

func listOf(members []hearsay.Member) string {
	var names []string
	for i := range members[:min(len(members), listMax)] {
		names = append(names, members[i].ID.String()+" ("+members[i].Name+")")
	}
	if more := len(members) - listMax; more > 0 {
		names = append(names, strconv.Itoa(more)+" more")
	}
	return strings.Join(names, ", ")
}

// listedMembers returns the members that lists show, and how many of each state are hidden:
// members that left long ago or were pruned, and dead ones that were replaced.
func (b *backend) listedMembers() (shown []hearsay.Member, hidden map[member.State]int) {
	all, listLeft := b.node.Members(), b.cfg.ListLeft
	hidden = make(map[member.State]int)
	for i := range all {
		m := &all[i]
		gone := !m.Self && (m.State == member.Left || m.Standing == member.Replaced)
		if gone && listLeft != 0 && time.Since(m.Since) >= listLeft || isPruned(b.node, m) {
			hidden[m.State]++
			continue
		}
		shown = append(shown, *m)
	}
	return shown, hidden
}

// Replaced returns the dead members that another one has replaced, as when a host was set up again
// without its data.
func Replaced(members []hearsay.Member) map[member.NodeID]bool {
	replaced := make(map[member.NodeID]bool)
	for i := range members {
		if m := &members[i]; m.State == member.Dead && m.Standing == member.Replaced {
			replaced[m.ID] = true
		}
	}
	return replaced
}

// choose returns the listed members that match the parameters of a request. The metadata of dead
// members and of those that left is not known any more, so no tag chooses them.
func (b *backend) choose(q url.Values) ([]hearsay.Member, error) {
	states := itemsOf(q["state"])
	for i, text := range states {
		states[i] = strings.ToLower(text)
		if !slices.Contains(stateNames, states[i]) {
			return nil, badRequest("state: want " + strings.Join(stateNames, ", ") + ", not " + quote(text))
		}
	}
	f, err := filterOf(q)
	if err != nil {
		return nil, err
	}
	all, _ := b.listedMembers()
	return seen(all, func(m hearsay.Member) bool {
		inState := len(states) == 0 || slices.Contains(states, m.State.String())
		inZone := f.Zone == "" || glob.Match(f.Zone, m.Zone) // unlike metadata, it is known for dead members too
		isNamed := glob.Allows(f.Names, m.Name) || slices.ContainsFunc(f.Names, func(name string) bool { return beginsID(name, &m) })
		return inState && inZone && isNamed && isTagged(b.node, m.ID, f.Tags)
	}), nil
}

// beginsID reports whether a text is the ID of a member, or enough of its beginning.
func beginsID(text string, m *hearsay.Member) bool {
	return len(text) >= prefixMin && strings.HasPrefix(m.ID.String(), strings.ToLower(text))
}

var stateNames = []string{member.Alive.String(), member.Suspect.String(), member.Dead.String(), member.Left.String()}

// filterOf reads ?node= and ?tag=key=value, which may be repeated, and ?zone=. It ignores empty
// ones. It refuses patterns that match no valid name: most of them are meant as regular expressions.
func filterOf(q url.Values) (f hearsay.Filter, err error) {
	f.Zone = q.Get("zone")
	for _, name := range q["node"] {
		if name == "" {
			continue
		}
		if !filter.CanMatch(name) {
			return f, refuse(http.StatusBadRequest, api.ReasonBadFilter, "node: want a name, in which * stands for any text, not a regular expression: "+quote(name))
		}
		f.Names = append(f.Names, name)
	}
	for _, tag := range q["tag"] {
		key, value, found := strings.Cut(tag, "=")
		if !found || key == "" {
			return f, refuse(http.StatusBadRequest, api.ReasonBadFilter, "tag: want key=value, not "+quote(tag))
		}
		f.Tags = append(f.Tags, hearsay.Tag{Key: key, Value: value})
	}
	return f, nil
}

// namesOfMembers replaces IDs, or their beginnings, by the names of the members, since filters
// compare names only. Names and patterns stay.
func namesOfMembers(node Node, texts []string) ([]string, error) {
	names := slices.Clone(texts)
	for i, text := range texts {
		if _, named := node.Lookup(text); named || strings.Contains(text, "*") {
			continue
		}
		m, err := lookup(node, text)
		switch {
		case err == nil:
			names[i] = m.Name
		case refusalOf(err).Reason == api.ReasonAmbiguous:
			return nil, err
		}
	}
	return names, nil
}

// liveMatches returns how many live members match a filter, as far as this agent knows; nil without a
// filter.
func liveMatches(node Node, f *hearsay.Filter) *int {
	if len(f.Names)+len(f.Tags) == 0 && f.Zone == "" {
		return nil
	}
	count, tags := 0, f.Tags
	if f.Zone != "" {
		tags = append(slices.Clone(tags), hearsay.Tag{Key: "zone", Value: f.Zone})
	}
	for _, m := range node.Members() {
		if m.Live() && glob.Allows(f.Names, m.Name) && isTagged(node, m.ID, tags) {
			count++
		}
	}
	return &count
}

// isTagged reports whether a member's metadata meets all conditions.
func isTagged(node Node, id member.NodeID, tags []hearsay.Tag) bool {
	if len(tags) == 0 {
		return true
	}
	meta := node.MetaOf(id)
	return !slices.ContainsFunc(tags, func(t hearsay.Tag) bool {
		value, found := meta[t.Key]
		return !found || !glob.Match(t.Value, string(value))
	})
}
