package doctor

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/agent/tokens"
	"github.com/hearsay-gossip/hearsay/internal/node/trial"
	"github.com/hearsay-gossip/hearsay/rotation"
)

func TestAnAgentWithoutACLsIsNamedOnlyIfAnotherEnforcesThem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, "v1", "v1", "v1", "")
		set := func(i int, mode string) {
			if err := c.nodes[i].Meta().Set(t.Context(), tokens.ModeKey, []byte(mode)); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Second)
		}
		set(0, tokens.Off)
		set(1, tokens.Log)
		set(2, tokens.Off)
		want(t, c.diagnose(t).Findings)
		set(1, tokens.Enforce)
		want(t, c.diagnose(t).Findings, `acl-off: acl is "off" on a, c, although other agents enforce ACLs`)
	})
}

func TestAnExpelledMemberIsNamedInPlaceOfItsBrokenPaths(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, "v1", "v1", "v1")
		c.doctors[0].Keys = func() rotation.Status {
			return rotation.Status{Members: []rotation.MemberStatus{{Member: c.nodes[0].Self()}}, Expelled: []hearsay.Member{c.nodes[2].Self()}}
		}
		c.result = func(from, to string) trial.Result {
			if from == "c" || to == "c" {
				return trial.Result{UDP: trial.Dropped, TCP: trial.Refused}
			}
			return trial.Result{}
		}
		want(t, c.diagnose(t).Findings, "member-expelled: the cluster has expelled c")
		if err := c.nodes[2].Shutdown(t.Context()); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		want(t, c.diagnose(t).Findings)
	})
}
