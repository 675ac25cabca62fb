package rotation

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/seal"
)

func TestNoStepWaitsForARetiredMemberOfAnEarlierRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 4)
		for i := range c.nodes {
			c.stop(i, false)
		}
		c.nodes = c.nodes[:3]
		for i := range c.nodes {
			c.start(i)
		}
		time.Sleep(10 * time.Second)
		n := c.nodes[0]
		step, _ := n.Install(t.Context(), seal.KeyID{}, nil) // n3 misses it
		var blocked *Blocked
		if _, err := n.Use(t.Context(), step.Key, nil); !errors.As(err, &blocked) {
			t.Fatalf("use: %v", err)
		}
		for _, tt := range []struct {
			name string
			want error
		}{{"n1", hearsay.ErrNotDead}, {"nobody", hearsay.ErrUnknownMember}, {"n3", nil}} {
			if err := n.RetireMember(t.Context(), tt.name); !errors.Is(err, tt.want) {
				t.Errorf("retire %s: %v, want %v", tt.name, err, tt.want)
			}
		}
		if step, err := n.Use(t.Context(), step.Key, nil); err != nil || len(step.Confirmed) != 3 {
			t.Errorf("%d members use the key: %v", len(step.Confirmed), err)
		}
	})
}

func TestAMemberRetiredByIDIsNoLongerExpected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 2)
		n, lost := c.nodes[0], c.nodes[1].Self().ID
		c.stop(0, false)
		c.stop(1, false)
		c.wall(func(_, _ int) bool { return true })
		namesake := hearsay.Member{ID: member.NodeID{1}, Name: "n0", State: member.Dead, Addr: addrOf(2)}
		predecessor := hearsay.Member{ID: member.NodeID{2}, Name: "n1", State: member.Dead, Addr: addrOf(3)}
		n.peers = append(n.peers, namesake, predecessor)
		c.start(0)
		time.Sleep(10 * time.Second)
		if err := n.RetireMember(t.Context(), namesake.ID.String()); err != nil {
			t.Errorf("retire the namesake of a live member: %v", err)
		}
		if err := n.RetireMember(t.Context(), predecessor.ID.String()); err != nil {
			t.Errorf("retire the namesake of an expected member: %v", err)
		}
		time.Sleep(time.Second)
		if unmet := n.Freshness().Unmet; len(unmet) != 1 {
			t.Fatalf("the node expects %q, want n1", unmet)
		}
		if err := n.RetireMember(t.Context(), lost.String()); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		if unmet, counted := n.Freshness().Unmet, n.Keyring.Status().Members; len(unmet) != 0 || len(counted) != 1 {
			t.Errorf("the node expects %q, and its keyring counts %d members", unmet, len(counted))
		}
	})
}

func TestInstallWaitsForAMemberThatRestarts(t *testing.T) {
	for _, tt := range []struct {
		name    string
		down    time.Duration
		omit    Members
		took    time.Duration // to the second
		members int           // that confirm
	}{
		{"back in time", 5 * time.Second, nil, 5 * time.Second, 3},
		{"gone for long", time.Minute, nil, 15 * time.Second, 2},
		{"left out by name", 5 * time.Second, Members{"n2"}, 0, 2},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newCluster(t, 3)
				c.restartWait = 15 * time.Second
				c.restart(0)
				time.Sleep(10 * time.Second)
				_, err := c.nodes[2].Leave(t.Context())
				if err = errors.Join(err, c.nodes[2].Close()); err != nil {
					t.Fatal(err)
				}
				began, back := time.Now(), make(chan struct{})
				go func() {
					defer close(back)
					time.Sleep(tt.down)
					c.start(2)
				}()
				step, err := c.nodes[0].Install(t.Context(), seal.KeyID{}, tt.omit)
				if took := time.Since(began).Round(time.Second); err != nil || took != tt.took || len(step.Confirmed) != tt.members {
					t.Errorf("%d members have the key after %v: %v", len(step.Confirmed), took, err)
				}
				<-back
			})
		})
	}
}
