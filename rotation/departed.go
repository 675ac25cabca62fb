package rotation

import (
	"cmp"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/view"
)

// departed is a member that has left, and may be started again. Member tables lose it if all others restart.
type departed struct {
	Node member.NodeID `json:"node"`
	Name string        `json:"name"`
	Time int64         `json:"time"` // seconds since 1970
}

// departedFor is how long after its leave a member gets on the list of a new key: as long as member tables keep it
// by default.
const departedFor = 24 * time.Hour

// noteDeparted follows the members that have left. Of too many, the last to leave have the best chance to return.
func (m *machine) noteDeparted(members []view.Member, now time.Time) {
	noted := make(map[member.NodeID]departed, len(m.departed))
	for _, d := range m.departed {
		noted[d.Node] = d
	}
	for i := range members {
		mem := &members[i]
		if _, known := noted[mem.ID]; mem.State != member.Left || mem.Self {
			delete(noted, mem.ID)
		} else if !known {
			noted[mem.ID] = departed{mem.ID, mem.Name, cmp.Or(mem.Since, now).Unix()}
		}
	}
	m.departed = m.departed[:0]
	for _, d := range noted {
		if now.Sub(time.Unix(d.Time, 0)) <= departedFor {
			m.departed = append(m.departed, d)
		}
	}
	slices.SortFunc(m.departed, func(a, b departed) int { return cmp.Or(cmp.Compare(b.Time, a.Time), a.Node.Compare(b.Node)) })
	m.departed = m.departed[:min(len(m.departed), absentMax)]
}

// isHidden reports whether a member would get on the list of the next key, although it is not among the members.
func (m *machine) isHidden(id member.NodeID, members []view.Member) bool {
	return slices.ContainsFunc(m.departed, func(d departed) bool { return d.Node == id }) && !containsMember(members, id) && m.inside(id)
}
