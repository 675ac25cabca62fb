package reach

import (
	"fmt"
	"slices"
	"testing"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/member"
)

func TestTheProbesOfARebuiltHostAreThoseOfItsNewMember(t *testing.T) {
	old, rebuilt, dead := member.NodeID{1}, member.NodeID{2}, member.NodeID{3}
	for _, standing := range []member.Standing{member.Silent, member.Ended, member.Replaced} {
		members := []hearsay.Member{
			{ID: old, Name: "b", Standing: standing}, {ID: rebuilt, Name: "b", Standing: member.Present}, {ID: dead, Name: "c", Standing: member.Ended},
		}
		for range 2 {
			slices.Reverse(members)
			for want, r := range map[string]row{
				"map[b:direct c:none]": {never: {old, dead}, "direct": {rebuilt}},
				"map[]":                {never: {old}},
			} {
				if got := fmt.Sprint(rowOf("a", r, targetsOf(members)).To); got != want {
					t.Errorf("with a predecessor that is %v: got %s, want %s", standing, got, want)
				}
			}
		}
	}
}
