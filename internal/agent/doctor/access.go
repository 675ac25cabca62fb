package doctor

import (
	"slices"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/problem"
	"github.com/hearsay-gossip/hearsay/internal/agent/tokens"
)

// splitExpelled returns the members to examine, and the names of the listed ones that were expelled. Trials would only
// blame the network for their silence. This node is examined in any case.
func (d *Doctor) splitExpelled(listed []hearsay.Member) (members []hearsay.Member, expelled []string) {
	if d.Keys == nil {
		return listed, nil
	}
	banned := d.Keys().Expelled
	for _, m := range listed {
		isExpelled := slices.ContainsFunc(banned, func(b hearsay.Member) bool { return b.ID == m.ID })
		if isExpelled {
			expelled = append(expelled, m.Name)
		}
		if m.Self || !isExpelled {
			members = append(members, m)
		}
	}
	return members, expelled
}

func expelledFindings(names []string) []api.Finding {
	kind := problem.Kind{Code: api.FindingMemberExpelled}
	return about(names, kind.Code, "the cluster has expelled %s", kind.Remedy())
}

// aclFindings names the live agents that ignore ACLs, if another one enforces them.
func (d *Doctor) aclFindings(members []hearsay.Member) []api.Finding {
	byMode := make(map[string][]string)
	for _, m := range members {
		if m.Live() {
			mode := string(d.Node.MetaOf(m.ID)[tokens.ModeKey])
			byMode[mode] = append(byMode[mode], m.Name)
		}
	}
	if len(byMode[tokens.Enforce]) == 0 {
		return nil
	}
	kind := problem.Kind{Code: api.FindingACLOff}
	return about(byMode[tokens.Off], kind.Code, `acl is "off" on %s, although other agents enforce ACLs`, kind.Remedy())
}
