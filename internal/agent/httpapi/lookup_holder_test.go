package httpapi

import (
	"testing"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/member"
)

// namesakes is a node whose Lookup returns the last of its members.
type namesakes struct {
	Node
	members []hearsay.Member
}

func (n namesakes) Members() []hearsay.Member { return n.members }

func (n namesakes) Lookup(string) (hearsay.Member, bool) { return n.members[len(n.members)-1], true }

func TestANameInARequestStandsForItsHolderAlthoughANamesakeAnswers(t *testing.T) {
	holder := member.NodeID{3}
	node := namesakes{members: []hearsay.Member{
		{ID: member.NodeID{1}, Name: "other", State: member.Alive},
		{ID: member.NodeID{2}, Name: "web", State: member.Dead},
		{ID: holder, Name: "web", State: member.Suspect},
		{ID: member.NodeID{4}, Name: "web", State: member.Alive, NameConflict: true},
	}}
	if m, err := lookup(node, "web"); m.ID != holder || err != nil {
		t.Errorf("got %v and %v", m.ID, err)
	}
}
