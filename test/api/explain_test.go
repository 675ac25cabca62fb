package api

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	. "github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/member"
)

func TestANodeExplainsADeath(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVirtual(t)
		nodes := v.cluster(4)
		killed := time.Now()
		closeNode(t, nodes[3])
		v.awaitState(nodes[0], nodes[3].Self().ID, member.Dead)
		for _, name := range []string{nodes[3].Self().Name, nodes[3].Self().ID.String()} {
			x, err := nodes[0].Explain(name)
			if err != nil || x.Member.ID != nodes[3].Self().ID || len(x.Steps) < 2 {
				t.Fatalf("Explain(%q) = %+v, %v", name, x, err)
			}
			last := killed
			for _, s := range x.Steps {
				if s.Time.Before(last) || s.Text == "" {
					t.Errorf("step %q at %v, after one at %v", s.Text, s.Time, last)
				}
				last = s.Time
			}
			if kind := x.Steps[len(x.Steps)-1].Kind; kind != "member-died" {
				t.Errorf("the last step is %s", kind)
			}
		}
		if _, err := nodes[0].Explain("nobody"); !errors.Is(err, ErrUnknownMember) {
			t.Errorf("Explain of an unknown name = %v, want ErrUnknownMember", err)
		}
	})
}

func TestANodeExplainsARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVirtual(t)
		first, second := v.start(1), v.start(2)
		v.awaitState(first, second.Self().ID, member.Alive)
		closeNode(t, second)
		second = v.start(2)
		v.await("its new epoch", func() bool { m, _ := first.LookupID(second.Self().ID); return m.Epoch == 3 })
		x, err := first.Explain(second.Self().Name)
		if err != nil || len(x.Steps) != 1 || x.Steps[0].Epoch != 3 {
			t.Errorf("Explain = %+v, %v", x, err)
		}
	})
}

// A report of an application counts for ten seconds.
func TestANodeExplainsThatAReportHasEnded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVirtual(t)
		nodes := v.cluster(3)
		nodes[0].Report(nodes[1].Self().ID, Failing, "put")
		for _, over := range []bool{false, true} {
			time.Sleep(2 * time.Second)
			x, err := nodes[0].Explain(nodes[1].Self().ID.String())
			if err != nil || len(x.Steps) != 1 || strings.HasSuffix(x.Steps[0].Text, "; this report has ended") != over {
				t.Errorf("over: %v, Explain = %+v, %v", over, x, err)
			}
			time.Sleep(10 * time.Second)
		}
	})
}

// The virtual network takes 1 ms each way.
func TestANodeGuessesRoundTrips(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVirtual(t)
		nodes := v.cluster(4)
		v.await("an estimate between others", func() bool {
			_, known := nodes[0].RTT(nodes[1].Self().ID, nodes[2].Self().ID)
			return known
		})
		time.Sleep(time.Minute)
		rtt, _ := nodes[0].RTT(nodes[1].Self().ID, nodes[2].Self().ID)
		if rtt < 1500*time.Microsecond || rtt > 2500*time.Microsecond {
			t.Errorf("%v, want about 2 ms", rtt)
		}
		closeNode(t, nodes[3])
		v.awaitState(nodes[0], nodes[3].Self().ID, member.Dead)
		all := nodes[0].Coordinates()
		from, to := all[nodes[1].Self().ID], all[nodes[2].Self().ID]
		if same, _ := nodes[0].RTT(nodes[1].Self().ID, nodes[2].Self().ID); from.RTT(&to) != same {
			t.Errorf("%v by the coordinates, %v by the node", from.RTT(&to), same)
		}
		if _, listed := all[nodes[3].Self().ID]; listed || len(all) != 3 {
			t.Errorf("coordinates of %d members, the dead one listed: %v", len(all), listed)
		}
	})
}
