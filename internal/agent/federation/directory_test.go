package federation

import (
	"testing"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/member"
)

func TestAClusterIsBlindOnlyIfItKnowsOfAGatewayOrAnotherDatacenter(t *testing.T) {
	with := func(state member.State) map[member.NodeID]*gateway {
		return map[member.NodeID]*gateway{{1}: {Member: hearsay.Member{State: state}}}
	}
	for name, c := range map[string]struct {
		directory *directory
		isBlind   bool
	}{
		"alone":               {&directory{own: "eu"}, false},
		"its own primary":     {&directory{own: "eu", primary: "eu"}, false},
		"a live gateway":      {&directory{own: "eu", primary: "us", gateways: with(member.Alive)}, false},
		"a dead gateway":      {&directory{own: "eu", gateways: with(member.Dead)}, true},
		"a former link":       {&directory{own: "eu", best: map[string]linkState{"us": {}}}, true},
		"an unpublished link": {&directory{own: "eu", remotes: []string{"us"}}, true},
		"a primary elsewhere": {&directory{own: "eu", primary: "us"}, true},
	} {
		if err := c.directory.Blind([]string{"EU"}); (err != nil) != c.isBlind {
			t.Errorf("%s: %v", name, err)
		}
	}
}
