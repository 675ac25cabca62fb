package api

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	. "github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/member"
)

// databases admits members with the role "db".
func databases(c Candidate) error {
	if string(c.Meta["role"]) != "db" {
		return errors.New("only databases may join")
	}
	return nil
}

func withRule(rule func(Candidate) error) func(*Config) {
	return func(c *Config) {
		c.Admit = rule
		c.Meta = map[string][]byte{"role": []byte("db")}
	}
}

func TestARuleDecidesWhoIsAMember(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVirtual(t)
		logs := &recorder{}
		a := v.start(1, withRule(databases))
		b := v.start(2, withRule(databases))
		v.awaitState(a, b.Self().ID, member.Alive)

		c := v.start(3, func(c *Config) { c.Logger = logs.logger() })
		if _, err := c.Join(t.Context(), addrOf(1).String()); !errors.Is(err, ErrNotAdmitted) || !strings.Contains(err.Error(), "only databases may join") {
			t.Errorf("Join = %v", err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		if err := c.WaitJoined(ctx); !errors.Is(err, ErrNotAdmitted) || !errors.Is(err, ErrAlone) {
			t.Errorf("WaitJoined = %v", err)
		}
		if logs.count("a member does not admit this node") != 1 {
			t.Error("the refused node has not logged the reason once")
		}
		for _, n := range []*Node{a, b} {
			if _, listed := n.LookupID(c.Self().ID); listed || len(n.Members()) != 2 {
				t.Errorf("%s lists %d members", n.Self().Name, len(n.Members()))
			}
		}

		if err := c.Meta().Set(t.Context(), "role", []byte("db")); err != nil { // the node retries the join by itself
			t.Fatal(err)
		}
		v.awaitState(a, c.Self().ID, member.Alive)
		v.awaitState(b, c.Self().ID, member.Alive)
	})
}

func TestAChangedRuleAppliesToThoseWhoAreHere(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVirtual(t)
		var banned string // read by the rules, which the driver calls
		rule := func(c Candidate) error {
			if c.Name == banned {
				return errors.New("banned")
			}
			return nil
		}
		nodes := []*Node{v.start(1, withRule(rule)), v.start(2, withRule(rule)), v.start(3, withRule(rule))}
		for _, n := range nodes {
			v.awaitState(n, nodes[2].Self().ID, member.Alive)
		}
		events := nodes[0].EventChannel(t.Context())
		reconsider := func(name string) {
			synctest.Wait()
			banned = name
			for _, n := range nodes[:2] {
				if err := n.Reconsider(t.Context()); err != nil {
					t.Fatal(err)
				}
			}
		}
		reconsider("node-3")
		e := <-events
		for e.Kind == Joined || e.Kind == MetaSet { // skip earlier events
			e = <-events
		}
		if e.Kind != Forgotten || e.Member.Name != "node-3" || e.Reason != "rejected" {
			t.Errorf("the event is %v of %s (%s)", e.Kind, e.Member.Name, e.Reason)
		}
		time.Sleep(time.Minute)
		if _, listed := nodes[0].LookupID(nodes[2].Self().ID); listed {
			t.Error("a banned member is listed again")
		}
		reconsider("")
		v.awaitState(nodes[0], nodes[2].Self().ID, member.Alive)
		v.awaitState(nodes[1], nodes[2].Self().ID, member.Alive)
	})
}

// The second call comes within the pause between two snapshots of the members.
func TestRefusedMembersAreGoneWhenReconsiderReturns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVirtual(t)
		var banned sync.Map
		judge := v.start(1, withRule(func(c Candidate) error {
			if _, found := banned.Load(c.ID); found {
				return errors.New("banned")
			}
			return nil
		}))
		others := []*Node{v.start(2), v.start(3)}
		v.await("both members", func() bool { return judge.Stats().Alive == 3 })
		for _, n := range others {
			banned.Store(n.Self().ID, true)
			if err := judge.Reconsider(t.Context()); err != nil {
				t.Fatal(err)
			}
			if m, listed := judge.LookupID(n.Self().ID); listed {
				t.Errorf("%s is still listed", m.Name)
			}
		}
	})
}

func TestASlowRuleHoldsUpNobody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVirtual(t)
		logs := &recorder{}
		a := v.start(1, func(c *Config) {
			c.Logger = logs.logger()
			c.Admit = func(Candidate) error { time.Sleep(3 * time.Second); return nil }
		})
		nodes := []*Node{v.start(2), v.start(3)}
		for _, n := range nodes {
			v.awaitState(a, n.Self().ID, member.Alive)
		}
		if logs.count("the rule for new members is slow: a node has to try again") == 0 {
			t.Error("the slow rule was not logged")
		}
		if s := a.Stats(); s.Pauses > 0 || s.Deaths > 0 {
			t.Errorf("the node stood still: %d pauses, %d deaths", s.Pauses, s.Deaths)
		}
	})
}

func TestARuleThatPanicsAdmitsNobody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVirtual(t)
		logs := &recorder{}
		a := v.start(1, func(c *Config) {
			c.Logger = logs.logger()
			c.Admit = func(Candidate) error { panic("oops") }
		})
		b := v.start(2)
		if _, err := b.Join(t.Context(), addrOf(1).String()); !errors.Is(err, ErrNotAdmitted) {
			t.Errorf("Join = %v", err)
		}
		if len(a.Members()) != 1 || a.Err() != nil || logs.count("the rule for new members panicked, so a node was not admitted") == 0 {
			t.Errorf("%d members, %v", len(a.Members()), a.Err())
		}
	})
}

// A rule may refuse a name for as long as another member has it. The node is then admitted later.
func TestARuleThatChangesItsMindIsAskedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVirtual(t)
		free := time.Now().Add(time.Minute)
		v.start(1)
		b := v.start(2, func(c *Config) {
			c.Admit = func(c Candidate) error {
				if c.Name == "node-3" && time.Now().Before(free) {
					return errors.New("the name is taken")
				}
				return nil
			}
		})
		time.Sleep(10 * time.Second)
		c := v.start(3) // its seed admits it
		time.Sleep(20 * time.Second)
		if _, listed := b.LookupID(c.Self().ID); listed {
			t.Error("a refused node is listed")
		}
		v.awaitState(b, c.Self().ID, member.Alive)
		if late := time.Since(free); late > 70*time.Second {
			t.Errorf("the node was admitted only %v after the rule began to allow it", late)
		}
	})
}

func TestAJoinEndsWhenThisNodeDoesNotAdmitTheContact(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVirtual(t)
		v.start(1)
		b := v.start(2, func(c *Config) { c.Admit = databases })
		_, err := b.Join(t.Context(), addrOf(1).String())
		if !errors.Is(err, ErrNotAdmitted) || !strings.Contains(err.Error(), "by this node: only databases may join") {
			t.Errorf("Join = %v", err)
		}
	})
}

func TestAJoinWaitsForASlowRule(t *testing.T) {
	slow := func(err error) func(*Config) {
		return func(c *Config) {
			c.Admit = func(Candidate) error { time.Sleep(time.Second); return err }
		}
	}
	for _, verdict := range []error{nil, errors.New("no")} {
		synctest.Test(t, func(t *testing.T) {
			v := newVirtual(t)
			v.start(1, slow(verdict))
			b := v.start(2, slow(nil))
			if _, err := b.Join(t.Context(), addrOf(1).String()); errors.Is(err, ErrNotAdmitted) != (verdict != nil) {
				t.Errorf("Join = %v, the verdict is %v", err, verdict)
			}
		})
	}
}
