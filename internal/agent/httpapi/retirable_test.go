package httpapi

import (
	"encoding/json"
	"slices"
	"testing"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/tokens"
)

// bereaved lists the members of the fake, of which "b" is dead.
type bereaved struct{ Node }

func (bereaved) Members() []hearsay.Member { return newFake().Members() }

// restarted knows the member "former" only by its name.
type restarted struct{ Agent }

func (restarted) Describe() api.Info { return api.Info{Unmet: []string{"former"}} }

func TestRetirableNamesOnlyNodesThatTheTokenMayRead(t *testing.T) {
	a := ruledAgent(t, "self", tokens.Enforce, func(c *Config) { c.Node, c.Agent, c.Keys = bereaved{c.Node}, restarted{c.Agent}, nil })
	named := api.RingNode{Member: "b", ID: id(2).String(), State: "dead", Addr: "127.0.0.1:7946"}
	nameless, former := api.RingNode{ID: named.ID, State: "dead"}, api.RingNode{Member: "former", State: "dead"}
	for _, c := range []struct {
		rules string
		want  []api.RingNode
		warns bool
	}{
		{``, []api.RingNode{nameless}, true},
		{`node "b" { policy = "read" }`, []api.RingNode{named}, true},
		{`node "former" { policy = "read" }`, []api.RingNode{nameless, former}, false},
	} {
		got := a.do(a.holderOf(`operator = "write" `+c.rules).secret, "GET", "/v1/hearsay/retire", "")
		var list api.Retirable
		check(t, json.Unmarshal([]byte(got.text), &list))
		if warning := got.header.Get(api.ProblemHeader); !slices.Equal(list.Dead, c.want) || (warning != "") != c.warns {
			t.Errorf("with %q: %s, and the warning %q", c.rules, got.text, warning)
		}
	}
}
