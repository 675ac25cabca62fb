package rotation

import (
	"errors"
	"log/slog"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/seal"
)

// shareKeyDir restarts the programs with the key directory of the first.
func shareKeyDir(all []*program) {
	for _, p := range all[1:] {
		p.check(p.node.Shutdown(p.t.Context()))
		p.keyDir = all[0].keyDir
		p.start()
	}
	time.Sleep(10 * time.Second)
}

func (p *program) keysInFile() []seal.KeyID {
	p.t.Helper()
	ring, err := seal.LoadRing(p.keyDir)
	p.check(err)
	return ring.KeyIDs()
}

func (p *program) has(key string) bool {
	_, has := p.node.Facts("app").Get(key)
	return has
}

func holdersAt(k *Keyring) []string {
	holders, _ := k.Expulsions()
	return holders
}

func TestTheKeyOfAnExpulsionStaysOutOfASharedDirectory(t *testing.T) {
	testsize.Medium(t)
	synctest.Test(t, func(t *testing.T) {
		all, ctx := startPrograms(t, 4, false), t.Context()
		shareKeyDir(all)
		first, away, out := all[0], all[2], all[3]
		old := first.keysInFile()
		away.check(away.node.Shutdown(ctx))
		e, err := first.keyring.Expel(ctx, Order{Members: Members{"n3"}})
		if err != nil || len(e.Missing) > 0 {
			t.Fatal(e.Missing, err)
		}
		away.start() // it fetches the key, and stops
		<-away.node.Done()
		away.check(away.node.Close())
		away.start()
		first.put("inside")
		out.put("outside")
		away.requireMember(e.Key, "inside")
		if got := first.keysInFile(); !slices.Equal(got, old) || out.has("inside") {
			t.Errorf("the shared file has the keys %v, want %v; the expelled node has %v", got, old, out.keyring.Ring().KeyIDs())
		}

		out.check(out.node.Close())
		step, err := first.keyring.Install(ctx, seal.KeyID{}, nil)
		first.check(err)
		if got := first.keysInFile(); slices.Contains(got, e.Key) {
			t.Errorf("a rotation has put the key of the expulsion into the file: %v", got)
		}
		_, err = first.keyring.Use(ctx, step.Key, nil)
		first.check(err)
		_, err = first.keyring.Remove(ctx, e.Key, nil)
		first.check(err)
		if got := first.keysInFile(); !slices.Equal(got, []seal.KeyID{step.Key}) {
			t.Errorf("after an ordinary rotation to %s the file has %v", step.Key, got)
		}
	})
}

func TestAnExpelledNodeThatObtainsTheKeyIsRefusedAndReported(t *testing.T) {
	testsize.Medium(t)
	synctest.Test(t, func(t *testing.T) {
		all, ctx, order := startPrograms(t, 3, false), t.Context(), Order{Members: Members{"n2"}}
		first, second, out := all[0], all[1], all[2]
		e, err := first.keyring.Expel(ctx, order)
		first.check(err)
		out.check(seal.ReplaceRing(out.keyDir, first.keyring.Ring()))
		<-out.node.Done()
		out.check(out.node.Close())
		out.start()
		out.put("outside")
		first.put("inside")
		time.Sleep(time.Minute)
		for _, p := range all {
			if got := holdersAt(p.keyring); !slices.Equal(got, []string{"n2"}) {
				t.Errorf("n%d reports the holders %q", p.index, got)
			}
		}
		if !second.keyring.Status().Expelling || out.keyring.LockedOut() == nil {
			t.Error("the expulsion counts as finished, or the expelled node as inside")
		}

		second.check(second.node.Close())
		second.seed = out.index
		second.start()
		second.requireMember(e.Key, "inside")
		if out.has("inside") {
			t.Error("the expelled node has a later write")
		}

		again, err := second.keyring.Expel(ctx, order)
		if err != nil || len(again.Missing) > 0 || again.Key == e.Key {
			t.Fatalf("the second expulsion: %+v, %v", again, err)
		}
		first.requireMember(again.Key, "inside")
		if got := holdersAt(first.keyring); got != nil || first.keyring.Status().Expelling {
			t.Errorf("afterwards the holders are %q", got)
		}
	})
}

func TestANodeRefusesExpelledNodesFromItsStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3)
		c.nodes[0].expel(t, Order{Members: Members{"n2"}})
		n := c.nodes[1]
		c.stop(1, false)
		place, err := c.network.Listen(addrOf(1))
		if err = errors.Join(err, c.nodes[2].SetRing(n.disk)); err != nil {
			t.Fatal(err)
		}
		cfg := hearsay.Config{Name: "n1", Ring: n.disk, Transport: place, Logger: slog.New(slog.DiscardHandler)}
		started, err := hearsay.Start(StartContext(t.Context(), n.memo, n.disk), cfg) // without a keyring
		if err != nil {
			t.Fatal(err)
		}
		defer started.Close()
		if _, err := started.Join(t.Context(), addrOf(2).String()); !errors.Is(err, seal.Expelled) {
			t.Errorf("its join at the expelled node: %v", err)
		}
		if _, err := c.nodes[2].Join(t.Context(), addrOf(1).String()); !errors.Is(err, seal.Expelled) {
			t.Errorf("the join of the expelled node: %v", err)
		}
		if _, err := started.Join(t.Context(), addrOf(0).String()); err != nil {
			t.Errorf("its join at a member: %v", err)
		}
	})
}

func TestAnExpulsionFailsIfItsNodeReadsTheKeyInASharedDirectory(t *testing.T) {
	testsize.Medium(t)
	synctest.Test(t, func(t *testing.T) {
		all, ctx, order := startPrograms(t, 3, false), t.Context(), Order{Members: Members{"n2"}}
		first, out := all[0], all[2]
		all[1].dataDir = "" // so it saves every key in the shared directory
		shareKeyDir(all)
		e, err := first.keyring.Expel(ctx, order)
		if err != nil || len(e.Missing) != 1 || e.Missing[0].Member.Name != "n2" || e.Missing[0].Reason != ReasonHolds {
			t.Fatal(e.Missing, err)
		}
		time.Sleep(time.Second)
		out.put("outside")
		first.put("inside")
		all[1].requireMember(e.Key, "inside")
		if out.has("inside") || holdersAt(all[1].keyring) == nil {
			t.Errorf("the expelled node has a later write, or is not reported")
		}

		_, err = first.keyring.Pardon("n2")
		first.check(err)
		_, err = first.keyring.Readmit(ctx, "n2")
		first.check(err)
		out.requireMember(e.Key, "inside", "outside")
		if err := out.keyring.LockedOut(); err != nil || first.keyring.Status().Expelling {
			t.Errorf("after its readmission: %v, %+v", err, first.keyring.Status())
		}
	})
}

func TestAnExpelledNodeWithoutADataDirectoryDoesNotRestartUnderANewID(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all := startPrograms(t, 3, false)
		first, out := all[0], all[2]
		out.check(out.node.Shutdown(t.Context()))
		out.dataDir = ""
		out.start()
		time.Sleep(10 * time.Second)
		_, err := first.keyring.Expel(t.Context(), Order{Members: Members{"n2"}})
		first.check(err)
		out.check(seal.ReplaceRing(out.keyDir, first.keyring.Ring()))
		time.Sleep(time.Minute)
		if err := out.node.Err(); err != nil {
			t.Errorf("it has stopped: %v", err)
		}
	})
}

func TestAnExpulsionStartsAgainWithoutAMemberThatHasItsKey(t *testing.T) {
	for _, triesFirst := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			c := newCluster(t, 4)
			n, order := c.nodes[1], Order{Members: Members{"n2"}}
			c.crash(3)
			first := c.nodes[0].expel(t, order, "n3 is unreachable")
			_ = c.nodes[0].Close()
			c.start(3)
			time.Sleep(time.Minute)
			if triesFirst {
				n.expel(t, order, "n0 is unreachable")
			}
			if !n.Status().Expelling {
				t.Error("the status shows no expulsion")
			}
			order.Without = Members{"n0"}
			e := n.expel(t, order)
			wantKey(t, e.Key, n, c.nodes[3])
			if again := n.expel(t, order); e.Key == first.Key || again.Key != e.Key || n.Status().Expelling {
				t.Errorf("the keys are %s, %s and %s; %+v", first.Key, e.Key, again.Key, n.Status())
			}
		})
	}
}

// The member stops after the new key is in use, so only this member's view of it shows that something is left to do.
func TestStatusAndExpelAgreeOnAMemberThatKeepsTheOldKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3)
		n, order := c.nodes[0], Order{Members: Members{"n2"}}
		old := n.Ring().Primary()
		first := n.expel(t, order)
		c.nodes[1].forge(t, func(a *account) { a.keys = append(a.keys, old) })
		_ = c.nodes[1].Close()
		time.Sleep(time.Minute)
		n.expel(t, order, "n1 is unreachable, and "+ReasonKeeps)
		if !n.Status().Expelling {
			t.Error("the status shows no expulsion")
		}
		order.Without = Members{"n1"}
		if e := n.expel(t, order); e.Key == first.Key || n.Status().Expelling {
			t.Errorf("without the member: %+v", e)
		}
	})
}
